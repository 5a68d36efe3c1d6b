package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/analysis/whatif"
	"baton/cluster/unknownlogs"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// These tests follow the plans and the verdict if a broker stays offline after a restore, or a partition has two histories.

func (s *topics) causesText() string {
	return fmt.Sprint(s.baton.Problems(s.t.Context(), 0, "").Causes)
}

func (s *topics) causesHave(text string) {
	s.t.Helper()
	if !s.within(time.Minute, func() bool { return strings.Contains(s.causesText(), text) }) {
		s.t.Fatalf("the verdict should have %q: %s", text, s.causesText())
	}
}

func (s *topics) planNotes(action unknownlogs.Action, text string) {
	s.t.Helper()
	plan, err := s.baton.ResolveLogs(s.t.Context(), unknownlogs.Request{Action: action}, operator)
	if err != nil || !strings.Contains(fmt.Sprint(plan.Notes), text) {
		s.t.Fatalf("the plan should note %q: %v, %v", text, plan.Notes, err)
	}
}

func (s *topics) giveTwoDirs(broker int32) {
	advised{cluster: s.cluster}.rebuild(broker, func(o *simbroker.Options) { o.Disk = simbroker.NewDisk(2) })
	s.awaitHealth()
}

func (s *topics) forgetThird() []whatif.Stake {
	s.t.Helper()
	plan, err := s.baton.ForgetPlan(s.t.Context(), 3)
	s.must(err)
	s.must(s.baton.ForgetBroker(s.t.Context(), 3, plan.AtStake, operator))
	return plan.AtStake
}

// Only broker 3 has the log. Broker 2 misses the wait, too.
func TestUnknownLogsOnlyOnAMissingBroker(t *testing.T) {
	tier.Need(t, tier.CI)
	for i := range 6 {
		replicas, returns := []string{"[1,2,3]", "[2,3]", "[1]"}[i/2], i%2 == 0
		t.Run(fmt.Sprintf("on %s, returns %t", replicas, returns), func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.create("t", []int32{3})
				s.create("u", []int32{1, 3})
				s.produce("t", 0, "a")
				s.produce("u", 0, "b")
				s.restore(func() { s.assign(replicas, "") }, 1)
				if s.logsAreOn(); replicas != "[2,3]" {
					s.planNotes(unknownlogs.StopWaiting, "a log of t-0. Such a partition stays offline")
				}
				s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
				s.await("a leader of the partition that has a log", s.hasLeader("u"))
				s.must(s.brokers[2].Start(s.t.Context()))
				s.logsAreOn()
				if s.nextBaton(); i == 0 {
					time.Sleep(11 * time.Minute)
				}
				s.logsAreOn()
				s.causesHave("No online replica has a log of t-0.")
				s.causesHave("forget-broker 3")
				if !returns {
					if stakes := s.forgetThird(); len(stakes) != 1 || stakes[0].Topic != "t" || stakes[0].Then != whatif.BestReplica {
						s.t.Fatalf("t-0 should be at stake: %+v", stakes)
					}
					s.await("an empty leader", s.hasLeader("t"))
					return
				}
				if s.must(s.brokers[3].Start(s.t.Context())); replicas == "[1]" {
					s.awaitUnknown("t-0 on broker 3")
					s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
				}
				s.awaitHealth()
				s.expect("t", 0, "a")
			})
		})
	}
}

// replaced adopts the old id of a topic that was created again on other brokers, and has records there.
func (s *topics) replaced() {
	s.create("t", []int32{3})
	s.produce("t", 0, "old")
	adopt := adoptionOf(s.topicID())
	s.restore(func() {
		s.remove()
		s.must(s.zk.Delete("/baton/restored", -1))
	}, 1, 2, 3)
	time.Sleep(5 * time.Second)
	s.create("t", []int32{2, 1})
	s.client.PurgeTopicsFromClient("t")
	s.produce("t", 0, "new")
	s.resolve(adopt)
	s.awaitUnknown("t-0 on brokers 1 and 2")
	s.logsAreOn(1, 2, 3)
}

func TestUnknownLogsOfAFormerLeaderAreDiscarded(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.replaced()
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.awaitHealth()
		s.expect("t", 0, "old")
	})
}

func TestUnknownLogsAreNotAdoptedInACircle(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.replaced()
		s.causesHave("[{Copy these logs")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.await("the end of the alarms", func() bool {
			st, err := s.baton.Status(s.t.Context())
			return err == nil && !strings.Contains(fmt.Sprint(s.causesText(), st.Alarms), "rejects t-0")
		})
	})
}

// withoutThird restores an order for a partition on the brokers 1 and 3, and ends the wait for broker 3.
func (s *topics) withoutThird(order func()) {
	s.create("t", []int32{1, 3})
	s.produce("t", 0, "a")
	s.restore(order, 1, 2)
	s.logsAreOn(1)
	s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
}

func TestUnknownLogsOfAMissingBrokerDelayAReassignment(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.withoutThird(func() { s.assign("[1,2,3]", `,"adding_replicas":{"0":[2]},"removing_replicas":{"0":[3]}`) })
		time.Sleep(time.Minute)
		s.causesHave("reassignment of t is from the backup")
		s.causesHave("forget-broker 3")
		if text := s.causesText(); strings.Contains(text, "replicas are online") {
			s.t.Fatalf("broker 3 is offline: %s", text)
		}
		s.forgetThird()
		s.await("the end of the reassignment", func() bool { return strings.Contains(s.get(topicPath), `"0":[1,2]`) })
		s.expect("t", 0, "a")
	})
}

func TestUnknownLogsOfAMissingBrokerAreNotDiscarded(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.withoutThird(func() { s.put("/admin/delete_topics/t", "") })
		s.refuses(unknownlogs.Request{Action: unknownlogs.Discard}, "Start broker 3")
		s.forgetThird()
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.logsAreOn()
	})
}

func TestUnknownLogsInAFailedDirectoryAreNotDiscarded(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.giveTwoDirs(3)
		s.create("t", []int32{1, 3})
		s.produce("t", 0, "a")
		s.restore(func() { s.put("/admin/delete_topics/t", "") }, 1, 2, 3)
		s.awaitUnknown("t-0 on brokers 1 and 3")
		s.must(s.brokers[3].FailDir(s.brokers[3].DirOf("t", 0)))
		s.refuses(unknownlogs.Request{Action: unknownlogs.Discard}, "Start broker 3")
	})
}

func TestUnknownLogsOfANewerTopicBesideAMissingBroker(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{3, 2})
		s.create("u", []int32{1, 3})
		s.produce("t", 0, "a")
		adopt := adoptionOf(s.topicID())
		s.restore(s.remove, 1, 2)
		s.logsAreOn(2)
		s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
		s.causesHave("An offline broker may have longer logs")
		plan, err := s.baton.ResolveLogs(s.t.Context(), adopt, operator)
		if err != nil || !strings.Contains(fmt.Sprint(plan.Notes), "Topic t may have longer logs on broker 3") {
			s.t.Fatalf("the plan should warn: %v, %v", plan.Notes, err)
		}
		s.resolve(adopt)
		s.awaitLeader(0)
		s.must(s.brokers[3].Start(s.t.Context()))
		s.causesHave("[{Copy these logs")
	})
}

func TestUnknownLogsWithTwoHistories(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.giveTwoDirs(1)
		s.besideLeftover("b")
		s.restore(func() { s.brokers[2].Disk().Replace(0) }, 1, 2, 3)
		s.awaitUnknown("t-0 on broker 3")
		s.planNotes(unknownlogs.Adopt, "t-0 has records on broker 1, and also on broker 3")
		s.must(s.brokers[1].FailDir(s.brokers[1].DirOf("t", 0)))
		s.planNotes(unknownlogs.Adopt, "t-0 may have other records on broker 1")
	})
}

func TestUnknownLogsOfAForgottenBrokerAreNotAwaited(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 3})
		s.restore(func() {}, 1)
		s.logsAreOn(1)
		s.forgetThird()
		s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
		s.put("/brokers/ids/3", `{"version":4,"endpoints":["PLAINTEXT://nowhere:9092"],"host":"nowhere","port":9092,`+
			`"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`)
		time.Sleep(time.Minute)
		s.refuses(unknownlogs.Request{Action: unknownlogs.StopWaiting}, "no election waits")
		s.create("u", []int32{1})
	})
}
