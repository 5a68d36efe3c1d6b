package stories

import (
	"context"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// The role goes from the last release to this build and back: under load, and then in each direction while the elections after an outage
// wait for a broker. The successor continues that wait, and ends it.
func TestHandoversWithTheLastRelease(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades)
	const wait, passed = time.Minute, 20 * time.Second
	kafka.RequireSmallJava(t)
	binary, _, err := batonproc.BuildLastRelease(t.Context()) // before the story's time limit begins
	must(t, err)
	s := begin(t, kafka.Options{Overrides: map[string]string{"min.insync.replicas": "2"}}, "orders")
	active := s.baton(batonproc.Options{Binary: binary, Sets: s.waiting(wait, time.Hour)})
	s.leads(active)
	standby := s.baton(batonproc.Options{ID: secondID, Sets: s.waiting(wait, time.Hour)})
	handOver := func() {
		s.stands(standby)
		s.cli(active, 0, "handover", id(standby.ID()), "--yes")
		s.leads(standby)
		active, standby = standby, active
	}
	for range 2 {
		handOver()
		s.more(50)
	}
	for _, absent := range []int{1, 2} {
		s.killBrokers(active, standby)
		s.back(3-absent, 3)
		end := s.waitsUntil(active, 3-absent, 3)
		s.eventually("a part of the wait to pass", func(context.Context) (bool, error) { return time.Until(end) < wait-passed, nil })
		handOver()
		// A successor may wait longer, but not as long as if it had begun again.
		continued := s.waitsUntil(active, 3-absent, 3)
		if later := continued.Sub(end); later < -time.Second || later >= passed {
			t.Errorf("the wait was to end at %v, and Baton %d ends it at %v", end, active.ID(), continued)
		}
		t.Logf("Baton %d ends the wait %v later than its predecessor", active.ID(), continued.Sub(end).Round(time.Millisecond))
		contains(t, s.cli(standby, 0, "explain", "orders-0"), "logs are compared first") // each release reads the other's snapshot
		s.followersLead(absent, end)
		s.hadNoLeaderAt(end.Add(-time.Second))
		s.back(absent)
		s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
		// The broker that was passed over may have had records that were never acknowledged. Only the producer knows that.
		t.Log(s.cli(active, 0, "confirm-loss", "--all", "--yes"))
		s.recovers(active)
	}
	s.marksNothing(s.finish())
}

// hadNoLeaderAt checks in ZooKeeper's transaction log that orders-0 was offline at a time.
func (s *story) hadNoLeaderAt(at time.Time) {
	s.Helper()
	h, err := history.Read(s.cluster)
	s.must(err)
	var then history.StateChange
	for _, c := range h.Partitions()[history.TopicPartition{Topic: "orders"}] {
		if c.Time.Before(at) {
			then = c
		}
	}
	if then.Leader != -1 {
		s.Errorf("orders-0 had a leader before the end of the wait: %v", then)
	}
}
