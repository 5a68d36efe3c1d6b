package balance

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/benchsize"
)

func TestRepairReplacesOnlyLostReplicas(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 2, 9}, ids{1, 2}, ids{1, 2}, ids{1, 3, 8}, ids{9}).Snapshot()
	fail(&d.Topics[0].Partitions[1], 2)
	d.Away, d.Drained = []snapshot.Away{{ID: 8}, {ID: 9, Since: d.Taken.Add(-3 * time.Hour)}}, ids{8}
	o := Options{Repair: true}
	p := propose(t, d, o)
	wantSteps(t, p, ids{1, 3}, ids{1, 2, 3})
	wantSkipped(t, p, "orders-4: there is no leader")
	wantText(t, p, "Broker 9 has been offline for 3 hours")
	wantText(t, p, "Broker 8 has been offline for at least")
	wantText(t, p, "forget-broker 8")
	wantSameJob(t, "repair", d, o, p)

	d.Forgotten, o.Due = ids{8}, func(broker int32, _ string, _ int32) bool { return broker == 8 }
	wantSteps(t, propose(t, d, o), ids{1, 3, 2})
}

func TestRemedyNamesAReassignmentToAnOfflineBroker(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 9}).Snapshot()
	d.Away, d.Topics[0].Partitions[0].Adding = []snapshot.Away{{ID: 9}}, ids{9}
	if r := RemedyOf(d); r.Reassigned != "orders-0" {
		t.Errorf("the remedy is %+v", r)
	}
}

func TestRemedyHasTheReasonThatANewBrokerRemoves(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("old", gb, 0, ids{1, 9}).Add("orders", gb, 0, ids{1, 2, 3, 9}).Snapshot()
	d.Away, d.Topics[0].Deleting = []snapshot.Away{{ID: 9}}, true
	wantSkipped(t, propose(t, d, Options{Repair: true}), "old-0: the topic is marked for deletion", "orders-0: each broker")
	if got, want := RemedyOf(d).Missing, "each broker that may receive it has a replica already (broker 9 is offline)"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
}

func TestLeftoverMigrationStopsNoRepairUnderBaton(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 2, 9}).Snapshot()
	d.Away, d.Missing = []snapshot.Away{{ID: 9}}, []snapshot.Missing{{What: "which brokers are online", Why: "/migration exists"}}
	d.Controller.Watching, d.Controller.Kind = true, snapshot.BrokerController
	_, err := Propose(d, Options{Repair: true})
	wantError(t, err, false, "/migration exists")
	d.Controller.Kind = snapshot.BatonController
	wantSteps(t, propose(t, d, Options{Repair: true}), ids{1, 2, 3})
}

func TestRepairSaysWhatIsMissing(t *testing.T) {
	d := balancetest.WithRacks(tb, "a", "a", "c").Add("all", gb, 0, ids{1, 2, 3, 9}).Add("busy", gb, 20*mb, ids{1, 9}).
		Add("fits", gb, 0, ids{1, 9}).Add("huge", 860*gb, 0, ids{1, 9}).Add("spread", gb, 0, ids{1, 3, 9}).Snapshot()
	d.Away = []snapshot.Away{{ID: 9, Rack: "b"}}
	p := propose(t, d, Options{Repair: true})
	wantSteps(t, p, ids{1, 3})
	wantSkipped(t, p, "all-0: each broker that may receive it has a replica already (broker 9 is offline). Add a broker in rack b",
		"busy-0: its traffic is more than half of the rate. Use --rate 40MB/s", "huge-0: no broker has room",
		"spread-0: a broker with room in rack b is missing")
	wantSkipped(t, propose(t, d, Options{Repair: true, AcceptRacks: true, Rate: 40 * mb}), "all-0", "huge-0")
	wantText(t, propose(t, d, Options{Repair: true, MaxBytes: mb}), "does not fit into --max-bytes")
	_, err := Propose(d, Options{Empty: ids{9}, Topics: []string{"spread"}})
	wantError(t, err, false, "add a broker with room in rack b,")
}

func TestRepairRelievesAFullDisk(t *testing.T) {
	for _, movesLogs := range []bool{true, false} {
		d, o := withNewDisks(movesLogs), Options{Repair: true}
		p := propose(t, d, o)
		if p.broker(1).Then.FullestPercent > 85 || (p.DiskMoves > 0) != movesLogs || (p.Copies > 0) == movesLogs {
			t.Errorf("got %+v", p)
		}
		wantSameJob(t, "repair", d, o, p)
		wantSteps(t, propose(t, d, Options{Repair: true, Due: func(int32, string, int32) bool { return true }}))
		d.Brokers[0].LogDirs[0].TotalBytes, d.Brokers[0].LogDirs[0].UsableBytes = 1020*gb, 120*gb
		d.Brokers[1].LogDirs = d.Brokers[0].LogDirs
		wantSteps(t, propose(t, d, o))
	}
}

// Broker 2 is being emptied, and broker 9 has died. The copy of partition 0 is complete.
func TestRepairDuringAJob(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 9, 3, 2}, ids{1, 9}).Add("other", 99*gb, 0, ids{1, 3}).Snapshot()
	j := job.Job{Head: job.Head{Command: "empty-broker 2", State: job.Running, Leaving: ids{2}},
		Steps: []job.Step{{Topic: "orders", Before: ids{1, 9, 2}, After: ids{1, 9, 3}}}}
	first := &d.Topics[0].Partitions[0]
	first.Adding, first.Removing, d.Job = ids{3}, ids{2}, &job.Progress{Head: j.Head}
	d.AddSteps(&j)
	p := propose(t, d, Options{Repair: true})
	wantSteps(t, p, ids{1, 3}, ids{1, 2, 3})
	wantText(t, p, `replaces the job "empty-broker 2"`)
	d.Drained = ids{3}
	wantSteps(t, propose(t, d, Options{Repair: true}), ids{1, 2}, ids{1, 2, 3})

	_, err := RepairAgain(d, balancetest.WithRacks(tb, "", "").Add("orders", gb, 0, ids{1, 3}).Snapshot(), Options{Repair: true})
	wantError(t, err, false, "broker 3 has gone offline")
}

func TestRepairThatIsUnderWay(t *testing.T) {
	for receiver, want := range map[int32]bool{2: true, 3: true, 8: false, 9: false} {
		d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 9}).Snapshot()
		j := job.Job{Head: job.Head{State: job.Running}, Steps: []job.Step{{Topic: "orders", Before: ids{1, 9}, After: ids{receiver, 1}}}}
		d.Job = &job.Progress{Head: j.Head}
		d.AddSteps(&j)
		if got := propose(t, d, Options{Repair: true}).IsUnderWay(d); got != want {
			t.Errorf("with a step to broker %d: got %t", receiver, got)
		}
	}
}

func TestRepairOfDamagedSites(t *testing.T) {
	copies := 0
	for seed := range uint64(100) {
		site := balancetest.Damaged(seed)
		site.Factor, site.Empty = 0, nil
		d, o := site.Snapshot(), Options{Repair: true, Rate: gb}
		p := propose(t, d, o)
		wantSameJob(t, fmt.Sprint("seed ", seed), d, o, p)
		copies += p.Copies
		for _, s := range p.Steps {
			if err := site.Apply(balancetest.Step{Topic: s.Topic, Partition: s.Partition, Replicas: s.After}, s.LogDirs); err != nil {
				t.Fatalf("seed %d: %+v: %v", seed, s, err)
			}
			for _, id := range s.Before {
				if !slices.Contains(slices.Concat(s.After, d.Topic(s.Topic).Partition(s.Partition).Offline), id) &&
					p.broker(id).Now.FullestPercent < 90 {
					t.Errorf("seed %d: %+v removes a good replica", seed, s)
				}
			}
		}
	}
	if copies == 0 {
		t.Error("no replica is replaced")
	}
}

func TestRepairAfterACancelledJobKeepsTheFactor(t *testing.T) {
	for _, c := range []struct {
		racks []string
		want  ids
	}{{[]string{"", "", "", ""}, ids{1, 3, 2}}, {[]string{"a", "c", "c", "b"}, ids{1, 4, 3}}} {
		d := balancetest.WithRacks(tb, c.racks...).Add("orders", gb, 0, ids{1, 9, 3, 2}).Snapshot()
		d.Away = []snapshot.Away{{ID: 9, Rack: c.racks[3]}}
		d.AddSteps(&job.Job{Head: job.Head{State: job.Ended}, Steps: []job.Step{{Topic: "orders", Before: ids{1, 9, 2}, After: ids{1, 9, 3}}}})
		p := propose(t, d, Options{Repair: true})
		wantSteps(t, p, c.want)
		wantSameJob(t, "repair", d, Options{Repair: true}, p)
	}
}

func TestRemedyEndsADrainBeforeItGivesUpRacks(t *testing.T) {
	d := balancetest.WithRacks(tb, "a", "a", "b", "c").Add("orders", gb, 0, ids{1, 4, 8}, ids{1, 3, 4, 9}).Snapshot()
	d.Away, d.Drained = []snapshot.Away{{ID: 8, Rack: "b"}, {ID: 9, Rack: "d"}}, ids{3}
	if r := RemedyOf(d); r.Lost.Of(8) != WithWithheld || r.Lost.Of(9) != NoWay || r.Withheld != 3 {
		t.Errorf("got %+v", r)
	}
}

func TestCancellingARepairDeclinesTheAutomaticOne(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 9}, ids{1, 2}).Snapshot()
	for _, o := range []Options{{Repair: true}, {Empty: ids{2, 9}}} {
		plan := propose(t, d, o).Plan(d, o, "")
		j, err := plan.Check(d)
		if j.Cancel(job.Change{}); err != nil || j.Automatic() || !slices.Equal(j.Declined, []job.Failure{{Broker: 9}}) {
			t.Errorf("got %+v, %v", j.Head, err)
		}
	}
}

// BenchmarkRemedy measures the verdict's search with 100,000 partitions. A lost rack beside a drained broker needs most proposals.
func BenchmarkRemedy(b *testing.B) {
	for _, lost := range []string{"brokers", "rack"} {
		b.Run(lost, func(b *testing.B) {
			site := balancetest.Large(100, 0, benchsize.Of(100_000), 1)
			var away []snapshot.Away
			rack := site.Brokers[0].Rack
			site.Brokers = slices.DeleteFunc(site.Brokers, func(x balancetest.Broker) bool {
				dead := x.Rack == rack && (lost == "rack" || len(away) < 3)
				if dead {
					away = append(away, snapshot.Away{ID: x.ID, Rack: rack})
				}
				return dead
			})
			d := site.Snapshot()
			d.Away, d.Drained = away, ids{d.Brokers[0].ID}
			b.ReportAllocs()
			for b.Loop() {
				if r := RemedyOf(d); len(r.Lost) == 0 {
					b.Fatalf("got %+v", r)
				}
			}
		})
	}
}

func TestRepairDoesNotRelyOnASkippedStep(t *testing.T) {
	for _, skipped := range [][]int{nil, {0}} {
		d := balancetest.WithRacks(tb, "", "").Add("orders", gb, 0, ids{1, 9}).Snapshot()
		j := &job.Job{Head: job.Head{State: job.Running}, Steps: []job.Step{{Topic: "orders", Before: ids{1, 9}, After: ids{1, 2}}}}
		d.Job = &job.Progress{Head: j.Head}
		d.AddSteps(j)
		d.SkipSteps(j, skipped)
		if underWay := propose(t, d, Options{Repair: true, Preview: true}).IsUnderWay(d); underWay != (skipped == nil) {
			t.Errorf("with the skipped steps %v, the repair is under way: %v", skipped, underWay)
		}
	}
}

func TestRemedyRaisesTheRateForABusyPartition(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "").Add("orders", gb, 20_000_000, ids{1, 9}).Snapshot()
	if r := RemedyOf(d); r.Lost.Of(9) != Directly || r.RateInMB != 44 {
		t.Errorf("got %+v", r)
	}
}

func TestDemotedBrokerIsTheLastChoice(t *testing.T) {
	d := balancetest.WithRacks(tb, "a", "a", "b", "c", "b").Add("orders", gb, 0, ids{8, 1, 4}).Add("other", 100*gb, 0, ids{5}).Snapshot()
	d.Away, d.Broker(3).Demoted = []snapshot.Away{{ID: 8, Rack: "b"}}, true
	for _, o := range []Options{{Repair: true}, {Empty: ids{8}}} {
		d.Drained = nil
		if after := propose(t, d, o).Steps[0].After; !slices.Contains(after, 5) {
			t.Errorf("beside another broker: %v", after)
		}
		d.Drained = ids{5}
		p := propose(t, d, o)
		if after := p.Steps[0].After; slices.Index(after, 3) < 1 {
			t.Errorf("it should get the replica, and not lead: %v", after)
		}
		wantSameJob(t, "repair", d, o, p)
	}
}

// The job copies orders-0 to broker 2, which has the most load.
func TestRepairKeepsACopyThatAdvances(t *testing.T) {
	for _, heldUp := range []*job.HeldUp{nil, {Receiver: 2, Seconds: 60}} {
		d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 2, 9}).Add("other", 99*gb, 0, ids{2}).Snapshot()
		j := job.Job{Head: job.Head{ID: "j", Command: "empty-broker 9", State: job.Running, Rate: 5 * mb},
			Steps: []job.Step{{Topic: "orders", Before: ids{1, 9}, After: ids{1, 2}}}}
		first := &d.Topics[0].Partitions[0]
		first.Adding, first.Removing, first.ISR, d.Job = ids{2}, ids{9}, ids{1}, &job.Progress{Head: j.Head}
		d.AddSteps(&j)
		first.Step.HeldUp = heldUp
		o, want := Options{Repair: true}, ids{1, 2 + int32(oneIf(heldUp != nil))}
		p := propose(t, d, o)
		wantSteps(t, p, want)
		if p.IsUnderWay(d) != (heldUp == nil) || (RemedyOf(d).Lost.Of(9) == NoWay) != (heldUp == nil) {
			t.Errorf("held up by %v: under way: %t, %+v", heldUp, p.IsUnderWay(d), RemedyOf(d))
		}

		plan := p.Plan(d, o, "repair")
		plan.Steps = append(plan.Steps, job.Step{Topic: "other", Before: ids{3}, After: ids{1}}) // the job has overtaken it
		if next, err := plan.Check(d); err != nil || len(next.Steps) != 1 || next.Replaces != "empty-broker 9 --rate 5MB/s" {
			t.Errorf("got %+v, %v", next, err)
		}
		for id, text := range map[string]string{"": "is running", "i": "not the last one"} {
			plan.ReplacesJobID = id
			_, err := plan.Check(d)
			wantError(t, err, false, text)
		}
		plan.ReplacesJobID, plan.Command = "j", "balance"
		_, err := plan.Check(d)
		wantError(t, err, true, "only a repair")
	}
}

func TestThrottlesStopNoRepairOfALostReplica(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", gb, 0, ids{1, 9}).
		Add("other", 23*gb, 0, slices.Repeat([]ids{{1}}, 40)...).Snapshot()
	for i := range d.Brokers {
		d.Brokers[i].Throttles = map[string]string{job.RateKey: "50000000"}
	}
	p := propose(t, d, Options{Repair: true})
	wantSteps(t, p, ids{1, 2})
	wantText(t, p, "can change the rate of the copies (broker 2 has a rate)")
	wantText(t, p, "No full disk is relieved, because throttles")
	wantSameJob(t, "repair", d, Options{Repair: true}, p)
}
