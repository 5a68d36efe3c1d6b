package zkhistory

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/jobrules"
	"baton/testbed/simzk"
)

// After CheckJobs, these rules hold for jobs, and those in throttles.go:
//
//  1. The head of a job is written after all its steps, and an ended job stays so. A job that replaces one before its end names all
//     reassignments that are running. It may end these as the replaced job would have.
//  2. A job removes no in-sync replica that its partition needs (package jobrules). It changes no partition without a step, also
//     none of a topic that was created again. Only the very write that another tool has requested may remove such a replica.
//  3. A step starts only while the job is running, and not again when it is done.
//  4. When the job ends under a Baton, a copy still runs only if its cancellation is stored, and none starts later. The next job inherits
//     these.

// Job is the job in ZooKeeper.
type Job struct {
	ID            string
	State         string // running, paused, cancelling or ended
	Rate          int64
	KeepThrottles bool
	Leaving       []int32   // the brokers that it empties
	Count         int       `json:"steps"`
	Steps         []JobStep `json:"-"`
	Result        struct {
		Cancelled bool
		Done      int
	}

	// Failures are those for which automatic repair has started the job.
	Failures []json.RawMessage `json:"automaticFor"`
	// Inherited is set if it has replaced a job that had not ended, or if cancellations are stored.
	Inherited *struct{ Changes []JobStep }

	running time.Time // when the state was last running; zero while it is
	fastest int64     // the highest rate that it has had
}

// Ended reports whether the job has ended.
func (j *Job) Ended() bool { return j.State == "ended" }

// inherits reports whether the head names a running change of a partition.
func (j *Job) inherits(id partition.ID) bool {
	return j.Inherited != nil && slices.ContainsFunc(j.Inherited.Changes, func(c JobStep) bool { return c.ID() == id })
}

// JobStep is the reassignment of one partition.
type JobStep struct {
	Topic         string
	Created       int64 // the czxid of the topic
	Partition     int32
	Before, After []int32
	Size          int64
	Move          *struct{ Broker int32 } // set for a move between disks, which is no reassignment
}

// ID returns the step's partition.
func (s *JobStep) ID() partition.ID { return partition.ID{Topic: s.Topic, Number: s.Partition} }

// Copies reports whether the step gives a broker a new replica.
func (s *JobStep) Copies(broker int32) bool {
	return slices.Contains(s.After, broker) && !slices.Contains(s.Before, broker)
}

// jobs has what the rules for jobs need.
type jobs struct {
	checked bool
	job     *Job
	parts   map[string][]JobStep // by path
	hold    bool
	batons  map[int64]bool // the sessions that Batons have had

	requested map[partition.ID][][]int32 // the targets of other tools; nil stands for a cancellation
	adopted   map[partition.ID][]int32   // the replicas in an approved plan of `adopt-logs`
	gaps      map[partition.ID][]int32   // the replicas that lack oldest records which another one has
	foreign   map[partition.ID]bool      // partitions that another tool has changed
	inSync    map[replicaOf]time.Time    // when replicas last joined the ISR
	replaced  map[partition.ID][]replacedState
	targets   map[partition.ID][][]int32 // those that jobs may have written
	inherited map[partition.ID]*JobStep  // the steps of replaced jobs, while their reassignments run
	throttles throttles
}

// replacedState is a state on which a write in flight may have been decided.
type replacedState struct {
	jobrules.State
	at time.Time
}

func newJobs() jobs {
	return jobs{parts: map[string][]JobStep{}, batons: map[int64]bool{}, requested: map[partition.ID][][]int32{},
		foreign: map[partition.ID]bool{}, inSync: map[replicaOf]time.Time{}, throttles: newThrottles(), inherited: map[partition.ID]*JobStep{},
		replaced: map[partition.ID][]replacedState{}, targets: map[partition.ID][][]int32{},
		adopted: map[partition.ID][]int32{}, gaps: map[partition.ID][]int32{}}
}

// CheckJobs enables the rules for jobs. Call it before the first transaction.
func (h *History) CheckJobs() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs.checked = true
}

// OtherToolReassigns announces that another tool asks for a reassignment, or for its cancellation if target is nil.
func (h *History) OtherToolReassigns(id partition.ID, target []int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs.requested[id] = append(h.jobs.requested[id], target)
}

// OperatorAdopts announces the replicas that an operator has approved for a partition with unknown logs.
func (h *History) OperatorAdopts(id partition.ID, replicas []int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs.adopted[id], h.jobs.foreign[id] = replicas, true
}

// SetGaps records which replicas of a partition lack oldest records that another one has.
func (h *History) SetGaps(id partition.ID, replicas []int32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs.gaps[id] = replicas
}

// ChangedByOtherTool reports whether another tool may have changed the replicas of a partition.
func (h *History) ChangedByOtherTool(id partition.ID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.jobs.foreign[id]
}

// JobTargets returns the replicas that jobs have given to a partition, or have begun to give to it.
func (h *History) JobTargets(id partition.ID) [][]int32 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.jobs.targets[id])
}

// Job returns the newest job, nil if there is none. It needs CheckJobs.
func (h *History) Job() *Job {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.jobs.job // a change replaces it
}

// Held reports whether a hand-back keeps Batons from the role. It needs CheckJobs.
func (h *History) Held() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.jobs.hold
}

// jobChange processes a change of a znode that matters for jobs.
func (h *History) jobChange(x *simzk.Txn, c *simzk.Change, removed bool) {
	switch path := c.Path; {
	case path == "/baton/hold":
		h.jobs.hold = !removed
	case strings.HasPrefix(path, "/baton/members/") && c.Owner != 0:
		h.jobs.batons[c.Owner] = true
	case path == "/baton/job":
		h.jobHead(x, c)
	case strings.HasPrefix(path, "/baton/jobs/") && removed:
		if j := h.jobs.job; j != nil && strings.HasPrefix(path, "/baton/jobs/"+j.ID+"/") {
			h.violate(x, judge.B, "%s was deleted, although the job's head names it", path)
		}
		delete(h.jobs.parts, path)
	case strings.HasPrefix(path, "/baton/jobs/"):
		var part struct{ Steps []JobStep }
		if err := json.Unmarshal(c.Data, &part); err != nil {
			h.violate(x, judge.C, "%s: %v", path, err)
		}
		h.jobs.parts[path] = part.Steps
	case strings.HasPrefix(path, "/config/topics/"), strings.HasPrefix(path, "/config/brokers/"):
		h.configChange(x, c, removed)
	}
}

func (h *History) jobHead(x *simzk.Txn, c *simzk.Change) {
	var head struct{ Data Job }
	if err := json.Unmarshal(c.Data, &head); err != nil {
		h.violate(x, judge.C, "/baton/job: %v", err)
		return
	}
	was, j := h.jobs.job, &head.Data
	for _, path := range slices.Sorted(maps.Keys(h.jobs.parts)) {
		if strings.HasPrefix(path, "/baton/jobs/"+j.ID+"/") {
			j.Steps = append(j.Steps, h.jobs.parts[path]...)
		}
	}
	if j.fastest = j.Rate; was != nil && (was.ID == j.ID || j.Inherited != nil) {
		j.fastest = max(j.Rate, was.fastest)
	}
	switch {
	case len(j.Steps) != j.Count:
		h.violate(x, judge.C, "job %s has %d of its %d steps", j.ID, len(j.Steps), j.Count)
	case was == nil:
	case was.ID != j.ID && !was.Ended() && j.Inherited == nil:
		h.violate(x, judge.C, "job %s has replaced job %s, which was %s", j.ID, was.ID, was.State)
	case was.ID != j.ID && (!was.Ended() || was.Inherited != nil):
		h.inherit(x, j)
	case was.ID != j.ID:
		clear(h.jobs.inherited) // what a cancellation without a Baton has left belongs to no job
	case was.ID == j.ID && was.Ended() && !j.Ended():
		h.violate(x, judge.C, "job %s is %s after its end", j.ID, j.State)
	case j.State != "running" && was.State == "running":
		j.running = time.Now()
	case j.State != "running":
		j.running = was.running
	}
	if h.jobs.job = j; j.Ended() && (was == nil || !was.Ended() || was.Inherited != nil && j.Inherited == nil) {
		h.checkJobEnd(x)
	}
}

// inherit is called before a job replaces the current one.
func (h *History) inherit(x *simzk.Txn, next *Job) {
	for _, id := range h.jobPartitions() {
		s := cmp.Or(h.jobs.inherited[id], h.stepOf(id))
		if s == nil || !h.operations.reassignments[id].runs() || h.jobs.foreign[id] {
			continue
		}
		if next.inherits(id) {
			h.jobs.inherited[id] = s
		} else if _, deleted := h.operations.markers[id.Topic]; !deleted && h.operations.reassignments[id].copies() {
			h.violate(x, judge.C, "job %s has replaced job %s without its reassignment of %v", next.ID, h.jobs.job.ID, id)
		}
	}
}

// jobPartitions returns the partitions that the job has a step for, or whose reassignments it has inherited.
func (h *History) jobPartitions() []partition.ID {
	ids := slices.SortedFunc(maps.Keys(h.jobs.inherited), partition.Compare)
	for i := range h.jobs.job.Steps {
		ids = append(ids, h.jobs.job.Steps[i].ID())
	}
	return ids
}

func (h *History) checkJobEnd(x *simzk.Txn) {
	underBroker := h.role.Holder != NoLeader && !h.role.Baton
	for _, id := range h.jobPartitions() {
		_, deleted := h.operations.markers[id.Topic]
		if cmp.Or(h.jobs.inherited[id], h.stepOf(id)) != nil && h.operations.reassignments[id].copies() && !deleted &&
			!exemption.EndedWithoutBaton.If(underBroker) &&
			!exemption.OtherToolReassigns.If(h.jobs.foreign[id]) && !h.jobs.job.inherits(id) {
			h.violate(x, judge.C, "the job has ended while its step of %v runs", id)
		}
	}
	if left := h.needlessThrottles(); len(left) > 0 {
		h.violate(x, judge.C, "the job has ended, and left these throttles: %v", left)
	}
}

func (m reassignment) runs() bool { return len(m.adding)+len(m.removing) > 0 }

func (m reassignment) copies() bool { return len(m.adding) > 0 }

// stepOf returns the job's step for a partition of the topic that exists now, nil if there is none.
func (h *History) stepOf(id partition.ID) *JobStep {
	if j := h.jobs.job; j != nil {
		for i := range j.Steps {
			if s := &j.Steps[i]; s.ID() == id && s.Move == nil && s.Created == h.operations.created[id.Topic] {
				return s
			}
		}
	}
	return nil
}

// checkJobAssignment checks a partition after a write of its topic's znode. was and moved are its assignment before.
func (h *History) checkJobAssignment(x *simzk.Txn, id partition.ID, was []int32, moved reassignment) {
	now, m, j := h.replicas[id], h.operations.reassignments[id], h.jobs.job
	if was == nil || slices.Equal(was, now) && slices.Equal(m.removing, moved.removing) && slices.Equal(m.adding, moved.adding) {
		return
	}
	if slices.Equal(now, h.jobs.adopted[id]) {
		return
	}
	target := without(now, m.removing)
	asked := func(t []int32) bool { return slices.Equal(t, target) || t == nil && moved.runs() }
	if slices.ContainsFunc(h.jobs.requested[id], asked) {
		h.jobs.foreign[id] = true
	}
	s := h.stepOf(id)
	c := jobrules.Change{From: jobrules.Assignment{Replicas: was, Adding: moved.adding, Removing: moved.removing},
		To: jobrules.Assignment{Replicas: now, Adding: m.adding, Removing: m.removing}}
	if h.jobs.batons[x.Session] && !slices.ContainsFunc(h.jobs.requested[id], c.Obeys) && !h.fitsRecentState(id, c.CheckFactor) {
		h.violate(x, judge.A, "%v: %v", id, c.CheckFactor(ruleState(h.states[id])))
		return
	}
	if !moved.copies() && (m.copies() || j == nil || !j.inherits(id)) {
		delete(h.jobs.inherited, id) // an inherited removal allows no copy, and lasts only while the head names it
	}
	who := ""
	if old := h.jobs.inherited[id]; old != nil {
		who = ", which a repair has taken over"
		if s != nil {
			c.Step = jobrules.Step{Before: s.Before, After: s.After}
		}
		if s == nil || !h.fitsRecentState(id, c.Check) {
			s = old
		}
		// Spares belong to no step. But a step that lowers the factor has a removal left after its copy, which may be taken back.
		if lowers := m.runs() && len(target) < len(old.Before); !m.copies() && !lowers {
			delete(h.jobs.inherited, id)
		}
	}
	if s != nil {
		if c.Step = (jobrules.Step{Before: s.Before, After: s.After}); c.Covers(target) {
			h.jobs.targets[id] = append(h.jobs.targets[id], target)
		}
	}
	completes := moved.runs() && !m.runs() && slices.Equal(target, c.From.Target())
	starts := !moved.runs() || !moved.copies() && m.copies()
	// Without a job that could take it back, a reassignment ends with all its replicas if only the old ones have the oldest records.
	keepsOldest := moved.runs() && slices.Equal(target, was) && len(without(c.From.Target(), h.jobs.gaps[id])) == 0
	switch {
	case j == nil, (completes || keepsOldest) && (s == nil || j.Ended()), exemption.OtherToolReassigns.If(h.jobs.foreign[id]):
	case s == nil || j.Ended() && starts:
		h.violate(x, judge.A, "%v: the replicas have changed from %v to %v, and no job that runs has a step for it", id, was, now)
	case !h.fitsRecentState(id, c.Check):
		h.violate(x, judge.A, "%v%s: %v", id, who, c.Check(ruleState(h.states[id])))
	case starts && (!c.Covers(c.From.Target()) || slices.Equal(c.From.Target(), s.After)):
		h.violate(x, judge.C, "%v: the job has changed the replicas %v, which are not those before its step, %v", id, was, s.Before)
	case starts:
		if !j.running.IsZero() && time.Since(j.running) > decisionAge {
			h.violate(x, judge.C, "%v: a step has started while the job is %s", id, j.State)
		}
		h.checkThrottledStart(x, s, without(m.adding, was))
	case completes:
		h.checkUnthrottledEnd(x, s, moved.adding)
	}
}

func ruleState(s State) jobrules.State {
	return jobrules.State{HasLeader: s.Leader != NoLeader, ISR: s.ISR}
}

// fitsRecentState reports whether a change is right in a partition's state, or in an earlier one on which it may have been decided.
func (h *History) fitsRecentState(id partition.ID, check func(jobrules.State) error) bool {
	running := ruleState(h.states[id])
	if h.Record != nil || h.Crashed != nil {
		running.ISR = slices.DeleteFunc(slices.Clone(running.ISR), h.hasCrashed)
		_, registered := h.brokers[h.states[id].Leader] // the state names a stopped leader while all that could follow it are suspected
		running.HasLeader = registered && !h.hasCrashed(h.states[id].Leader)
	}
	return check(ruleState(h.states[id])) == nil || check(running) == nil ||
		slices.ContainsFunc(h.jobs.replaced[id], func(s replacedState) bool { return time.Since(s.at) < decisionAge && check(s.State) == nil })
}

// noteState records the state that a write replaces, and the replicas that it adds to the ISR. Baton knows its own writes, and has one in
// flight for a partition, so only the last of the states that it has replaced counts.
func (j *jobs) noteState(id partition.ID, was, now State) {
	if !now.ByLeader && !was.ByLeader {
		j.replaced[id] = nil
	}
	if was.ISR != nil {
		j.replaced[id] = append(j.replaced[id], replacedState{ruleState(was), time.Now()})
	}
	for _, broker := range without(now.ISR, was.ISR) {
		j.inSync[replicaOf{id, broker}] = time.Now()
	}
}

func without(list, excluded []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(id int32) bool { return slices.Contains(excluded, id) })
}
