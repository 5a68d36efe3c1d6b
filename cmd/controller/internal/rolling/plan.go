// Package rolling restarts the brokers of a cluster in turn, with a command of the operator. plan.go has the order, and forecast.go the
// flags that it needs. obstacles.go, conditions.go and health.go say what a step waits for. All these are pure. runner.go and proof.go
// carry the steps out, harm.go asks the verdict, shell.go runs the commands, and ownership.go keeps a second process away.
//
// What the verdict says about a restart is in analysis/verdict/restart.go and cluster/restart/progress.go.
package rolling

import (
	"fmt"
	"slices"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/restart"
	"baton/internal/phrase"
)

// Targets returns the brokers of a new run: the named ones, or all that are registered. atOnce is as in whatif.RestartOrder.
func Targets(d *snapshot.Document, named []int32, atOnce int) (all []restart.Target, _ error) {
	for _, id := range named {
		if d.Broker(id) == nil {
			return nil, admin.Usage("broker %d is offline or unknown, so it cannot be restarted", id)
		}
	}
	for i, s := range whatif.RestartOrder(d, atOnce).Steps {
		for _, id := range s.Brokers {
			if len(named) == 0 || slices.Contains(named, id) {
				all = append(all, restart.Target{ID: id, Step: i + 1, Phase: restart.Waiting})
			}
		}
	}
	if len(all) == 0 || len(all) > restart.MaxBrokers {
		return nil, admin.Refused("there are %d brokers to restart: expected 1 to %d", len(all), restart.MaxBrokers)
	}
	return laggingFirst(d, all), nil
}

// laggingFirst does not let the others wait for a replica that may only catch up after its broker's restart.
func laggingFirst(d *snapshot.Document, all []restart.Target) []restart.Target {
	rank := map[int32]int{}
	for t, p := range d.AllPartitions() {
		for _, id := range p.Replicas {
			if !t.Marked && !t.Deleting && lags(p, id) || !d.BrokerState(id).May(serving) {
				rank[id] = -1
			}
		}
	}
	slices.SortStableFunc(all, func(a, b restart.Target) int { return rank[a.ID] - rank[b.ID] })
	return all
}

// nextStep returns the brokers to deal with now. A broker that blocks the others comes first. Otherwise, one that is the controller
// comes last, so that the role moves only once.
func nextStep(r restart.Record, d *snapshot.Document) []int32 {
	for _, phase := range []restart.Phase{restart.Started, restart.Failed} {
		if ids := r.In(phase); len(ids) > 0 {
			return ids
		}
	}
	blockers := whatif.Blockers(d)
	if ids := r.Where(func(t restart.Target) bool { return t.Phase == restart.Waiting && blockers[t.ID] != "" }); len(ids) > 0 {
		return ids[:1]
	}
	others := slices.DeleteFunc(r.In(restart.Waiting), d.IsController)
	if len(others) == 0 {
		return r.In(restart.Waiting)
	}
	step := r.Target(others[0]).Step
	return slices.DeleteFunc(others, func(id int32) bool { return r.Target(id).Step != step })
}

// moveForward puts brokers before all others that wait. One that blocks the others then keeps its turn when its drain hides that.
func moveForward(r restart.Record, ids []int32) {
	rank := map[int32]int{}
	for _, id := range without(r.In(restart.Waiting), ids) {
		rank[id] = 1
	}
	slices.SortStableFunc(r.Brokers, func(a, b restart.Target) int { return rank[a.ID] - rank[b.ID] })
}

// stepsOf returns the remaining steps.
func stepsOf(r restart.Record, d *snapshot.Document) (steps [][]int32) {
	for r = r.Clone(); len(r.Remaining()) > 0; r.Move(steps[len(steps)-1], restart.Done) {
		steps = append(steps, nextStep(r, d))
	}
	return steps
}

// noticeLateStops finds the brokers that have stopped although their commands counted as failed. They must not get them again.
func noticeLateStops(r restart.Record, d *snapshot.Document) (found bool) {
	late := r.Where(func(t restart.Target) bool { return t.Phase == restart.Failed && hasStopped(d, t.ID, t.Epoch) })
	r.Move(late, restart.Started)
	return len(late) > 0
}

// Plan is what the operator confirms.
type Plan struct {
	Brokers []PlannedBroker `json:"brokers"`
	Done    []int32         `json:"done,omitempty"` // by the run that is resumed
	Drains  bool            `json:"drains"`
	Notes   []string        `json:"notes,omitempty"`
	// Warning is about brokers with the same command. It is also the first of the notes.
	Warning string `json:"warning,omitempty"`
	// Obstacles are what no wait can change. A run does not start with any.
	Obstacles []string `json:"obstacles,omitempty"`
	// Flags are all that the run needs, if some of them are missing. FlagsNotToWait also accept what may end by itself.
	Flags          string `json:"flags,omitempty"`
	FlagsNotToWait string `json:"flagsNotToWait,omitempty"`

	awaited []int32 // the other brokers that a step needs. The run waits for them before the first one, and not halfway
}

// PlannedBroker is a row of a plan.
type PlannedBroker struct {
	Step    int    `json:"step"`
	ID      int32  `json:"id"`
	Command string `json:"command,omitempty"` // absent: it has run, or the broker is offline
}

// Plan describes the rest of a run. d needs all topics.
func (o *Options) Plan(r restart.Record, d *snapshot.Document) (*Plan, error) {
	r = r.Clone()
	noticeLateStops(r, d)
	p, steps := &Plan{Done: r.In(restart.Done), Drains: drains(d)}, stepsOf(r, d)
	blockers := whatif.Blockers(d)
	for i, ids := range steps {
		for _, id := range ids {
			row := PlannedBroker{Step: i + 1, ID: id}
			if b := d.Broker(id); b != nil && r.Target(id).Phase != restart.Started {
				var err error
				if row.Command, err = o.Command.For(b); err != nil {
					return nil, err
				}
			}
			p.Brokers = append(p.Brokers, row)
			if note := o.noteOn(d, *r.Target(id), blockers[id]); note != "" {
				p.Notes = append(p.Notes, fmt.Sprintf("broker %d %s", id, note))
			}
		}
	}
	p.noteEqualCommands()
	var offline []int32
	for _, a := range d.OfflineBrokers() {
		if r.Target(a.ID) == nil {
			offline = append(offline, a.ID)
		}
	}
	if len(offline) > 0 {
		p.Notes = append(p.Notes, "offline, and left out: "+phrase.Brokers(offline))
	}
	return p, p.addForecast(r, d, steps, o.Accept)
}

func (o *Options) noteOn(d *snapshot.Document, t restart.Target, blocks string) string {
	switch {
	case isGivenUp(d, t.ID, o.Accept):
		return "stays offline, and is left out"
	case t.Phase == restart.Started:
		return "has had its command, so the run only waits for it"
	case t.Phase == restart.Failed:
		return "gets the command again, because the last one has not stopped it. Make sure that no restart is still pending there"
	case d.Broker(t.ID) == nil:
		return "is offline, so the run waits for it, and then runs the command for it"
	case blocks != "":
		return blocks + ", so it is restarted first"
	case d.IsController(t.ID):
		return "is the controller, so it is restarted last"
	case slices.Contains(d.Drained, t.ID) && !t.Drained:
		return "is drained already, and stays so"
	}
	return ""
}

func (p *Plan) noteEqualCommands() {
	first := map[string]int32{}
	for _, b := range p.Brokers {
		if other, seen := first[b.Command]; seen && b.Command != "" {
			p.Warning = fmt.Sprintf("brokers %d and %d get the same command: use {id}, or {host} with --listener", other, b.ID)
			p.Notes = slices.Insert(p.Notes, 0, p.Warning)
			return
		}
		first[b.Command] = b.ID
	}
}

// Check refuses a plan that cannot end, or whose placeholders do not tell the brokers apart, because one broker would be restarted in the
// place of another.
func (o *Options) Check(p *Plan) error {
	switch {
	case p.Warning != "" && placeholder.MatchString(o.Command.Template):
		return admin.Refused("nothing was changed: %s", p.Warning)
	case len(p.Obstacles) > 0:
		return admin.Refused("nothing was changed: %s", p.Obstacles[0])
	}
	return nil
}

// commandOf returns the command that the operator has seen for a broker, "" if there was none.
func (p *Plan) commandOf(id int32) string {
	return p.Brokers[slices.IndexFunc(p.Brokers, func(b PlannedBroker) bool { return b.ID == id })].Command
}
