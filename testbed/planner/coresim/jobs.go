package coresim

import (
	"maps"
	"slices"
	"strconv"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/units"
	"baton/partition"
)

// A run with jobs has three phases. In the first one, an operator starts and changes jobs among all other faults. In the second one, the
// only faults are brokers and disks that stay dead, and each of several jobs has to end or to say why it cannot (job_check.go). Only then
// is everything repaired, and the cluster has to become healthy as in any other run.

// jobs is the operator of a run with jobs.
type jobs struct {
	*sim
	failures int  // how many more brokers and disks may fail
	patient  bool // the operator watches one job that stands still until all of its own time limits have passed
	// foreign has the partitions that another tool may have reassigned.
	foreign   map[partition.ID]bool
	requested map[partition.ID][][]int32 // the targets of these tools; nil stands for a cancellation
	// dropped has the steps that have ended early, with the processes that have to delete a log.
	dropped   map[partition.ID][]*process
	orphans   map[replicaLog]bool // see job_orphans.go
	moves     bool                // jobs also move replicas between the disks of a broker
	stoppedAt int64               // the zxid of the job's start, or of the last command while it was running
}

// jobTopic is the topic that the operator deletes and creates again.
const jobTopic = "t1"

// withJobs makes a run one with jobs.
func (s *sim) withJobs() *sim {
	s.jobs = &jobs{sim: s, foreign: map[partition.ID]bool{}, dropped: map[partition.ID][]*process{},
		requested: map[partition.ID][][]int32{}, orphans: map[replicaLog]bool{}}
	return s
}

// prepare gives the cluster spare brokers, and fewer faults over a longer time, so that steps start between them.
func (j *jobs) prepare() {
	p := &j.p
	p.brokers, p.partitions, p.chaos, p.pace = 4+j.r.n(3), 1+j.r.n(3), 2*p.chaos, 4*p.pace
	p.dirtyLogs = false // losses.go keeps one complete replica, which has to return within the waits of an election
	j.failures, j.patient, j.zk.throttles = j.r.n(4), j.r.chance(5), map[string]string{}
	j.mark("min-isr-" + strconv.Itoa(int(p.settings.MinISR)))
	j.after(0, func() {
		for _, name := range ordered.Keys(j.zk.topics) {
			j.zk.topics[name].czxid = j.zk.tick() // a step names its topic by that
		}
	})
	j.after(stageSet, j.interfere)
}

// interfere is the operator of the first phase.
func (j *jobs) interfere() {
	j.after(j.r.between(200, 4000), func() {
		if j.healed {
			return
		}
		switch what := j.r.n(16); {
		case what == 0:
			j.failForGood()
		case !j.zk.hasOpenJob():
			j.startJob()
		case what == 1:
			j.command(func(h *job.Head, by job.Change) { _ = h.Pause(by) }) // a refusal changes nothing
		case what == 2:
			j.command((*job.Head).HandBack)
		case what < 5:
			j.command((*job.Head).Cancel)
		case what == 5:
			j.otherThrottle()
		default:
			j.resume()
		}
		j.interfere()
	})
}

// finish is the second phase. It ends with the repair of all brokers and disks.
func (j *jobs) finish() {
	j.runUntil(j.now + 20_000) // heal restarts brokers for that long
	j.watch()
	for n := 2 + j.r.n(2); n > 0 && !j.ended; n-- {
		switch j.r.n(6) {
		case 0, 1:
			j.failForGood()
			j.runUntil(j.now + j.p.session)
		case 2:
			j.leaveOldLogs()
		}
		j.startJob()
		j.disturb(60, j.failForGood)
		j.disturb(20, j.failForGood)
		j.disturb(20, j.otherThrottle)
		j.disturb(20, j.crashBatons)
		j.disturb(30, func() { j.command((*job.Head).Cancel) })
		j.disturb(10, func() { j.command((*job.Head).HandBack) })
		j.watch()
	}
	j.repairAll()
}

// disturb has something happen to the current job, in a percentage of cases.
func (j *jobs) disturb(percent int, do func()) {
	if current := j.zk.job; j.zk.hasOpenJob() && j.r.chance(percent) {
		j.after(j.r.between(0, 18_000), func() {
			if j.zk.hasOpenJob() && j.zk.job.ID == current.ID {
				do()
			}
		})
	}
}

func (j *jobs) command(change func(*job.Head, job.Change)) {
	h := j.zk.job.Head
	if h.State == job.Running {
		j.stoppedAt = j.zk.tick()
	}
	change(&h, job.Change{Who: "ann", Since: int64(j.now)})
	j.zk.putJob(h, j.zk.job.Steps)
}

func (j *jobs) resume() {
	j.command(func(h *job.Head, by job.Change) { _ = h.Resume(by, 0) }) // a refusal changes nothing
}

// otherRate is a rate that no job sets.
const otherRate = "12345678"

// otherThrottle is another tool that sets the rate of a broker, or removes any throttle.
func (j *jobs) otherThrottle() {
	if entities := ordered.Keys(j.zk.throttles); len(entities) > 0 && j.r.chance(50) {
		j.zk.putThrottle(pick(&j.r, entities), "")
		return
	}
	j.zk.putThrottle("brokers/"+strconv.Itoa(int(pick(&j.r, j.brokers).id)), otherRate)
}

// otherRates returns the brokers' entities that have the other tool's rate.
func (j *jobs) otherRates() []string {
	return slices.DeleteFunc(ordered.Keys(j.zk.throttles), func(entity string) bool { return j.zk.throttles[entity] != otherRate })
}

// failForGood ends a broker or one of its disks, or fills its disks.
func (j *jobs) failForGood() {
	b := pick(&j.r, j.brokers)
	if j.failures == 0 || b.isBroken() {
		return
	}
	j.failures--
	what := pick(&j.r, []string{"broker", "broker", "broker", "broker", "disk", "disk", "space"})
	switch what {
	case "broker":
		b.stop(j.r.chance(30))
		b.staysOffline = true
	case "disk":
		b.loseDisk(pick(&j.r, logDirs))
	default:
		j.trace("broker %d: other files fill its disks", b.id)
		b.disks.full, b.disks.filledAt = true, j.now
	}
	if j.zk.hasOpenJob() {
		j.mark("job-loses-" + what)
	}
}

func (b *broker) isBroken() bool { return b.staysOffline || b.disks.dead != "" || b.disks.full }

func (j *jobs) repairAll() {
	for _, b := range j.brokers {
		if b.isBroken() {
			b.stop(true)
			b.staysOffline, b.disks = false, disks{}
			b.boot()
		}
	}
}

// leaveOldLogs recreates a topic, and has the dead brokers return after a failover. No Baton knows then that they have logs of the old one.
func (j *jobs) leaveOldLogs() {
	z := j.zk
	if z.topics[jobTopic] != nil {
		z.deleting[jobTopic] = true
		j.watchWork()
	}
	j.runUntil(j.now + 2_000)
	if b := j.leadingBaton(); b != nil && z.topics[jobTopic] == nil {
		maps.DeleteFunc(j.ends, func(id partition.ID, _ [][]int32) bool { return id.Topic == jobTopic })
		t := api.NewTopic{Name: jobTopic, Partitions: 3, Factor: 2, ID: j.freshID(), Seed: j.r.next()}
		j.callBaton(b, api.CreateTopics{Topics: []api.NewTopic{t}}, func(api.ReplyBody) {})
	}
	j.runUntil(j.now + 1_000)
	j.crashBatons()
	j.repairAll()
	j.runUntil(j.now + 10_000)
}

// startJob stores a job, unless it would have no step. Most jobs replace the dead brokers, or one of them. The others are like any file
// for `baton reassign`.
func (j *jobs) startJob() {
	for _, entity := range j.otherRates() { // as the refusal of the command advises
		j.zk.putThrottle(entity, "")
	}
	h := job.Head{ID: strconv.FormatInt(j.zk.tick(), 10), Command: "reassign", Rate: int64(8+j.r.n(8)) * units.MB, State: job.Running,
		OwnRates: job.Rates{}}
	if last := j.zk.job; last != nil && last.StoresCancellations() {
		h.Inherited, h.OwnRates = last.Inherited, last.OwnRates
	}
	for _, b := range j.brokers {
		if j.zk.brokers[b.id] == nil {
			h.Offline = append(h.Offline, b.id)
		}
	}
	switch {
	case len(h.Offline) > 0 && j.r.chance(70):
		h.Command, h.Leaving = "empty-broker", h.Offline[j.r.n(len(h.Offline)):]
	case j.r.chance(30):
		h.Command, h.Leaving = "empty-broker", []int32{pick(&j.r, j.brokers).id}
	}
	var steps []job.Step
	for _, id := range ordered.KeysFunc(j.zk.states, partition.Compare) {
		t := j.zk.topics[id.Topic]
		if id.Topic[0] != 't' || j.zk.deleting[id.Topic] || !j.stateOf(id).HasLeader {
			continue
		}
		a := j.assignmentOf(id)
		if a.Runs() && (j.foreign[id] || !a.KeepsSpares(j.stateOf(id).ISR)) {
			continue
		}
		s := job.Step{Topic: id.Topic, Created: t.czxid, Partition: id.Number, Before: a.Target(), Size: j.sizeOf(id)}
		if s.After = j.targetOf(s.Before, &h); !slices.Equal(s.Before, s.After) {
			s.AcceptWriteStop = len(s.Before) < int(j.p.settings.MinISR)
			steps = append(steps, s)
			j.asked(id, s.Before)
			j.foreign[id] = j.foreign[id] && (!j.healed || j.zk.legacy != nil)
		} else if s.Move = j.moveOf(id); s.Move != nil && !a.Runs() {
			steps = append(steps, s)
			h.DiskMoves++
		}
	}
	if h.Steps = len(steps); h.Steps > 0 {
		j.mark("job")
		clear(j.dropped)
		j.stoppedAt = j.zk.zxid
		j.trace("job %s: %v", h.ID, steps)
		j.zk.putJob(h, steps)
	}
}

// targetOf replaces the replicas of the leaving brokers. Without such brokers, it replaces, adds, removes and reorders any.
func (j *jobs) targetOf(before []int32, h *job.Head) []int32 {
	var spare []int32
	for _, i := range j.r.shuffled(len(j.brokers)) {
		if id := j.brokers[i].id; !slices.Contains(slices.Concat(before, h.Offline, h.Leaving), id) {
			spare = append(spare, id)
		}
	}
	after := slices.Clone(before)
	for i, id := range before {
		if len(spare) > 0 && (slices.Contains(h.Leaving, id) || h.Leaving == nil && j.r.chance(30)) {
			after[i], spare = spare[0], spare[1:]
		}
	}
	switch what := j.r.n(6); {
	case h.Leaving != nil:
	case what == 0 && len(after) < 3:
		after = append(after, spare[:min(len(spare), 1+j.r.n(2))]...)
	case what == 1 && len(after) > int(j.p.settings.MinISR):
		after = after[1:]
	case what == 2:
		slices.Reverse(after)
	}
	return after
}
