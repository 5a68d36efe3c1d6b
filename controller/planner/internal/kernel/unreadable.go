package kernel

import (
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/partition"
)

// These are the scopes of znodes that cannot be parsed. Each scope is reported as a whole. Topics and partition states are kept with the
// topic instead.
const (
	ScopeBrokers     = "/brokers/ids"
	ScopeWork        = "/admin"
	ScopeBatons      = "/baton/ids"
	ScopeLogDirs     = "/log_dir_event_notification"
	ScopeISRChanges  = "/isr_change_notification"
	ScopeProducerIDs = "/latest_producer_id_block"
	ScopeConfig      = "/config/topics/" // followed by the topic
	ScopeDefaults    = "/config/brokers/<default>"
	scopeQuotas      = "/config/users, /config/clients"
	ScopeJob         = "/baton/jobs"
	ScopePreferred   = "/admin/preferred_replica_election"
)

// SetUnreadable replaces the znodes of a scope that cannot be parsed, and reports new ones. One that was unreadable for the same reason
// before is not reported again, because each read of the scope calls this. The status lists them all.
func (ctx *Context) SetUnreadable(scope string, now []api.Bad) {
	before := ctx.Unreadable[scope]
	for _, b := range now {
		if !slices.Contains(before, b) {
			ctx.NoteBadZnode(b.Path, b.Reason)
		}
	}
	if len(now) == 0 {
		delete(ctx.Unreadable, scope)
		return
	}
	ctx.Unreadable[scope] = now
}

// SetBadTopic notes why a topic's znode cannot be used, and reports a new reason.
func (ctx *Context) SetBadTopic(name, why string) {
	if ctx.BadTopics[name] != why {
		ctx.BadTopics[name] = why
		ctx.NoteBadZnode("/brokers/topics/"+name, why)
	}
}

func StatePath(id partition.ID) string {
	return fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", id.Topic, id.Number)
}
