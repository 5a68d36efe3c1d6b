package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/isr"
)

// This file keeps the state of each step. loadSteps takes it from the image once. After that, TopicChanged marks topics, and refreshSteps
// compares their steps at the beginning of the next round. ZooKeeper has no states, so a skip that the topics do not show is forgotten at
// the next claim. A move between disks gets its other states from its broker (moves.go).

// jobSteps keeps the state of each step, and the counts that follow from the states.
type jobSteps struct {
	env    *Env
	job    *storedJob
	waits  *jobWaits
	lanes  *lanes
	heldUp *heldUpSteps

	// all has the approved steps of the job, followed by those that take back the changes of a job that it has replaced.
	all      []job.Step
	approved int
	placed   map[int]isr.Set // by step: the receivers whose changes are done, if it has several

	states  []job.StepState    // by the index of the step. Done and skipped are final
	byTopic map[string][]int32 // the indexes of the steps
	changed map[string]bool    // topics whose steps have to be compared with the image
	counts  job.Progress       // of states, with the remarks
	toCopy  map[int32]int64    // by receiver: the bytes of the steps that are not final
	gives   map[int32]bool     // the brokers that lose a replica in some step, even a final one; only they keep space for a step
	begun   api.Millis         // when the steps were read; the waits of skipIfLost and deleteLeftovers begin no earlier
	// long is the number of copies that are left, and need a throttle in any case because they have longFrom bytes. Only the
	// time left uses it.
	long     int
	longFrom int64
}

// load takes the state of a step from the image, and reports whether the run follows it from now on. p is that of stateOf.
func (st *jobSteps) load(i int) (p *cluster.Partition, follows bool) {
	s := &st.all[i]
	st.states[i], p = st.stateOf(s)
	st.count(i, 1)
	if st.job.State == job.Ended && st.isApproved(i) { // the partitions may have changed since, so only Head.Result has its outcome
		return p, false
	}
	st.byTopic[s.Topic] = append(st.byTopic[s.Topic], int32(i))
	if s.Kind() == job.Reassigns {
		for _, b := range s.Removed() {
			st.gives[b] = true
		}
	}
	return p, true
}

// stateOf returns the state that follows from the image, and the partition if it exists. It knows nothing of the run's skips, and a move is
// only ever waiting or skipped in it. It has no effect, and also serves Steps and the elections. Callers rely on a partition if the step is
// running or done.
func (st *jobSteps) stateOf(s *job.Step) (job.StepState, *cluster.Partition) {
	t := st.env.Image.Topic(s.Topic)
	if p := t.Partition(s.Partition); p != nil && !t.Deleting {
		return st.job.StateOf(s, t.Created, p.Assignment), p
	}
	if t == nil && st.env.BadTopics[s.Topic] != "" { // its znode is unreadable, so the state is not known
		return job.StepWaiting, nil
	}
	return job.StepSkipped, nil
}

// restOf returns what is left of a step that is not final, and its partition. That is nil if the topic's znode is unreadable. For a running
// step, it returns only the change that runs.
func (st *jobSteps) restOf(i int) (*job.Step, *cluster.Partition) {
	s := &st.all[i]
	if p := st.env.Image.Partition(s.ID()); p != nil {
		return s.Rest(p.Assignment), p
	}
	return s, nil
}

// whySkipped explains why stateOf has returned StepSkipped, at load and later, for both kinds. It continues a sentence after "because".
func (st *jobSteps) whySkipped(s *job.Step) string {
	switch t := st.env.Image.Topic(s.Topic); {
	case t == nil || t.Deleting:
		return "its topic was deleted"
	case !s.SameTopic(t.Created):
		return "its topic was deleted and created again"
	case t.Partition(s.Partition) == nil:
		return "the partition does not exist"
	case st.job.Inherited.HasDone(s.ID(), t.Created, t.Partition(s.Partition).Assignment):
		return "the replaced job has just given the partition other replicas"
	}
	return "another tool has changed its replicas"
}

// TopicChanged is called when a topic's assignment in the image may have changed. That includes the start of its deletion. The image may
// not have the change yet, so it only marks the topic.
func (js *Jobs) TopicChanged(name string) {
	js.throttles.found.listChanged(name)
	if js.carriesOut() {
		js.run.steps.markChanged(name)
	}
}

// markChanged notes a topic for compareChanged.
func (st *jobSteps) markChanged(topic string) {
	if st.byTopic[topic] != nil {
		st.changed[topic] = true
	}
}

// compareChanged passes the steps of changed topics to refresh, with their states in the image. A final step never changes again, even if
// its replicas return.
func (st *jobSteps) compareChanged(refresh func(i int, state job.StepState, p *cluster.Partition)) {
	for _, name := range ordered.Keys(st.changed) {
		for _, i := range st.byTopic[name] {
			if i := int(i); !st.final(i) {
				state, p := st.stateOf(&st.all[i])
				refresh(i, state, p)
			}
		}
	}
	clear(st.changed)
}

// setState is the only function that changes the state of a step, because the counts and lanes have to follow. An active step stays active:
// the next round of its kind releases it. A final step must stay final, because it has left its lanes.
// After a claim, moves that had finished become done here again, whereas loadSteps sets finished reassignments without it.
func (st *jobSteps) setState(i int, state job.StepState) {
	if state == st.states[i] {
		return
	}
	st.count(i, -1)
	st.states[i] = state
	st.count(i, 1)
	if st.final(i) {
		delete(st.placed, i)
		st.heldUp.forget(i)
		if st.lanes.exist() {
			st.lanes.remove(i)
		}
	}
}

// setPlaced notes the receivers whose changes are done, and reports whether these are others now. The step then waits for the limits of the
// others. Their bytes count as copied.
func (st *jobSteps) setPlaced(i int, p *cluster.Partition) (changed bool) {
	receivers := st.all[i].Receivers()
	if p == nil || st.final(i) || len(receivers) < 2 {
		return false
	}
	origin := st.all[i].Rest(p.Assignment).Before
	placed := slices.DeleteFunc(receivers, func(b int32) bool { return !slices.Contains(origin, b) })
	if slices.Equal(placed, st.placed[i]) {
		return false
	}
	st.count(i, -1)
	st.placed[i] = placed
	st.count(i, 1)
	return true
}

// skip gives up a step for this run, and says why. It cancels no reassignment, and leaves it to the next advance to release an active step,
// whose copy then goes on without a throttle. It has to remark even if the state is skipped already, because loadSteps and refresh set that
// first.
func (st *jobSteps) skip(i int, why string) {
	st.setState(i, job.StepSkipped)
	if st.isApproved(i) {
		st.remark(&st.all[i], "is skipped, because %s", why)
	}
}

func (st *jobSteps) final(i int) bool {
	return st.states[i] == job.StepDone || st.states[i] == job.StepSkipped
}

// isApproved reports whether a step is one of the job's own, which are the only ones that are counted and started. The others take back
// inherited changes, and their indexes are not valid in the job's own list.
func (st *jobSteps) isApproved(i int) bool { return i < st.approved }

// count adds a step in its current state to the counts if n is 1, and removes it if n is -1. So a caller removes the step before it changes
// its state or placed, and adds it again. The job's end depends on the counts, and the time left and lingering rates on toCopy.
func (st *jobSteps) count(i, n int) {
	if !st.isApproved(i) {
		return
	}
	s := &st.all[i]
	st.counts.Count(s, st.states[i], n)
	if st.final(i) || s.Size <= 0 {
		return
	}
	for _, b := range s.Copiers() {
		if st.placed[i].Has(b) {
			st.counts.CopiedBytes += int64(n) * s.Size
			continue
		}
		st.toCopy[b] += int64(n) * s.Size
		if s.Kind() == job.Reassigns && s.Size >= st.longFrom {
			st.long += n
		}
	}
}

// remark reports something about a step, as the rest of a sentence that begins with "the step". Only the first remarks are kept, because a
// deleted topic may have thousands of steps. The others do not reach the journal either.
func (st *jobSteps) remark(s *job.Step, format string, args ...any) {
	if c := &st.counts; len(c.Remarks) < job.MaxListed {
		text := "the step " + fmt.Sprintf(format, args...)
		c.Remarks = append(c.Remarks, job.Remark{Topic: s.Topic, Partition: s.Partition, Text: text})
		st.env.Note(api.Note{Kind: api.NoteJob, Broker: -1, Partition: s.ID(), Text: fmt.Sprintf("%v: job %s: %s", s.ID(), st.job.Command, text)})
	}
}

// keepRemarks carries the remarks of a job over to the run that follows its stored cancellations.
func (st *jobSteps) keepRemarks(remarks []job.Remark) { st.counts.Remarks = remarks }
