package verdict

import (
	"slices"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
)

// This file has the steps that look beyond the assignments: to the logs that other brokers list, and to new replicas without records.

// outageOf returns the offline partitions of a cause.
func (s *scan) outageOf(o origin) *explain.Outage {
	if s.outages[o] == nil {
		s.outages[o] = explain.NewOutage(s.d)
	}
	return s.outages[o]
}

// asSteps makes sentences of actions. condition begins them, and may be empty.
func asSteps(condition string, actions []explain.Action) []explain.Action {
	for i := range actions {
		actions[i].Do = upper(condition + actions[i].Do)
	}
	return actions
}

// addOtherLogs puts the steps for the logs on other brokers before those that give up records.
func (s *scan) addOtherLogs(c *Cause, o origin) {
	at := slices.IndexFunc(c.Steps, func(a explain.Action) bool { return a.Loses })
	if at < 0 {
		at = len(c.Steps)
	}
	c.Steps = slices.Insert(c.Steps, at, asSteps("", s.outageOf(o).UseOtherLogs())...)
}

// stepsBeyond returns the same steps for one offline partition.
func (s *scan) stepsBeyond(t *snapshot.Topic, p *snapshot.Partition) (otherLogs, startEmpty []explain.Action) {
	o := explain.NewOutage(s.d)
	o.Add(t, p)
	return asSteps("", o.UseOtherLogs()), asSteps("", o.StartEmpty())
}

// findNewIDs keeps the brokers whose hosts and replicas agree with their logs. An ordinary broker can have such logs as leftovers.
func (s *scan) findNewIDs() []explain.NewID {
	byLogs := slices.DeleteFunc(explain.FindNewIDs(s.d, s.f.Healthy.Replicas), func(n explain.NewID) bool {
		was, is := s.f.Brokers[n.Old].Host, s.f.Brokers[n.New].Host
		if was != "" && is != "" && was != is {
			return true
		}
		sharesHost := func(b snapshot.Broker) bool { return b.ID != n.New && s.f.Brokers[b.ID].Host == was }
		return n.Replicas > 0 && (was == "" || slices.ContainsFunc(s.d.Brokers, sharesHost))
	})
	return append(byLogs, s.emptySuccessors(byLogs)...)
}

// addOldIDs makes it the first step to give brokers their old ids.
func (s *scan) addOldIDs(c *Cause, o origin) {
	var steps []explain.Action
	for _, n := range s.newIDs {
		// An operator who has forgotten the old broker has replaced it on purpose, unless partitions need its disk.
		needed := o.kind == brokerForgotten && o.broker == n.Old && (n.Logs > 0 || c.Effects.Offline > 0)
		if len(steps) < maxNames && (o.kind == brokersOffline && s.mayStart(n.Old) || needed) {
			steps, c.Details = append(steps, n.Action()), append(c.Details, s.describeNewID(n))
		}
	}
	if len(steps) > 0 {
		c.Steps, c.restarts = append(asSteps("", steps), c.Steps...), true
	}
}
