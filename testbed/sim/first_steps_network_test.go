package sim

import (
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/testbed/simbroker"
)

// networkSteps are the causes in which Baton has only silence to go by, and the one for racks.
var networkSteps = []firstStep{
	// Only the active Baton loses ZooKeeper. It does not blame the servers, and a standby says what will happen.
	{kind: "active-silent", run: func(c advised) {
		active, standby := c.settled()
		c.net.Freeze(active.host, zooKeeper)
		defer c.net.Heal(active.host, zooKeeper)
		time.Sleep(9 * time.Second)
		if r := active.Problems(c.t.Context(), 0, ""); r.Summary != "This Baton cannot reach ZooKeeper." ||
			!strings.HasPrefix(r.Advice, "Check from another host") {
			c.t.Errorf("the active Baton says: %s %s", r.Summary, r.Advice)
		}
		r := standby.Problems(c.t.Context(), 0, verdict.ActiveNoSession)
		if r.Summary != "The active Baton cannot reach ZooKeeper, and the role moves within 18 s." {
			c.t.Errorf("the standby says: %s %s", r.Summary, r.Advice)
		}
		c.takesRoleBy(standby, r.Causes[0].Until)
	}},
	// The host of the active Baton vanishes with a broker.
	{kind: "active-silent", run: func(c advised) {
		active, standby := c.settled("controller.loss.witness=session") // otherwise the role moves before a verdict is ready
		for _, host := range []string{zooKeeper, standby.host, brokerHost(2), brokerHost(3)} {
			c.net.Freeze(active.host, host)
			c.net.Freeze(brokerHost(1), host)
			defer c.net.Heal(active.host, host)
			defer c.net.Heal(brokerHost(1), host)
		}
		time.Sleep(7 * time.Second)
		r, err := admin.NewServer(standby.Node, admin.Options{}).Client().Problems(c.t.Context(), true)
		if c.must(err); !strings.HasPrefix(r.Summary, "The active Baton is silent, and the role moves within ") ||
			!strings.HasPrefix(r.Advice, "Look again in ") {
			c.t.Fatalf("the standby says: %s %s", r.Summary, r.Advice)
		}
		c.takesRoleBy(standby, r.Causes[0].Until.Add(4*time.Second))
	}},
	// A broker that ends long after ZooKeeper has, is not stalled.
	{kind: "zookeeper-offline", run: func(c advised) {
		active, standby := c.settled()
		c.write()
		c.net.Cut(active.host, zooKeeper)
		c.net.Cut(standby.host, zooKeeper)
		time.Sleep(22 * time.Second)
		c.must(c.brokers[1].Crash(simbroker.CrashOptions{}))
		time.Sleep(32 * time.Second)
		c.says(active, "Start ZooKeeper")
		if _, r := c.find(active); r.Kinds["brokers-offline"] == "" || r.Kinds["broker-stalled"]+r.Kinds["broker-silent"] != "" {
			c.t.Errorf("broker 1 should count as ended: %+v", r.Causes)
		}
		c.net.Heal(active.host, zooKeeper)
		c.ends(active)
	}},
	{kind: "uneven-racks", run: func(c advised) {
		for id, rack := range map[int32]string{1: "a", 2: "a", 3: "b"} {
			c.rebuild(id, func(o *simbroker.Options) { o.Rack = rack })
		}
		p, _ := c.startWithStandby()
		time.Sleep(30 * time.Second)
		c.says(p, "baton balance")
		c.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,3]}]}`)
		c.well(p)
	}},
}

func (c advised) takesRoleBy(p *process, when time.Time) {
	c.t.Helper()
	isActive := func() bool {
		st, err := p.Status(c.t.Context())
		return err == nil && st.Instance.Role == admin.RoleActive
	}
	if !c.within(time.Until(when), isActive) {
		c.t.Errorf("the role has not moved by %v", when)
	}
}
