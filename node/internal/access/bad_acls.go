package access

import (
	"maps"
	"slices"

	"go.uber.org/zap"

	"baton/admin/metrics"
	"baton/internal/auth/acl"
	"baton/node/internal/record"
)

// badACLs are the znodes with ACLs that cannot be read. Only WatchACLs uses them.
type badACLs struct {
	unreadable map[acl.Pattern]string
	unknown    map[string]bool // logged texts about entries that match nothing
}

// maxBadLogged is how many unreadable znodes are logged after one read.
const maxBadLogged = 20

// reportBad logs new problems, each once, and raises an alarm for unreadable znodes.
func (a *Access) reportBad(all bool, znodes []acl.Znode, p acl.Problems) {
	b := &a.badACLs
	old, unknown := b.unreadable, b.unknown
	b.unreadable, b.unknown = map[acl.Pattern]string{}, map[string]bool{}
	if !all {
		maps.Copy(b.unreadable, old)
		maps.Copy(b.unknown, unknown)
		for _, z := range znodes {
			delete(b.unreadable, z.Pattern)
		}
	}
	logged := 0
	for i, err := range p.Unreadable {
		b.unreadable[p.Patterns[i]] = err.Error()
		if old[p.Patterns[i]] == err.Error() {
			continue
		}
		if logged++; logged <= maxBadLogged {
			a.Alarms.Raise(record.Alarm{Text: "unreadable ACLs: " + err.Error(), Fields: []zap.Field{zap.Error(err)},
				Message: "cannot use the ACLs of a resource: its last known ones stay in use, " +
					"and without any, only super users have access"})
		}
	}
	if logged > maxBadLogged {
		a.Env.Log.Error("cannot use the ACLs of more resources", zap.Int("resources", logged-maxBadLogged))
	}
	logged = 0
	for _, text := range p.Unknown {
		if b.unknown[text] = true; !unknown[text] {
			if logged++; logged <= maxBadLogged {
				a.Env.Log.Warn("an ACL has no effect", zap.String("reason", text))
			}
		}
	}
	paths := make([]string, 0, len(b.unreadable))
	for pattern := range b.unreadable {
		paths = append(paths, pattern.Path())
	}
	slices.Sort(paths)
	a.Env.Metrics.BadZnodes(metrics.SourceACLs, paths)
}
