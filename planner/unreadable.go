package planner

import "slices"

// These are the scopes of znodes that cannot be parsed. Each scope is reported as a whole. Topics and partition states are kept with the topic
// instead.
const (
	scopeBrokers     = "/brokers/ids"
	scopeWork        = "/admin"
	scopeBatons      = "/baton/ids"
	scopeLogDirs     = "/log_dir_event_notification"
	scopeISRChanges  = "/isr_change_notification"
	scopeProducerIDs = "/latest_producer_id_block"
	scopeConfig      = "/config/topics/" // followed by the topic
	scopeDefaults    = "/config/brokers/<default>"
	scopeQuotas      = "/config/users, /config/clients"
	scopeJob         = "/baton/jobs"
	scopePreferred   = "/admin/preferred_replica_election"
)

// setUnreadable replaces the znodes of a scope that cannot be parsed, and reports new ones.
func (m *Machine) setUnreadable(scope string, now []Bad) {
	before := m.unreadable[scope]
	for _, b := range now {
		if !slices.Contains(before, b) {
			m.noteBadZnode(b.Path, b.Reason)
		}
	}
	if len(now) == 0 {
		delete(m.unreadable, scope)
		return
	}
	m.unreadable[scope] = now
}

// setBadTopic notes why a topic's znode cannot be used, and reports a new reason.
func (m *Machine) setBadTopic(name, why string) {
	if m.badTopics[name] != why {
		m.badTopics[name] = why
		m.noteBadZnode("/brokers/topics/"+name, why)
	}
}
