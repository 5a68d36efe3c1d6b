package jobs

import (
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// jobRun is one job under one claim. It has no state beside its parts. Each part is handed only parts that stand before it here, or that
// work without a run. It may read their fields, and changes them only through their methods. Only the record of an
// active step is shared by the parts that take it through its phases.
type jobRun struct {
	waits      jobWaits
	lanes      lanes
	heldUp     heldUpSteps
	steps      jobSteps
	active     activeSteps
	pace       jobPace
	limits     jobLimits
	space      diskSpace
	leftovers  jobLeftovers
	automatic  automaticRun
	leaders    jobLeaders
	throttling throttleRules
	meter      copyMeter
	blockers   changeBlockers
	starts     changeStarts
	reasons    endRules
	ends       changeEnds
	moves      diskMoves
	picker     stepPicker
	changes    reassignments
	report     jobReport
	end        jobEnd

	kinds [2]kind // by job.Kind; a round advances them in this order
}

// newRun connects the parts of a run. loadSteps has to follow.
func (js *Jobs) newRun() *jobRun {
	env, steps, r := js.env, js.job.Steps, &jobRun{}
	if takeBacks := js.job.TakeBacks(); len(takeBacks) > 0 {
		steps = slices.Concat(steps, takeBacks)
	}
	r.waits = jobWaits{env: env, job: &js.job, byKind: map[job.WaitKind]*jobWait{}}
	r.heldUp = heldUpSteps{env: env, blocked: map[int]blockedStep{}, idle: map[stepCopy]idleCopy{}}
	r.steps = jobSteps{env: env, job: &js.job, waits: &r.waits, lanes: &r.lanes, heldUp: &r.heldUp, all: steps,
		approved: len(js.job.Steps), placed: map[int]isr.Set{}, states: make([]job.StepState, len(steps)), byTopic: map[string][]int32{},
		changed: map[string]bool{}, toCopy: map[int32]int64{}, gives: map[int32]bool{}, begun: env.Now, longFrom: job.BriefBelow(js.job.Rate)}
	r.active = activeSteps{env: env, waits: &r.waits, steps: &r.steps, byStep: map[int]*activeStep{},
		byID: map[partition.ID]*activeChange{}}
	r.pace = jobPace{env: env, job: &js.job, disks: &js.disks, waits: &r.waits, lanes: &r.lanes, active: &r.active,
		repairsUntil: map[int32]api.Millis{}}
	r.limits = jobLimits{env: env, job: &js.job, throttles: &js.throttles, active: &r.active, pace: &r.pace, smallBytes: map[int32]int64{}}
	r.space = diskSpace{env: env, disks: &js.disks, waits: &r.waits, lanes: &r.lanes, steps: &r.steps, active: &r.active,
		unseen: map[int32][]deletedLogs{}}
	r.leftovers = jobLeftovers{env: env, job: &js.job, disks: &js.disks, steps: &r.steps, unchecked: map[int32][]int{},
		deleting: map[int]api.Millis{}, unknown: map[int32]unknownLogs{}}
	r.automatic = automaticRun{env: env, job: &js.job, steps: &r.steps, active: &r.active}
	r.leaders = jobLeaders{env: env, job: &js.job, steps: &r.steps}
	r.throttling = throttleRules{env: env, job: &js.job, disks: &js.disks, throttles: &js.throttles, waits: &r.waits, steps: &r.steps,
		active: &r.active, pace: &r.pace, limits: &r.limits}
	r.meter = copyMeter{env: env, job: &js.job, disks: &js.disks, throttles: &js.throttles, waits: &r.waits, limits: &r.limits,
		throttling: &r.throttling}
	r.blockers = changeBlockers{env: env, disks: &js.disks, conditions: &js.conditions, heldUp: &r.heldUp, pace: &r.pace,
		leftovers: &r.leftovers, automatic: &r.automatic}
	r.starts = changeStarts{env: env, job: &js.job, hold: &js.hold, disks: &js.disks, throttles: &js.throttles, conditions: &js.conditions,
		marks: &js.copyMarks, lanes: &r.lanes, steps: &r.steps, active: &r.active, pace: &r.pace, limits: &r.limits, space: &r.space,
		leftovers: &r.leftovers, throttling: &r.throttling, meter: &r.meter, blockers: &r.blockers}
	r.reasons = endRules{env: env, job: &js.job, disks: &js.disks, throttles: &js.throttles, conditions: &js.conditions, lanes: &r.lanes,
		steps: &r.steps, active: &r.active, pace: &r.pace, space: &r.space, throttling: &r.throttling, blockers: &r.blockers}
	r.ends = changeEnds{env: env, job: &js.job, heldUp: &r.heldUp, steps: &r.steps, active: &r.active, space: &r.space,
		leftovers: &r.leftovers, automatic: &r.automatic, throttling: &r.throttling, meter: &r.meter, reasons: &r.reasons,
		cancelledAt: env.Now}
	r.moves = diskMoves{env: env, job: &js.job, hold: &js.hold, disks: &js.disks, throttles: &js.throttles, waits: &r.waits,
		heldUp: &r.heldUp, steps: &r.steps, active: &r.active, pace: &r.pace, limits: &r.limits, space: &r.space, leftovers: &r.leftovers,
		throttling: &r.throttling, of: map[int32][]int{}, doubted: map[int]bool{}}
	r.picker = stepPicker{env: env, job: &js.job, hold: &js.hold, disks: &js.disks, conditions: &js.conditions, waits: &r.waits,
		lanes: &r.lanes, heldUp: &r.heldUp, steps: &r.steps, active: &r.active, pace: &r.pace, limits: &r.limits, leaders: &r.leaders,
		starters: [...]starter{job.Reassigns: &r.starts, job.MovesLog: &r.moves}}
	r.changes = reassignments{env: env, job: &js.job, marks: &js.copyMarks, lanes: &r.lanes, steps: &r.steps, active: &r.active,
		space: &r.space, leftovers: &r.leftovers, leaders: &r.leaders, starts: &r.starts, ends: &r.ends, picker: &r.picker}
	r.report = jobReport{env: env, job: &js.job, throttles: &js.throttles, waits: &r.waits, lanes: &r.lanes, steps: &r.steps,
		active: &r.active, pace: &r.pace, limits: &r.limits, leftovers: &r.leftovers, throttling: &r.throttling}
	r.end = jobEnd{env: env, job: &js.job, throttles: &js.throttles, waits: &r.waits, steps: &r.steps, active: &r.active,
		automatic: &r.automatic, leaders: &r.leaders, reasons: &r.reasons}
	r.kinds = [...]kind{job.Reassigns: &r.changes, job.MovesLog: &r.moves}
	return r
}

// loadSteps takes the state of each step from the image, and adopts the changes that are running. It is called once for each job and claim.
// It does not call refresh, so a reason to skip a step that a kind adds there does not apply here.
func (r *jobRun) loadSteps() {
	for i := range r.steps.all {
		p, follows := r.steps.load(i)
		if !follows {
			continue
		}
		r.kindOf(i).load(i, p)
		if r.steps.states[i] == job.StepSkipped {
			r.steps.skip(i, r.steps.whySkipped(&r.steps.all[i]))
		}
	}
	r.leftovers.suspectInherited()
}

func (r *jobRun) kindOf(i int) kind { return r.kinds[r.steps.all[i].Kind()] }

// refreshSteps takes the states of the steps of changed topics from the image. Each round begins with it, and LogDirsRead calls it between
// rounds.
func (r *jobRun) refreshSteps() {
	r.steps.compareChanged(func(i int, state job.StepState, p *cluster.Partition) { r.kindOf(i).refresh(i, state, p) })
}

// wantThrottles asks for the throttles that the run needs. writeThrottles begins from nothing in each round, so what is not asked for here
// is removed.
func (r *jobRun) wantThrottles() {
	r.throttling.wantLingeringRates()
	r.moves.wantMoveRates()
	r.throttling.wantCopyThrottles()
}

// stop releases the active steps, and drops the waits and the lanes.
func (r *jobRun) stop() {
	for _, k := range r.kinds {
		k.releaseAll()
	}
	r.waits.drop()
	r.lanes.drop()
}
