package balance

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/testbed/kit/balancetest"
)

// withNewDisks has three equal brokers with two disks each. On the first two, these are 90 and 0 % full.
func withNewDisks(movesLogs bool) *snapshot.Document {
	d := balancetest.WithRacks(2*tb, "", "", "").Add("t", 45*gb, 0, ring(30, 2, 3)...).Snapshot()
	for i := range 2 {
		d.Brokers[i].MovesLogs, d.Brokers[i].LogDirs = movesLogs, []snapshot.LogDir{
			{Path: "/a", TotalBytes: tb, UsableBytes: 100 * gb, LogBytes: 900 * gb}, {Path: "/b", TotalBytes: tb, UsableBytes: tb}}
	}
	return d
}

func TestNewDiskGetsItsShare(t *testing.T) {
	d := withNewDisks(true)
	p := propose(t, d, Options{})
	if p.Copies > 0 || p.DiskMoves != 20 || p.broker(1).Then.FullestPercent != 45 || p.Seconds < 15_000 || len(p.Unsolved) > 0 {
		t.Fatalf("got %+v", p)
	}
	wantSameJob(t, "balance", d, Options{}, p)
	var targets []Target
	for _, s := range p.byPartition() {
		targets = append(targets, Target{s.Topic, s.Partition, s.After, s.LogDirs})
	}
	if again, err := Review(d, targets, Options{}, nil); err != nil || again.DiskMoves != 20 || len(again.Steps) != 20 {
		t.Errorf("its file gives %+v, %v", again, err)
	}
	_, err := Review(withNewDisks(false), targets, Options{}, nil)
	wantError(t, err, false, "older than Kafka 3.9")
	_, err = Review(d, targets, Options{KeepThrottles: true}, nil)
	wantError(t, err, false, job.MoveRateKey)
	if p := propose(t, d, Options{MaxBytes: 100 * gb}); p.Bytes != 90*gb {
		t.Errorf("--max-bytes allows %d bytes", p.Bytes)
	}
}

func TestMovedLogsCountAsDeleted(t *testing.T) {
	d := withNewDisks(true)
	plan := propose(t, d, Options{}).Plan(d, Options{}, "balance")
	for _, s := range plan.Steps {
		p, dirs := d.Topic(s.Topic).Partition(s.Partition), d.Broker(s.Move.Broker).LogDirs
		if p.Dirs == nil {
			p.Dirs = make([]int32, 2)
		}
		p.Dirs[oneIf(p.Replicas[1] == s.Move.Broker)] = 1
		dirs[0].DeletedBytes, dirs[1].UsableBytes = dirs[0].DeletedBytes+45*gb, dirs[1].UsableBytes-45*gb
	}
	wantSteps(t, propose(t, d, Options{}))
	if p := propose(t, d, Options{Repair: true}); !strings.Contains(fmt.Sprint(p.Notes), "until the space of deleted logs is freed") {
		t.Errorf("a repair does not say why it leaves the full disks alone: %+v", p)
	}
	_, err := plan.Check(d)
	wantError(t, err, false, `has left "/a"`)
	d.Brokers[0].LogDirs[0].UsableBytes = 500 * gb
	if p, err := Undo(d, "", plan.Steps[:1], Options{}); err != nil || len(p.Steps) != 1 || p.Steps[0].Move.To != "/a" {
		t.Errorf("the way back is %+v, %v", p, err)
	}
}

func TestRunningMoveIsLeftAlone(t *testing.T) {
	d := withNewDisks(true)
	d.Brokers[0].FutureLogs = []snapshot.FutureLog{{Topic: "t", Path: "/b"}}
	if p := propose(t, d, Options{}); p.DiskMoves != 19 {
		t.Errorf("%d replicas move", p.DiskMoves)
	}
	_, err := Review(d, []Target{{"t", 0, ids{1, 2}, []string{"/a", "any"}}}, Options{}, nil)
	wantError(t, err, false, "being moved already")
}

func TestOldBrokersUseOtherBrokers(t *testing.T) {
	d := withNewDisks(false)
	p := propose(t, d, Options{})
	if p.DiskMoves > 0 || max(p.broker(1).Then.FullestPercent, p.broker(2).Then.FullestPercent) > 85 {
		t.Errorf("got %+v", p)
	}
	wantText(t, p, "older than Kafka 3.9")
	wantSameJob(t, "balance", d, Options{}, p)
}

// Each broker of a damaged cluster gets a new disk. The proposal has to become a job, and to keep the new disks below the limit.
func TestDamagedClustersWithNewDisks(t *testing.T) {
	moves := 0
	for seed := range uint64(60) {
		d, o := balancetest.Damaged(seed).Snapshot(), Options{Rate: gb}
		for i := range d.Brokers {
			b := &d.Brokers[i]
			b.MovesLogs, b.LogDirs = i%3 > 0, append(b.LogDirs, snapshot.LogDir{Path: "/new", TotalBytes: 200 * gb, UsableBytes: 200 * gb})
		}
		p, err := Propose(d, o)
		if err != nil {
			if !strings.Contains(err.Error(), "offline") {
				t.Errorf("seed %d: %v", seed, err)
			}
			continue
		}
		wantSameJob(t, fmt.Sprint("seed ", seed), d, o, p)
		moves += p.DiskMoves
		for _, b := range p.Brokers {
			if b.Then.FullestPercent > max(b.Now.FullestPercent, 85) {
				t.Errorf("seed %d: %+v", seed, b)
			}
		}
	}
	if moves == 0 {
		t.Error("no replica moves between disks")
	}
}

func TestBrokerWithAFailedDirectoryUsesOtherBrokers(t *testing.T) {
	plan := propose(t, withNewDisks(true), Options{}).Plan(withNewDisks(true), Options{}, "balance")
	d := withNewDisks(true)
	d.Brokers[0].LogDirs = append(d.Brokers[0].LogDirs, snapshot.LogDir{Path: "/c", Error: "KAFKA_STORAGE_ERROR"})
	for _, o := range []Options{{}, {Repair: true}} {
		p := propose(t, d, o)
		if slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Move != nil && s.Move.Broker == 1 }) || p.DiskMoves == 0 ||
			p.broker(1).Then.FullestPercent > 85 {
			t.Errorf("got %+v", p)
		}
		wantText(t, p, "Nothing moves between the disks of broker 1: such a broker has a failed log directory")
		wantSameJob(t, "with a failed directory", d, o, p)
	}
	_, err := Review(d, []Target{{"t", 0, ids{1, 2}, []string{"/b", "any"}}}, Options{}, nil)
	wantError(t, err, false, "the broker has a failed log directory")
	_, err = plan.Check(d)
	wantError(t, err, false, "the broker has a failed log directory")
}
