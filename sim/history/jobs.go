package history

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/partition"
	"baton/zkserver"
)

// After CheckJobs, these rules hold for jobs, and those in throttles.go:
//
//  1. The head of a job is written after all its steps, and a job is replaced only after it has ended. An ended job stays so.
//  2. The replicas of a partition are those before its step, those after it, or their union. A job changes no other partition, also none
//     of a topic that was created again. Only another tool may do more (OtherToolReassigns).
//  3. A step starts only while the job is running, and is taken back only if that leaves an in-sync replica.
//  4. No step runs when the job ends under a Baton, and none starts later.

// Job is the job in ZooKeeper.
type Job struct {
	ID            string
	State         string // running, paused, cancelling or ended
	Rate          int64
	KeepThrottles bool
	Count         int       `json:"steps"`
	Steps         []JobStep `json:"-"`
	Result        struct {
		Cancelled bool
		Done      int
	}

	running time.Time // when the state was last running; zero while it is
	fastest int64     // the highest rate that it has had
}

// Ended reports whether the job has ended.
func (j *Job) Ended() bool { return j.State == "ended" }

// JobStep is the reassignment of one partition.
type JobStep struct {
	Topic         string
	Created       int64 // the czxid of the topic
	Partition     int32
	Before, After []int32
	Size          int64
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
	foreign   map[partition.ID]bool      // partitions that another tool has changed
	inSync    map[replicaOf]time.Time    // when replicas last joined the ISR
	throttles throttles
}

func newJobs() jobs {
	return jobs{parts: map[string][]JobStep{}, batons: map[int64]bool{}, requested: map[partition.ID][][]int32{},
		foreign: map[partition.ID]bool{}, inSync: map[replicaOf]time.Time{}, throttles: newThrottles()}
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

// ChangedByOtherTool reports whether another tool may have changed the replicas of a partition.
func (h *History) ChangedByOtherTool(id partition.ID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.jobs.foreign[id]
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
func (h *History) jobChange(x *zkserver.Txn, c *zkserver.Change, removed bool) {
	switch path := c.Path; {
	case path == "/baton/hold":
		h.jobs.hold = !removed
	case strings.HasPrefix(path, "/baton/members/") && c.Owner != 0:
		h.jobs.batons[c.Owner] = true
	case path == "/baton/job":
		h.jobHead(x, c)
	case strings.HasPrefix(path, "/baton/jobs/") && removed:
		if j := h.jobs.job; j != nil && strings.HasPrefix(path, "/baton/jobs/"+j.ID+"/") {
			h.violate(x, "%s was deleted, although the job's head names it", path)
		}
		delete(h.jobs.parts, path)
	case strings.HasPrefix(path, "/baton/jobs/"):
		var part struct{ Steps []JobStep }
		if err := json.Unmarshal(c.Data, &part); err != nil {
			h.violate(x, "%s: %v", path, err)
		}
		h.jobs.parts[path] = part.Steps
	case strings.HasPrefix(path, "/config/topics/"), strings.HasPrefix(path, "/config/brokers/"):
		h.configChange(x, c, removed)
	}
}

func (h *History) jobHead(x *zkserver.Txn, c *zkserver.Change) {
	var head struct{ Data Job }
	if err := json.Unmarshal(c.Data, &head); err != nil {
		h.violate(x, "/baton/job: %v", err)
		return
	}
	was, j := h.jobs.job, &head.Data
	for _, path := range slices.Sorted(maps.Keys(h.jobs.parts)) {
		if strings.HasPrefix(path, "/baton/jobs/"+j.ID+"/") {
			j.Steps = append(j.Steps, h.jobs.parts[path]...)
		}
	}
	if j.fastest = j.Rate; was != nil && was.ID == j.ID {
		j.fastest = max(j.Rate, was.fastest)
	}
	switch {
	case len(j.Steps) != j.Count:
		h.violate(x, "job %s has %d of its %d steps", j.ID, len(j.Steps), j.Count)
	case was == nil:
	case was.ID != j.ID && !was.Ended():
		h.violate(x, "job %s has replaced job %s, which was %s", j.ID, was.ID, was.State)
	case was.ID == j.ID && was.Ended() && !j.Ended():
		h.violate(x, "job %s is %s after its end", j.ID, j.State)
	case j.State != "running" && was.State == "running":
		j.running = time.Now()
	case j.State != "running":
		j.running = was.running
	}
	if h.jobs.job = j; j.Ended() && (was == nil || !was.Ended()) {
		h.checkJobEnd(x)
	}
}

func (h *History) checkJobEnd(x *zkserver.Txn) {
	underBroker := h.role.Holder != NoLeader && !h.role.Baton
	for i := range h.jobs.job.Steps {
		id := h.jobs.job.Steps[i].ID()
		_, deleted := h.operations.markers[id.Topic]
		if !underBroker && h.stepOf(id) != nil && h.operations.reassignments[id].runs() && !h.jobs.foreign[id] && !deleted {
			h.violate(x, "the job has ended while its step of %v runs", id)
		}
	}
	if left := h.jobThrottles(); len(left) > 0 {
		h.violate(x, "the job has ended, and left these throttles: %v", left)
	}
}

func (m reassignment) runs() bool { return len(m.adding)+len(m.removing) > 0 }

// stepOf returns the job's step for a partition of the topic that exists now, nil if there is none.
func (h *History) stepOf(id partition.ID) *JobStep {
	if j := h.jobs.job; j != nil {
		for i := range j.Steps {
			if s := &j.Steps[i]; s.ID() == id && s.Created == h.operations.created[id.Topic] {
				return s
			}
		}
	}
	return nil
}

// checkJobAssignment checks a partition after a write of its topic's znode. was and moved are its assignment before.
func (h *History) checkJobAssignment(x *zkserver.Txn, id partition.ID, was []int32, moved reassignment) {
	now, m, j := h.replicas[id], h.operations.reassignments[id], h.jobs.job
	if was == nil || slices.Equal(was, now) && slices.Equal(m.removing, moved.removing) && m.runs() == moved.runs() {
		return
	}
	target := without(now, m.removing)
	asked := func(t []int32) bool { return slices.Equal(t, target) || t == nil && moved.runs() }
	if slices.ContainsFunc(h.jobs.requested[id], asked) {
		h.jobs.foreign[id] = true
	}
	if j == nil || h.jobs.foreign[id] {
		return
	}
	s := h.stepOf(id)
	switch {
	case s == nil || j.Ended() && !moved.runs():
		h.violate(x, "%v: the replicas have changed from %v to %v, and no job that runs has a step for it", id, was, now)
	case !m.runs() && !slices.Equal(now, s.Before) && !slices.Equal(now, s.After),
		m.runs() && (!sameSet(now, append(without(s.After, s.Before), s.Before...)) ||
			!slices.Equal(target, s.After) && !slices.Equal(target, s.Before)):
		h.violate(x, "%v: the replicas are %v, adding %v and removing %v, in a step from %v to %v", id, now, m.adding, m.removing,
			s.Before, s.After)
	case !moved.runs() && !slices.Equal(was, s.Before):
		h.violate(x, "%v: the job has changed the replicas %v, which are not those before its step, %v", id, was, s.Before)
	case !moved.runs():
		if !j.running.IsZero() && time.Since(j.running) > decisionAge {
			h.violate(x, "%v: a step has started while the job is %s", id, j.State)
		}
		h.checkThrottledStart(x, s)
	case slices.Equal(target, s.Before):
		if len(without(h.states[id].ISR, s.Before)) == len(h.states[id].ISR) {
			h.violate(x, "%v: the step was taken back to %v, but the ISR is %v", id, s.Before, h.states[id].ISR)
		}
	case !m.runs() && !j.Ended():
		h.checkUnthrottledEnd(x, s)
	}
}

// noteJoins records the replicas that a state adds to the ISR.
func (j *jobs) noteJoins(id partition.ID, was, now State) {
	for _, broker := range without(now.ISR, was.ISR) {
		j.inSync[replicaOf{id, broker}] = time.Now()
	}
}

func without(list, excluded []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(list), func(id int32) bool { return slices.Contains(excluded, id) })
}

func sameSet(a, b []int32) bool { return len(a) == len(b) && len(without(a, b)) == 0 }
