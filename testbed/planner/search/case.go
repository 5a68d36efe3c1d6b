package search

import (
	"reflect"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/isr"
)

// Action is something that Baton starts.
type Action int

// The actions. A repair is a step of an automatic job that replaces offline replicas.
const (
	nothing Action = iota
	Step
	Repair
	Drain
	PreferredElection
	ReplaceStalled
)

// Case is a partition, its topic's settings, and an action. A drain and a stall are about the leader.
type Case struct {
	Action   Action
	Replicas isr.Set
	Target   isr.Set // the replicas after a step or a repair
	Leader   int32

	Offline    isr.Set // these brokers have been dead for long
	Lagging    int32   // this replica is outside of the ISR, and needs slowCopy to catch up
	Incomplete int32   // this replica is in sync, and lacks its oldest records
	MinISR     int32   // 0 means 1
	Unclean    bool

	stalled int32 // the broker that stalls when the action begins
}

func (c *Case) isJob() bool { return c.Action == Step || c.Action == Repair }

func (c *Case) added() isr.Set {
	return c.Target.Filter(func(b int32) bool { return !c.Replicas.Has(b) })
}

func (c *Case) removed() isr.Set {
	return c.Replicas.Filter(func(b int32) bool { return !c.Target.Has(b) })
}

// online returns the brokers that are registered at the start.
func (c *Case) online() isr.Set {
	return slices.Concat(c.Replicas, c.added()).Filter(func(b int32) bool { return !c.Offline.Has(b) })
}

func (c *Case) firstLayout() layout {
	inSync := c.Replicas.Filter(func(b int32) bool { return !c.Offline.Has(b) && b != c.Lagging })
	return layout{replicas: c.Replicas, isr: inSync, leader: c.Leader}
}

// copyTime returns how long a replica needs to catch up. Two copies of a step end at different times.
func (c *Case) copyTime(b int32) api.Millis {
	if b == c.Lagging || slices.Index(c.added(), b) > 0 {
		return slowCopy
	}
	return fastCopy
}

// settings returns Baton's defaults, with the automatic elections that are the action of the case if they are enabled.
func (c *Case) settings(enabled bool) api.Settings {
	s := api.Settings{
		UncleanElection: c.Unclean, MinISR: max(1, c.MinISR), TopicIDs: true, RetryAfter: 500, ToldWait: 3_000,
		LogComparisonWait: longWait, MinComparisonWait: shortWait, MeasureReturned: 10_000, MaxSuspectsPercent: 50,
		AutoRebalance: enabled && c.Action == PreferredElection, RebalanceEvery: 30_000, RebalancePercent: 10,
		ReplaceStalled: enabled && c.Action == ReplaceStalled,
	}
	for _, name := range []string{"ReadLogStarts", "AskSuccessors"} {
		if f := reflect.ValueOf(&s).Elem().FieldByName(name); f.IsValid() { // older planners do not have it
			f.SetBool(true)
		}
	}
	return s
}

func (c *Case) job() *job.Job {
	j := &job.Job{Head: job.Head{ID: "1", Command: "reassign", State: job.Running, Steps: 1, Rate: 30 << 20, Offline: c.Offline},
		Steps: []job.Step{{Topic: id.Topic, Created: topicCreated, Before: c.Replicas, After: c.Target, Size: initialRecords * recordSize}}}
	if c.Action == Repair {
		j.Command = "repair"
		for _, b := range c.Offline {
			j.Failures = append(j.Failures, job.Failure{Broker: b})
		}
	}
	return j
}

// begin starts the action.
func (r *run) begin() {
	r.say("the action begins")
	r.begunAt, r.enabled = r.now, true
	if r.stalled != 0 {
		r.brokers[r.stalled].status = stalled
	}
	switch r.Action {
	case Step, Repair:
		r.putJob(r.job())
	case Drain:
		r.call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: r.Leader, PerSecond: 100}}}, func(api.ReplyBody) {})
	case PreferredElection, ReplaceStalled:
		r.send(api.SettingsChanged{Settings: r.settings(true)})
	case nothing:
	}
}

// cancel is what an operator does to end the action.
func (r *run) cancel() {
	r.enabled = false
	switch r.Action {
	case Step, Repair:
		next := *r.zk.job
		next.Cancel(job.Change{})
		r.putJob(&next)
	case Drain:
		r.call(api.ChangeDrained{Undrain: []int32{r.Leader}}, func(api.ReplyBody) {})
	case PreferredElection, ReplaceStalled:
		r.send(api.SettingsChanged{Settings: r.settings(false)})
	case nothing:
	}
}
