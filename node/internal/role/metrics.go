package role

import (
	"maps"
	"slices"

	"baton/admin/metrics"
	"baton/controller/api"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// logged is what the campaign has written to the log already, and does not repeat at each step.
type logged struct {
	bad         map[string]string // the errors of controller znodes, by path
	leftover    string            // what a rolled-back migration has left
	connections bool              // this Baton cannot work with all brokers
}

// publishMetrics sets the metrics of the role, the session and the standby cache.
func (c *Campaign) publishMetrics(s session.Session, st State) {
	m, v, img := c.Env.Metrics, st.View, s.Image()
	m.Image(img.Warm, img.Age, img.Partitions, img.Dirty)
	m.LeaseValid(s.LeaseValid())
	c.reportConnections()
	c.reportBad(v, st.Active)
	switch {
	case st.Active:
		m.SetRole(metrics.Active)
	case v.Hold != nil:
		m.SetRole(metrics.Held)
	default:
		m.SetRole(metrics.Standby)
	}
	m.Hold(v.Hold != nil)
	m.ReplacedByBroker(st.ReplacedByBroker())
	active := 0
	for _, member := range v.Members {
		if process.Mode(member.Mode) == process.Active {
			active++
		}
	}
	m.Members(len(v.Members)-active, active)
}

// reportBad reports invalid controller znodes. A standby refuses to claim because of them and logs that. The active controller continues,
// so they are logged here.
func (c *Campaign) reportBad(v znode.RoleView, active bool) {
	paths := slices.Sorted(maps.Keys(v.Bad))
	for _, path := range paths {
		if why := v.Bad[path]; active && c.logged.bad[path] != why {
			c.Alarms.Raise(record.Alarm{Text: path + ": " + why, Cause: record.Reported, Kind: api.NoteBad})
		}
	}
	c.logged.bad = v.Bad
	c.Env.Metrics.BadZnodes(metrics.SourceRole, paths)
	if !active {
		c.Env.Metrics.BadZnodes(metrics.SourceCluster, nil)
	}
}

// reportConnections keeps an alarm while this Baton and the brokers cannot work with each other.
func (c *Campaign) reportConnections() {
	now := c.Liveness.Findings().Transfer
	c.Env.Metrics.CanLead(now.Able)
	switch problem := now.Why != ""; {
	case problem && !c.logged.connections:
		c.Alarms.Raise(record.Alarm{Text: "this Baton cannot work with all brokers: " + now.Why, Cause: record.Connections})
	case !problem && c.logged.connections:
		c.Alarms.End(record.Connections)
		c.Env.Log.Info("no test proves any more that this Baton cannot work with a broker")
	}
	c.logged.connections = now.Why != ""
}

// logLeftover logs once which znodes a rolled-back migration has left.
func (c *Campaign) logLeftover(v znode.RoleView) {
	what, remedy := v.Leftover()
	if what != "" && what != c.logged.leftover {
		c.Env.Log.Warn("migration", zap.String("text", what), zap.String("remedy", remedy))
	}
	c.logged.leftover = what
}
