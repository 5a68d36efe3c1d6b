package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster/unknownlogs"
	"baton/partition"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// These tests add a second failure to those of unknown_logs_test.go.

// moved leaves the only record of t-0 on broker 3, and assigns other brokers. Unless the restore is noticed, these start it empty.
func (s *topics) moved(noticed bool) {
	s.create("t", []int32{3})
	s.produce("t", 0, "a")
	s.restore(func() {
		if s.assign("[1,2]", ""); !noticed {
			s.must(s.zk.Delete("/baton/restored", -1))
		}
	}, 1, 2, 3)
	if noticed {
		s.awaitUnknown("t-0 on broker 3")
	} else {
		s.awaitLeader(0)
	}
	time.Sleep(15 * time.Second)
}

func TestUnknownLogsOutlastAnInterruptedAdoption(t *testing.T) {
	for i := range 6 {
		noticed, writes := i%2 == 0, i/2
		t.Run(fmt.Sprintf("noticed %t, after %d writes", noticed, writes), func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.moved(noticed)
				_, role, err := s.zk.Get("/controller")
				s.must(err)
				s.server.Inject(simzk.Fault{Session: role.EphemeralOwner, Op: jute.OpMulti, Skip: writes, Times: 1, Do: simzk.Expire})
				for range 2 { // the first one is interrupted, and the second one may find nothing to do
					_, _ = resolveLogs(s.t.Context(), s.baton.Node, unknownlogs.Request{Action: unknownlogs.Adopt})
					time.Sleep(20 * time.Second)
				}
				if end := s.brokers[3].LogEnd(partition.ID{Topic: "t"}); end != 1 {
					s.t.Fatalf("the adopted log ends at %d, and the state is %s", end, s.state("t", 0))
				}
				if s.baton.Problems(s.t.Context(), 0, "").Kinds["restore-waits"] != "" {
					s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
					time.Sleep(20 * time.Second)
				}
				if s.baton.Problems(s.t.Context(), 0, "").Kinds["replicas-lost-records"] != "" { // the ISR is still that of the backup
					unclean := kmsg.NewPtrElectLeadersRequest()
					unclean.ElectionType = 1
					_, err = unclean.RequestWith(s.t.Context(), s.client)
					s.must(err)
				}
				s.awaitHealth()
				s.expect("t", 0, "a")
			})
		})
	}
}

func TestUnknownLogsDoNotReplaceAnOfflineISR(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.moved(false)
		s.client.PurgeTopicsFromClient("t")
		s.produce("t", 0, "b")
		advised{cluster: s.cluster}.crash(1, 2)
		s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt}, "t-0 is left out")
	})
}

func TestUnknownLogsInAFailedDirectoryOutlastARestoredDeletion(t *testing.T) {
	withTopics(t, func(s *topics) {
		c := advised{cluster: s.cluster}
		c.rebuild(2, func(o *simbroker.Options) { o.Disk = simbroker.NewDisk(2) })
		time.Sleep(5 * time.Second)
		s.create("t", []int32{2})
		s.produce("t", 0, "a")
		s.must(s.brokers[2].FailDir(s.brokers[2].DirOf("t", 0)))
		s.restore(func() { s.put("/admin/delete_topics/t", "") }, 1, 2, 3)
		time.Sleep(15 * time.Second)
		(&storing{advised: c}).restartBroker(true)
		s.logsAreOn(2)
		s.awaitUnknown("from the backup would delete")
	})
}

func TestUnknownLogsOfBrokersThatKeptRunning(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{3})
		s.create("u", []int32{1, 2})
		s.produce("t", 0, "a")
		s.must(s.baton.stop())
		s.put("/baton/restored", restoredMarker)
		s.assign("[1,2]", "")
		unmoved := s.state("u", 0)
		s.startBaton(firstBaton + 1)
		s.logsAreOn(3)
		s.awaitUnknown("t-0 on broker 3")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
		s.awaitHealth()
		s.expect("t", 0, "a")
		if now := s.state("u", 0); now != unmoved {
			s.t.Errorf("the state of a partition that has not moved has changed from %s to %s", unmoved, now)
		}
	})
}
