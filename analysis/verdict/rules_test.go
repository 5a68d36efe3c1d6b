package verdict

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/autorepair"
	"baton/analysis/balance"
	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/analysis/whatif"
	"baton/cluster/job"
	"baton/cluster/stall"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/kit/balancetest"
)

const refused = "When `can-stop` agrees"

// failDir lets the directory with a replica fail, as the controller records that.
func failDir(p *snapshot.Partition, id int32) {
	p.FailedDirs, p.Offline = append(p.FailedDirs, id), append(p.Offline, id)
	if left := slices.DeleteFunc(slices.Clone(p.ISR), func(b int32) bool { return b == id }); len(left) == 0 {
		p.Leader = -1
	} else if p.ISR = left; p.Leader == id {
		p.Leader = left[0]
	}
}

// The rules hold for the words of every step, whichever cause has it.
func TestRulesHoldInRandomClusters(t *testing.T) {
	stops := 0
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 4))
		d := random(r)
		for _, p := range d.AllPartitions() {
			if id := p.Replicas[0]; r.IntN(6) == 0 && d.Broker(id) != nil {
				failDir(p, id)
			}
		}
		report := List(d, 100)
		var lists [][]explain.Action
		for _, c := range report.Causes {
			lists = append(lists, c.Steps)
		}
		for _, p := range report.Problems {
			lists = append(lists, p.Solutions)
		}
		for _, steps := range lists {
			for i, a := range steps {
				if i > 0 && steps[i-1].Loses && !a.Loses {
					t.Errorf("seed %d: %q comes after a loss", seed, a.Do)
				}
				if strings.Contains(a.Do, " restart ") != (a.Stops != nil) {
					t.Fatalf("seed %d: %q is marked as a stop: %t", seed, a.Do, a.Stops != nil)
				}
				if a.Stops == nil {
					continue
				}
				stops++
				if v, err := whatif.CanStop(d, *a.Stops); err != nil || v.OK == strings.HasPrefix(a.Do, refused) {
					t.Errorf("seed %d: the step is %q, and can-stop says %+v, %v", seed, a.Do, v, err)
				}
			}
		}
	}
	if stops < 100 {
		t.Errorf("only %d steps have stopped a broker", stops)
	}
}

func TestNoStopIsAdvisedThatRejectsWrites(t *testing.T) {
	d := document(5)
	d.Topics = []snapshot.Topic{topic("__consumer_offsets", 1, led(2, []int32{2, 3, 4}, 2, 3, 4)),
		topic("orders", 2, led(1, []int32{1, 2, 3}, 1, 2, 3))}
	failDir(&d.Topics[0].Partitions[0], 2)
	f := &Facts{Now: d.Taken, Cluster: d}
	checkSteps(t, f, "Stop broker 2 now", "baton repair", "remove it from log.dirs")
	stop(d, 1)
	checkSteps(t, f, "Start broker 1", "baton repair", refused, refused)
	if details := fmt.Sprint(Judge(f, 0).Causes[0].Details); !strings.Contains(details, "Do not stop broker 2 yet: orders-0 ") {
		t.Errorf("the harm is not named: %s", details)
	}
}

// A running Baton leaves the healthy partitions out, and one of them may have its only replica on the broker.
func TestHealthyPartitionsCountForAStop(t *testing.T) {
	d := document(2)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2)), topic("single", 1, led(2, []int32{2}, 2))}
	failDir(&d.Topics[0].Partitions[0], 2)
	objections := Objections(d)
	d.Topics = d.Topics[:1]
	for want, known := range map[string]map[int32]string{"single-0": objections, "has not checked": nil, "Repair the disk": {}} {
		r := Judge(&Facts{Now: d.Taken, Cluster: d, Healthy: Healthy{Partitions: 1, Replicas: map[int32]int{2: 1}}, Objections: known}, 0)
		if !r.AdvisesStop() || !strings.Contains(fmt.Sprint(r.Causes[0]), want) {
			t.Errorf("want %q in %+v", want, r.Causes[0])
		}
	}
}

func TestRestartWithoutALostDiskComesBeforeLessEvenRacks(t *testing.T) {
	c := balancetest.WithRacks(100*units.GB, "a", "b", "c", "a")
	c.Add("orders", 10*units.GB, 0, []int32{1, 2, 3})
	d := c.Snapshot()
	failDir(&d.Topics[0].Partitions[0], 2)
	b := d.Broker(2)
	b.LogDirs = []snapshot.LogDir{{Path: "/lost", Error: "failed"}, {Path: "/other", TotalBytes: 100 * units.GB, UsableBytes: 90 * units.GB}}
	f := &Facts{Now: d.Taken, Cluster: d, Remedy: balance.RemedyOf(d)}
	checkSteps(t, f, "Repair the disk", "remove it from log.dirs of broker 2", "Add a broker", lessEvenCommand)
	b.LogDirs[1].UsableBytes = 20 * units.GB
	checkSteps(t, f, "Repair the disk", "Add a broker", lessEvenCommand)
	b.LogDirs[0] = snapshot.LogDir{Path: "/lost", TotalBytes: 100 * units.GB, UsableBytes: 90 * units.GB} // from before the failure
	checkSteps(t, f, "Repair the disk", "Add a broker", lessEvenCommand)
	b.LogDirs, d.Topics[0].Partitions[0].Sizes = nil, nil // nothing is measured yet after a failover
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d, Searching: true}, "Repair the disk", "repair --dry-run")
}

func TestDiskThatWasFullIsNamed(t *testing.T) {
	for want, fail := range map[string]func(*snapshot.Document){
		"Make room in /data, and start broker 2":                  func(d *snapshot.Document) { stop(d, 2) },
		"Make room in /data of broker 2, and restart Kafka there": func(d *snapshot.Document) { failDir(&d.Topics[0].Partitions[0], 2) },
	} {
		d := document(2)
		d.Topics = []snapshot.Topic{topic("t", 1, led(2, []int32{2}, 2, 1))}
		fail(d)
		full := BrokerFacts{WasFull: []usage.Disk{{Paths: []string{"/data"}, TotalBytes: 100, UsedBytes: 99}}}
		r := Judge(&Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{2: full}}, 0)
		if r.Step.Do != want || !strings.Contains(fmt.Sprint(r.Causes[0].Details), "/data of broker 2 was 99 % full") {
			t.Errorf("want %q first in %+v", want, r.Causes[0])
		}
	}
}

func TestUnevenRacksAreNotWell(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*snapshot.Document)
		command string
	}{
		"rack b is unused":  {func(*snapshot.Document) {}, "baton balance"},
		"Baton watches":     {func(d *snapshot.Document) { d.Controller.Watching = true }, "baton balance -o kafka"},
		"sizes are missing": {func(d *snapshot.Document) { d.Broker(2).LogDirs = nil }, "baton balance --dry-run"},
		"it is drained":     {func(d *snapshot.Document) { d.Drained = []int32{2} }, ""},
		"it has no room":    {func(d *snapshot.Document) { d.Broker(2).LogDirs[0].UsableBytes = 20 * units.GB }, ""},
		"it has no rack":    {func(d *snapshot.Document) { d.Broker(2).Rack = nil }, ""},
	} {
		cluster := balancetest.WithRacks(100*units.GB, "a", "b", "c", "a")
		cluster.Add("orders", 10*units.GB, 0, []int32{1, 4, 3})
		d := cluster.Snapshot()
		c.change(d)
		switch r := List(d, 0); {
		case c.command == "" && r.Impact == NoImpact:
		case r.Kinds["uneven-racks"] != Unnoticed || r.Step.Command != c.command:
			t.Errorf("%s: want %q, got %+v", name, c.command, r.Causes)
		}
	}
}

func TestSilenceProvesNothing(t *testing.T) {
	servers := func(silent ...bool) (out []ZooKeeperServer) {
		for i, s := range silent {
			out = append(out, ZooKeeperServer{Address: fmt.Sprint("zk", i+1), Offline: true, Silent: s})
		}
		return out
	}
	standby := func(unasked string, quiet time.Duration) func(*Facts) {
		return func(f *Facts) {
			f.Control.Unasked, f.ActiveHeard, f.SessionTimeout = unasked, f.Now.Add(-quiet), 18*time.Second
		}
	}
	for _, c := range []struct {
		change func(*Facts)
		want   string
	}{
		{func(f *Facts) { f.Control.NoSession, f.Control.ZooKeeper = "lost", servers(false, true, true) },
			"This Baton cannot reach ZooKeeper. Check from another host"},
		{func(f *Facts) { f.Control.NoSession, f.Control.ZooKeeper = "lost", servers(false, false, true) }, "ZooKeeper is offline."},
		{func(f *Facts) { f.Control.ZooKeeper[0] = servers(true)[0] }, "This Baton cannot reach ZooKeeper on zk1. Check from another host"},
		{func(f *Facts) { f.Control.Batons[1].Unreachable, f.Control.Batons[1].Silent = true, true },
			"This Baton cannot reach Baton 2 (b). Check from another host"},
		{standby(NoAnswer, 8500*time.Millisecond), "The active Baton is silent, and the role moves within 13 s. Look again in 13 s."},
		{standby(NoAnswer, time.Second), "The active controller, Baton 1 (a), cannot be asked."},
		{standby(NoAnswer, time.Minute), "The active controller, Baton 1 (a), cannot be asked."},
		{standby(ActiveNoSession, time.Second), "The active Baton cannot reach ZooKeeper, and the role moves within 18 s."},
		{func(f *Facts) { f.Brokers[2] = BrokerFacts{Silent: f.Now.Add(-5 * time.Second), FailsTests: true} }, "Broker 2 does not answer Baton."},
		{func(f *Facts) {
			f.Stalls.Stalled = []stall.Broker{{ID: 2}}
			f.Brokers[2] = BrokerFacts{Silent: at, New: Failure{Since: at, NoPort: true}}
		}, "Broker 2 is offline"},
	} {
		f := shop()
		c.change(f)
		if r := Judge(f, 0); !strings.HasPrefix(r.Summary+" "+r.Advice, c.want) {
			t.Errorf("want %q, got %s %s", c.want, r.Summary, r.Advice)
		}
	}
}

func TestNoRepairIsAdvisedBeforeItsProposal(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2))}
	stop(d, 2)
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d, Searching: true}, "Start broker 2", "baton repair --dry-run")
}

func TestStoppedWritesAreBlamedOnABrokerThatHasJustLeft(t *testing.T) {
	for ago, want := range map[time.Duration]string{2 * time.Second: "Start broker 2", time.Minute: "Check the disks of broker 1"} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2))}
		stop(d, 2)
		d.Away[0].Since = d.Taken.Add(-ago)
		f := &Facts{Now: d.Taken, Cluster: d, Stalls: stall.Findings{Stopped: 2, Involved: []int32{1}}}
		if r := Judge(f, 0); !strings.HasPrefix(r.Advice, want) {
			t.Errorf("broker 2 has left %v ago: want %q, got %q", ago, want, r.Advice)
		}
	}
}

func TestMissingBrokerIsNamed(t *testing.T) {
	d := document(3)
	all := led(1, []int32{1, 2, 3}, 1, 2, 3)
	d.Topics = []snapshot.Topic{topic("t", 1, all, all)}
	stop(d, 2)
	checkSteps(t, &Facts{Now: d.Taken, Cluster: d}, "Start broker 2", "Add a broker, because no other one can take 2 lost replicas")
}

func TestRepairComesBeforeTheStartThatItMakesUnnecessary(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2))}
	stop(d, 2)
	p := &d.Topics[0].Partitions[0]
	p.Step = &snapshot.PartitionStep{State: job.StepWaiting, Before: []int32{1, 2}, After: []int32{1, 3}}
	d.Job = &job.Progress{Head: job.Head{State: job.Running, Command: "repair"}}
	f := &Facts{Now: d.Taken, Cluster: d, AutoRepair: []autorepair.Outlook{{Failure: job.Failure{Broker: 2}, Running: true}}}
	checkSteps(t, f, "Wait until the job has ended", "Start broker 2")
	d.Job, *p = nil, led(1, []int32{1, 3}, 1, 3)
	checkSteps(t, f, "forget-broker 2", "Start broker 2")
	if details := fmt.Sprint(Judge(f, 0).Causes[0].Details); strings.Contains(details, "Automatic repair") {
		t.Errorf("the outlook is outdated: %s", details)
	}
}

func TestNobodyWaitsForAStuckJob(t *testing.T) {
	f := withJob(true)
	stop(f.Cluster, 3)
	checkSteps(t, f, "Wait until the job has moved")
	f.Cluster.Job.Copies[0].Stuck = true
	checkSteps(t, f, "Check the disk of broker 4")
	j, c := f.Cluster.Job, &Cause{Steps: []explain.Action{awaitEnd}}
	j.Copies, j.Running, j.Waits = nil, 0, []job.Wait{{Kind: job.WaitReceiver, NeedsOperator: true, Brokers: []int32{4}}}
	if f.awaitNoStuckJob(c); !strings.HasPrefix(c.Steps[0].Do, "Check the disks of broker 4") {
		t.Errorf("the job waits for an operator, and the steps are %+v", c.Steps)
	}
}

// The partitions of a silent broker look healthy, and `can-stop` does not count on it.
func TestSilentBrokerCountsForAStop(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2))}
	failDir(&d.Topics[0].Partitions[0], 2)
	r := Judge(&Facts{Now: d.Taken, Cluster: d, Healthy: Healthy{Partitions: 1, Replicas: map[int32]int{2: 1, 3: 1}},
		Objections: map[int32]string{}, Brokers: map[int32]BrokerFacts{3: {Silent: d.Taken.Add(-time.Minute)}}}, 0)
	if want := "Do not stop broker 2 yet: its partitions may need broker 3"; !strings.Contains(fmt.Sprint(r.Causes), want) {
		t.Errorf("want %q in %+v", want, r.Causes)
	}
}

func TestNoElectionIsAdvisedOfASilentBroker(t *testing.T) {
	d := document(2)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1}, 1, 2))}
	failDir(&d.Topics[0].Partitions[0], 1)
	for silent, want := range map[time.Time]bool{{}: true, d.Taken: false} {
		r := Judge(&Facts{Now: d.Taken, Cluster: d, Brokers: map[int32]BrokerFacts{2: {Silent: silent}}}, 0)
		if strings.Contains(fmt.Sprint(r.Causes), "elect unclean") != want {
			t.Errorf("broker 2 is silent since %v: %+v", silent, r.Causes)
		}
	}
}

func TestOfflineBrokerHidesNoStuckFollower(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 3}, 1, 2, 3))}
	stop(d, 3)
	r := Judge(&Facts{Now: d.Taken, Cluster: d, Stuck: map[partition.ID]StuckReplica{{Topic: "t"}: {Follower: 2}}}, 0)
	for _, kind := range []string{brokersOffline, replicaStuck} {
		if !slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Kind == kind }) {
			t.Errorf("no cause %s in %+v", kind, r.Causes)
		}
	}
}
