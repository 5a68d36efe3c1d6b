package job

// Progress is how far a job is. Its size does not grow with the number of steps.
type Progress struct {
	Head
	Done    int `json:"done"`    // steps whose replicas equal "after"
	Running int `json:"running"` // steps on the way there, or back
	Waiting int `json:"waiting"` // steps whose replicas equal "before"
	Skipped int `json:"skipped"` // steps whose topic was deleted, or whose replicas somebody else has changed

	Bytes       int64 `json:"bytes"`       // of all copies
	CopiedBytes int64 `json:"copiedBytes"` // with the part of running copies that has arrived
	// RateNow is the rate that the job allows itself now, in bytes a second. It is below Rate while the job slows down or waits.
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

// Copy is a new replica that is being copied.
type Copy struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	From        int32  `json:"from"` // the leader
	To          int32  `json:"to"`
	Bytes       int64  `json:"bytes"`
	CopiedBytes int64  `json:"copiedBytes"`
	Stuck       bool   `json:"stuck,omitempty"` // it has not grown for ten minutes
}

// Remark is something that the operator should know about a step.
type Remark struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Text      string `json:"text"`
}
