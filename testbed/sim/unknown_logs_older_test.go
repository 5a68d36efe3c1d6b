package sim

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/analysis/explain"
	"baton/cluster/unknownlogs"
	"baton/partition"
	"baton/testbed/simbroker"
)

// In these tests, an unknown log is a leftover, and the in-sync replicas have the records that clients need.

// besideLeftover gives t-0 the replicas 1 and 2, while broker 3 has an older log with the record "a".
func (s *topics) besideLeftover(records ...string) {
	s.moved(false)
	s.client.PurgeTopicsFromClient("t")
	for _, r := range records {
		s.produce("t", 0, r)
	}
}

// stepsOf waits for a cause, and returns its steps.
func (s *topics) stepsOf(kind string) (steps []explain.Action) {
	s.t.Helper()
	s.await("the cause "+kind, func() bool {
		for _, c := range s.baton.Problems(s.t.Context(), 0, "").Causes {
			if c.Kind == kind {
				steps = c.Steps
			}
		}
		return steps != nil
	})
	return steps
}

func TestOlderUnknownLogDoesNotKeepAPartitionOffline(t *testing.T) {
	withTopics(t, func(s *topics) {
		c := advised{cluster: s.cluster}
		s.besideLeftover("b", "c")
		s.restore(func() {}, 1, 2, 3)
		s.awaitLeader(0, 3)
		if steps := s.stepsOf("unknown-logs"); steps[0].Command != "" || strings.Contains(fmt.Sprint(steps), "adopt-logs") {
			s.t.Errorf("no step should adopt the leftover: %v", steps)
		}
		s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt}, "left out")
		// The next Baton does not have the lists of brokers 1 and 2, and needs them after an outage.
		time.Sleep(15 * time.Second)
		s.nextBaton()
		c.crash(1, 2)
		s.awaitState(`"leader":-1`, "t")
		if steps := s.stepsOf("unknown-logs"); !strings.HasPrefix(steps[0].Do, "Start broker") || !steps[1].Loses {
			s.t.Errorf("the in-sync replicas come first, and an adoption is risky: %v", steps)
		}
		c.run(1, 2)
		s.awaitLeader(0, 3)
		s.logsAreOn(1, 2, 3)
		s.expect("t", 0, "b", "c")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.awaitHealth()
		s.logsAreOn(1, 2)
	})
}

func TestUnknownLogBesideEmptyReplicasIsAwaited(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.besideLeftover()
		s.restore(func() {}, 1, 2, 3)
		time.Sleep(12 * time.Minute)
		if steps := s.stepsOf("unknown-logs"); s.hasLeader("t")() || steps[0].Command != "baton adopt-logs t" || steps[0].Loses {
			s.t.Fatalf("the state is %s, and the steps are %v", s.state("t", 0), steps)
		}
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
		s.awaitHealth()
		s.expect("t", 0, "a")
	})
}

func TestCancelledDeletionDoesNotAdoptALeftover(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.besideLeftover("b")
		s.restore(func() { s.put("/admin/delete_topics/t", "") }, 1, 2, 3)
		s.awaitUnknown("from the backup would delete")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
		s.awaitLeader(0, 3)
		s.logsAreOn(1, 2, 3)
		if s.expect("t", 0, "b"); !strings.Contains(s.get(topicPath), `"0":[1,2]`) {
			s.t.Errorf("the topic is %s", s.get(topicPath))
		}
	})
}

func TestLeftoverOfADeletedTopicDoesNotReplaceAWorkingOne(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{3})
		s.produce("t", 0, "old")
		adopt := adoptionOf(s.topicID())
		s.restore(func() {
			s.remove()
			s.must(s.zk.Delete("/baton/restored", -1))
		}, 1, 2, 3)
		time.Sleep(5 * time.Second)
		s.create("t", []int32{1, 2, 3})
		s.client.PurgeTopicsFromClient("t")
		s.produce("t", 0, "new")
		for range 2 {
			steps := s.stepsOf("unknown-logs")
			if len(steps) != 3 || steps[0].Command != "" || steps[1].Command != "baton discard-logs t" || !steps[2].Loses {
				s.t.Errorf("the adoption should come last, and be marked: %v", steps)
			}
			s.nextBaton()
		}
		s.stepsOf("unknown-logs")
		plan, err := s.baton.ResolveLogs(s.t.Context(), adopt, operator)
		if s.must(err); len(plan.AtStake) != 1 || !plan.AtStake[0].Certain || plan.AtStake[0].Bytes == 0 {
			s.t.Errorf("the plan should put t-0 at stake: %+v", plan)
		}
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.awaitHealth()
		s.expect("t", 0, "new")
	})
}

func TestTopicThatWasDeletedAfterTheBackupIsDeletedAgain(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("u", []int32{1, 2})
		s.restore(func() {
			s.put(topicPath, autoCreated)
			s.put(topicPath+"/partitions/0/state", `{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1,2]}`)
		}, 1, 2, 3)
		s.causesHave("If t was deleted after the backup")
		if first := s.stepsOf("restore-waits")[0]; !strings.HasSuffix(first.Command, "--delete --topic t") || first.Loses {
			s.t.Fatalf("the first step is %v", first)
		}
		s.put("/admin/delete_topics/t", "")
		s.await("the end of the wait", func() bool {
			text := s.causesText()
			return s.get(topicPath) == "" && !strings.Contains(text, "restore-waits") && !strings.Contains(text, "alarm")
		})
	})
}

// A client ignores a leader epoch below one that it has seen, although no record may have that one.
func TestLeaderEpochsDoNotGoBackAfterARestore(t *testing.T) {
	for _, replicas := range [][]int32{{1}, {1, 2}} {
		withTopics(t, func(s *topics) {
			s.create("t", replicas)
			s.produce("t", 0, "a")
			backup, seen := s.state("t", 0), 0
			epoch := func() int {
				var state struct {
					Epoch int `json:"leader_epoch"`
				}
				s.must(json.Unmarshal([]byte(s.state("t", 0)), &state))
				return state.Epoch
			}
			for _, controllerEpoch := range []string{"1100", "1130"} { // as `restore` writes them, 30 s apart
				for range 3 {
					advised{cluster: s.cluster}.crash(replicas...)
					s.awaitState(`"leader":-1`, "t")
					advised{cluster: s.cluster}.run(replicas...)
					s.awaitLeader(0)
				}
				seen = epoch()
				s.restore(func() {
					s.put(topicPath+"/partitions/0/state", backup)
					s.put("/controller_epoch", controllerEpoch)
				}, 1, 2, 3)
				if s.awaitLeader(0); epoch() <= seen {
					s.t.Fatalf("with the replicas %v, the leader epoch has gone from %d to %d", replicas, seen, epoch())
				}
			}
			s.expect("t", 0, "a")
		})
	}
}

// fallenBehind restores a state whose ISR has broker 2, which has missed the last record.
func (s *topics) fallenBehind(brokers ...int32) {
	s.create("t", []int32{1, 2})
	s.produce("t", 0, "a")
	backup := s.state("t", 0)
	advised{cluster: s.cluster}.crash(2)
	s.awaitState(`"isr":[1]`, "t")
	s.produce("t", 0, "b")
	time.Sleep(10 * time.Second) // broker 1 stores its high watermark
	s.restore(func() { s.put(topicPath+"/partitions/0/state", backup) }, brokers...)
}

func TestReplicaThatHasLeftARestoredISRShowsNoLoss(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.fallenBehind(1, 2, 3)
		s.awaitLeader(0, 2)
		s.awaitHealth()
		if s.expect("t", 0, "a", "b"); strings.Contains(s.causesText(), "records-lost") {
			s.t.Errorf("no record is lost: %s", s.causesText())
		}
	})
}

func TestVerdictSavesTheLogsOfALateBrokerBeforeItStarts(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.fallenBehind(2, 3)
		s.logsAreOn(2)
		plan, err := s.baton.ForgetPlan(s.t.Context(), 1)
		if s.must(err); len(plan.AtStake) != 1 || plan.AtStake[0].Risk != "missing-records" {
			s.t.Errorf("broker 1 may have more than the restored ISR says: %+v", plan.AtStake)
		}
		s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
		s.awaitLeader(0, 1)
		s.stepsOf("records-lost")
		if first := s.stepsOf("brokers-offline")[0]; !strings.Contains(first.Then, "first copy the logs of broker 1") {
			s.t.Errorf("broker 1 would truncate the only copy of a record: %v", first)
		}
	})
}

// The backup has an earlier topic of the same name. Kafka 2.8 rejects its id only after the election, so the partition keeps a leader. A
// leftover without an id would win the election after an adoption, and the replicas would truncate their records.
func TestAdoptionWithAnotherIDIsMarkedIfALeftoverCanWin(t *testing.T) {
	withTopics(t, func(s *topics) {
		for id := int32(1); id <= 3; id++ {
			advised{cluster: s.cluster}.rebuild(id, func(o *simbroker.Options) { o.Release = "2.8.2" })
		}
		s.create("t", []int32{1, 2})
		s.produce("t", 0, "new")
		s.nextBaton() // the brokers write the id at their second request
		time.Sleep(5 * time.Second)
		adopt := adoptionOf(s.topicID())
		s.restore(func() {
			s.put(topicPath, topicIDField.ReplaceAllString(s.get(topicPath), topicIDField.FindString(autoCreated)))
			s.brokers[3].Keep(partition.ID{Topic: "t"}, simbroker.LeftoverOfDeletedTopic([16]byte{}, 40, 500))
		}, 1, 2, 3)
		time.Sleep(20 * time.Second)
		if s.awaitUnknown("t-0 on brokers 1, 2 and 3"); strings.Contains(s.state("t", 0), `"leader":-1`) {
			s.t.Fatalf("the state is %s", s.state("t", 0))
		}
		plan, err := s.baton.ResolveLogs(s.t.Context(), adopt, operator)
		if s.must(err); len(plan.AtStake) != 1 {
			s.t.Errorf("the plan should put t-0 at stake: %+v", plan)
		}
		if first := s.stepsOf("unknown-logs")[0]; !strings.Contains(first.Command, "adopt-logs t") || !first.Loses {
			s.t.Errorf("the adoption should be marked: %v", first)
		}
	})
}
