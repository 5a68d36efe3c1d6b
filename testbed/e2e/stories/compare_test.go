package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"baton/analysis/compare"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestCompare: two Batons watch Kafka's controller through failures of ZooKeeper and of themselves, a takeover and a hand-back. They find no difference,
// and count each decision in ZooKeeper's transaction log once.
func TestCompare(t *testing.T) {
	tier.Need(t, tier.Release)
	s := begin(t, kafka.Options{ZooKeepers: 3, Overrides: map[string]string{"auto.leader.rebalance.enable": "false"}}, "orders")
	sets := map[string]string{"zookeeper.session.timeout.ms": id(int(ensembleSession.Milliseconds()))}
	one := s.baton(batonproc.Options{Mode: "observe", Sets: sets})
	two := s.baton(batonproc.Options{ID: secondID, Mode: "observe", Sets: sets})
	watching := func(r *compare.Report) bool { return r.Watching }
	s.compared(one, "a watch", watching)
	s.compared(two, "a watch", watching)
	// Each step lets Kafka's controller decide once about each of the six partitions.
	want := 0
	decides := func(what string, stop func(*kafka.Broker) error, meanwhile func()) {
		b := s.cluster.Broker(s.embedded()%3 + 1)
		s.must(stop(b))
		meanwhile()
		s.must(b.WaitGone(s.ctx))
		want += 6
		for _, baton := range []*batonproc.Baton{one, two} {
			if r := s.compared(baton, what, func(r *compare.Report) bool { return r.Decisions >= want }); r.Decisions != want || r.Same != want {
				t.Fatalf("after %s, want %d decisions that are the same: %+v", what, want, r)
			}
		}
		s.back(b.ID())
		s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	}
	kill, shutDown := (*kafka.Broker).Kill, func(b *kafka.Broker) error { return b.Terminate(s.ctx) }

	decides("a crash", kill, func() {})
	decides("a restart of one Baton", shutDown, func() { s.must(one.Kill()); s.must(one.Start()) })

	leader, err := s.cluster.ZooKeeper.Leader(s.ctx)
	s.must(err)
	s.must(leader.Kill())
	s.compared(two, "a gap", func(r *compare.Report) bool { return r.Watching && r.GapsMS > 0 })
	decides("an election in the ensemble", kill, func() {})
	s.must(leader.Start())

	s.cli(one, 0, "takeover", "--yes")
	s.must(s.cluster.Broker(1).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.cli(one, 0, "handback", "--yes")
	s.compared(one, "a watch", watching)
	decides("a hand-back", shutDown, func() {})
	t.Log(s.cli(two, 0, "compare", "--all"))
	s.verified()

	h, err := history.Read(s.cluster)
	s.must(err)
	if logged := brokersDecisions(h); logged != want {
		t.Errorf("the transaction log has %d decisions of Kafka's controller, the Batons %d", logged, want)
	}
}

// compared waits until the comparison of a Baton is in a state.
func (s *story) compared(b *batonproc.Baton, what string, ok func(*compare.Report) bool) (r compare.Report) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 2*time.Minute)
	defer cancel()
	s.must(kafka.Eventually(ctx, "the comparison to have "+what, func(ctx context.Context) (bool, error) {
		_, body, err := b.Get(ctx, "/api/v1/compare")
		if err == nil {
			err = json.Unmarshal([]byte(body), &r)
		}
		return err == nil && ok(&r), fmt.Errorf("%+v, %w", r, err)
	}))
	return r
}

// brokersDecisions counts the new leader epochs that were written while a broker was the controller.
func brokersDecisions(h *history.History) (n int) {
	claims := h.Controller()
	for _, states := range h.Partitions() {
		for i, st := range states[1:] {
			holder := -1
			for _, c := range claims {
				if c.Zxid < st.Zxid {
					holder = c.BrokerID
				}
			}
			if st.LeaderEpoch > states[i].LeaderEpoch && holder < batonproc.FirstID {
				n++
			}
		}
	}
	return n
}
