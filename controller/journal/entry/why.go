package entry

import (
	"cmp"
	"slices"
	"time"

	"baton/partition"
)

// Explanation has the decisions behind a partition's leader and ISR. An unknown decision is nil.
type Explanation struct {
	Partition string `json:"partition"`
	// Leader is the decision that elected the leader, ISR the last decision about the partition. They can be the same.
	Leader *Step `json:"leader"`
	ISR    *Step `json:"isr"`
	// Others counts the decisions after Leader that found a state from another process: a partition leader that writes its ISR itself
	// (before AlterPartition), or Kafka's own controller.
	Others int `json:"writtenByOthers,omitempty"`
	// Logs has the notes about the replicas' logs since the election of the previous leader.
	Logs []Remark `json:"logs,omitempty"`
}

// Remark is a line of the controller's own log.
type Remark struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// Kinds of notes that do not come from the planner, or that `why` shows.
const (
	LeaderLog = "leader-log" // log end offset of a leader that went offline, or records that were lost with it
	ZooKeeper = "zookeeper"  // an election in the ZooKeeper ensemble. Each Baton records it
	Kerberos  = "kerberos"   // a Baton gets no tickets, or gets them again. Each Baton records it
	OAuth     = "oauth"      // a Baton gets no tokens, or gets them again, or a broker rejects them. Each Baton records it
	Returned  = "returned"   // records of a former in-sync replica that the new leader does not have
)

// Step is a decision that was written to ZooKeeper, with its result and the requests that informed the brokers.
type Step struct {
	Origin     string        `json:"origin"`
	Epoch      int32         `json:"controllerEpoch"`
	At         time.Time     `json:"at"`
	Trigger    string        `json:"trigger"`
	Detail     string        `json:"detail,omitempty"`
	Cause      string        `json:"cause,omitempty"`
	Who        string        `json:"who,omitempty"`
	Why        string        `json:"why,omitempty"`
	Strategy   string        `json:"strategy"`
	From       State         `json:"from"`
	To         State         `json:"to"`
	New        bool          `json:"new,omitempty"`
	Unclean    string        `json:"unclean,omitempty"`
	Considered []Replica     `json:"considered"`
	Measured   []Measured    `json:"measured,omitempty"`
	Written    *time.Time    `json:"written,omitempty"` // nil: the journal has no result, but a later decision started from this state
	Version    int32         `json:"version"`           // of the znode after the write
	MS         int64         `json:"ms"`                // from the decision to the result of the write
	Told       []SentRequest `json:"told"`

	write     uint64
	seq       uint64 // of the Decided entry
	resultSeq uint64 // of the Learned entry, 0 if there is none
	result    string
}

// SentRequest is a request that informed a broker of a Step. If there were several of the same kind, it is the first one that the broker
// accepted, otherwise the last one.
type SentRequest struct {
	Broker   int32      `json:"broker"`
	Request  string     `json:"request"`
	Sent     time.Time  `json:"sent"`
	Answered *time.Time `json:"answered,omitempty"` // nil: the journal has no response
	Code     int16      `json:"code,omitempty"`

	id uint64
}

// Why finds the decisions behind a partition's leader and ISR at a time, or now if the time is zero. The entries about the
// partition can be in any order.
func Why(id partition.ID, at time.Time, entries []Entry) Explanation {
	x := Explanation{Partition: name(id)}
	entries = sorted(entries)
	all := steps(x.Partition, entries)
	written := appliedSteps(all)
	if !at.IsZero() {
		written = slices.DeleteFunc(written, func(s *Step) bool { return s.effectiveAt().After(at) })
	}
	var since time.Time
	for i, s := range written {
		if i > 0 && s.From.Version != written[i-1].Version {
			x.Others++
		}
		x.ISR = s
		if s.New || s.From.Leader != s.To.Leader {
			if x.Leader != nil {
				since = x.Leader.At
			}
			x.Leader, x.Others = s, 0
		}
	}
	x.Logs = logRemarks(x.Partition, since, at, entries)
	for _, s := range []*Step{x.Leader, x.ISR} {
		if s != nil && s.Told == nil {
			s.Told = sentRequests(s, x.Partition, all, entries)
		}
	}
	return x
}

// WithoutEarlierGaps returns what an answer lacks, without the steps that were dropped before the leader was elected.
func (x *Explanation) WithoutEarlierGaps(a Answer) []string {
	return slices.DeleteFunc(slices.Clone(a.Missing), func(text string) bool {
		return x.Leader != nil &&
			slices.ContainsFunc(a.Entries, func(e Entry) bool { return e.Kind == Dropped && e.Text == text && e.At.Before(x.Leader.At) })
	})
}

// logRemarks returns the notes about the replicas' logs between two times. A zero time is no limit.
func logRemarks(p string, since, until time.Time, entries []Entry) (out []Remark) {
	for _, e := range entries {
		if e.At.Before(since) || !until.IsZero() && e.At.After(until) {
			continue
		}
		for _, n := range e.Notes {
			if n.Partition == p && (n.Kind == LeaderLog || n.Kind == Returned) {
				out = append(out, Remark{e.At, n.Text})
			}
		}
	}
	return out
}

// effectiveAt returns the time of the write, or that of the decision if the journal has no result.
func (s *Step) effectiveAt() time.Time {
	if s.Written != nil {
		return *s.Written
	}
	return s.At
}

// sorted returns the entries in the order of their events. All decisions of a controller epoch are in one journal, which numbers its entries
// in order.
func sorted(entries []Entry) []Entry {
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Origin, b.Origin), cmp.Compare(a.Seq, b.Seq))
	})
	return entries
}

// steps returns all decisions about a partition, with their results.
func steps(p string, entries []Entry) []*Step {
	var out []*Step
	for _, e := range entries {
		for _, d := range e.Decisions {
			if d.Partition != p {
				continue
			}
			s := &Step{Origin: e.Origin, Epoch: e.Epoch, At: e.At, Trigger: e.Trigger, Detail: e.Detail, Cause: e.Cause, Who: e.Who, Why: e.Why,
				Strategy: d.Strategy, From: d.From, To: d.To, New: d.New, Unclean: d.Unclean, Measured: d.Measured, write: d.Write, seq: e.Seq}
			if d.Replicas >= 0 && d.Replicas < len(e.Considered) {
				s.Considered = e.Considered[d.Replicas]
			}
			out = append(out, s)
		}
		for _, o := range e.Outcomes {
			i := slices.IndexFunc(out, func(s *Step) bool { return s.Origin == e.Origin && s.Epoch == e.Epoch && s.write == o.Write })
			if o.Partition == p && i >= 0 {
				at := e.At
				s := out[i]
				s.result, s.Written, s.Version, s.MS, s.resultSeq = o.Result, &at, o.Version, o.MS, e.Seq
			}
		}
	}
	return out
}

// appliedSteps returns the steps that were written to ZooKeeper. Without a result in the journal, a later decision that started from the
// state proves it.
func appliedSteps(all []*Step) []*Step {
	var out []*Step
	for i, s := range all {
		if s.result == "" {
			s.Version = s.To.Version + 1
			if s.New {
				s.Version = 0
			}
			if slices.ContainsFunc(all[i+1:], func(later *Step) bool { return !later.New && matches(later.From, s.To, s.Version) }) {
				s.result = Applied
			}
		}
		if s.result == Applied {
			out = append(out, s)
		}
	}
	return out
}

// matches reports whether a state that a later decision found is the written one.
func matches(found, written State, version int32) bool {
	return found.Version == version && found.Leader == written.Leader && found.Epoch == written.Epoch && slices.Equal(found.ISR, written.ISR)
}

// sentRequests returns one request for each broker and kind, sent between the write of a step and the next write.
func sentRequests(s *Step, p string, all []*Step, entries []Entry) []SentRequest {
	out := []SentRequest{}
	until := ^uint64(0)
	for _, next := range all {
		if next.Origin == s.Origin && next.Epoch == s.Epoch && next.result == Applied && next.resultSeq > s.resultSeq {
			until = min(until, next.resultSeq)
		}
	}
	id, _ := ParseID(p)
	for _, e := range entries {
		if s.resultSeq == 0 || e.Origin != s.Origin || e.Epoch != s.Epoch || e.Seq < s.resultSeq {
			continue
		}
		i := slices.IndexFunc(out, func(t SentRequest) bool { return t.Broker == e.Broker && t.Request == e.Request })
		switch {
		case e.Kind == Sent && e.Seq < until && containsNumber(e.Partitions[id.Topic], id.Number):
			t := SentRequest{Broker: e.Broker, Request: e.Request, Sent: e.At, id: e.ID}
			if i < 0 {
				out = append(out, t)
			} else if out[i].Answered == nil || out[i].Code != 0 {
				out[i] = t
			}
		case e.Kind == Answered && i >= 0 && out[i].id == e.ID:
			at := e.At
			out[i].Answered, out[i].Code = &at, e.Code
			if code := e.Refused[p]; code != 0 {
				out[i].Code = code
			}
		}
	}
	return out
}
