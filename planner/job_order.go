package planner

import (
	"cmp"
	"slices"

	"baton/internal/job"
	"baton/partition"
)

const (
	// A round looks at the first laneFront waiting steps of each lane that has room. If none of these starts, it also looks at laneSearch of
	// the others, in turns, so that steps that cannot start do not hold up the rest.
	laneFront  = 32
	laneSearch = 128
)

// lanes has the waiting steps in their order, by the limit that they count against. So a round skips all steps that wait for a busy
// receiver.
type lanes struct {
	all      []*lane
	internal lane // the steps of __consumer_offsets and __transaction_state; they come last, one at a time
	// overtake: steps may take the space that an earlier one waits for, because nothing has run for as long as freed space takes.
	overtake bool
	activeAt Millis // when a step was last active
}

type laneKey struct {
	receiver int32 // the first one; -1 if the step copies nothing
	large    bool
}

type lane struct {
	laneKey
	steps   []rankedStep // final steps are removed when they are found
	stalled bool         // none of the first steps has started in the last round
	cursor  int          // where the search continues
}

type rankedStep struct{ rank, index int }

// laneStep is a waiting step that a round looks at.
type laneStep struct {
	rankedStep
	lane  *lane
	first bool // it is at the front of its lane
}

// orderSteps orders the steps once, and reports whether that is done. It waits for the sizes of the brokers that lose replicas.
func (js *jobs) orderSteps() bool {
	r := js.run
	if r.lanes != nil {
		return true
	}
	full, known := map[int32]*job.Load{}, true
	for _, b := range sortedKeys(r.gives) {
		if l := js.loadOf(b, idleSizesEvery); l == nil {
			known = known && !js.awaitsLoad(b)
		} else if !l.Fits("", 0, nil) {
			full[b] = l
		}
	}
	if !known {
		return false
	}
	var urgent [3][]int
	for i := range js.job.Steps {
		if !r.final(i) {
			u := js.urgency(&js.job.Steps[i], full)
			urgent[u] = append(urgent[u], i)
		}
	}
	r.lanes = &lanes{activeAt: js.m.now}
	byKey := map[laneKey]*lane{}
	for rank, i := range slices.Concat(urgent[:]...) {
		s := &js.job.Steps[i]
		l, key := &r.lanes.internal, r.lanes.keyOf(s)
		if s.Topic != "__consumer_offsets" && s.Topic != "__transaction_state" {
			if l = byKey[key]; l == nil {
				l = &lane{laneKey: key}
				byKey[key], r.lanes.all = l, append(r.lanes.all, l)
			}
		}
		l.steps = append(l.steps, rankedStep{rank, i})
	}
	return true
}

// urgency is 0 for a step that replaces an offline replica, 1 for one that relieves a full disk, and 2 for the others. Within each of
// these, the order of the job stays. full has the brokers with a full disk.
func (js *jobs) urgency(s *job.Step, full map[int32]*job.Load) int {
	p, urgency := js.m.image.Partition(s.ID()), 2
	for _, b := range s.Before {
		if p != nil && js.m.image.Standing(p, b) == partition.Offline {
			return 0
		}
		if l := full[b]; l != nil && !slices.Contains(s.After, b) && !l.Fits(l.Logs[s.ID()].Dir, 0, nil) {
			urgency = 1
		}
	}
	return urgency
}

func (*lanes) keyOf(s *job.Step) laneKey {
	for _, b := range s.After {
		if !slices.Contains(s.Before, b) {
			return laneKey{b, s.Size >= job.SmallReplica}
		}
	}
	return laneKey{receiver: -1}
}

// next returns the steps that this round looks at, in their order.
func (ls *lanes) next(r *jobRun, n *copyCounts) (steps []laneStep) {
	for _, l := range ls.all {
		if l.receiver < 0 && n.empty < maxEmptySteps || l.large && n.to[l.receiver] < maxCopies ||
			l.receiver >= 0 && !l.large && n.small < maxSmallSteps {
			steps = l.next(r, steps)
		}
	}
	slices.SortFunc(steps, func(a, b laneStep) int { return cmp.Compare(a.rank, b.rank) })
	return steps
}

// next appends the steps of the lane that this round looks at.
func (l *lane) next(r *jobRun, steps []laneStep) []laneStep {
	final := func(s rankedStep) bool { return r.final(s.index) }
	end := 0
	for found := 0; end < len(l.steps) && found < laneFront; end++ {
		if s := l.steps[end]; r.waiting(s.index) {
			steps, found = append(steps, laneStep{s, l, true}), found+1
		}
	}
	front := slices.DeleteFunc(slices.Clone(l.steps[:end]), final)
	l.steps = l.steps[end-len(front):]
	copy(l.steps, front)
	if l.stalled {
		if l.cursor >= len(l.steps) {
			l.steps, l.cursor = slices.DeleteFunc(l.steps, final), 0
		}
		from := max(l.cursor, len(front))
		l.cursor = min(from+laneSearch, len(l.steps))
		for _, s := range l.steps[from:l.cursor] {
			if r.waiting(s.index) {
				steps = append(steps, laneStep{s, l, false})
			}
		}
	}
	l.stalled = true
	return steps
}

// waiting reports whether a step waits and is not active.
func (r *jobRun) waiting(i int) bool { return r.states[i] == job.StepWaiting && r.byIndex[i] == nil }

func (ls *lanes) endRound(now Millis, active, waitsForSpace bool) {
	if active {
		ls.activeAt = now
	}
	ls.overtake = waitsForSpace && (ls.overtake || now-ls.activeAt > freedAfter)
}
