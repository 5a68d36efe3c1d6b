package jobs

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// This file keeps the state of each step. loadSteps takes it from the image once. After that, TopicChanged marks topics, and refreshSteps
// compares their steps at the beginning of the next round. ZooKeeper has no states, so a skip that the topics do not show is forgotten at
// the next claim. A move between disks gets its other states from its broker (moves.go).

// jobRun is what the area knows about one job under this claim.
type jobRun struct {
	// steps has the approved steps of the job, followed by those that take back the changes of a job that it has replaced.
	steps    []job.Step
	approved int
	placed   map[int]isr.Set // by step: the receivers whose changes are done, if it has several

	states      []job.StepState    // by the index of the step. Done and skipped are final
	byTopic     map[string][]int32 // the indexes of the steps
	changed     map[string]bool    // topics whose steps have to be compared with the image
	counts      job.Progress       // of states, with the remarks
	toCopy      map[int32]int64    // by receiver: the bytes of the steps that are not final
	gives       map[int32]bool     // the brokers that lose a replica in some step, even a final one; only they keep space for a step
	cancelledAt api.Millis         // when the job was cancelled, or the steps were read if that was later
	begun       api.Millis         // when the steps were read; the waits of skipIfLost and deleteLeftovers begin no earlier
	// unseen has the logs that brokers have deleted for the job, perhaps a moment ago, and that no answer of theirs has shown.
	// After a claim these are all that the job has ever deleted, so they may delay a start, but must not end a copy.
	unseen map[int32][]deletedLogs
	// long is the number of copies that are left, and need a throttle in any case because they have longFrom bytes. Only the
	// time left uses it.
	long     int
	longFrom int64

	active  map[int]*activeStep            // of all kinds, by the index of the step
	changes []*activeChange                // in the order of their start
	byID    map[partition.ID]*activeChange // the same, also before their start
	// wrongTransition describes a change of a phase that the table does not allow, for Verify.
	wrongTransition string

	blocked map[int]blockedStep
	idle    map[stepCopy]idleCopy
	passed  passedSteps // in the current round
	copies  copyCounts  // of the active steps that are not halted, as of countCopies and the starts since
	repairs copyCounts  // of those that restore redundancy
	lanes   *lanes      // nil until the steps are ordered, and after the end

	settings  map[string]api.TopicConfigRead // of the topics whose min.insync.replicas a step has needed
	leftovers jobLeftovers
	moves     jobMoves
	automatic automaticRun

	pace    jobPace
	speed   job.Speed
	leaders jobLeaders
	waits   map[job.WaitKind]*jobWait
	round   int // counts the calls of runRound
}

// loadSteps creates the run, takes the state of each step from the image, and adopts the changes that are running. It is called once for
// each job and claim. It does not call refresh, so a reason to skip a step that a kind adds there does not apply here.
func (js *Jobs) loadSteps() {
	steps := js.job.Steps
	if takeBacks := js.job.TakeBacks(); len(takeBacks) > 0 {
		steps = slices.Concat(steps, takeBacks)
	}
	r := &jobRun{steps: steps, approved: len(js.job.Steps), placed: map[int]isr.Set{}, states: make([]job.StepState, len(steps)),
		byTopic: map[string][]int32{}, changed: map[string]bool{}, begun: js.env.Now, cancelledAt: js.env.Now,
		toCopy: map[int32]int64{}, gives: map[int32]bool{},
		unseen: map[int32][]deletedLogs{}, active: map[int]*activeStep{}, byID: map[partition.ID]*activeChange{},
		blocked: map[int]blockedStep{}, idle: map[stepCopy]idleCopy{}, waits: map[job.WaitKind]*jobWait{},
		settings:  map[string]api.TopicConfigRead{},
		leftovers: jobLeftovers{unchecked: map[int32][]int{}, deleting: map[int]api.Millis{}, unknown: map[int32]unknownLogs{}},
		pace:      jobPace{repairsUntil: map[int32]api.Millis{}}, moves: jobMoves{of: map[int32][]int{}, doubted: map[int]bool{}}}
	js.run, r.longFrom = r, job.BriefBelow(js.job.Rate)
	for i := range steps {
		s := &steps[i]
		state, p := js.stateOf(s)
		r.states[i] = state
		r.count(i, 1)
		if js.job.State == job.Ended && r.isApproved(i) { // the partitions may have changed since, so only Head.Result has its outcome
			continue
		}
		r.byTopic[s.Topic] = append(r.byTopic[s.Topic], int32(i))
		js.kindOf(i).load(i, p)
		if state == job.StepSkipped {
			js.skip(i, js.whySkipped(s))
		}
	}
	if js.inherits() {
		js.suspectInherited()
	}
}

// stateOf returns the state that follows from the image, and the partition if it exists. It knows nothing of the run's skips, and a move is
// only ever waiting or skipped in it. It has no effect, and also serves Steps and the elections. Callers rely on a partition if the step is
// running or done.
func (js *Jobs) stateOf(s *job.Step) (job.StepState, *cluster.Partition) {
	t := js.env.Image.Topic(s.Topic)
	if p := t.Partition(s.Partition); p != nil && !t.Deleting {
		return js.job.StateOf(s, t.Created, p.Assignment), p
	}
	if t == nil && js.env.BadTopics[s.Topic] != "" { // its znode is unreadable, so the state is not known
		return job.StepWaiting, nil
	}
	return job.StepSkipped, nil
}

// restOf returns what is left of a step that is not final, and its partition. That is nil if the topic's znode is unreadable. For a running
// step, it returns only the change that runs.
func (js *Jobs) restOf(i int) (*job.Step, *cluster.Partition) {
	s := &js.run.steps[i]
	if p := js.env.Image.Partition(s.ID()); p != nil {
		return s.Rest(p.Assignment), p
	}
	return s, nil
}

// isOffline reports whether the job counts a replica as offline, which includes a failed directory, a suspected broker and isLost. It
// decides which steps are repairs, and their order. It takes a replica out of the ISR for the rules that end a change. hasOfflineReplicas
// has to cover each case, or steps are not ranked again.
func (js *Jobs) isOffline(p *cluster.Partition, broker int32) bool {
	return js.env.Image.ReplicaStatus(p, broker) == partition.Offline || js.env.Image.Suspected(broker) || js.isLost(p, broker)
}

// conditionOf describes the partition of a step. hasSettings is false until min.insync.replicas has been read once, if the order of the
// steps or the removal of a replica depends on it. A copy waits for it only just before its start, so that the steps keep their order. It
// requests that read itself. MinISR is 0 while it is unknown or not needed. blockedByPartition waits for hasSettings, and the rules that
// end a change do not.
func (js *Jobs) conditionOf(s *job.Step, p *cluster.Partition) (c job.Condition, hasSettings bool) {
	c = js.replicasOf(p)
	c.Racks = js.job.Racks
	lowers, forbids := len(s.After) < len(s.Before), minISRMayForbid(s, c)
	if !forbids && len(c.Offline) == 0 {
		return c, true
	}
	// For the order and a running copy, the last value is good enough, because a watch delivers changes. Each read has the whole topic
	// decided again.
	settings, hasSettings := js.run.settings[s.Topic]
	if kept, ok := js.env.TopicConfigs.KeptSettings(s.Topic); ok {
		settings, js.run.settings[s.Topic], hasSettings = kept, kept, true
	} else if !hasSettings || lowers || forbids && len(p.Assignment.Adding) == 0 {
		js.env.TopicConfigs.ReadConfig(s.Topic)
	}
	if hasSettings { // the topic may override the brokers' default
		js.addMinISR(&c, settings, p)
	}
	return c, hasSettings || !lowers && len(c.Offline) == 0
}

// replicasOf returns the part of a partition's condition that the image has. Offline replicas are not in InSync, even while the ISR has
// them. With isr.NoLeader, a running change is halted, and does not end.
func (js *Jobs) replicasOf(p *cluster.Partition) job.Condition {
	c := job.Condition{Leader: p.State.Leader, InSync: p.State.ISR, Gaps: p.Gaps(), StrictMinISR: js.strict[p.State.Leader]}
	for _, b := range p.Assignment.Replicas {
		if js.isOffline(p, b) {
			c.Offline, c.InSync = append(c.Offline, b), c.InSync.Filter(func(other int32) bool { return other != b })
		}
	}
	if !js.env.Image.HasLeader(p) || !c.InSync.Has(c.Leader) {
		c.Leader = isr.NoLeader
	}
	return c
}

// addMinISR puts a topic's min.insync.replicas into a condition. It does not limit a readable setting to the number of replicas, because
// the rules of steps compare the two.
func (js *Jobs) addMinISR(c *job.Condition, settings api.TopicConfigRead, p *cluster.Partition) {
	c.MinISRUnreadable = !js.env.TopicConfigs.KnowsMinISR(settings)
	if c.MinISRUnreadable {
		c.MinISR = js.env.TopicConfigs.MinISR(settings, p)
	} else {
		c.MinISR = js.env.TopicConfigs.ConfiguredMinISR(settings)
	}
}

// CopyStopsWrites reports whether a new replica that no job adds may stop writes with acks=all, by the rule for steps. proven is false
// while the topic's settings or the release of its leader are not known. A topic that gets its missing replicas does not start the copy
// while mayStop is set, and raises an alarm if that is proven.
func (js *Jobs) CopyStopsWrites(topic string, p *cluster.Partition, receiver int32) (mayStop, proven bool) {
	s, c := &job.Step{Before: p.Assignment.Replicas, After: append(slices.Clone(p.Assignment.Replicas), receiver)}, js.replicasOf(p)
	if !minISRMayForbid(s, c) {
		return false, false
	}
	settings, hasSettings := js.env.TopicConfigs.KeptSettings(topic)
	if !hasSettings {
		js.env.TopicConfigs.ReadConfig(topic)
		return true, false
	}
	js.addMinISR(&c, settings, p)
	mayStop = s.StopsWrites(c)
	return mayStop, mayStop && !c.MinISRUnreadable && js.knowsRelease(c.Leader)
}

// minISRMayForbid reports whether some value of min.insync.replicas would be an obstacle to a step. It has to cover each use of MinISR in
// job.Step.Obstacle, because conditionOf and prepare do not wait for the setting otherwise.
func minISRMayForbid(s *job.Step, c job.Condition) bool {
	c.MinISRUnreadable = true
	return len(s.After) < len(s.Before) || !s.AcceptWriteStop && s.StopsWrites(c)
}

// whySkipped explains why stateOf has returned StepSkipped, at load and later, for both kinds. It continues a sentence after "because".
func (js *Jobs) whySkipped(s *job.Step) string {
	switch t := js.env.Image.Topic(s.Topic); {
	case t == nil || t.Deleting:
		return "its topic was deleted"
	case !s.SameTopic(t.Created):
		return "its topic was deleted and created again"
	case t.Partition(s.Partition) == nil:
		return "the partition does not exist"
	case js.job.Inherited.HasDone(s.ID(), t.Created, t.Partition(s.Partition).Assignment):
		return "the replaced job has just given the partition other replicas"
	}
	return "another tool has changed its replicas"
}

// TopicChanged is called when a topic's assignment in the image may have changed. That includes the start of its deletion. The image may
// not have the change yet, so it only marks the topic.
func (js *Jobs) TopicChanged(name string) {
	js.throttles.found.listChanged(name)
	if js.carriesOut() && js.run.byTopic[name] != nil {
		js.run.changed[name] = true
	}
}

// refreshSteps takes the states of the steps of changed topics from the image. Each round begins with it, and observeMoves calls it between
// rounds. A final step never changes again, even if its replicas return.
func (js *Jobs) refreshSteps() {
	r := js.run
	for _, name := range ordered.Keys(r.changed) {
		for _, i := range r.byTopic[name] {
			if i := int(i); !r.final(i) {
				state, p := js.stateOf(&r.steps[i])
				js.kindOf(i).refresh(i, state, p)
			}
		}
	}
	clear(r.changed)
}

// setState is the only function that changes the state of a step, because the counts and lanes have to follow. An active step stays active:
// the next round of its kind releases it. A final step must stay final, because it has left its lanes.
// After a claim, moves that had finished become done here again, whereas loadSteps sets finished reassignments without it.
func (js *Jobs) setState(i int, state job.StepState) {
	r := js.run
	if state == r.states[i] {
		return
	}
	r.count(i, -1)
	r.states[i] = state
	r.count(i, 1)
	if r.final(i) {
		delete(r.placed, i)
		delete(r.blocked, i)
		if r.lanes != nil {
			r.lanes.remove(i)
		}
	}
}

// skip gives up a step for this run, and says why. It cancels no reassignment, and leaves it to the next advance to release an active step,
// whose copy then goes on without a throttle. It has to remark even if the state is skipped already, because loadSteps and refresh set that
// first.
func (js *Jobs) skip(i int, why string) {
	js.setState(i, job.StepSkipped)
	if js.run.isApproved(i) {
		js.remark(&js.run.steps[i], "is skipped, because %s", why)
	}
}

func (r *jobRun) final(i int) bool {
	return r.states[i] == job.StepDone || r.states[i] == job.StepSkipped
}

// isApproved reports whether a step is one of the job's own, which are the only ones that are counted and started. The others take back
// inherited changes, and their indexes are not valid in js.job.Steps.
func (r *jobRun) isApproved(i int) bool { return i < r.approved }

// count adds a step in its current state to the counts if n is 1, and removes it if n is -1. So a caller removes the step before it changes
// its state or placed, and adds it again. The job's end depends on the counts, and the time left and lingering rates on toCopy.
func (r *jobRun) count(i, n int) {
	if !r.isApproved(i) {
		return
	}
	s := &r.steps[i]
	r.counts.Count(s, r.states[i], n)
	if r.final(i) || s.Size <= 0 {
		return
	}
	for _, b := range s.Copiers() {
		if r.placed[i].Has(b) {
			r.counts.CopiedBytes += int64(n) * s.Size
			continue
		}
		r.toCopy[b] += int64(n) * s.Size
		if s.Kind() == job.Reassigns && s.Size >= r.longFrom {
			r.long += n
		}
	}
}

// remark reports something about a step, as the rest of a sentence that begins with "the step". Only the first remarks are kept, because a
// deleted topic may have thousands of steps. The others do not reach the journal either.
func (js *Jobs) remark(s *job.Step, format string, args ...any) {
	if c := &js.run.counts; len(c.Remarks) < job.MaxListed {
		text := "the step " + fmt.Sprintf(format, args...)
		c.Remarks = append(c.Remarks, job.Remark{Topic: s.Topic, Partition: s.Partition, Text: text})
		js.env.Note(api.Note{Kind: api.NoteJob, Broker: -1, Partition: s.ID(), Text: fmt.Sprintf("%v: job %s: %s", s.ID(), js.job.Command, text)})
	}
}
