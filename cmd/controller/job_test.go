package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// jobNode is a fakeNode that checks plans and keeps a job, but carries out nothing.
type jobNode struct {
	*fakeNode
	cluster *snapshot.Document
	later   *snapshot.Document // the cluster when a job starts, if it has changed

	mu      sync.Mutex
	job     *job.Job
	reports []*job.Progress // the next answers about the job; nil is an error, and the last one is repeated
	others  []snapshot.Reassignment
}

func newJobNode() *jobNode {
	n := &jobNode{cluster: grownCluster().Snapshot()}
	n.fakeNode = &fakeNode{snapshot: func([]string) *snapshot.Document { return n.cluster }}
	return n
}

func (n *jobNode) Job(context.Context) (p *job.Progress, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case len(n.reports) > 0:
		if p, n.reports = n.reports[0], n.reports[min(1, len(n.reports)-1):]; p == nil {
			err = admin.Unreachable("the role is moving")
		}
	case n.job != nil:
		p = &job.Progress{Head: n.job.Head}
		if p.State == job.Cancelling { // the next question finds its end
			n.job.State = job.Ended
		}
	}
	return p, err
}

func (n *jobNode) JobSteps(context.Context) (steps []job.StepStatus, _ error) {
	for _, s := range n.job.Steps {
		steps = append(steps, job.StepStatus{Step: s})
	}
	return steps, nil
}

func (n *jobNode) Reassignments(context.Context) ([]snapshot.Reassignment, error) {
	return n.others, nil
}

func (n *jobNode) StartJob(_ context.Context, plan balance.Plan, req admin.Request) (job.Head, error) {
	j, err := plan.Check(cmp.Or(n.later, n.snapshot(nil)))
	if err != nil {
		return job.Head{}, admin.Refused("%w", err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	j.ID, j.Why, n.job = "j1", req.Why, &j
	return j.Head, nil
}

func (n *jobNode) ChangeJob(_ context.Context, action admin.JobAction, c admin.JobChange, _ admin.Request) (admin.JobChanged, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.job == nil {
		return admin.JobChanged{}, errNoJob
	}
	err := action.Apply(&n.job.Head, c, job.Change{})
	return admin.JobChanged{Job: n.job.Head, Done: "The job is " + string(n.job.State)}, err
}

// setEndedJob replaces the job by one that can be undone.
func (n *jobNode) setEndedJob() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.job = &job.Job{Head: job.Head{ID: "j0", Steps: 1, State: job.Ended},
		Steps: []job.Step{{Topic: "orders", Before: []int32{1, 2, 4}, After: []int32{1, 2, 3}}}}
}

// run runs a command line. An input that begins with > is typed at a terminal.
func (n *jobNode) run(t *testing.T, input, line string) result {
	t.Helper()
	return command(t, func(a *app) {
		input, a.tty = strings.CutPrefix(input, ">")
		a.in = strings.NewReader(input)
	}, append(strings.Fields(line), "--socket", serve(t, n))...)
}

const movesFile = `{"partitions":[
  {"topic":"orders","partition":0,"replicas":[1,2,4]},
  {"topic":"orders","partition":1,"replicas":[2,3,1]}]}`

func TestWhenAJobStarts(t *testing.T) {
	for _, c := range []struct {
		input, line string
		watching    bool
		code        int
		text        string
		job         string // its command; empty: none starts
	}{
		{line: "balance", text: "With --yes, this command starts the job."},
		{line: "balance --yes --topics orders,audit-1 --max-bytes 1TB", text: "Job j1 has started",
			job: "balance --topics orders,audit-1 --max-bytes 1TB"},
		{line: "balance --yes --dry-run", text: "The proposal has"},
		{line: "balance --yes -o kafka", text: "Nothing was changed"},
		{line: "empty-broker 3 --to 4", input: ">y\n", text: "Start? [y/N]", job: "empty-broker 3 --to 4"},
		{line: "empty-broker 3 --to 4", input: ">\n", code: 3, text: "not confirmed"},
		{line: "empty-broker 3 --exclude-topics audit-* -y", code: 4, text: "leaves out 1 partition",
			job: "empty-broker 3 --exclude-topics audit-*"},
		{line: "replication-factor audit-1 3 -y -o json", text: `"id": "j1"`, job: "replication-factor audit-1 3"},
		{line: "replication-factor orders 3 -y", text: "There is nothing to change."},
		{line: "balance", input: ">y\n", watching: true, text: "-o kafka"},
		{line: "balance --yes", watching: true, code: 3, text: "-o kafka"},
		{line: "reassign - --yes", input: movesFile, text: "The proposal has 1 step.", job: "reassign -"},
		{line: "reassign -", input: movesFile, code: 3, text: "set --yes"},
		{line: "reassign - --dry-run", input: movesFile, text: "1, 2, 3 -> 1, 2, 4"},
		{line: "reassign - -y", input: strings.Replace(movesFile, "2,3,1", "2,3,9", 1), code: 2,
			text: "standard input: line 3, column 3: unknown broker 9"},
		{line: "reassign - --snapshot -", code: 2, text: "not both"},
		{line: "reassign missing.json", code: 2, text: "missing.json"},
		{line: "job undo -y", code: 3, text: "there is no job"},
		{line: "job cancel -y", code: 3, text: "there is no job"},
		{line: "job --watch", text: "no reassignment is running"},
		{line: "job stop", code: 2, text: `unknown command "stop"`},
	} {
		t.Run(c.line, func(t *testing.T) {
			n := newJobNode()
			n.cluster.Controller.Watching = c.watching
			n.run(t, c.input, c.line).want(t, c.code, c.text)
			if started := n.job != nil; started != (c.job != "") || started && n.job.Command != c.job {
				t.Errorf("the job is %+v", n.job)
			}
		})
	}
}

func TestTopicChangesBeforeTheAnswer(t *testing.T) {
	for text, code := range map[string]int{"topic audit-1 was deleted": 0, "or its topic was recreated": 4} {
		n := newJobNode()
		n.later = grownCluster().Snapshot()
		n.cluster.Topic("audit-1").Created = 7
		n.later.Topic("audit-1").Created, n.later.Topic("audit-1").Marked = 8, code == 0
		n.run(t, ">y\n", "empty-broker 3").want(t, code, "The job leaves out 1 step of the proposal", text, "Job j1 has started")
	}
}

func TestJobFromStartToUndo(t *testing.T) {
	n := newJobNode()
	r := n.run(t, movesFile, "reassign - -y --rate 5MB/s --reason test -o json")
	var out struct {
		Steps []balance.Step
		Job   job.Head
	}
	if err := json.Unmarshal([]byte(r.out), &out); err != nil || len(out.Steps) != 1 || out.Job.Rate != 5*units.MB || out.Job.Why != "test" {
		t.Fatalf("%v: %+v", err, r)
	}
	n.run(t, "", "job pause --finish-copies -o json").want(t, 0, `"finishCopies": true`)
	n.run(t, "", "job pause").want(t, 0, "paused")
	n.run(t, "", "job undo -y").want(t, 3, "`baton job resume`")
	n.run(t, "", "job resume --rate 0").want(t, 2, "more than 0")
	n.run(t, "", "job resume --rate 8MB/s -o json").want(t, 0, `"rate": 8000000`)
	n.run(t, "", "job cancel").want(t, 3, "Unfinished copies are deleted", "set --yes")
	n.run(t, ">y\n", "job cancel").want(t, 0, "The next job can start")
	n.run(t, "", "job resume").want(t, 3, "the job has ended")

	n.job.State, n.cluster.Topic("orders").Partitions[0].Replicas = job.Ended, []int32{1, 2, 4}
	n.run(t, "", "job undo -y").want(t, 0, "1, 2, 4 -> 1, 2, 3")
	if n.job.Command != "job undo" || !slices.Equal(n.job.Steps[0].After, []int32{1, 2, 3}) {
		t.Errorf("the job is %+v", n.job)
	}
}

func TestCancelShowsWhatRemains(t *testing.T) {
	n := newJobNode()
	n.job = &job.Job{Head: runningJob().Head}
	p := &n.cluster.Topic("orders").Partitions[0]
	p.Step = &snapshot.PartitionStep{State: job.StepRunning, Before: []int32{1, 8, 9}, After: []int32{1, 3, 4}}
	p.Replicas, p.Adding, p.Removing = []int32{1, 3, 4, 8, 9}, []int32{3, 4}, []int32{8, 9}
	p.Leader, p.ISR, p.Offline, p.Sizes = 1, []int32{1, 3}, p.Removing, nil
	const row = "orders-0   1, 3, 9  1, 3     4, 8"
	n.run(t, "", "job cancel").want(t, 3, row)

	n.snapshot = func([]string) *snapshot.Document {
		if n.job.State == job.Ended {
			p.Replicas, p.Adding, p.Removing, p.Step = []int32{1, 3, 9}, nil, nil, nil
		}
		return n.cluster
	}
	n.run(t, "", "job cancel -y").want(t, 0, row, "`baton empty-broker 9`")

	n.job.State, n.reports = job.Running, []*job.Progress{runningJob()}
	n.run(t, "", "job cancel -y --timeout 5s").want(t, 4, "has not ended")

	n.job.State, n.reports = job.Running, []*job.Progress{runningJob(), nil}
	n.run(t, "", "job cancel -y --timeout 2s").want(t, 4, "Baton has stopped answering, so it is unknown whether the job has ended")
}

func runningJob() *job.Progress {
	return &job.Progress{
		Head: job.Head{ID: "j1", Command: "empty-broker 3", Who: "ann@desk", Why: "old disk", Since: 1_790_000_000_000, Steps: 12,
			Rate: 30 * units.MB, Leaving: []int32{3}, State: job.Running},
		Done: 4, Running: 2, Waiting: 6, Bytes: 480 * units.GB, CopiedBytes: 190 * units.GB, RateNow: 15 * units.MB,
		SecondsLeft: new(int64(19000)),
		Waits:       []job.Wait{{Kind: job.WaitSlowed, Text: "a follower has left an ISR", Seconds: 45}},
		Copies:      []job.Copy{{Topic: "orders", Partition: 4, From: 2, To: 4, Bytes: 40 * units.GB, CopiedBytes: 30 * units.GB, Stuck: true}},
	}
}

func endedJob(r job.Result) *job.Progress {
	p := &job.Progress{Head: runningJob().Head}
	r.Ended = p.Since + 3*3600_000
	p.State, p.Result = job.Ended, &r
	p.UseResult()
	return p
}

func TestJobTexts(t *testing.T) {
	paused, skipped := runningJob(), endedJob(job.Result{Done: 11, Skipped: 1, Remaining: 1})
	paused.State, paused.Changed, paused.Waits = job.Paused, &job.Change{Who: "bob\x1b", Why: "peak", Since: paused.Since + 60_000}, nil
	skipped.Remarks = []job.Remark{{Topic: "orders", Partition: 2, Text: "skipped, because the topic was deleted"}}
	var all strings.Builder
	for _, r := range []jobReport{{Progress: runningJob()}, {Progress: paused}, {Progress: skipped}, {Reassignments: []snapshot.Reassignment{
		{Topic: "clicks", Partitions: 2, Adding: 3, InSync: 1, Bytes: 3 * units.GB, CopiedBytes: units.GB, Offline: []int32{4}}}}} {
		jobTable(&all, r, true)
		all.WriteString("--\n")
	}
	golden(t, "job", all.String())
}

func TestWatchingAJob(t *testing.T) {
	later, replaced := runningJob(), runningJob()
	later.CopiedBytes, replaced.ID = later.CopiedBytes+1, "j2"
	for text, c := range map[string]struct {
		last *job.Progress
		code int
	}{
		"ended, 100 %: 12 of 12 steps done": {endedJob(job.Result{Done: 12}), 0},
		"11 of 12 steps done, 1 skipped":    {endedJob(job.Result{Done: 11, Skipped: 1}), 4},
		"2 replicas could not be moved":     {endedJob(job.Result{Done: 12, Remaining: 2}), 4},
		"cancelled with 4 of 12":            {endedJob(job.Result{Done: 4, Cancelled: true}), 4},
		"is not the last job any more":      {replaced, 4},
	} {
		n := newJobNode()
		n.reports = []*job.Progress{runningJob(), nil, nil, later, c.last}
		r := n.run(t, "", "job --watch --interval 1ms")
		r.want(t, c.code, text, "running, 39 %: 4 of 12 steps done", "about 5 hours left")
		if strings.Count(r.out, "waits: a follower") != 1 || strings.Count(r.errs, "the role is moving") != 1 || strings.Contains(r.out, "\x1b") {
			t.Errorf("a log should get each line once: %+v", r)
		}
	}
	n := newJobNode()
	n.reports = []*job.Progress{runningJob(), endedJob(job.Result{Done: 12})}
	command(t, func(a *app) { a.color = true }, "job", "-w", "--interval=1ms", "--socket", serve(t, n)).
		want(t, 0, clearScreen, "[###########-------------------] 39 %", fmt.Sprintf("[%s] 100 %%", strings.Repeat("#", barWidth)))
}

// storedJob is a ZooKeeper with a job.
type storedJob struct {
	fakeReader
	head *job.Head
}

func (s storedJob) ReadJobHead(context.Context) (*job.Head, error) { return s.head, nil }

func (s storedJob) ChangeJob(_ context.Context, change func(*job.Head) error) (job.Head, error) {
	err := change(s.head)
	return *s.head, err
}

func (s storedJob) EndCancelledJob(context.Context, string) (zkstore.EndedJob, error) {
	if s.role.Controller != nil {
		return zkstore.EndedJob{}, zkstore.ErrBatonActive
	}
	s.head.State = job.Ended
	return zkstore.EndedJob{Head: *s.head, Throttles: 2, Running: 1}, nil
}

func TestCancelWithoutARunningBaton(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "baton.properties")
	settings := "node.id=2000001\nzookeeper.connect=zk1:2181\nlisteners=PLAINTEXT://h:9092\nadmin.socket=" + filepath.Join(dir, "s") + "\n"
	if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	zk := storedJob{head: &runningJob().Head}
	cancel := func(args ...string) result {
		return command(t, func(a *app) { a.connect = connectTo(zk, nil) }, append([]string{"job", "cancel"}, args...)...)
	}
	cancel("--yes").want(t, 5, "with --config FILE")
	if cancel("--config", file).want(t, 3, "finishes them at full speed"); zk.head.State != job.Running {
		t.Errorf("without a confirmation, the job is %s", zk.head.State)
	}
	zk.role.Controller = &znode.Registration{Baton: &znode.BatonInfo{}}
	cancel("--config", file, "--yes", "--timeout=100ms").want(t, 4, "a Baton is the active controller")
	zk.role.Controller = nil
	cancel("--config", file, "--yes").want(t, 0, "removed from 2 configurations", "finishes 1 running step without a throttle")
	cancel("--config", file, "--yes").want(t, 0, admin.JobHasEnded)
}
