package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/cluster/stall"
	"baton/controller/api"
	"baton/internal/waits"
)

func (c *slowCluster) rebalance() {
	settings := api.Settings{RetryAfter: 1000, AutoRebalance: true, RebalanceEvery: 300_000, AskSuccessors: true}
	c.after(0, api.SettingsChanged{Settings: settings})
}

func (c *slowCluster) drain(broker int32) {
	c.after(0, api.Call{Token: 2, Body: api.ChangeDrained{Drain: []api.DrainedBroker{{ID: broker, PerSecond: 10_000}}}})
}

// movesToBroker3 would each give leaders to a broker 3 that has none.
var movesToBroker3 = map[string]func(*slowCluster){
	"the auto leader rebalance": (*slowCluster).rebalance,
	"a drain":                   func(c *slowCluster) { c.drain(1) },
	"a small election":          func(c *slowCluster) { c.elect(2) },
	"a large election": func(c *slowCluster) {
		c.after(0, api.Call{Token: 1, Body: api.ElectLeaders{All: true, Timeout: 60_000}})
	},
}

func TestASilentBrokerGetsNoLeaders(t *testing.T) {
	for name, move := range movesToBroker3 {
		c := newSlowCluster(t, 3)
		c.silent = 3
		move(c)
		if c.run(60_000); c.led(3) > 0 {
			t.Errorf("%s has given it %d leaders", name, c.led(3))
		}
	}
}

func TestLeadersMoveWhenTheSilentBrokerAnswers(t *testing.T) {
	for name, move := range movesToBroker3 {
		c := newSlowCluster(t, 3)
		c.silent = 3
		move(c)
		c.run(10_000)
		c.silent = 0
		c.after(0, api.ChannelUp{Broker: 3, Epoch: 103, Conn: 13})
		if c.run(2000); c.led(3) == 0 {
			t.Errorf("%s has not gone on", name)
		}
	}
}

func TestSilenceStopsMovesThatHaveBegun(t *testing.T) {
	for name, move := range movesToBroker3 {
		c := newSlowCluster(t, 3)
		move(c)
		for i := 0; i < 1000 && c.led(3) == 0; i++ {
			c.run(5)
		}
		first := c.led(3)
		c.silent = 3
		if c.run(60_000); first == 0 || c.led(3) > first {
			t.Errorf("%s: broker 3 had %d leaders at its last answer, and has %d now", name, first, c.led(3))
		}
	}
}

func TestASilentFollowerDoesNotHurryADrain(t *testing.T) {
	c := newSlowCluster(t, 0)
	c.silent = 3
	c.drain(1)
	if c.run(waits.PlannedChangesMS - 1000); c.led(2) != slowPartitions/3+50 {
		t.Errorf("broker 2 leads %d partitions, want one portion more than before", c.led(2))
	}
	if c.run(3000); c.led(2) != slowPartitions/2 {
		t.Errorf("broker 2 leads %d partitions after the time limit", c.led(2))
	}
}

// The partitions that wait for the silent broker would otherwise use up the room for active elections.
func TestElectionsGoOnBesideASilentBroker(t *testing.T) {
	c := newSlowCluster(t, 3, withOldTopic)
	c.silent = 3
	c.rebalance()
	c.run(120_000)
	c.m.View().Image.Each(func(topic *cluster.Topic, p *cluster.Partition) {
		if preferred := p.Assignment.Replicas[0]; (p.State.Leader == preferred) == (preferred == 3) {
			t.Fatalf("%s-%d has the replicas %v, and leader %d", topic.Name, p.Number, p.Assignment.Replicas, p.State.Leader)
		}
	})
}

func TestAStalledLeaderGetsASuccessorThatAnswers(t *testing.T) {
	c := newSlowCluster(t, 0, func(claim *api.Claimed) {
		claim.Settings.ReplaceStalled, claim.Settings.MaxSuspectsPercent = true, 50
	})
	c.silent = 3
	for range 10 {
		c.after(0, api.TopicConfigRead{Topic: "busy"})
		c.after(0, api.BrokersStalled{Brokers: []stall.Broker{{ID: 1, Epoch: 101}}})
		c.run(500)
	}
	if c.led(1) > 0 || c.led(3) != slowPartitions/3 {
		t.Errorf("the stalled broker leads %d partitions, and the silent one %d", c.led(1), c.led(3))
	}
}
