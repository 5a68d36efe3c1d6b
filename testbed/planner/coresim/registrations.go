package coresim

import (
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/testbed/judge"
)

// renewRegistrations does what zkstore does with /baton/registrations at a claim.
func (b *baton) renewRegistrations(c *api.Claimed) {
	z := b.s.zk
	c.Registrations = new(z.registrations)
	z.commit(b.session, b.fence, api.Write{Body: api.SaveRegistrations{Registrations: z.registrations.AfterClaim(c)}})
}

// checkRegistrations requires that a quiet cluster has all registrations listed. Otherwise each failover would replace healthy leaders.
func (s *sim) checkRegistrations() {
	for _, id := range ordered.Keys(s.zk.brokers) {
		if n := s.zk.brokers[id]; !n.bad && int64(s.zk.registrations.Brokers[id]) != n.czxid {
			s.failf(judge.C, "/baton/registrations lacks the registration of broker %d", id)
		}
	}
}
