package stories

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/kafka/replicalogs"
	"baton/partition"
	"baton/partition/loss"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// All brokers lose their ZooKeeper sessions under load, the role moves, and a leader stays out of ZooKeeper while it keeps running. The
// next Baton remembers nothing of the brokers, so their own answers have to show that the followers have kept running. Each wait of the
// comparison is longer than the story.
func TestAllBrokersLoseTheirSessions(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, kafka.Options{ZooKeeperProxies: true, Overrides: map[string]string{"min.insync.replicas": "2"}}, "orders")
	first := s.baton(batonproc.Options{Sets: s.waiting(time.Hour, time.Hour)})
	s.leads(first)
	second := s.baton(batonproc.Options{ID: secondID, Sets: s.waiting(time.Hour, time.Hour)})
	s.stands(second)

	// The active Baton fails without having seen the outage, so the states still name their leaders.
	leader, followers := s.endSessions(first, second)
	s.reconnect(followers...)
	for _, follower := range followers {
		if got := s.measuredLog(follower); !got.WasSent {
			t.Errorf("broker %d has only lost its session, but answers without a leader epoch: %+v", follower, got)
		}
	}
	begun := time.Now()
	s.must(errors.Join(first.Kill(), second.Resume()))
	s.followersLead(leader, begun)
	s.leads(second)
	s.must(first.Start())
	s.stands(first)
	s.recovers(second, leader)

	// The active Baton has taken the leaders away, and the brokers return to its successor.
	leader, followers = s.endSessions(second, first)
	s.must(second.Resume())
	s.until("all partitions to be offline", func(_ []int, st kafka.PartitionState) bool { return st.Leader == -1 }, s.topics...)
	s.must(first.Resume())
	s.cli(second, 0, "handover", id(first.ID()), "--yes")
	s.leads(first)
	s.reconnect(followers...)
	s.followersLead(leader, time.Now())
	s.recovers(first, leader)

	// A broker that has restarted must not pass for one that has kept running.
	s.killBrokers(first, second)
	s.back(2)
	s.waitsUntil(first, 2)
	if got := s.measuredLog(2); got.WasSent {
		t.Errorf("broker 2 has restarted and was sent no leader, but answers with a leader epoch: %+v", got)
	}
	contains(t, s.cli(first, 0, "explain", "orders-0"), "leader 2, ISR [2]; records that it lacks are lost")
	contains(t, s.cli(first, 0, "elect", "unclean", "--topic", "orders", "--dry-run"), "orders-0: none -> 2: records")
	s.back(1, 3)
	s.recovers(first)
	s.reportsNothing(s.finish())
}

// waiting returns the settings of a Baton with these waits after an outage. Its session outlasts a pause, and uses no proxy.
func (s *story) waiting(short, long time.Duration) map[string]string {
	return map[string]string{"log.comparison.min.wait.ms": fmt.Sprint(short.Milliseconds()),
		"log.comparison.wait.ms": fmt.Sprint(long.Milliseconds()), "zookeeper.session.timeout.ms": "60000",
		"zookeeper.connect": s.cluster.ConnectString()}
}

// endSessions cuts all brokers off from ZooKeeper, and returns their roles in orders-0. The sessions do not expire at the same moment, so
// it pauses the active Baton, which would otherwise remove the first brokers from the ISRs, and the standby, which would replace it.
func (s *story) endSessions(active, standby *batonproc.Baton) (leader int, followers []int) {
	s.Helper()
	state, err := s.cluster.State("orders", "0")
	s.must(err)
	s.must(errors.Join(standby.Pause(), active.Pause()))
	for _, b := range s.cluster.Brokers {
		b.ZooKeeperProxy().Refuse(true)
		b.ZooKeeperProxy().Cut()
	}
	s.allUnregistered()
	return state.Leader, slices.DeleteFunc(state.ISR, func(b int) bool { return b == state.Leader })
}

// allUnregistered waits until the sessions of all brokers have expired. Beside older brokers, a Baton is in /brokers/ids, too.
func (s *story) allUnregistered() {
	s.Helper()
	for _, b := range s.cluster.Brokers {
		s.must(b.WaitGone(s.ctx))
	}
}

// reconnect lets brokers reach ZooKeeper, and waits until they have registered again.
func (s *story) reconnect(brokers ...int) {
	s.Helper()
	for _, b := range brokers {
		s.cluster.Broker(b).ZooKeeperProxy().Refuse(false)
	}
	for _, b := range brokers {
		s.must(s.cluster.Broker(b).WaitRegistered(s.ctx))
	}
}

// followersLead waits until other brokers than the absent one lead all partitions, and acknowledge writes. That takes a new producer: an
// absent broker that runs lets each request of the story's producer time out, and answers it with outdated metadata.
func (s *story) followersLead(absent int, since time.Time) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, awhile)
	defer cancel()
	s.must(s.cluster.WaitPartitions(ctx, "followers to lead", s.topics, func(_ []int, st kafka.PartitionState) bool {
		return st.Leader != -1 && !slices.Contains(st.ISR, absent)
	}))
	led := time.Since(since).Round(time.Millisecond)
	seeds := slices.DeleteFunc(s.cluster.Seeds(), func(addr string) bool { return addr == s.cluster.Broker(absent).Addr() })
	p, err := load.Start(load.Options{Seeds: seeds, Targets: load.Partitions("orders", 6)})
	s.must(err)
	s.must(p.WaitMore(ctx, 10))
	s.Logf("without broker %d, all partitions have leaders after %v, and acknowledge writes after %v", absent, led,
		time.Since(since).Round(time.Millisecond))
	_, err = p.Stop(ctx)
	s.must(err)
}

// recovers reconnects brokers, and waits until all replicas are in sync and the verdict finds nothing wrong. A broker that has lost its
// session twice stays a cause for a minute, which the story does not wait for.
func (s *story) recovers(active *batonproc.Baton, brokers ...int) {
	s.Helper()
	s.reconnect(brokers...)
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.more(50)
	s.eventually("a verdict without another cause than repeated crashes", func(ctx context.Context) (bool, error) {
		var r verdict.Report
		_, body, err := active.Get(ctx, "/api/v1/problems?limit=0")
		err = errors.Join(err, json.Unmarshal([]byte(body), &r))
		delete(r.Kinds, "broker-crashes")
		return err == nil && r.Counted && len(r.Kinds) == 0, errors.Join(err, errors.New(body))
	})
}

// killBrokers ends all brokers, so that the active Baton sees them fail together, and waits until the partitions are offline.
func (s *story) killBrokers(active, standby *batonproc.Baton) {
	s.Helper()
	s.must(errors.Join(standby.Pause(), active.Pause()))
	for _, b := range s.cluster.Brokers {
		s.must(b.Kill())
	}
	s.allUnregistered()
	s.must(active.Resume())
	s.until("all partitions to be offline", func(_ []int, st kafka.PartitionState) bool { return st.Leader == -1 }, s.topics...)
	s.must(standby.Resume())
}

// waitsUntil waits until a Baton has measured the logs of orders-0 on some brokers, and returns when its wait for the others ends.
func (s *story) waitsUntil(active *batonproc.Baton, measured ...int) (end time.Time) {
	s.Helper()
	s.eventually("the election to wait for offline replicas", func(ctx context.Context) (bool, error) {
		var e explain.Explanation
		_, body, err := active.Get(ctx, "/api/v1/explain/orders/0")
		if err = errors.Join(err, json.Unmarshal([]byte(body), &e)); err != nil || e.Rescue == nil {
			return false, errors.Join(err, errors.New(body))
		}
		known := 0
		for _, m := range e.Rescue.Measured {
			if m.Silent == "" && slices.Contains(measured, int(m.Broker)) {
				known++
			}
		}
		end = e.Rescue.Until
		return known == len(measured) && !end.IsZero() && strings.Contains(e.Rescue.Why, "may come back"), errors.New(body)
	})
	return end
}

// measuredLog returns a broker's answer to the measurement of orders-0. That of a log which grows has only the leader epoch.
func (s *story) measuredLog(broker int) (got replicalogs.Measured) {
	s.Helper()
	logs := []replicalogs.Partition{{ID: partition.ID{Topic: "orders"}, Epoch: maxEpoch}}
	s.eventually("the log to be measured", func(ctx context.Context) (bool, error) {
		got = replicalogs.Measurer{Dial: dialTCP}.Measure(ctx, []replicalogs.Wanted{{Addr: s.cluster.Broker(broker).Addr(), Logs: logs}})[0][0]
		return got.Log != nil || got.GrownTo > 0, errors.New(got.Silent)
	})
	return got
}

// reportsNothing fails if a Baton has ever stored a loss, or has marked a replica as damaged.
func (s *story) reportsNothing(h *history.History) {
	s.Helper()
	for _, c := range h.Path("/baton/losses") {
		var stored struct{ Data loss.Record }
		if s.must(json.Unmarshal(c.Data, &stored)); len(stored.Data.List) > 0 || stored.Data.HasMore() || !stored.Data.ShortUntil.IsZero() {
			s.Errorf("a loss was reported: %s", c.Data)
		}
	}
	s.marksNothing(h)
}

func (s *story) marksNothing(h *history.History) {
	s.Helper()
	for _, c := range h.Changes {
		if strings.HasSuffix(c.Path, "/state") && (bytes.Contains(c.Data, []byte(`"damaged"`)) || bytes.Contains(c.Data, []byte(`"isr":[]`))) {
			s.Errorf("%s marks replicas as damaged: %s", c.Path, c.Data)
		}
	}
}
