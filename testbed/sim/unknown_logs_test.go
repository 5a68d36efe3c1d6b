package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster/unknownlogs"
	"baton/partition"
)

// These tests put older znodes of the topic t back, and follow the verdict. TestRestoreSeeds restores whole trees.

var restoreSteps = []firstStep{
	{kind: "restore-waits", run: func(c advised) {
		s := &topics{cluster: c.cluster}
		s.startBaton(firstBaton)
		c.write()
		s.restore(func() {}, 1, 2)
		time.Sleep(5 * time.Second)
		c.says(s.baton, "Start broker 3")
		c.run(3)
		c.ends(s.baton)
	}},
	{kind: "unknown-logs", run: func(c advised) {
		s := &topics{cluster: c.cluster}
		s.startBaton(firstBaton)
		c.write()
		s.restore(func() { s.assign("[3]", "") }, 1, 2, 3)
		s.awaitUnknown("t-0 on brokers 1 and 2")
		c.says(s.baton, "baton adopt-logs t")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t"})
		c.ends(s.baton)
		s.expect("t", 0, "record")
	}},
}

const restoredMarker = `{"version":1,"data":{"brokers":[1,2,3]}}`

// restore ends all processes, changes ZooKeeper, and starts a Baton and some brokers.
func (s *topics) restore(change func(), brokers ...int32) {
	s.must(s.baton.stop())
	for id := int32(1); id <= 3; id++ {
		if _, runs := s.brokers[id].Knowledge(); runs {
			advised{cluster: s.cluster}.crash(id)
		}
	}
	s.put("/baton/restored", restoredMarker)
	change()
	s.startBaton(firstBaton + int32(s.nodes))
	advised{cluster: s.cluster}.run(brokers...)
}

// assign gives the topic one partition.
func (s *topics) assign(replicas, more string) {
	id := s.topicID()
	s.remove()
	s.put(topicPath, fmt.Sprintf(`{"version":3,%s,"partitions":{"0":%s}%s}`, id, replicas, more))
	s.put(topicPath+"/partitions/0/state",
		fmt.Sprintf(`{"controller_epoch":1,"leader":%c,"version":1,"leader_epoch":0,"isr":%s}`, replicas[1], replicas))
}

func (s *topics) nextBaton() {
	s.must(s.baton.stop())
	s.startBaton(firstBaton + int32(s.nodes))
}

// awaitUnknown waits until the first cause names some logs and both ways out, and blames no disk.
func (s *topics) awaitUnknown(logs string) {
	s.t.Helper()
	var text string
	if !s.within(time.Minute, func() bool {
		text = fmt.Sprint(s.baton.Problems(s.t.Context(), 0, "").Causes)
		return strings.HasPrefix(text, "[{unknown-logs") && strings.Contains(text, logs)
	}) || !strings.Contains(text, "adopt-logs t") || !strings.Contains(text, "discard-logs t") || strings.Contains(text, "log-directory") {
		s.t.Fatalf("the verdict should name %s: %s", logs, text)
	}
}

func (s *topics) awaitHealth() {
	s.t.Helper()
	if !s.within(time.Minute, func() bool {
		r := s.baton.Problems(s.t.Context(), 0, "")
		return r.Counted && r.Counts.Offline+r.Counts.UnderReplicated == 0 && r.Kinds["unknown-logs"] == ""
	}) {
		s.t.Fatalf("not all replicas are in sync: t-0 is %s, and the verdict %s", s.state("t", 0), s.causesText())
	}
}

func (s *topics) resolve(r unknownlogs.Request) {
	s.t.Helper()
	_, err := resolveLogs(s.t.Context(), s.baton.Node, r)
	s.must(err)
}

func (s *topics) refuses(r unknownlogs.Request, why string) {
	s.t.Helper()
	if _, err := s.baton.ResolveLogs(s.t.Context(), r, operator); err == nil || !strings.Contains(err.Error(), why) {
		s.t.Fatalf("%+v should be refused with %q: %v", r, why, err)
	}
}

// logsAreOn gives brokers time for deletions, and checks which ones have a log of t-0.
func (s *topics) logsAreOn(want ...int32) {
	s.t.Helper()
	time.Sleep(15 * time.Second)
	for id, b := range s.brokers {
		if k, runs := b.Knowledge(); runs && slices.Contains(k.Logs, partition.ID{Topic: "t"}) != slices.Contains(want, id) {
			s.t.Fatalf("t-0 should be on the brokers %v, and broker %d has %v", want, id, k.Logs)
		}
	}
}

// adoptionOf takes the field of a topic's znode that has its id.
func adoptionOf(idField string) unknownlogs.Request {
	return unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t", TopicID: strings.Split(idField, `"`)[3],
		Settings: map[string]string{"retention.ms": "-1"}}
}

func TestUnknownLogsOfATopicThatTheBackupLacks(t *testing.T) {
	for _, c := range []struct{ noticed, recreated bool }{{true, false}, {true, true}, {false, true}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.create("t", []int32{1, 2}, []int32{2, 3})
				s.produce("t", 0, "a")
				s.produce("t", 1, "b")
				adopt := adoptionOf(s.topicID())
				s.restore(func() {
					if s.remove(); !c.noticed {
						s.must(s.zk.Delete("/baton/restored", -1))
					}
				}, 1, 2, 3)
				if time.Sleep(5 * time.Second); c.recreated {
					_ = s.tryCreate("t", []int32{1, 2}) // it times out without a leader
				}
				s.nextBaton()
				s.awaitUnknown("t-0")
				if c.noticed && c.recreated {
					s.explains("t", "ZooKeeper was restored")
				}
				s.logsAreOn(1, 2)
				s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t"}, "default retention")
				s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t", Settings: adopt.Settings}, "t-0/partition.metadata")
				s.refuses(unknownlogs.Request{Action: unknownlogs.Discard, Topic: "t", Approved: "another plan"}, "have changed")
				s.resolve(adoptionOf(topicIDField.FindString(autoCreated))) // a wrong id costs no record
				s.awaitUnknown("t-0, t-1 on brokers 1, 2 and 3: the log has another topic id")
				s.resolve(adopt)
				s.awaitHealth()
				s.expect("t", 0, "a")
				s.expect("t", 1, "b")
				if got := s.get("/config/topics/t"); !strings.Contains(got, `"retention.ms":"-1"`) {
					s.t.Errorf("the settings are %s", got)
				}
			})
		})
	}
}

// Only broker 3 has the records, which the backup does not know, and which starts late. A second partition is newer than the backup.
func TestUnknownLogsOfAMovedPartition(t *testing.T) {
	for _, late := range []time.Duration{time.Minute, 11 * time.Minute} {
		withTopics(t, func(s *topics) {
			s.create("t", []int32{3}, []int32{3})
			s.produce("t", 0, "a")
			s.produce("t", 1, "b")
			s.restore(func() {
				s.assign("[1,2]", "")
				s.put("/baton/restored", strings.Replace(restoredMarker, ",3", "", 1))
			}, 1, 2)
			s.logsAreOn()
			s.nextBaton()
			time.Sleep(late)
			waits := late < 10*time.Minute
			if s.hasLeader("t")() == waits || (s.get("/baton/restored") != "") != waits {
				s.t.Fatalf("after %v, the state is %s, and the marker %q", late, s.state("t", 0), s.get("/baton/restored"))
			}
			s.must(s.brokers[3].Start(s.t.Context()))
			time.Sleep(5 * time.Second)
			s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt})
			s.awaitHealth()
			s.expect("t", 0, "a")
			s.expect("t", 1, "b")
		})
	}
}

func TestUnknownLogsAreNotAwaitedAgain(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 2, 3})
		s.produce("t", 0, "a")
		s.restore(func() {}, 1, 2)
		s.awaitState(`"leader":-1`, "t")
		s.refuses(unknownlogs.Request{Action: unknownlogs.Discard}, "broker 3 are not known")
		s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
		if !s.within(5*time.Second, s.hasLeader("t")) {
			s.t.Fatal("the comparison waits for broker 3 once more")
		}
		time.Sleep(time.Second)
		s.nextBaton()
		s.create("u", []int32{1, 2})
	})
}

// Broker 2 has led in a leader epoch that no other log shows, and misses the election after the restore.
func TestLateReplicaFollowsAfterARestore(t *testing.T) {
	for _, late := range []struct {
		restarts int
		frozen   bool // it keeps running, so it also knows a higher version of the state
	}{{0, false}, {3, false}, {20, true}} {
		withTopics(t, func(s *topics) {
			c := advised{cluster: s.cluster}
			s.create("t", []int32{1, 2})
			s.produce("t", 0, "a")
			c.crash(1)
			s.awaitState(`"leader":2`, "t")
			for range late.restarts {
				c.crash(2)
				s.awaitState(`"leader":-1`, "t")
				c.run(2)
				s.awaitState(`"leader":2`, "t")
			}
			s.produce("t", 0, "only on broker 2")
			s.must(s.baton.stop())
			if c.crash(3); late.frozen {
				s.must(s.brokers[2].Pause())
				s.await("the end of broker 2's session", func() bool { return s.get("/brokers/ids/2") == "" })
			} else {
				c.crash(2)
			}
			s.put("/baton/restored", restoredMarker)
			s.assign("[1,2]", "")
			s.baton = s.start(fmt.Sprint("node.id=", firstBaton+int32(s.nodes)), "inter.broker.protocol.version=3.9")
			c.run(1, 3)
			s.awaitState(`"leader":-1`, "t")
			s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
			s.awaitState(`"leader":1`, "t")
			s.produce("t", 0, "b")
			if late.frozen {
				s.must(s.brokers[2].Resume())
			} else {
				c.run(2)
			}
			s.awaitHealth()
			if causes := fmt.Sprint(s.baton.Problems(s.t.Context(), 0, "").Causes); !strings.Contains(causes, "records-lost") {
				s.t.Errorf("the verdict should report the loss: %s", causes)
			}
			c.crash(1)
			s.awaitState(`"leader":2`, "t")
			s.expect("t", 0, "a", "b")
		})
	}
}

func TestUnknownLogsOutlastRestoredOrders(t *testing.T) {
	deletion := func(s *topics) { s.put("/admin/delete_topics/t", "") }
	reassignment := func(s *topics) {
		s.assign("[1,2]", `,"adding_replicas":{"0":[1]},"removing_replicas":{"0":[2]}`)
		s.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}`)
	}
	for _, c := range []struct {
		order  func(*topics)
		action unknownlogs.Action
		left   []int32
	}{
		{deletion, unknownlogs.Adopt, []int32{1, 2}}, {deletion, unknownlogs.Discard, nil},
		{reassignment, unknownlogs.Adopt, []int32{1, 2}}, {reassignment, unknownlogs.Discard, []int32{1}},
	} {
		withTopics(t, func(s *topics) {
			s.create("t", []int32{1, 2})
			s.produce("t", 0, "a")
			s.restore(func() { c.order(s) }, 1, 2, 3)
			s.awaitUnknown("from the backup would delete")
			s.logsAreOn(1, 2)
			s.nextBaton()
			s.logsAreOn(1, 2)
			s.resolve(unknownlogs.Request{Action: c.action, Topic: "t"})
			s.logsAreOn(c.left...)
			if s.awaitHealth(); c.left != nil {
				s.expect("t", 0, "a")
			}
		})
	}
}

// The reassignment has reached its target when broker 2 starts, whose log may have more than the leader's. An adoption would truncate it.
func TestUnknownLogOfARestoredReassignmentComesLate(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 2})
		s.produce("t", 0, "a")
		s.restore(func() { s.assign("[1,2]", `,"adding_replicas":{"0":[1]},"removing_replicas":{"0":[2]}`) }, 1, 3)
		s.awaitState(`"leader":-1`, "t")
		s.resolve(unknownlogs.Request{Action: unknownlogs.StopWaiting})
		s.awaitState(`"leader":1`, "t")
		s.must(s.brokers[2].Start(s.t.Context()))
		s.await("the advice to copy the log", func() bool {
			return strings.Contains(fmt.Sprint(s.baton.Problems(s.t.Context(), 0, "").Causes), "[{Copy these logs")
		})
		s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t"}, "then run `baton discard-logs`")
		s.logsAreOn(1, 2)
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard, Topic: "t"})
		s.awaitHealth()
		s.logsAreOn(1)
		s.expect("t", 0, "a")
	})
}

// The replica that an operator removes has never had a log on that broker.
func TestUnknownLogsOutlastTheRemovalOfAReplica(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1})
		s.produce("t", 0, "old")
		s.remove()
		s.await("metadata without the topic", func() bool { return !s.askBaton(false) })
		s.create("t", []int32{1, 2})
		s.awaitLeader(0, 1)
		s.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2,3]}]}`)
		s.await("the end of the reassignment", func() bool { return s.get("/admin/reassign_partitions") == "" })
		s.logsAreOn(1, 2, 3)
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard})
		s.logsAreOn(2, 3)
	})
}
