package job

import "slices"

// Progress is how far a job is. Its size does not grow with the number of steps.
type Progress struct {
	Head
	Done    int `json:"done"`    // steps whose replicas equal "after"
	Running int `json:"running"` // steps on the way there, or back
	Waiting int `json:"waiting"` // steps whose replicas equal "before"
	Skipped int `json:"skipped"` // steps whose topic was deleted, or whose replicas somebody else has changed
	// LeftRunning is how many of the running steps a hand-back leaves to Kafka's controller, because they wait for a broker.
	LeftRunning int `json:"leftRunning,omitempty"`

	Bytes       int64 `json:"bytes"`       // of all copies
	CopiedBytes int64 `json:"copiedBytes"` // with the part of running copies that has arrived
	// RateNow is the highest rate of a receiver, in bytes a second. It differs from Rate while the job slows down or waits, and under
	// the throttles of other tools.
	RateNow int64 `json:"rateNow,omitempty"`
	// SecondsLeft is absent while it is unknown.
	SecondsLeft *int64 `json:"secondsLeft,omitempty"`
	// Throttles is the number of brokers and topics that have a throttle of this job.
	Throttles int `json:"throttles"`

	Waits  []Wait `json:"waits,omitempty"`  // why no further step starts, or why the job is slower than its rate
	Copies []Copy `json:"copies,omitempty"` // the first MaxListed running copies, those that are stuck first
	// Remarks name the first MaxListed steps that were skipped or taken back, or whose preferred leader could not be elected.
	Remarks []Remark `json:"remarks,omitempty"`
}

// Progress counts the steps and their bytes, for readers without a planner. state returns the state of a step; see Step.State. The result
// has no waits, copies or throttles.
func (j *Job) Progress(state func(*Step) StepState) Progress {
	p := Progress{Head: j.Head}
	for i := range j.Steps {
		p.Count(&j.Steps[i], state(&j.Steps[i]), 1)
	}
	p.UseResult()
	return p
}

// Count adds a step in a state to the counts if n is 1, and removes it if n is -1. The bytes of a skipped step do not count.
func (p *Progress) Count(s *Step, state StepState, n int) {
	switch state {
	case StepSkipped:
		p.Skipped += n
		return
	case StepWaiting:
		p.Waiting += n
	case StepRunning:
		p.Running += n
	case StepDone:
		p.Done += n
		p.CopiedBytes += int64(n) * s.Bytes()
	}
	p.Bytes += int64(n) * s.Bytes()
}

// UseResult gives a job that has ended the counts of its result, because its partitions may have changed since.
func (p *Progress) UseResult() {
	if r := p.Result; p.State == Ended && r != nil {
		p.Done, p.Skipped, p.Running, p.Waiting = r.Done, r.Skipped, 0, max(p.Steps-r.Done-r.Skipped, 0)
	}
}

// Idle reports whether it is known that no step runs that a hand-back could end, and that the job has no throttles.
func (p *Progress) Idle() bool {
	loads := len(p.Waits) > 0 && p.Waits[0].Kind == WaitLoading
	return !loads && p.Running == p.LeftRunning && p.Throttles == 0
}

// MaxListed limits the lists of a Progress.
const MaxListed = 50

// Wait is a reason for which steps do not start.
type Wait struct {
	Kind    WaitKind `json:"kind"`
	Text    string   `json:"text"` // a sentence without a full stop: the cause, and when or how the wait ends
	Brokers []int32  `json:"brokers,omitempty"`
	Seconds int64    `json:"seconds"` // how long it has lasted
	// NeedsOperator: the wait does not end unless somebody acts.
	NeedsOperator bool `json:"needsOperator,omitempty"`
}

// WaitKind is the kind of a Wait. It is also the label of a metric.
type WaitKind string

// These waits stop the job: no step starts, and running copies get the lowest rate. Only the first three stop repairs, too.
const (
	WaitLoading    WaitKind = "loading"       // the steps are being read, so the counts of the Progress are not known yet
	WaitUnreadable WaitKind = "unreadable"    // a znode of the job is unreadable
	WaitPaused     WaitKind = "paused"        // by an operator, or by handback
	WaitBroker     WaitKind = "broker"        // a broker is offline, or shuts down
	WaitMinISR     WaitKind = "under-min-isr" // a partition has fallen below min.insync.replicas
	WaitLoad       WaitKind = "load-unknown"  // a broker does not report the sizes of its logs
	WaitCalm       WaitKind = "calm"          // one of the last three has ended less than two minutes ago
)

// These waits concern some steps, and the others continue.
const (
	WaitSlowed    WaitKind = "slowed"    // the rate is reduced, because a follower has left an ISR, or the budget of notifications is spent
	WaitPartition WaitKind = "partition" // the step has an Obstacle, or a broker moves or deletes a log of the partition
	WaitReceiver  WaitKind = "receiver"  // the broker may not get new replicas, or it has failed during a copy
	WaitSpace     WaitKind = "space"     // the receiver's disk would become too full
	WaitTraffic   WaitKind = "traffic"   // the partition grows too fast for the rate
	WaitThrottle  WaitKind = "throttle"  // another tool's throttle is in the way, or the copy's own is missing
	WaitWrite     WaitKind = "write"     // ZooKeeper refuses a throttle, a reassignment or the end of the job
	WaitStuck     WaitKind = "stuck"     // a running step has not advanced for ten minutes
)

// WaitNoBaton is the wait of a job while no Baton is the active controller.
const WaitNoBaton WaitKind = "no-baton"

// ConcernsSteps reports whether a kind is one of the second group, other than WaitSlowed.
func (k WaitKind) ConcernsSteps() bool {
	return slices.Index(WaitKinds, k) > slices.Index(WaitKinds, WaitSlowed)
}

// WaitKinds lists the kinds that the active Baton reports, in the order of Progress.Waits.
var WaitKinds = []WaitKind{WaitLoading, WaitUnreadable, WaitPaused, WaitBroker, WaitMinISR, WaitLoad, WaitCalm, WaitSlowed, WaitPartition,
	WaitReceiver, WaitSpace, WaitTraffic, WaitThrottle, WaitWrite, WaitStuck}

// Copy is a new replica that is being copied.
type Copy struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	From        int32  `json:"from"` // the leader
	To          int32  `json:"to"`
	Bytes       int64  `json:"bytes"`
	CopiedBytes int64  `json:"copiedBytes"`
	Stuck       bool   `json:"stuck,omitempty"` // it has not grown for ten minutes
	// LogDir is the target of a move between disks. From and To are both its broker then.
	LogDir string `json:"logDir,omitempty"`
}

// Remark is something that the operator should know about a step.
type Remark struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Text      string `json:"text"`
}
