package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/node"
	"baton/partition"
)

// In most seeds an operator starts a job while the faults go on, and then pauses, resumes or cancels it, hands the role back, recreates
// a topic of the job, or sets throttles. The operator has its own random numbers, like misleading. Package zkhistory checks each write
// of the job, job_disks.go its copies, and job_end.go its end. More jobs may follow (job_failures.go).

// jobTopic is the topic that a job moves besides that of the producer. It may be deleted.
const jobTopic = "u0"

// commandTime is how long the operator waits for a command.
const commandTime = 5 * time.Second

// The commands that start a job.
const (
	balanceJob = iota
	emptyJob
	replaceDeadJob // empty-broker for a broker that has failed, and stays away
	factorJob
	reassignJob
	jobCommands
)

var jobNames = [jobCommands]string{"balance", "empty-broker", "empty-broker of a dead broker", "replication-factor", "reassign"}

// jobs is the operator of a run's jobs.
type jobs struct {
	*disks
	rng *rand.Rand

	command       int
	rate          int64
	keepThrottles bool
	first         bool // the faults begin after the job
	handsBack     bool
	patient       bool     // after the faults, the operator lets the job continue by itself
	failsForGood  bool     // a broker or a disk, during a job
	deadDisk      *machine // the broker of that disk
	configured    bool     // another tool has changed a throttle
	previous      string   // the id of the job before the current one

	stop       context.CancelFunc // ends the random commands
	done       chan struct{}      // closed after them
	turn       atomic.Int32
	handedBack atomic.Bool
}

// chooseJob returns nil if the run has no job.
func chooseJob(w *world) *jobs {
	rng := rand.New(rand.NewPCG(w.cfg.Seed, 11))
	if rng.IntN(8) == 0 { // the cluster then has to be healthy sooner after the faults
		return nil
	}
	j := &jobs{disks: newDisks(w, rng), rng: rng, command: rng.IntN(jobCommands), rate: (4 + rng.Int64N(12)) * units.MB,
		keepThrottles: rng.IntN(12) == 0, first: rng.IntN(4) > 0, handsBack: rng.IntN(6) == 0, patient: rng.IntN(25) == 0}
	if j.command == replaceDeadJob && w.chosen.situation != nil { // situations decide themselves which brokers stay away
		j.command = emptyJob
	}
	j.failsForGood = rng.IntN(2) == 0
	w.mix.elections = j.handsBack
	return j
}

// begin starts the operator. It returns when the faults may begin.
func (j *jobs) begin(ctx context.Context) error {
	j.createJobTopic(ctx, j.lists(j.rng, 2, 2))
	j.begun.Store(true)
	if j.keepThrottles {
		if err := j.until(ctx, func() bool { return j.history.Topic(jobTopic) != 0 }); err != nil {
			return err
		}
		if err := j.throttleAll(ctx); err != nil {
			return err
		}
	}
	if j.command == replaceDeadJob {
		time.Sleep(decideTime)
		j.failForGood(j.pick(j.rng), false)
	}
	delay, head := j.pause(2*j.mix.pace*time.Duration(j.mix.steps)/3), j.pause(5*time.Second)
	if j.first {
		delay = decideTime
	}
	commands, stop := context.WithCancel(ctx)
	j.stop, j.done = stop, make(chan struct{})
	j.wg.Go(func() { j.disks.run(ctx) })
	j.wg.Go(func() {
		defer close(j.done)
		for wait := delay; sleep.For(commands, wait) && !j.start(ctx); {
			wait = time.Second
		}
		for n := j.rng.IntN(7); n > 0 && sleep.For(commands, j.pause(5*time.Second)); n-- {
			j.interfere(ctx)
		}
	})
	if j.first {
		time.Sleep(delay + head)
	}
	return nil
}

func (j *jobs) pause(longest time.Duration) time.Duration {
	return upTo(j.rng, longest)
}

// anyNode returns the running Batons in turns, nil if there is none. Unlike active, it may be called from any goroutine.
func (j *jobs) anyNode() *node.Node {
	for range j.batons {
		if n := j.batons[int(j.turn.Add(1))%len(j.batons)].running.Load(); n != nil {
			return n.node
		}
	}
	return nil
}

var jobOperator = admin.Request{Who: "sim"}

// start tries once to start the job, and reports whether it exists. After a refusal, the operator may try the next command.
func (j *jobs) start(ctx context.Context) bool {
	if j.jobID() != j.previous {
		return true
	}
	err := j.startWith(ctx, j.propose)
	j.trace.add("step: %s: %s", jobNames[j.command], errText(err))
	if _, refused := errors.AsType[*balance.Error](err); (refused || admin.KindOf(err) == admin.KindUsage) && j.rng.IntN(2) == 0 {
		j.command = min(j.command+1, reassignJob)
	}
	return j.jobID() != j.previous
}

// jobID returns "" if there has been no job.
func (j *jobs) jobID() string {
	if stored := j.history.Job(); stored != nil {
		return stored.ID
	}
	return ""
}

func (j *jobs) isOpen() bool {
	stored := j.history.Job()
	return stored != nil && !stored.Ended()
}

// startWith has the active Baton start a plan that is made of its snapshot.
func (j *jobs) startWith(ctx context.Context, propose func(*snapshot.Document) (balance.Plan, error)) error {
	n := j.activeNode()
	if n == nil {
		return errors.New("no Baton is active")
	}
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	d, err := n.Snapshot(ctx, nil)
	if err != nil {
		return err
	}
	plan, err := propose(d)
	if err != nil {
		return err
	}
	_, err = n.StartJob(ctx, plan, jobOperator)
	return err
}

func (j *jobs) propose(d *snapshot.Document) (balance.Plan, error) {
	o := balance.Options{Rate: j.rate, KeepThrottles: j.keepThrottles}
	switch j.command {
	case emptyJob, replaceDeadJob:
		if o.Empty = []int32{j.pick(j.rng).b.ID()}; j.dead() != nil {
			o.Empty = j.dead()
		}
	case factorJob:
		o.Topics, o.Factor = []string{[]string{topicName, "*"}[j.rng.IntN(2)]}, j.mix.minISR+j.rng.IntN(j.mix.brokers+1-j.mix.minISR)
	case reassignJob:
		return j.planOf(d, func(partition.ID) []int32 { return j.lists(j.rng, 1, max(j.mix.minISR, 2))[0] }), nil
	}
	p, err := balance.Propose(d, o)
	if err != nil {
		return balance.Plan{}, err
	}
	return p.Plan(d, o, jobNames[j.command]), nil
}

// planOf returns a plan like that of a file, with a step for each partition whose target differs from its replicas.
func (j *jobs) planOf(d *snapshot.Document, target func(partition.ID) []int32) balance.Plan {
	plan := balance.Plan{Command: jobNames[reassignJob], Rate: j.rate, KeepThrottles: j.keepThrottles, Offline: j.dead()}
	for t, p := range d.AllPartitions() {
		s := job.Step{Topic: t.Name, Created: t.Created, Partition: p.Number, Before: p.Replicas}
		if s.After = target(s.ID()); s.After != nil && !slices.Equal(s.Before, s.After) &&
			!slices.ContainsFunc(plan.Offline, func(id int32) bool { return slices.Contains(s.After, id) }) {
			plan.Steps = append(plan.Steps, s)
		}
	}
	return plan
}

// interfere does one thing to the job.
func (j *jobs) interfere(ctx context.Context) {
	stored := j.history.Job()
	switch what := j.rng.IntN(12); {
	case stored == nil:
	case j.handsBack && what < 5:
		j.handBack(ctx, j.pause(4*time.Second), func() {
			if what == 0 {
				j.change(ctx, admin.CancelJob, 0)
			}
		})
	case what < 2:
		j.change(ctx, admin.PauseJob, 0)
	case what < 5:
		j.change(ctx, admin.ResumeJob, j.rng.Int64N(2)*(3+j.rng.Int64N(20))*units.MB)
	case what < 7:
		j.change(ctx, admin.CancelJob, 0)
	case what < 8:
		j.recreate(ctx)
	default:
		j.configured = true
		entity, change := j.otherThrottle(j.rng, stored)
		j.trace.add("step: another tool configures %s", entity)
		j.wg.Go(func() { j.trace.add("configured %s: %s", entity, errText(j.configure(ctx, entity, change))) })
	}
}

// change sends a command to any Baton.
func (j *jobs) change(ctx context.Context, action admin.JobAction, rate int64) {
	j.changeOn(ctx, j.anyNode(), action, rate)
}

func (j *jobs) changeOn(ctx context.Context, n *node.Node, action admin.JobAction, rate int64) {
	if n != nil {
		ctx, cancel := context.WithTimeout(ctx, commandTime)
		defer cancel()
		_, err := n.ChangeJob(ctx, action, admin.JobChange{Rate: rate}, jobOperator)
		j.trace.add("step: job %s, rate %d: %s", action, rate, errText(err))
	}
}

// handBack gives the role to a broker, which does no controller work, and takes it again after a pause and meanwhile.
func (j *jobs) handBack(ctx context.Context, pause time.Duration, meanwhile func()) {
	n := j.activeNode()
	if n == nil {
		return
	}
	const limit = 15 * time.Second // ten seconds for the job, and the broker's claim
	j.trace.add("step: handback")
	j.forgetDeletedFiles()
	j.moves.excuse(limit)
	back, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err := n.Handback(back, jobOperator, func(text string) {
		j.trace.add("handback: %s", text)
		if !j.history.Role().Baton {
			cancel() // a simulated broker never informs the others
		}
	})
	j.trace.add("handback: %s", errText(err))
	j.handedBack.Store(true)
	time.Sleep(pause)
	meanwhile()
	j.takeOver(ctx)
}

// takeOver ends a hold, and gives the role to a Baton if a broker has it.
func (j *jobs) takeOver(ctx context.Context) {
	role := j.history.Role()
	if n := j.anyNode(); n != nil && (j.history.Held() || !role.Baton && role.Session != 0) {
		j.moves.excuse(commandTime)
		ctx, cancel := context.WithTimeout(ctx, commandTime)
		defer cancel()
		j.trace.add("step: takeover: %s", errText(n.Takeover(ctx, jobOperator, func(string) {})))
	}
}

// recreate deletes the job's second topic, and creates it with the same replicas as before the job.
func (j *jobs) recreate(ctx context.Context) {
	lists := j.lists(j.rng, 2, 2)
	for _, s := range j.history.Job().Steps {
		if s.Topic == jobTopic && int(s.Partition) < len(lists) {
			lists[s.Partition] = s.Before
		}
	}
	j.delete(ctx, jobTopic)
	for end := time.Now().Add(commandTime); j.history.Topic(jobTopic) != 0 && time.Now().Before(end); {
		time.Sleep(sampleEvery)
	}
	j.createJobTopic(ctx, lists)
}

// createJobTopic gives both partitions the same replication factor, as CreateTopics demands.
func (j *jobs) createJobTopic(ctx context.Context, lists [][]int32) {
	factor := min(len(lists[0]), len(lists[1]))
	j.create(ctx, jobTopic, [][]int32{lists[0][:factor], lists[1][:factor]})
}

func (j *jobs) String() string {
	if j == nil {
		return "no job"
	}
	return fmt.Sprintf("%s at %s, logs %v, room %v, keeps throttles %v, patient %v", jobNames[j.command], units.Rate(j.rate), j.sizes,
		j.room, j.keepThrottles, j.patient)
}
