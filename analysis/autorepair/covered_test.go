package autorepair

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

// repairing has five brokers without racks, and an automatic repair that copies orders-0 from 1, 2 and 9 to broker 5, the fullest one.
func repairing(more ...ids) *doc {
	d := balancetest.WithRacks(100*units.GB, "", "", "", "", "").Add("orders", units.GB, 0, append([]ids{{1, 2, 5, 9}}, more...)...).
		Add("other", 10*units.GB, 0, ids{5}, ids{5}, ids{4}).Snapshot()
	d.Topics[0].Created = 1
	for i := range d.Brokers {
		d.Brokers[i].Since = d.Taken.Add(-time.Hour)
	}
	d.Away = []snapshot.Away{{ID: 8, Since: d.Taken.Add(-delay)}, {ID: 9, Since: d.Taken.Add(-delay)}}
	d.Job = &job.Progress{Head: job.Head{ID: "j", Command: "repair", State: job.Running, Rate: 5 * units.MB, Failures: nine, Repairs: nine}}
	p := &d.Topics[0].Partitions[0]
	p.Adding, p.Removing, p.ISR = ids{5}, ids{9}, ids{1, 2}
	p.Step = &snapshot.PartitionStep{State: job.StepRunning, Before: ids{1, 2, 9}, After: ids{1, 2, 5}}
	return d
}

func holdUp(d *doc, receiver int32, since time.Duration) {
	d.Topics[0].Partitions[0].Step.HeldUp = &job.HeldUp{Receiver: receiver, Seconds: int64(since.Seconds())}
}

func wait(d *doc, number int, after ...int32) {
	p := &d.Topics[0].Partitions[number]
	p.Step = &snapshot.PartitionStep{State: job.StepWaiting, Before: p.Replicas, After: after}
}

func TestWhenAJobIsReplaced(t *testing.T) {
	const goesOn = "has begun"
	byOperator := func(d *doc) { d.Job.Command, d.Job.Failures = "empty-broker 9", nil }
	for name, c := range map[string]struct {
		more   []ids
		change func(*doc)
		want   string
	}{
		"it advances":           {nil, func(*doc) {}, goesOn},
		"so does an operator's": {nil, byOperator, `because the job "empty-broker 9" replaces its replicas`},
		"a copy pauses":         {nil, func(d *doc) { holdUp(d, 5, 14*time.Minute) }, goesOn},
		"a copy hangs":          {nil, func(d *doc) { holdUp(d, 5, 15*time.Minute) }, "starts orders-0 [1 2 3]."},
		"after a failover":      {nil, func(d *doc) { holdUp(d, 5, time.Hour); d.Away[1].Since = d.Taken }, "starts orders-0 [1 2 3]."},
		"no other receiver":     {nil, func(d *doc) { holdUp(d, 5, time.Hour); d.Drained = ids{3, 4} }, goesOn},
		"none for an operator's": {nil, func(d *doc) { byOperator(d); holdUp(d, 5, time.Hour); d.Drained = ids{3, 4} },
			"all that is possible"},
		"an operator's step cannot start": {[]ids{{1, 2, 9}}, func(d *doc) {
			byOperator(d)
			wait(d, 1, 1, 2, 5)
			d.Topics[0].Partitions[1].Step.HeldUp, d.Drained = &job.HeldUp{Receiver: 5, Seconds: 3600}, ids{3, 4}
		}, "orders-1 [1 2 5]"},
		"no receiver is at fault":   {nil, func(d *doc) { holdUp(d, -1, time.Hour) }, goesOn},
		"a second failure":          {[]ids{{1, 2, 8}}, func(*doc) {}, "orders-0 [1 2 5]"},
		"one without a leader":      {[]ids{{8}}, func(*doc) {}, goesOn},
		"a step waits for its turn": {[]ids{{1, 2, 9}}, func(d *doc) { wait(d, 1, 1, 2, 5) }, goesOn},
		"behind a copy that hangs": {[]ids{{1, 2, 9}}, func(d *doc) { wait(d, 1, 1, 2, 5); holdUp(d, 5, time.Hour); d.Drained = ids{4} },
			"starts orders-0 [1 2 3]orders-1 [1 2 3]."},
		"a step waits for the dead broker": {[]ids{{1, 2, 9}}, func(d *doc) {
			byOperator(d)
			wait(d, 1, 1, 2)
			d.Job.Waits = []job.Wait{{Kind: job.WaitBroker}}
		}, "orders-1 [1 2 3]"},
	} {
		d := repairing(c.more...)
		c.change(d)
		if got := outcome(t, &Watch{}, d); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatTheNextJobKeeps(t *testing.T) {
	d := repairing(ids{1, 2, 8})
	d.Job.Replaces, d.Job.Failures, d.Job.Declined, d.Away[1].Since = "balance", nil, nine, d.Taken
	j, text := decide(t, new(Watch).Decide(d, settings), nil)
	if len(j.Steps) != 2 || j.Replaces != "balance" || j.Rate != d.Job.Rate || !slices.Equal(j.Failures, []job.Failure{{Broker: 8}}) {
		t.Errorf("%s %+v", text, j.Head)
	}
}

// Broker 9 was the only one in its rack, and the operator has accepted that.
func TestNextJobKeepsWhatAnOperatorHasAllowed(t *testing.T) {
	d := repairing(ids{1, 2, 8})
	for i, rack := range []string{"a", "b", "a", "a", "b"} {
		d.Brokers[i].Rack = &rack
	}
	d.Away[0].Rack, d.Away[1].Rack = "a", "c"
	d.Job.Command, d.Job.Failures, d.Job.AcceptRacks = "repair --accept-racks", nil, true
	if text := outcome(t, &Watch{}, d); !strings.Contains(text, "orders-0 [1 2 5]") || !strings.Contains(text, "orders-1") {
		t.Error(text)
	}
}

func TestPausedRepairStaysSoForItsFailure(t *testing.T) {
	d := repairing(ids{1, 2, 8})
	d.Job.State = job.Paused
	j, text := decide(t, new(Watch).Decide(d, settings), nil)
	if j.KeepPause(d.Job.Head); text != "starts orders-1 [1 2 3]." || !slices.Equal(j.Declined, nine) {
		t.Errorf("%s %+v", text, j.Head)
	}
}

// Brokers 3 and 5 are the only receivers, and both hang.
func TestReceiversThatHangTakeTurnsEverMoreRarely(t *testing.T) {
	w, receiver, since := &Watch{}, int32(5), time.Duration(0)
	var turns []time.Duration
	for now := time.Duration(0); now < 4*time.Hour; now += time.Minute {
		d := repairing()
		d.Drained, d.Taken = ids{4}, d.Taken.Add(now)
		p := &d.Topics[0].Partitions[0]
		d.Load.Taken, p.Replicas[2], p.Adding[0], p.Step.After[2] = d.Taken, receiver, receiver, receiver
		holdUp(d, receiver, now-since)
		if j, _ := decide(t, w.Decide(d, settings), nil); len(j.Steps) > 0 {
			turns, receiver, since = append(turns, now-since), j.Steps[0].Receivers()[0], now
		}
	}
	if len(turns) < 3 || len(turns) > 5 || !slices.IsSorted(turns) || turns[0] != longestStandstill {
		t.Error(turns)
	}
}

// full has a disk at 92 % on broker 1, beside one with some bytes.
func full(other int64) *doc {
	d := balancetest.WithRacks(100*units.GB, "", "").Add("orders", 23*units.GB, 0, slices.Repeat([]ids{{1}}, 4)...).Snapshot()
	d.Topics[0].Created, d.Brokers[0].MovesLogs, d.Brokers[0].Epoch = 1, true, 7
	d.Brokers[0].LogDirs = []snapshot.LogDir{{Path: "/a", TotalBytes: 100 * units.GB, UsableBytes: 8 * units.GB, LogBytes: 92 * units.GB},
		{Path: "/b", TotalBytes: 100 * units.GB, UsableBytes: 100*units.GB - other}}
	return d
}

var withDisks = Settings{Delay: delay, FullDisks: true, LoadInterval: time.Minute}

func measureAgain(d *doc, after time.Duration) *doc {
	d.Taken = d.Taken.Add(after)
	d.Load.Taken = d.Taken
	return d
}

func TestWhenAFullDiskIsRelieved(t *testing.T) {
	fullDisk := []job.Failure{{Broker: 1, Epoch: 7, Full: true}}
	for name, c := range map[string]struct {
		other  int64
		change func(*doc, *Settings)
		want   string
	}{
		"within the broker":    {0, func(*doc, *Settings) {}, "[1] to /b"},
		"to another broker":    {80 * units.GB, func(*doc, *Settings) {}, "[2]."},
		"nothing fits":         {80 * units.GB, func(d *doc, _ *Settings) { d.Drained = ids{2} }, "fits on another disk below 85 %"},
		"not to a last choice": {80 * units.GB, func(d *doc, _ *Settings) { d.Brokers[1].Demoted = true }, "fits on another disk"},
		"switched off":         {0, func(_ *doc, s *Settings) { s.FullDisks = false }, "[] map[]"},
		"one measurement": {0, func(d *doc, _ *Settings) { d.Load.Taken = d.Taken.Add(-secondMeasurement) },
			"second measurement is missing"},
		"a peak":           {0, func(d *doc, _ *Settings) { d.Brokers[0].LogDirs[0].UsableBytes = 11 * units.GB }, "[] map[]"},
		"logs are deleted": {0, func(d *doc, _ *Settings) { d.Brokers[0].LogDirs[0].DeletedBytes = 9 * units.GB }, "[] map[]"},
		"another job":      {0, func(d *doc, _ *Settings) { d.Job = &job.Progress{Head: job.Head{ID: "j", State: job.Running}} }, "to /b"},
		"cancelled": {0, func(d *doc, _ *Settings) { d.Job = &job.Progress{Head: job.Head{State: job.Ended, Declined: fullDisk}} },
			"will not begin for the full disk of broker 1, because an operator has cancelled it"},
		"a throttle is in the way": {80 * units.GB, func(d *doc, _ *Settings) { d.Brokers[1].Throttles = map[string]string{job.RateKey: "1"} },
			"(broker 2 has a rate); `baton repair --dry-run` prints the commands that remove them]"},
	} {
		w, d, s := &Watch{}, full(c.other), withDisks
		if _, got := decide(t, w.Decide(d, s), nil); !strings.Contains(got, "will begin for the full disk of broker 1 at 12:00:30") {
			t.Fatalf("%s: after one measurement: %s", name, got)
		}
		c.change(measureAgain(d, secondMeasurement), &s)
		if _, got := decide(t, w.Decide(d, s), nil); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func statusOf(j *job.Job, state job.StepState) (steps []job.StepStatus) {
	for _, s := range j.Steps {
		steps = append(steps, job.StepStatus{Step: s, State: state})
	}
	return steps
}

func TestReliefIsNeitherRepeatedNorUndone(t *testing.T) {
	w, d := &Watch{}, full(0)
	d.Drained = ids{2}
	w.Decide(d, withDisks)
	j, _ := decide(t, w.Decide(measureAgain(d, time.Minute), withDisks), nil)
	j.ID = "j"
	d.Job = &job.Progress{Head: j.Head}
	if _, got := decide(t, w.Decide(d, withDisks), statusOf(&j, job.StepWaiting)); !strings.Contains(got, "has begun") {
		t.Fatal(got)
	}

	// Other files fill the new disk, and the old one has room again. Another Baton is active.
	for _, s := range j.Steps {
		d.Topics[0].Partitions[s.Partition].Dirs = ids{1}
	}
	dirs := d.Brokers[0].LogDirs
	dirs[0].UsableBytes, dirs[1].UsableBytes, dirs[1].LogBytes = 54*units.GB, 5*units.GB, 46*units.GB
	d.Job.State, d.Job.Result = job.Ended, &job.Result{Ended: d.Taken.UnixMilli(), Done: len(j.Steps)}
	w = &Watch{}
	w.Decide(d, withDisks)
	for _, c := range []struct {
		after time.Duration
		want  string
	}{{23 * time.Hour, "fits on another disk"}, {time.Hour, "to /a"}} {
		if _, got := decide(t, w.Decide(measureAgain(d, c.after), withDisks), statusOf(&j, job.StepDone)); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestCancelledReliefEndsWithTheFullDisk(t *testing.T) {
	d := full(0)
	declined := []job.Failure{{Broker: 1, Epoch: 1, Full: true}, {Broker: 2, Epoch: 1, Full: true}}
	d.Job = &job.Progress{Head: job.Head{State: job.Ended, Declined: declined}}
	if got := new(Watch).Decide(d, withDisks).Over; len(got) != 1 || got[0].Broker != 2 {
		t.Error(got)
	}
}

func TestMoveOfAReplacedJobIsNoRelief(t *testing.T) {
	move := job.StepStatus{State: job.StepRunning, Step: job.Step{Topic: "orders", Move: &job.DiskMove{Broker: 1, From: "/1", To: "/0"}}}
	j := job.Job{Head: job.Head{Failures: []job.Failure{{Broker: 1, Epoch: 1, Full: true}}}}
	j.KeepMoves([]job.StepStatus{move})
	var m memory
	if m.noteReliefs(&job.Progress{Head: j.Head}, []job.StepStatus{move}, time.Now()); m.isSettled(1, "/0", move.ID()) {
		t.Error("the log has to stay on the full disk")
	}
}
