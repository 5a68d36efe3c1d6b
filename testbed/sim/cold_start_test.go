package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/whatif"
	"baton/cluster/unknownlogs"
	"baton/partition"
	"baton/testbed/kit/testcluster"
)

// In these tests, all processes have ended, and no Baton remembers the cluster.

// coldStart is restore without the znode that says so.
func (s *topics) coldStart(change func(), brokers ...int32) {
	s.restore(func() {
		s.must(s.zk.Delete("/baton/restored", -1))
		change()
	}, brokers...)
}

// ledAtOnce checks that t-0 gets a leader without a wait, and that no restore is reported.
func (s *topics) ledAtOnce() {
	s.t.Helper()
	if !s.within(time.Second, s.hasLeader("t")) || s.get("/baton/restored") != "" {
		s.t.Fatalf("the state is %s, and the verdict %s", s.state("t", 0), s.causesText())
	}
}

func TestDisksProveARestore(t *testing.T) {
	late := func(*topics) { time.Sleep(3 * time.Minute) }
	for name, meanwhile := range map[string]func(*topics){
		"all brokers start together":          func(*topics) {},
		"the broker with the records is late": late,
		"the role moves before it starts":     func(s *topics) { time.Sleep(30 * time.Second); s.nextBaton(); late(s) },
		"a replica restarts before it starts": func(s *topics) {
			time.Sleep(30 * time.Second)
			advised{cluster: s.cluster}.crash(2)
			advised{cluster: s.cluster}.run(2)
			late(s)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.create("u", []int32{3})
				s.create("t", []int32{3})
				s.produce("t", 0, "a")
				s.coldStart(func() { s.assign("[1,2]", "") }, 1, 2)
				meanwhile(s)
				advised{cluster: s.cluster}.run(3)
				s.awaitUnknown("t-0 on broker 3")
				s.nextBaton()
				if s.awaitUnknown("t-0 on broker 3"); s.hasLeader("t")() {
					s.t.Fatalf("the state is %s", s.state("t", 0))
				}
				s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
				s.awaitHealth()
				s.expect("t", 0, "a")
			})
		})
	}
}

// One former replica has kept an old log. The other two have none, which no new disk explains.
func TestAnOldLogHidesNoRestore(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.brokers[4] = testcluster.StartBroker(s.t, s.brokerOptions(4, 4*time.Second))
		id := partition.ID{Topic: "t"}
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		old, _ := s.brokers[3].CopyLog(id)
		s.produce("t", 0, "b")
		s.coldStart(func() {
			advised{cluster: s.cluster}.crash(4)
			s.brokers[1].Keep(id, old)
			s.assign("[1,2,4]", "")
		}, 1, 2, 3, 4)
		s.awaitUnknown("t-0 on broker 3")
		s.nextBaton()
		if s.awaitUnknown("t-0 on broker 3"); s.hasLeader("t")() {
			s.t.Fatalf("the state is %s", s.state("t", 0))
		}
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
		s.awaitHealth()
		s.expect("t", 0, "a", "b")
	})
}

// A broker that is faster than the first Baton has not kept running, and neither has one without replicas.
func TestDisksProveARestoreToALateBaton(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("u", []int32{3})
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		s.coldStart(func() {
			s.assign("[1,2]", "")
			advised{cluster: s.cluster}.run(1)
			s.brokers[4] = testcluster.StartBroker(s.t, s.brokerOptions(4, 4*time.Second))
		}, 2)
		time.Sleep(time.Minute)
		advised{cluster: s.cluster}.run(3)
		if s.awaitUnknown("t-0 on broker 3"); s.hasLeader("t")() {
			s.t.Fatalf("the state is %s", s.state("t", 0))
		}
	})
}

// The backup does not know the broker with the records, so nothing waits for it. Its start still shows the restore.
func TestLateBrokerProvesARestore(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		s.coldStart(func() { s.assign("[1,2]", "") }, 1, 2)
		s.awaitLeader(0, 3)
		advised{cluster: s.cluster}.run(3)
		s.await("the record of the restore", func() bool { return s.get("/baton/restored") != "" })
		s.causesHave("t-0 on broker 3")
	})
}

func TestOrdinaryColdStartHoldsNothing(t *testing.T) {
	for name, change := range map[string]func(*topics){
		"a leftover":                     func(*topics) {},
		"a leftover and a replaced disk": func(s *topics) { s.brokers[1].Disk().Replace(0) },
		"a leftover of an expired topic": func(s *topics) {
			for id := int32(1); id <= 2; id++ {
				s.brokers[id].Disk().LoseOldest(partition.ID{Topic: "t"}, 1)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.besideLeftover("b")
				s.coldStart(func() { change(s) }, 1, 2, 3)
				s.ledAtOnce()
			})
		})
	}
}

// Its replicas have logs, so it has not moved to the broker that is offline.
func TestUnusedPartitionAwaitsNoOtherBroker(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("u", []int32{3})
		s.create("t", []int32{1, 2})
		s.coldStart(func() {}, 1, 2)
		s.ledAtOnce()
	})
}

// Broker 3 is no replica of t-0, which waits for its list all the same. So the plan has to name t-0, and the command has to end the wait.
func TestForgettingEndsTheWaitForAList(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("u", []int32{3})
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		s.coldStart(func() { s.assign("[1,2]", "") }, 1, 2)
		if s.within(30*time.Second, s.hasLeader("t")) {
			s.t.Fatalf("t-0 has not waited: %s", s.state("t", 0))
		}
		if stakes := s.forgetThird(); !slices.ContainsFunc(stakes, func(p whatif.Stake) bool { return p.Topic == "t" }) {
			s.t.Errorf("the plan does not name t-0: %+v", stakes)
		}
		s.ledAtOnce()
	})
}

// Clients that have kept running may know later leader epochs and producer ids than ZooKeeper, although no disk shows that.
func TestCountersJumpAfterAColdStart(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 2})
		s.produce("t", 0, "a")
		s.coldStart(func() { s.assign("[1,2]", "") }, 1, 2)
		s.awaitState(`"leader_epoch":1002`, "t")
		if block := s.get("/latest_producer_id_block"); !strings.Contains(block, `"block_start":"946684`) {
			s.t.Errorf("the producer ids do not follow the clock: %s", block)
		}
	})
}

// Broker 3 stays dead. The proof for t must not keep u offline for longer than the long wait.
func TestWaitAfterAProvedRestoreEnds(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("u", []int32{1, 3})
		s.produce("u", 0, "a")
		s.create("t", []int32{2})
		s.produce("t", 0, "a")
		s.coldStart(func() { s.assign("[1]", "") }, 2, 1)
		if !s.within(11*time.Minute, func() bool { return s.get("/baton/restored") != "" && s.hasLeader("u")() }) || s.hasLeader("t")() {
			s.t.Fatalf("t-0 is %s, and u-0 is %s", s.state("t", 0), s.state("u", 0))
		}
	})
}

// The cluster has kept running, and the last Baton has seen the outage begin. So a leftover beside the new disk is no restore.
func TestNewDiskProvesNoRestoreAfterAFailover(t *testing.T) {
	withTopics(t, func(s *topics) {
		c := advised{cluster: s.cluster}
		s.create("t", []int32{3})
		s.produce("t", 0, "a")
		s.coldStart(func() { s.assign("[1]", "") }, 1, 2)
		time.Sleep(11 * time.Minute)
		s.create("u", []int32{2}) // shows the next Baton that the cluster has kept running
		c.run(3)
		s.client.PurgeTopicsFromClient("t")
		s.produce("t", 0, "b")
		time.Sleep(20 * time.Second)
		c.crash(1)
		s.awaitState(`"leader":-1`, "t")
		s.brokers[1].Disk().Replace(0)
		s.nextBaton()
		c.run(1)
		s.ledAtOnce()
	})
}
