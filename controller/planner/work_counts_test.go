package planner_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// jobs may cost growth times as much for a size that is four times as large.
var jobs = map[string]struct {
	prepare plannertest.Workload
	size    int
	growth  float64
}{
	"deleting topics":                       {deleteMany, 300, 5},
	"creating topics":                       {createMany, 300, 5},
	"deleting thousands of topics":          {deleteMany, 3000, 4.4},
	"deleting a large topic":                {deleteLarge, 5000, 4.4},
	"creating thousands of topics":          {createMany, 3000, 4.4},
	"removing thousands of replicas":        {reassignMany(1, 2), 5000, 4.4},
	"moving thousands of replicas":          {reassignMany(1, 2, 4), 5000, 4.4},
	"stopping thousands of replicas":        {shutDownLeader, 5000, 4.4},
	"steps with many brokers":               {stepWithBrokers, 40, 4.2},
	"ticks while logs are compared":         {ticksAfter(restartTwoOfThree), 500, 1.5},
	"ticks while a job copies":              {plannertest.TicksOfAJob(100_000 * plannertest.MB), 500, 1.5},
	"ticks while a job has no space":        {plannertest.TicksOfAJob(plannertest.MB), 1000, 1.5},
	"ticks while deletions wait":            {ticksAfter(deleteWithOfflineBroker), 500, 1.5},
	"ticks while removed replicas wait":     {ticksAfter(removeOfflineBroker), 500, 1.5},
	"ticks while legacy reassignments wait": {ticksAfter(reassignToOfflineBroker), 500, 1.5},
}

// TestWorkGrowsWithTheJob counts the statements that the planner executes, because unlike a time they do not depend on the machine, and
// unlike allocations they include scans. Coverage counters do the counting, so each workload runs in a test binary that has them.
func TestWorkGrowsWithTheJob(t *testing.T) {
	tier.Need(t, tier.CI) // it compiles the planner again
	binary := filepath.Join(t.TempDir(), "planner.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-o", binary,
		"-covermode=count", "-coverpkg=./...,baton/controller/api")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, j := range jobs {
		t.Run(name, func(t *testing.T) {
			work := func(size int) int {
				return statements(t, binary, name, size, true) - statements(t, binary, name, size, false)
			}
			small, large := work(j.size), work(4*j.size)
			t.Logf("%d statements for size %d, %d for %d", small, j.size, large, 4*j.size)
			if small <= 0 || float64(large) > j.growth*float64(small) {
				t.Errorf("the work may grow by a factor of %v at most", j.growth)
			}
		})
	}
}

// lateReplicas matches the search for replicas that do not return to the ISR. It is not counted: it looks at a fixed number of
// partitions in each tick, which is more than these clusters have.
var lateReplicas = regexp.MustCompile(`/stuck_isrs\.go:`)

// statements returns how many statements the preparation of a workload executes, with or without its operation.
func statements(t *testing.T, binary, name string, size int, operate bool) (n int) {
	profile := filepath.Join(t.TempDir(), "profile")
	cmd := exec.CommandContext(t.Context(), binary, "-test.run=^TestOneJob$", "-test.coverprofile="+profile)
	cmd.Env = append(os.Environ(), fmt.Sprintf("BATON_TEST_JOB=%q %d %t", name, size, operate))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var block string
		var length, count int
		if _, err := fmt.Sscan(line, &block, &length, &count); err == nil && !lateReplicas.MatchString(block) {
			n += length * count
		}
	}
	return n
}

// TestOneJob is the process that TestWorkGrowsWithTheJob starts. Alone, it runs each workload at a small size.
func TestOneJob(t *testing.T) {
	var name string
	var size int
	var operate bool
	if _, err := fmt.Sscanf(os.Getenv("BATON_TEST_JOB"), "%q %d %t", &name, &size, &operate); err != nil {
		for name, j := range jobs {
			t.Run(name, func(t *testing.T) { j.prepare(t, min(j.size, 1000))() })
		}
		return
	}
	if operation := jobs[name].prepare(t, size); operate {
		operation()
	}
}

// Brokers that start one by one have offline partitions decided again and again. The settings of their topics are watched, so one read is
// enough.
func TestTopicSettingsAreReadOnce(t *testing.T) {
	const topics = 20
	c := withTopics(t, 3, topics, 1)
	delete(c.epochs, 2)
	delete(c.epochs, 3)
	c.register()
	c.settle()
	delete(c.epochs, 1) // the last in-sync replica
	for _, id := range []int32{2, 3, 2, 3} {
		c.register(id)
		for range 3 {
			c.drain()
			c.step(api.Tick{})
		}
	}
	if c.configReads != topics {
		t.Errorf("%d reads for %d topics", c.configReads, topics)
	}
}

// withTopics returns a healthy cluster whose topics t0, t1 and so on have their replicas on brokers 1, 2 and 3.
func withTopics(t *testing.T, brokers, topics, partitions int) *bulkCluster {
	c := &bulkCluster{t: t, m: planner.New(), epochs: map[int32]epoch.Broker{}, newest: 1000}
	claim := api.Claimed{ID: scenario.Self, Fence: epoch.Fence{Epoch: 5}, Batons: []int32{scenario.Self}, Settings: api.Settings{
		RetryAfter: 1000, ToldWait: 5000, DeleteTopics: true, MinISR: 1, LogComparisonWait: 600_000, MinComparisonWait: 60_000}}
	for id := int32(1); int(id) <= brokers; id++ {
		c.epochs[id] = epoch.Broker(id)
		claim.Brokers = append(claim.Brokers, cluster.Broker{ID: id, Epoch: c.epochs[id]})
	}
	replicas := []int32{1, 2, 3}
	state := partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 1, ISR: replicas}}
	for i := range topics {
		topic := api.TopicRead{Name: "t" + strconv.Itoa(i), Created: 10, Zxid: 10}
		for n := int32(0); int(n) < partitions; n++ {
			read := api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: replicas}}
			id := partition.ID{Topic: topic.Name, Number: n}
			topic.Partitions = append(topic.Partitions, read)
			claim.States = append(claim.States, api.StateRead{ID: id, Exists: true, Zxid: 1000, State: state})
		}
		claim.Topics = append(claim.Topics, topic)
	}
	c.step(claim)
	for _, b := range claim.Brokers {
		c.step(api.ChannelUp{Broker: b.ID, Epoch: b.Epoch, Conn: 1})
	}
	c.drain()
	return c
}

func deleteMany(t *testing.T, topics int) func() { return deleteAll(t, withTopics(t, 3, topics, 2)) }

func deleteLarge(t *testing.T, partitions int) func() {
	return deleteAll(t, withTopics(t, 3, 1, partitions))
}

func deleteAll(t *testing.T, c *bulkCluster) func() {
	call := api.DeleteTopics{Timeout: 60_000}
	for _, name := range c.m.TopicNames() {
		call.Topics = append(call.Topics, api.TopicToDelete{Name: name})
	}
	return func() {
		c.call(call)
		if c.settle(); len(c.m.TopicNames()) > 0 {
			t.Errorf("%d topics are not deleted", len(c.m.TopicNames()))
		}
	}
}

func createMany(t *testing.T, topics int) func() {
	c := withTopics(t, 3, 1, 1)
	call := api.CreateTopics{Timeout: 60_000}
	for i := range topics {
		call.Topics = append(call.Topics, api.NewTopic{Name: "new" + strconv.Itoa(i), Partitions: 2, Factor: 3})
	}
	return func() {
		c.call(call)
		if c.settle(); len(c.m.TopicNames()) != 1+topics {
			t.Errorf("%d topics exist", len(c.m.TopicNames()))
		}
	}
}

// reassignMany gives all partitions the same new replicas. Brokers create and delete the logs in many small requests.
func reassignMany(target ...int32) plannertest.Workload {
	return func(t *testing.T, partitions int) func() {
		c := withTopics(t, 4, partitions/10, 10)
		call := api.AlterReassignments{Timeout: 30_000, Items: c.allTo(target...)}
		return func() {
			c.call(call)
			if c.settle(); c.m.View().Image.HostedBy(3).Len() > 0 {
				t.Error("broker 3 still has replicas")
			}
		}
	}
}

// shutDownLeader shuts down the broker that leads all partitions, which move in portions.
func shutDownLeader(t *testing.T, partitions int) func() {
	c := withTopics(t, 3, partitions/10, 10)
	return func() {
		c.call(api.ControlledShutdown{Broker: 1, BrokerEpoch: c.epochs[1]})
		c.settle()
		c.m.View().Image.Each(func(topic *cluster.Topic, p *cluster.Partition) {
			if p.State.ISR.Has(1) {
				t.Fatalf("broker 1 is still in the ISR of %s-%d", topic.Name, p.Number)
			}
		})
	}
}

// stepWithBrokers: each response of a broker is a step, in which the other brokers have nothing to be sent.
func stepWithBrokers(t *testing.T, brokers int) func() {
	c := withTopics(t, brokers, 1, 1)
	return func() {
		for range 100 {
			c.step(api.Continue{})
		}
	}
}

// ticksAfter counts ticks while all partitions wait.
func ticksAfter(wait func(*bulkCluster)) plannertest.Workload {
	return func(t *testing.T, partitions int) func() {
		c := withTopics(t, 3, partitions/10, 10)
		wait(c)
		for range 3 { // until the work that has ended is dropped
			c.drain()
			c.step(api.Tick{})
		}
		return func() {
			for range 20 {
				c.now += 100
				c.step(api.Tick{})
				c.drain()
			}
		}
	}
}

func restartTwoOfThree(c *bulkCluster) {
	clear(c.epochs)
	c.register()
	c.settle()
	c.register(1, 2)
	c.drain()
	c.now += 11_000 // brokers have not said in time whether they have restarted
}

func deleteWithOfflineBroker(c *bulkCluster) {
	delete(c.epochs, 3)
	c.register()
	c.step(api.WorkChanged{Deleting: c.m.TopicNames()})
}

func removeOfflineBroker(c *bulkCluster) {
	delete(c.epochs, 3)
	c.register()
	c.call(api.AlterReassignments{Timeout: 30_000, Items: c.allTo(1, 2)})
}

func reassignToOfflineBroker(c *bulkCluster) {
	c.step(api.WorkChanged{Reassigning: api.LegacyReassignments{Exists: true, Version: 1, Zxid: 100, Items: c.allTo(1, 2, 4)}})
}

// allTo returns a reassignment of all partitions.
func (c *bulkCluster) allTo(replicas ...int32) (items []api.Reassignment) {
	c.m.View().Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
		items = append(items, api.Reassignment{ID: partition.ID{Topic: t.Name, Number: p.Number}, Replicas: replicas})
	})
	return items
}
