package brokers

import (
	"baton/admin/check"
	"time"
)

// IsOpen reports whether the brokers show their topics to any client: none demands a login, and none has an authorizer. known is false
// while their answers do not decide that.
func (r *Registry) IsOpen() (open, known bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.isOpen(time.Now())
}

// isOpen takes one broker's word that the cluster is closed, also for some time after it has gone offline.
func (t *table) isOpen(now time.Time) (open, known bool) {
	answered := false
	for _, b := range t.all {
		var reply check.Broker
		if b.settings != nil {
			reply = b.settings.Broker
		}
		if (b.offline.IsZero() || now.Sub(b.offline) < countsOffline) && reply.HidesTopics(b.last.Endpoints) {
			return false, true
		}
		answered = answered || b.registration != nil && b.registration.shown
	}
	open = answered && !t.unasked()
	return open, open
}
