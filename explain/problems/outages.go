package problems

import (
	"fmt"
	"slices"

	"baton/explain"
	"baton/internal/base/phrase"
	"baton/snapshot"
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
	return slices.DeleteFunc(explain.FindNewIDs(s.d, s.f.Healthy.Replicas), func(n explain.NewID) bool {
		was, is := s.f.Brokers[n.Old].Host, s.f.Brokers[n.New].Host
		if was != "" && is != "" && was != is {
			return true
		}
		sharesHost := func(b snapshot.Broker) bool { return b.ID != n.New && s.f.Brokers[b.ID].Host == was }
		return n.Replicas > 0 && (was == "" || slices.ContainsFunc(s.d.Brokers, sharesHost))
	})
}

// addOldIDs makes it the first step to give brokers their old ids.
func (s *scan) addOldIDs(c *Cause, o origin) {
	var steps []explain.Action
	for _, n := range s.newIDs {
		if len(steps) < maxNames && (o.kind == brokersOffline && s.mayStart(n.Old) || o.kind == brokerForgotten && o.broker == n.Old) {
			steps = append(steps, n.Action())
			c.Details = append(c.Details, fmt.Sprintf("%s has %s of broker %d. It is probably that broker under a new id, as after a loss of "+
				"meta.properties.", upper(s.place(n.New)), phrase.Many(n.Logs, "log"), n.Old))
		}
	}
	if len(steps) > 0 {
		c.Steps, c.restarts = append(asSteps("", steps), c.Steps...), true
	}
}
