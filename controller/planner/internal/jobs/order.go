package jobs

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
)

// This file decides which waiting steps a round tries, and in which order. orderSteps runs early in the round. startSteps later takes the
// steps from lanes.next, and checks each one itself, so a lane never permits a start. The lanes are nil until the job first runs under this
// claim.

const (
	// A round looks at the first laneFront waiting steps of each lane that has room. If none of these starts, it also looks at laneSearch of
	// the others, in turns, so that steps that cannot start do not hold up the rest. Many lanes share maxTried steps for each of the two, but
	// each lane gets at least one.
	laneFront  = 32
	laneSearch = 128
	maxTried   = 320
	// maxRanked limits the steps whose urgency a round finds again while replicas are offline.
	maxRanked = 1_000
	// settingsWait is how long no step starts while the order depends on a min.insync.replicas that is being read.
	settingsWait api.Millis = 2_000
)

// lanes has the steps that are not final, by their urgency and by the limit that they count against. So a round skips all steps that wait
// for a busy receiver.
type lanes struct {
	all             []*lane
	byKey           map[laneKey]*lane
	of              [][]*lane // by the index of the step: one for each receiver that is left; none if it is final
	repairs, others int       // steps

	full     map[int32]*job.Load // the brokers that lose replicas and had a full disk at the beginning
	cursor   int                 // the step that is ranked next
	rankedAt api.Millis          // when a round last had all settings for its ranking

	// overtake: steps may take the space that an earlier one waits for, because nothing has run for as long as freed space takes.
	overtake bool
	activeAt api.Millis // when a step was last active
}

type laneKey struct {
	urgency  job.Urgency
	receiver int32 // -1 if the step copies nothing
	large    bool
	moves    bool // between the disks of the receiver
}

// internalLane has the reassignments of __consumer_offsets and __transaction_state that are no repairs. Their new leaders have to load
// groups or transactions, so startSteps runs this lane last, one step at a time. In any other lane they would run together.
var internalLane = laneKey{urgency: job.Ordinary + 1}

// isRepair reports whether the steps of a lane restored redundancy when they were last ranked, which chooses the limits for hasRoom. A
// change that is tried finds out for itself whether it repairs.
func (k laneKey) isRepair() bool { return k.urgency < job.RelievesDisk }

type lane struct {
	laneKey
	steps    []int // their indexes, in the job's order (see lanes.next); those that have left are removed when they are found
	unsorted bool
	stalled  bool // none of the first steps has started in the last round
	cursor   int  // where the search continues
}

// laneStep is a waiting step that a round looks at.
type laneStep struct {
	index int
	lane  *lane
	first bool // it is at the front of its lane
}

// orderSteps puts the steps into their lanes, and reports whether steps may start in that order. Each failure changes which partitions are
// in danger, so the steps are ranked again and again while replicas are offline. If it reports false, the round starts nothing, not even a
// repair, but active steps go on.
func (js *Jobs) orderSteps() bool {
	r, n := js.run, len(js.job.Steps)
	switch {
	case r.lanes == nil:
		if js.job.State != job.Running || !js.makeLanes() {
			return false
		}
	case r.lanes.repairs > 0 || js.hasOfflineReplicas():
		n = min(n, maxRanked)
	default:
		n = 0
	}
	ls, hasSettings := r.lanes, true
	for range n {
		if !r.final(ls.cursor) {
			hasSettings = js.rank(ls.cursor) && hasSettings
		}
		ls.cursor = (ls.cursor + 1) % len(js.job.Steps)
	}
	if hasSettings {
		ls.rankedAt = js.env.Now
	}
	return hasSettings || js.env.Now-ls.rankedAt >= settingsWait
}

// hasOfflineReplicas reports whether any replica may count as offline, so that the steps have to be ranked again. It has to cover each case
// of isOffline, by which they are ranked.
func (js *Jobs) hasOfflineReplicas() bool {
	im := js.env.Image
	return js.job.Automatic() || im.FailedDirs().Len() > 0 || len(im.OfflineHosts()) > 0 ||
		slices.ContainsFunc(im.Brokers(), func(b *cluster.Broker) bool { return im.Suspected(b.ID) })
}

// makeLanes creates the empty lanes, and notes which of the brokers that lose replicas have a full disk. It reports false while it waits
// for their sizes. It succeeds once for each run, so a disk that fills later makes no step more urgent.
func (js *Jobs) makeLanes() bool {
	r, full, answered := js.run, map[int32]*job.Load{}, true
	for _, b := range ordered.Keys(r.gives) {
		if l := js.disks.pollLoad(b, idleSizesEvery); l == nil {
			answered = answered && !js.disks.isAsked(b)
		} else if !l.Fits("", 0, nil) {
			full[b] = l
		}
	}
	if answered {
		r.lanes = &lanes{byKey: map[laneKey]*lane{}, of: make([][]*lane, len(r.states)), full: full, rankedAt: js.env.Now,
			activeAt: js.env.Now}
	}
	return answered
}

// rank puts a step into its lanes, and reports whether the settings of its topic were known. The step must not be final. setPlaced calls
// it, too, when one of its receivers is done.
func (js *Jobs) rank(i int) (hasSettings bool) {
	ls := js.run.lanes
	keys, hasSettings := js.kindOf(i).lanes(i)
	if !slices.EqualFunc(ls.of[i], keys, func(l *lane, key laneKey) bool { return l.laneKey == key }) {
		ls.remove(i)
		ls.add(i, keys)
	}
	return hasSettings
}

// lanes finds the urgency of a step, and puts it into the lane of each receiver that is left, so that none of its copies waits for another
// receiver. The exception is internalLane. It returns at least one key, and all have the same urgency. job.Step.Urgency has the order of
// repairs. Any urgency below job.RelievesDisk counts as a repair. Steps of different urgencies lose the job's order, which may be the only
// one that fits the disks.
func (k reassignments) lanes(i int) (keys []laneKey, hasSettings bool) {
	key, hasSettings := laneKey{urgency: job.Ordinary, receiver: -1}, true
	s, p := k.restOf(i)
	s = k.run.steps[i].From(s.Before) // restOf has only the running change, which may be taken back, so all that is left is ranked
	if p != nil && slices.ContainsFunc(s.Before, func(b int32) bool { return k.isOffline(p, b) }) {
		var c job.Condition
		c, hasSettings = k.conditionOf(s, p) // it may request the topic's settings
		key.urgency = s.Urgency(c)
	}
	for _, b := range s.Removed() {
		if l := k.run.lanes.full[b]; l != nil && !l.Fits(l.Logs[s.ID()].Dir, 0, nil) {
			key.urgency = min(key.urgency, job.RelievesDisk)
		}
	}
	if s.Internal() && !key.isRepair() {
		return []laneKey{internalLane}, hasSettings
	}
	for _, b := range s.Receivers() {
		keys = append(keys, laneKey{urgency: key.urgency, receiver: b, large: s.Size >= job.SmallReplica})
	}
	if keys == nil {
		keys = []laneKey{key}
	}
	return keys, hasSettings
}

// add puts a step that is in no lane into those of keys, which must not be empty. lanes.next sorts a lane again if it has to.
func (ls *lanes) add(i int, keys []laneKey) {
	for _, key := range keys {
		l := ls.byKey[key]
		if l == nil {
			l = &lane{laneKey: key}
			ls.byKey[key], ls.all = l, append(ls.all, l)
		}
		l.unsorted = l.unsorted || len(l.steps) > 0 && i <= l.steps[len(l.steps)-1]
		l.steps, ls.of[i] = append(l.steps, i), append(ls.of[i], l)
	}
	ls.count(ls.of[i][0], 1)
}

// remove is called for a step that is ranked anew, and by setState for a final one. lane.next drops the index from the lane later.
func (ls *lanes) remove(i int) {
	if len(ls.of[i]) > 0 {
		ls.count(ls.of[i][0], -1)
		ls.of[i] = nil
	}
}

// count counts each step once. orderSteps, reportTrouble and observeSpeed ask whether repairs or other steps are left.
func (ls *lanes) count(l *lane, n int) {
	if l.isRepair() {
		ls.repairs += n
	} else {
		ls.others += n
	}
}

// next returns the steps that this round looks at in some lanes, in their order. startSteps calls it for the lanes that have room, and
// perhaps again for internalLane. passedSteps relies on the order by urgency. Within one urgency the steps keep the job's order, which may
// be the only one that fits the disks: tryCopies keeps space free only for steps that it has already tried. A step has to appear only once,
// because try does not check whether it is active.
func (ls *lanes) next(r *jobRun, isOpen func(laneKey) bool) (steps []laneStep) {
	var open []*lane
	for _, l := range ls.all {
		if l.unsorted {
			slices.Sort(l.steps)
			l.steps, l.unsorted = slices.Compact(l.steps), false
		}
		if len(l.steps) > 0 && isOpen(l.laneKey) {
			open = append(open, l)
		}
	}
	for _, l := range open {
		steps = l.next(r, steps, max(maxTried/len(open), 1))
	}
	slices.SortFunc(steps, func(a, b laneStep) int { return cmp.Or(cmp.Compare(a.lane.urgency, b.lane.urgency), a.index-b.index) })
	return slices.CompactFunc(steps, func(a, b laneStep) bool { return a.index == b.index })
}

// next appends the steps of the lane that this round looks at. share is its part of maxTried. It marks the lane as stalled, and startSteps
// takes that back if a step at the front starts. It must keep the job's order for tryCopies, and return only waiting steps.
func (l *lane) next(r *jobRun, steps []laneStep, share int) []laneStep {
	left := func(i int) bool { return !slices.Contains(r.lanes.of[i], l) }
	end := 0
	for found := 0; end < len(l.steps) && found < min(laneFront, share); end++ {
		if i := l.steps[end]; !left(i) && r.waiting(i) {
			steps, found = append(steps, laneStep{i, l, true}), found+1
		}
	}
	front := slices.DeleteFunc(slices.Clone(l.steps[:end]), left)
	l.steps = l.steps[end-len(front):]
	copy(l.steps, front)
	if l.stalled {
		if l.cursor >= len(l.steps) {
			l.steps, l.cursor = slices.DeleteFunc(l.steps, left), 0
		}
		from := max(l.cursor, len(front))
		l.cursor = min(from+min(laneSearch, share), len(l.steps))
		for _, i := range l.steps[from:l.cursor] {
			if !left(i) && r.waiting(i) {
				steps = append(steps, laneStep{i, l, false})
			}
		}
	}
	l.stalled = true
	return steps
}

// waiting reports whether a step waits and is not active. An active step keeps the state waiting until its start shows, and stays in its
// lanes.
func (r *jobRun) waiting(i int) bool { return r.states[i] == job.StepWaiting && r.active[i] == nil }

// endRound is called at the end of startSteps, unless that has returned at once. With overtake, tryCopies keeps no space free for earlier
// steps. noSpace asks for an operator after the same time.
func (ls *lanes) endRound(now api.Millis, active, waitsForSpace bool) {
	if active {
		ls.activeAt = now
	}
	ls.overtake = waitsForSpace && (ls.overtake || now-ls.activeAt > freedAfter)
}
