package sim

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/cluster/unknownlogs"
	"baton/partition"
	"baton/testbed/kit/testcluster"
)

// adviceSteps are the steps that keep records which ZooKeeper does not account for, and those for a tree that a tool has copied.
var adviceSteps = []firstStep{
	{kind: "brokers-offline", run: func(c advised) {
		s := c.withOnlyCopyUnderNewID()
		c.says(s.baton, "set broker.id=2")
		s.advises("single", "set broker.id=2")
		c.crash(newID)
		c.run(2)
		s.expect("single", 0, "only copy")
		c.must(s.baton.ForgetBroker(c.t.Context(), newID, nil, operator)) // the step for an offline broker without replicas
		c.ends(s.baton)
	}},
	// The operator keeps the new id.
	{kind: "broker-forgotten", run: func(c advised) {
		s := c.withOnlyCopyUnderNewID()
		s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt}, "single-0 is left out")
		s.forget(2)
		steps := c.says(s.baton, "set broker.id=2").Steps
		loses := slices.IndexFunc(steps, func(a explain.Action) bool { return a.Loses })
		if steps[loses].Command != "baton adopt-logs single" || strings.Contains(fmt.Sprint(steps), "empty") {
			c.t.Fatalf("the first step with a price should be the adoption: %+v", steps)
		}
		s.advises("single", "baton adopt-logs single")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "single"})
		s.expect("single", 0, "only copy")
	}},
	{kind: "broker-forgotten", run: func(c advised) {
		s := c.withLostPartition()
		first := c.says(s.baton, "Let u-0 start empty on other brokers").Steps[0]
		s.advises("u", "start empty")
		s.reassignAsPrinted(first.Command)
		elect := &kmsg.ElectLeadersRequest{ElectionType: 1, TimeoutMillis: 10_000,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "u", Partitions: []int32{0}}}}
		elected, err := elect.RequestWith(c.t.Context(), s.client)
		c.must(err)
		c.must(kerr.ErrorForCode(elected.Topics[0].Partitions[0].ErrorCode))
		c.ends(s.baton)
		s.produce("u", 0, "new")
		s.expect("u", 0, "new")
		s.expect("u", 1, "kept")
	}},
	{kind: "broker-forgotten", run: func(c advised) {
		s := c.withLostPartition()
		if steps := c.says(s.baton, "start empty").Steps; !strings.Contains(steps[1].Do, "broker.id=3 and an empty disk") {
			c.t.Fatalf("%+v", steps)
		}
		c.brokers[3].Disk().Replace()
		c.run(3)
		c.ends(s.baton)
		s.expect("u", 1, "kept")
	}},
	// The role moves between the reassignment and the election.
	{kind: "broker-forgotten", run: func(c advised) {
		s := c.withLostPartition()
		s.reassignAsPrinted(c.says(s.baton, "start empty").Steps[0].Command)
		time.Sleep(5 * time.Second)
		c.must(s.baton.stop())
		s.baton = s.standby
		time.Sleep(20 * time.Second)
		c.says(s.baton, "to accept elections that its earlier plan did not have")
		s.forget(3)
		c.ends(s.baton)
		s.produce("u", 0, "new")
		s.expect("u", 1, "kept")
	}},
	{kind: "no-controller", run: func(c advised) {
		s := &topics{cluster: c.cluster, baton: c.start()}
		time.Sleep(15 * time.Second)
		c.write()
		copied := map[string]string{}
		for _, path := range []string{"/brokers/ids/1", "/brokers/ids/2", "/controller"} {
			copied[path] = c.get(path)
		}
		c.must(s.baton.stop())
		c.crash(1, 2, 3)
		for path, data := range copied {
			c.put(path, data)
		}
		p := c.start()
		c.says(p, "Delete /brokers/ids/1, /brokers/ids/2, and then /controller")
		c.must(c.zk.Delete("/controller", -1))
		c.ends(p)
		c.kind = "brokers-offline"
		if cause := c.says(p, "Delete /brokers/ids/1, /brokers/ids/2 with"); cause.Impact != verdict.ClientErrors {
			c.t.Errorf("%+v", cause)
		}
		c.must(c.zk.Delete("/brokers/ids/1", -1))
		c.must(c.zk.Delete("/brokers/ids/2", -1))
		c.run(1, 2, 3)
		c.ends(p)
		s.expect("t", 0, "record")
	}},
	{kind: "invalid-znodes", run: func(c advised) {
		backups := []string{"backup.dir=" + c.t.TempDir(), "backup.interval.ms=10000"}
		s := c.withEmptyTopicZnode(backups...)
		cause := c.says(s.baton, "from the last backup from before")
		content, err := exec.CommandContext(c.t.Context(), "sh", "-c", cause.Steps[0].Command).Output()
		if c.must(err); cause.Impact != verdict.ClientErrors || strings.Contains(strings.ToLower(fmt.Sprint(cause.Steps)), "delete") {
			c.t.Errorf("%+v", cause)
		}
		c.put(topicPath, string(content))
		c.ends(s.baton)
		s.expect("t", 0, "record")
	}},
	{kind: "invalid-znodes", run: func(c advised) {
		p, _ := c.settled()
		valid := c.get(topicPath)
		c.put(topicPath, "{")
		if cause, _ := c.awaitCause(p, true, time.Minute); cause.Impact != verdict.Unnoticed {
			c.t.Errorf("Baton has the last valid content: %+v", cause)
		}
		c.says(p, "as the brokers still know them")
		c.put(topicPath, valid)
		c.ends(p)
	}},
	// The operator has removed an invalid znode, against the advice.
	{kind: "topics-removed", run: func(c advised) {
		id := strings.Split((&topics{cluster: c.cluster}).topicID(), `"`)[3]
		s := c.withEmptyTopicZnode()
		s.remove()
		// The verdict has the cause a moment before the record, which tells it that the id is unknown.
		if !c.within(time.Minute, func() bool { return c.get("/baton/removed/t") != "" }) {
			c.t.Fatal("Baton has not recorded the removal")
		}
		c.says(s.baton, "--topic-id")
		s.nextBaton()
		time.Sleep(2 * time.Minute)
		c.says(s.baton, "baton adopt-logs t")
		s.refuses(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t"}, "t-0/partition.metadata")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Adopt, Topic: "t", TopicID: id, Settings: map[string]string{}})
		c.ends(s.baton)
		s.expect("t", 0, "record")
	}},
}

const newID = 1004

func (c advised) withClient(settings ...string) *topics {
	s := &topics{cluster: c.cluster}
	s.baton, s.standby = c.settled(settings...)
	s.client = s.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	c.t.Cleanup(s.client.Close)
	return s
}

// withLostPartition forgets broker 3, which has the only replica of u-0.
func (c advised) withLostPartition() *topics {
	s := c.withClient()
	s.create("u", []int32{3}, []int32{1})
	s.produce("u", 0, "lost")
	s.produce("u", 1, "kept")
	c.crash(3)
	s.forget(3)
	return s
}

// withOnlyCopyUnderNewID restarts broker 2 with its address and its disk, and with another id.
func (c advised) withOnlyCopyUnderNewID() *topics {
	s := c.withClient()
	s.create("single", []int32{2})
	s.produce("single", 0, "only copy")
	s.produce("t", 0, "record")
	c.crash(2)
	o := c.brokerOptions(2, 4*time.Second)
	o.ID, o.Disk = newID, c.brokers[2].Disk()
	c.brokers[newID] = testcluster.StartBroker(c.t, o)
	time.Sleep(2 * time.Minute) // the sizes are measured
	return s
}

// withEmptyTopicZnode starts the cluster again without the content of the znode of t.
func (c advised) withEmptyTopicZnode(settings ...string) *topics {
	s := &topics{cluster: c.cluster, baton: c.start(settings...)}
	time.Sleep(15 * time.Second)
	c.write()
	c.must(s.baton.stop())
	c.crash(1, 2, 3)
	c.put(topicPath, "")
	s.baton = c.start(settings...)
	time.Sleep(10 * time.Second)
	c.run(1, 2, 3)
	time.Sleep(10 * time.Second)
	return s
}

func (s *topics) forget(broker int32) {
	plan, err := s.baton.ForgetPlan(s.t.Context(), broker)
	s.must(err)
	s.must(s.baton.ForgetBroker(s.t.Context(), broker, plan.AtStake, operator))
}

// advises checks that `explain` has an action for the first partition of a topic.
func (s *topics) advises(topic, action string) {
	s.t.Helper()
	d, err := s.baton.Snapshot(s.t.Context(), []string{topic})
	s.must(err)
	if e, err := explain.Partition(d, topic, 0); err != nil || !strings.Contains(fmt.Sprint(e.Actions), action) {
		s.t.Errorf("explain should have %q: %+v, %v", action, e, err)
	}
}

// reassignAsPrinted does what kafka-reassign-partitions does with the file in a command.
func (s *topics) reassignAsPrinted(command string) {
	var file struct {
		Partitions []struct {
			Topic     string
			Partition int32
			Replicas  []int32
		}
	}
	s.must(json.Unmarshal([]byte(strings.Split(command, "'")[1]), &file))
	for _, p := range file.Partitions {
		resp, err := s.client.Request(s.t.Context(), reassignRequest(p.Replicas, partition.ID{Topic: p.Topic, Number: p.Partition}))
		s.must(err)
		s.must(kerr.ErrorForCode(reassignCode(resp)))
	}
}
