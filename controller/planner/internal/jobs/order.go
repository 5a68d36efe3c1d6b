package jobs

import (
	"cmp"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
)

// This file decides which waiting steps a round tries, and in which order. orderSteps runs early in the round. startSteps later takes the
// steps from lanes.next, and checks each one itself, so a lane never permits a start. There are no lanes until the job first runs under
// this claim.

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

	full map[int32]*job.Load // the brokers that lose replicas and had a full disk at the beginning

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

func (c laneStep) noteStarted() { c.lane.stalled = c.lane.stalled && !c.first }

// stepPicker ranks the waiting steps, and has the first ones tried.
type stepPicker struct {
	env        *Env
	job        *storedJob
	hold       *jobHold
	disks      *diskReports
	conditions *conditions
	waits      *jobWaits
	lanes      *lanes
	heldUp     *heldUpSteps
	steps      *jobSteps
	active     *activeSteps
	pace       *jobPace
	limits     *jobLimits
	leaders    *jobLeaders

	starters [2]starter // by job.Kind
	cursor   int        // the step that is ranked next
	rankedAt api.Millis // when a round last had all settings for its ranking
}

// orderSteps puts the steps into their lanes, and reports whether steps may start in that order. Each failure changes which partitions are
// in danger, so the steps are ranked again and again while replicas are offline. If it reports false, the round starts nothing, not even a
// repair, but active steps go on.
func (sp *stepPicker) orderSteps() bool {
	n := len(sp.job.Steps)
	switch {
	case !sp.lanes.exist():
		if sp.job.State != job.Running || !sp.makeLanes() {
			return false
		}
	case sp.lanes.repairs > 0 || sp.conditions.hasOfflineReplicas():
		n = min(n, maxRanked)
	default:
		n = 0
	}
	hasSettings := true
	for range n {
		if !sp.steps.final(sp.cursor) {
			hasSettings = sp.rank(sp.cursor) && hasSettings
		}
		sp.cursor = (sp.cursor + 1) % len(sp.job.Steps)
	}
	if hasSettings {
		sp.rankedAt = sp.env.Now
	}
	return hasSettings || sp.env.Now-sp.rankedAt >= settingsWait
}

// makeLanes creates the empty lanes, and notes which of the brokers that lose replicas have a full disk. It reports false while it waits
// for their sizes. It succeeds once for each run, so a disk that fills later makes no step more urgent.
func (sp *stepPicker) makeLanes() bool {
	full, answered := map[int32]*job.Load{}, true
	for _, b := range ordered.Keys(sp.steps.gives) {
		if l := sp.disks.pollLoad(b, idleSizesEvery); l == nil {
			answered = answered && !sp.disks.isAsked(b)
		} else if !l.Fits("", 0, nil) {
			full[b] = l
		}
	}
	if answered {
		sp.lanes.create(len(sp.steps.states), full, sp.env.Now)
		sp.rankedAt = sp.env.Now
	}
	return answered
}

// rank puts a step into its lanes, and reports whether the settings of its topic were known. The step must not be final. notePlaced calls
// it, too, when one of its receivers is done.
func (sp *stepPicker) rank(i int) (hasSettings bool) {
	ls := sp.lanes
	keys, hasSettings := sp.starterOf(i).laneKeys(i)
	if !slices.EqualFunc(ls.of[i], keys, func(l *lane, key laneKey) bool { return l.laneKey == key }) {
		ls.remove(i)
		ls.add(i, keys)
	}
	return hasSettings
}

func (sp *stepPicker) starterOf(i int) starter { return sp.starters[sp.steps.all[i].Kind()] }

// startSteps activates the next steps that can start. It tries steps of both kinds. A step of internalLane starts only if no other one runs
// or waits for its turn, apart from steps of other topics that wait for a broker. Only a step that is tried reports its wait and updates
// heldUpSteps, so an early return also ends these waits.
func (sp *stepPicker) startSteps() {
	if sp.steps.counts.Waiting == 0 || sp.leaders.pending() >= maxLeadersBehind || sp.hold.isHeld() {
		return
	}
	sp.limits.passed.reset()
	soon := false
	try := func(c laneStep) {
		sp.limits.passed.reach(c.lane.urgency)
		block := sp.starterOf(c.index).try(c.index)
		sp.heldUp.noteBlocker(c.index, &sp.steps.all[c.index], block)
		switch block.kind {
		case "":
			c.noteStarted()
		case notYet:
			soon = true
		default:
			sp.steps.reportOrSkip(c.index, block)
		}
	}
	for _, c := range sp.lanes.next(sp.active.waiting, sp.limits.hasRoom) {
		try(c)
	}
	idle := func() bool {
		busy := func(a *activeChange) bool { return !a.keepsOld && !a.left && (!a.halted || a.Internal()) }
		moves := func(a *activeMove) bool { return sp.env.Image.Broker(a.Move.Broker) != nil || a.Internal() }
		return !slices.ContainsFunc(sp.active.changes, busy) && !slices.ContainsFunc(sp.active.moves, moves)
	}
	if !soon && idle() && sp.pace.mayStart(noRepair) {
		for _, c := range sp.lanes.next(sp.active.waiting, func(l laneKey) bool { return l == internalLane }) {
			if idle() {
				try(c)
			}
		}
	}
	sp.lanes.endRound(sp.env.Now, sp.active.mayFreeSpace(), sp.waits.hasReported(job.WaitSpace))
}

// create makes the empty lanes for a number of steps.
func (ls *lanes) create(steps int, full map[int32]*job.Load, now api.Millis) {
	*ls = lanes{byKey: map[laneKey]*lane{}, of: make([][]*lane, steps), full: full, activeAt: now}
}

// exist is false until the steps are ordered, and after the job's end.
func (ls *lanes) exist() bool { return ls.byKey != nil }

func (ls *lanes) drop() { *ls = lanes{} }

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
func (ls *lanes) next(isWaiting func(int) bool, isOpen func(laneKey) bool) (steps []laneStep) {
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
		steps = l.next(ls, isWaiting, steps, max(maxTried/len(open), 1))
	}
	slices.SortFunc(steps, func(a, b laneStep) int { return cmp.Or(cmp.Compare(a.lane.urgency, b.lane.urgency), a.index-b.index) })
	return slices.CompactFunc(steps, func(a, b laneStep) bool { return a.index == b.index })
}

// next appends the steps of the lane that this round looks at. share is its part of maxTried. It marks the lane as stalled, and startSteps
// takes that back if a step at the front starts. It must keep the job's order for tryCopies, and return only waiting steps.
func (l *lane) next(ls *lanes, isWaiting func(int) bool, steps []laneStep, share int) []laneStep {
	left := func(i int) bool { return !slices.Contains(ls.of[i], l) }
	end := 0
	for found := 0; end < len(l.steps) && found < min(laneFront, share); end++ {
		if i := l.steps[end]; !left(i) && isWaiting(i) {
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
			if !left(i) && isWaiting(i) {
				steps = append(steps, laneStep{i, l, false})
			}
		}
	}
	l.stalled = true
	return steps
}

// endRound is called at the end of startSteps, unless that has returned at once. With overtake, tryCopies keeps no space free for earlier
// steps.
func (ls *lanes) endRound(now api.Millis, active, waitsForSpace bool) {
	if active {
		ls.activeAt = now
	}
	ls.overtake = waitsForSpace && (ls.overtake || ls.isAllFreed(now))
}

// isAllFreed reports whether nothing has run for as long as freed space takes. Steps overtake then, and noSpace asks for an operator.
func (ls *lanes) isAllFreed(now api.Millis) bool { return now-ls.activeAt > freedAfter }
