// Package rolling restarts the brokers of a cluster in turn, with a command of the operator. plan.go has the order, and conditions.go says
// what a step waits for; both are pure. runner.go carries the steps out, and ownership.go keeps a second process away.
package rolling

import (
	"fmt"
	"slices"

	"baton/admin"
	"baton/internal/base/phrase"
	"baton/internal/model/restart"
	"baton/snapshot"
	"baton/whatif"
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
	return all, nil
}

// nextStep returns the brokers to deal with now. A broker that is the controller comes last, so that the role moves only once.
func nextStep(r restart.Record, d *snapshot.Document) []int32 {
	for _, phase := range []restart.Phase{restart.Started, restart.Failed} {
		if ids := r.In(phase); len(ids) > 0 {
			return ids
		}
	}
	others := slices.DeleteFunc(r.In(restart.Waiting), d.IsController)
	if len(others) == 0 {
		return r.In(restart.Waiting)
	}
	step := r.Target(others[0]).Step
	return slices.DeleteFunc(others, func(id int32) bool { return r.Target(id).Step != step })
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
	late := r.Where(func(t restart.Target) bool { return t.Phase == restart.Failed && hasStopped(d, t) })
	r.Move(late, restart.Started)
	return len(late) > 0
}

// Plan is what the operator confirms.
type Plan struct {
	Brokers []PlannedBroker `json:"brokers"`
	Done    []int32         `json:"done,omitempty"` // by the run that is resumed
	Drains  bool            `json:"drains"`
	Notes   []string        `json:"notes,omitempty"`

	ambiguous string // the note about brokers with the same command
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
			if note := o.noteOn(d, *r.Target(id)); note != "" {
				p.Notes = append(p.Notes, fmt.Sprintf("broker %d %s", id, note))
			}
		}
	}
	p.noteEqualCommands()
	offline := slices.DeleteFunc(whatif.RestartOrder(d, 1).Offline, func(id int32) bool { return r.Target(id) != nil })
	if len(offline) > 0 {
		p.Notes = append(p.Notes, "offline, and left out: "+phrase.Brokers(offline))
	}
	if len(r.In(restart.Started)) > 0 {
		return p, nil
	}
	return p, p.noteFirstWait(d, steps, o.Accept)
}

func (o *Options) noteOn(d *snapshot.Document, t restart.Target) string {
	switch {
	case isGivenUp(d, t.ID, o.Accept):
		return "stays offline, and is left out"
	case t.Phase == restart.Started:
		return "has had its command, so the run only waits for it"
	case t.Phase == restart.Failed:
		return "gets the command again, because the last one has not stopped it. Make sure that no restart is still pending there"
	case d.Broker(t.ID) == nil:
		return "is offline, so the run waits for it, and then runs the command for it"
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
			p.ambiguous = fmt.Sprintf("brokers %d and %d get the same command: use {id}, or {host} with --listener", other, b.ID)
			p.Notes = append(p.Notes, p.ambiguous)
			return
		}
		first[b.Command] = b.ID
	}
}

// Check refuses a plan whose placeholders do not tell the brokers apart, because one broker would be restarted in the place of another.
func (o *Options) Check(p *Plan) error {
	if p.ambiguous != "" && placeholder.MatchString(o.Command.Template) {
		return admin.Refused("nothing was changed: %s", p.ambiguous)
	}
	return nil
}

// maxSimulated limits the partitions that a plan simulates, summed up over its steps.
const maxSimulated = 1_000_000

// noteFirstWait lets the operator add a flag before the run, and not after half of it.
func (p *Plan) noteFirstWait(d *snapshot.Document, steps [][]int32, accept whatif.Accept) error {
	for i, ids := range steps[:min(len(steps), 1+maxSimulated/max(d.PartitionCount(), 1))] {
		why, err := whyNotStop(d, ids, accept)
		if why != "" {
			p.Notes = append(p.Notes, fmt.Sprintf("as the cluster is now, step %d would wait: %s", i+1, why))
		}
		if why != "" || err != nil {
			return err
		}
	}
	return nil
}

// commandOf returns the command that the operator has seen for a broker, "" if there was none.
func (p *Plan) commandOf(id int32) string {
	return p.Brokers[slices.IndexFunc(p.Brokers, func(b PlannedBroker) bool { return b.ID == id })].Command
}
