package server

import (
	"fmt"

	"baton/internal/auth/acl"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

const (
	maxLoggedChanges   = 100 // in a second
	maxLoggedResources = 20
)

// logChange logs a request to a broker at debug level if it changes something. The brokers' logs only have Baton's principal and
// address. Metadata requests are not logged: only a broker knows whether one creates a topic.
func (f *forwarding) logChange(req kmsg.Request) {
	if !f.log.Core().Enabled(zap.DebugLevel) {
		return
	}
	resources, total := changedResources(req)
	if total == 0 {
		return
	}
	suppressed, ok := f.changeLog.admit(maxLoggedChanges)
	if !ok {
		return
	}
	f.log.Debug("forwarded a change to a broker", zap.String("principal", f.principal), zap.String("address", f.host),
		zap.String("listener", f.listener), zap.String("api", kmsg.NameForKey(req.Key())),
		zap.Strings("resources", resources), zap.Int("total", total), zap.Int("suppressed", suppressed))
}

// changedResources returns the first resources that a request changes, and their number. Values are left out, because
// they can be secret.
func changedResources(req kmsg.Request) (names []string, total int) {
	add := func(format string, args ...any) {
		if total++; total <= maxLoggedResources {
			names = append(names, fmt.Sprintf(format, args...))
		}
	}
	anyOf := func(s *string) string {
		if s == nil {
			return "(any)"
		}
		return *s
	}
	switch req := req.(type) {
	case *kmsg.CreateACLsRequest:
		for _, c := range req.Creations {
			add("%s %s", acl.ResourceType(c.ResourceType), c.ResourceName)
		}
	case *kmsg.DeleteACLsRequest:
		for _, c := range req.Filters {
			add("%s %s", acl.ResourceType(c.ResourceType), anyOf(c.ResourceName))
		}
	case *kmsg.AlterConfigsRequest:
		for _, q := range req.Resources {
			add("%s %s", q.ResourceType, q.ResourceName)
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, q := range req.Resources {
			add("%s %s", q.ResourceType, q.ResourceName)
		}
	case *kmsg.AlterClientQuotasRequest:
		for _, e := range req.Entries {
			for _, part := range e.Entity {
				add("%s %s", part.Type, anyOf(part.Name))
			}
		}
	}
	return names, total
}
