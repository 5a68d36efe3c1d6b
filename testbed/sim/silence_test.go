package sim

import (
	"context"
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

// What two Batons make of a broker that does not answer. It keeps its ZooKeeper session.
func TestASilentBroker(t *testing.T) {
	const state = "/brokers/topics/t/partitions/0/state"
	broker := brokerHost(1)
	works := func(*cluster, string) {}
	lost := func(c *cluster, baton string) { c.net.Freeze(broker, baton) }
	closed := func(c *cluster, baton string) { lost(c, baton); c.net.End(broker, baton) }
	reset := func(c *cluster, baton string) { lost(c, baton); c.net.Cut(broker, baton) }
	for name, test := range map[string]struct {
		active, standby func(c *cluster, baton string)
		setting         string
		note            string // a part of the only one; empty: there is none
	}{
		"closed at both":                 {closed, closed, "witnesses=2", "is suspected to have ended: it closed its connection 2"},
		"closed at the active Baton":     {closed, works, "witnesses=1", "does not answer new ones, but keeps its partitions until its ZooKeeper session expires: it accepts connections of Baton 2000002"},
		"the standby is only cut off":    {closed, lost, "witnesses=1", "too few other Batons"},
		"the active one is only cut off": {lost, closed, "witnesses=1", ""},
		"both are only cut off":          {lost, lost, "witnesses=1", ""},
		"a firewall resets connections":  {reset, reset, "witnesses=1", ""},
		"reset at the active Baton only": {reset, closed, "witnesses=2", ""},
		"three witnesses are needed":     {closed, closed, "witnesses=3", "too few other Batons"},
		"too many suspects":              {closed, closed, "max.suspects.percent=0", "are suspected already"},
		"only sessions count":            {closed, closed, "witnesses=0", "would take over its partitions now"},
		"switched off":                   {closed, closed, "silence.ms=0", ""},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, noSetup, false, func(c *cluster) {
				notes := make(chan string, 100)
				c.notes = func(_ int32, n api.Note) {
					if n.Kind == api.NoteSuspected || n.Kind == api.NoteSuspicionPrevented {
						notes <- n.Text
					}
				}
				c.topic("t", 1, 1, 2, 3)
				first, second := c.startWithStandby("broker.loss." + test.setting)
				if !c.within(20*time.Second, c.hasLeader("t")) {
					t.Fatal("the partition has no leader")
				}
				epoch := c.get("/controller_epoch")
				test.active(c, first.host)
				test.standby(c, second.host)
				moved := func() bool { return !strings.Contains(c.get(state), `"leader":1`) }
				if c.within(1900*time.Millisecond, moved) {
					t.Error("the leader was replaced before the silence was long enough")
				}
				if got, want := c.within(5*time.Second, moved), strings.HasPrefix(test.note, "is suspected"); got != want {
					t.Errorf("the leader was replaced: %v, want %v", got, want)
				}
				note := ""
				if len(notes) > 0 {
					note = <-notes
				}
				if !strings.Contains(note, test.note) || (note == "") != (test.note == "") || len(notes) > 0 {
					t.Errorf("note %q and %d more, want %q", note, len(notes), test.note)
				}
				st, err := first.Status(context.Background())
				c.must(err)
				// A standby that reaches the broker takes the role.
				if b := st.Brokers[0]; c.get("/controller_epoch") == epoch && (b.Silent != (test.note != "") || b.Suspected != moved()) {
					t.Errorf("status %+v", b)
				}
				c.net.Heal(broker, first.host)
				c.net.Heal(broker, second.host)
			})
		})
	}
}

// The host of the active Baton vanishes with a broker. The two standbys have seen both.
func TestAHostVanishesWithABatonAndABroker(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.startBroker(4, false, nil)
		c.topic("t", 1, 4, 1, 2)
		first, second := c.startWithStandby()
		third := c.start("node.id=2000003", "controller.mode=standby")
		time.Sleep(6 * time.Second) // it connects to the brokers and to the first one
		epoch := c.get("/controller_epoch")
		for _, host := range []string{zooKeeper, second.host, third.host, brokerHost(1), brokerHost(2), brokerHost(3)} {
			c.net.Freeze(first.host, host)
			c.net.End(first.host, host)
			defer c.net.Heal(first.host, host)
		}
		for _, host := range []string{second.host, third.host} {
			c.net.Freeze(brokerHost(4), host)
			c.net.End(brokerHost(4), host)
			defer c.net.Heal(brokerHost(4), host)
		}
		if !c.within(5*time.Second, func() bool { return strings.Contains(c.get("/brokers/topics/t/partitions/0/state"), `"leader":1`) }) {
			t.Errorf("no other replica leads; controller epoch %s, before %s", c.get("/controller_epoch"), epoch)
		}
		c.must(c.brokers[4].Crash(simbroker.CrashOptions{}))
	})
}

// The first test of its connection runs into its time-out after the verdict has named the broker, and must not take that back.
func TestAFrozenBrokerStaysInTheVerdict(t *testing.T) {
	inCluster(t, noSetup, false, func(c *cluster) {
		c.brokers[4] = testcluster.StartBroker(c.t, c.brokerOptions(4, 20*time.Second))
		p := c.start()
		time.Sleep(10 * time.Second)
		c.must(c.brokers[4].Pause())
		defer func() { c.must(c.brokers[4].Resume()) }()
		named := func() bool { return p.Problems(c.t.Context(), 0, "").Kinds["broker-silent"] != "" }
		if !c.within(9*time.Second, named) || c.within(5*time.Second, func() bool { return !named() }) {
			t.Errorf("the verdict is: %s", p.verdict())
		}
	})
}
