package sim

import (
	"bytes"
	"fmt"
	"slices"

	"baton/controller/journal"
	"baton/controller/journal/entry"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
)

// Batons' journals must match ZooKeeper: each state that a Baton has written is a decision in one of the journals, with the same
// values, and each write that a journal reports as applied is in ZooKeeper.

// written is a state written by a Baton.
type written struct {
	id    partition.ID
	state zkhistory.State
}

func (x written) String() string {
	s := x.state
	return fmt.Sprintf("%v: leader %d, leader epoch %d, ISR %v, version %d, controller epoch %d", x.id, s.Leader, s.LeaderEpoch, s.ISR, s.Version, s.ControllerEpoch)
}

// checkJournals compares the journals with ZooKeeper. It must be called after all Batons have stopped.
func (w *world) checkJournals() error {
	w.states = slices.DeleteFunc(w.states, func(x written) bool {
		_, foreign := w.foreignWrites.Load(foreignWrite{x.id, x.state.Version})
		return foreign
	})
	decided := map[string]bool{}
	type version struct {
		partition      string
		version, epoch int32
	}
	exists, all := map[version]bool{}, map[string]bool{}
	for _, x := range w.states {
		exists[version{x.id.String(), x.state.Version, x.state.ControllerEpoch}] = true
		all[x.String()] = true
	}
	var wrong []string
	for _, records := range w.journals {
		damaged, err := journal.Read(bytes.NewReader(records.Bytes()), func(e entry.Entry) {
			for _, d := range e.Decisions {
				s := zkhistory.State{Leader: d.To.Leader, LeaderEpoch: d.To.Epoch, ISR: d.To.ISR, ControllerEpoch: e.Epoch, Version: d.To.Version + 1}
				if d.New {
					s.Version = 0
				}
				id, err := entry.ParseID(d.Partition)
				if err != nil || e.Trigger == "" || d.Replicas >= len(e.Considered) || len(e.Considered[d.Replicas]) == 0 {
					wrong = append(wrong, fmt.Sprintf("decision without trigger or replicas: %+v of %+v", d, e))
				}
				decided[written{id, s}.String()] = true
			}
			for _, o := range e.Outcomes {
				if o.Result == entry.Applied && !exists[version{o.Partition, o.Version, e.Epoch}] {
					wrong = append(wrong, fmt.Sprintf("applied in controller epoch %d according to the journal, but not in ZooKeeper: %+v", e.Epoch, o))
				}
			}
		})
		if err != nil || damaged > 0 {
			return judge.C.Errorf("a journal with %d damaged entries: %w", damaged, err)
		}
	}
	for _, x := range w.states {
		before := x
		before.state.Version--
		if !decided[x.String()] && !all[before.String()] { // a state is written several times to raise the version of its znode
			wrong = append(wrong, fmt.Sprintf("written to ZooKeeper, but not in a journal: %v", x))
		}
	}
	if len(wrong) > 0 {
		return judge.C.Errorf("the journals have %d errors, first: %s", len(wrong), slices.Min(wrong))
	}
	return nil
}
