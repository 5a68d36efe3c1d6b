package sim

import (
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/internal/units"
)

// reassigns starts a job for the first partition of a topic, and waits until it copies.
func (c advised) reassigns(active *process, topic string, replicas ...int32) {
	c.t.Helper()
	time.Sleep(15 * time.Second) // the sizes are measured
	d, err := active.Snapshot(c.t.Context(), nil)
	c.must(err)
	o := balance.Options{Rate: 50 * units.MB}
	p, err := balance.Review(d, []balance.Target{{Topic: topic, Replicas: replicas}}, o, nil)
	c.must(err)
	_, err = active.StartJob(c.t.Context(), p.Plan(d, o, "reassign"), operator)
	c.must(err)
	c.stores("/brokers/topics/"+topic, `"adding_replicas":{"0"`, true)
}

// stores waits until a znode has a text, or does not have it.
func (c advised) stores(path, text string, has bool) {
	c.t.Helper()
	if !c.within(3*time.Minute, func() bool {
		time.Sleep(time.Second)
		return strings.Contains(c.get(path), text) == has
	}) {
		c.t.Fatalf("%s has %s: %t, want %t. It is %s", path, text, !has, has, c.get(path))
	}
}

// Broker 2 is dead, so the complete copy on broker 3 cannot replace broker 1. The repair only has to remove broker 2.
func TestAutomaticRepairKeepsTheOldReplicaOfAJob(t *testing.T) {
	for _, cancelled := range []bool{false, true} {
		night(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, nil, func(c advised, active *process) {
			c.reassigns(active, "t", 3, 2)
			c.crash(2)
			_, err := active.ChangeJob(c.t.Context(), admin.PauseJob, admin.JobChange{FinishCopies: true}, operator)
			c.must(err)
			if c.stores("/brokers/topics/t/partitions/0/state", `"isr":[1,3]`, true); cancelled {
				c.changeJob(active, admin.CancelJob)
			}
			c.stores("/baton/job", `"automaticFor"`, true)
			began := time.Now()
			c.stores("/baton/job", `"done":1`, true)
			if topic := c.get("/brokers/topics/t"); !strings.Contains(topic, `"0":[3,1]`) || time.Since(began) > 10*time.Second {
				t.Errorf("after %v: %s", time.Since(began), topic)
			}
		})
	}
}

// The cancellation outlasts its job, and the next one.
func TestCancelledMoveIsTakenBackWhenItsLeaderReturns(t *testing.T) {
	night(t, func(c *cluster) { c.topic("t", 1, 1); c.topic("u", 1, 2) }, nil, func(c advised, active *process) {
		c.reassigns(active, "t", 3)
		c.crash(1)
		c.changeJob(active, admin.CancelJob)
		c.stores("/baton/job", `"ended"`, true)
		c.reassigns(active, "u", 3)
		c.stores("/baton/job", `"done":1`, true)
		c.kill(active)
		time.Sleep(time.Minute)
		c.stores("/config/topics/t", "0:3", true)
		c.stores("/config/brokers/3", "throttled", true)
		c.run(1)
		c.stores("/baton/job", "inherited", false)
		c.stores("/brokers/topics/t", `"partitions":{"0":[1]}`, true)
		c.stores("/config/topics/t", "0:3", false)
		c.stores("/config/brokers/3", "throttled", false)
	})
}
