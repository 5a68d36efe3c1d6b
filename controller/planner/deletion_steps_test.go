package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
)

// confirmDeletions has all topics deleted, up to the step in which ZooKeeper has confirmed their markers.
func (c *bulkCluster) confirmDeletions() {
	call := api.DeleteTopics{Timeout: 60_000}
	for _, name := range c.m.TopicNames() {
		call.Topics = append(call.Topics, api.TopicToDelete{Name: name})
	}
	c.call(call)
	for c.commit(); c.again; {
		c.step(api.Continue{})
	}
	c.commit()
}

func (c *bulkCluster) partitionsBeingDeleted() (n int) {
	c.m.View().Image.Each(func(t *cluster.Topic, _ *cluster.Partition) {
		if t.Deleting {
			n++
		}
	})
	return n
}

func TestDeletionsLeaveTheStepsOfAnElectionAlone(t *testing.T) {
	c := withTopics(t, 4, 20, 500)
	c.confirmDeletions()
	started := c.partitionsBeingDeleted()
	if started == 0 || started > 2500 || !c.again {
		t.Fatalf("one step has started the deletion of %d partitions", started)
	}
	delete(c.epochs, 4)
	if c.register(); c.partitionsBeingDeleted() != started || !c.again {
		t.Errorf("the loss of a broker has waited for %d more partitions", c.partitionsBeingDeleted()-started)
	}
	if c.settle(); len(c.m.TopicNames()) > 0 {
		t.Errorf("%d topics are not deleted", len(c.m.TopicNames()))
	}
}

// Broker 3 restarts when only the first part of its replicas was asked for.
func TestALargeTopicIsDeletedInSeveralSteps(t *testing.T) {
	const partitions = 7000
	c := withTopics(t, 3, 1, partitions)
	c.confirmDeletions()
	if c.step(api.Continue{}); !c.again {
		t.Fatal("two steps have asked for all replicas")
	}
	c.register(3)
	deleted := map[int32]int{}
	for c.again || len(c.requests) > 0 {
		if c.again {
			c.step(api.Continue{})
			continue
		}
		if r := c.requests[0]; r.Delete && r.BrokerEpoch == c.epochs[r.Broker] {
			deleted[r.Broker] += len(r.Topics[0].Partitions)
		}
		c.answer()
	}
	if c.settle(); len(c.m.TopicNames()) > 0 || deleted[1] != partitions || deleted[3] != partitions {
		t.Errorf("topics %v are left, and the brokers have deleted %v replicas", c.m.TopicNames(), deleted)
	}
}
