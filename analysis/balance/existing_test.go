package balance

import (
	"reflect"
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/testbed/kit/balancetest"
)

// Broker 4 replaces the dead broker 9, and broker 8 has died, too. One copy is complete, one runs, and one waits.
func TestPreviewDuringAJob(t *testing.T) {
	cluster := func(replicas ...ids) *snapshot.Document {
		return balancetest.WithRacks(tb, "", "", "", "").Add("orders", 100*gb, 0, replicas...).Snapshot()
	}
	d := cluster(ids{1, 8, 4, 9}, ids{1, 8, 4, 9}, ids{1, 8, 9})
	j := job.Job{Head: job.Head{Command: "empty-broker 9", State: job.Running, Leaving: ids{9}}}
	for i := range int32(3) {
		j.Steps = append(j.Steps, job.Step{Topic: "orders", Partition: i, Before: ids{1, 8, 9}, After: ids{1, 8, 4}})
		if p := &d.Topics[0].Partitions[i]; i < 2 {
			p.Adding, p.Removing, p.ISR = ids{4}, ids{9}, p.ISR[:2-i]
		}
	}
	d.Job = &job.Progress{Head: j.Head}
	d.AddSteps(&j)
	d.Topics[0].Throttles, d.Brokers[3].Throttles = map[string]string{job.ReplicasKey: "1:4"}, map[string]string{job.RateKey: "1"}
	before, o := hash(t, d), Options{Empty: ids{8, 9}, Preview: true}

	got, want := propose(t, d, o), propose(t, cluster(ids{1, 8, 4}, ids{1, 8, 9}, ids{1, 8, 9}), o)
	wantText(t, got, `the job "empty-broker 9" has not ended`)
	if !reflect.DeepEqual(got.Steps, want.Steps) || !reflect.DeepEqual(got.Brokers, want.Brokers) || hash(t, d) != before {
		t.Errorf("got %+v, and after the cancellation %+v", got, want)
	}
	d.Topics[0].Throttles[job.ReplicasKey] = "*"
	_, err := Propose(d, o)
	wantError(t, err, false, "--entity-name orders")
}

// A job has replaced replica 1 by 4, and broker 9 is dead. Broker 1 is a spare, whether that job is still open or not.
func TestRepairStartsFromTheReplicasThatExist(t *testing.T) {
	for _, open := range []bool{true, false} {
		d := balancetest.WithRacks(tb, "", "", "", "").Add("orders", 100*gb, 0, ids{3, 9, 4, 1}).Snapshot()
		p := &d.Topics[0].Partitions[0]
		if p.Removing = (ids{1}); open {
			j := job.Job{Head: job.Head{ID: "a", State: job.Running},
				Steps: []job.Step{{Topic: "orders", Before: ids{3, 9, 1}, After: ids{3, 9, 4}}}}
			p.Adding, d.Job = ids{4}, &job.Progress{Head: j.Head}
			d.AddSteps(&j)
		}
		o := Options{Repair: true}
		got, err := Propose(d, o)
		if err != nil || len(got.Steps) != 1 || !slices.Equal(got.Steps[0].After, ids{3, 1, 4}) || got.Bytes+int64(got.Copies) != 0 {
			t.Fatalf("got %+v, %v", got, err)
		}
		plan := got.Plan(d, o, "repair")
		if j, err := plan.Check(d); err != nil || len(j.Steps) != 1 {
			t.Errorf("the job is %+v, %v", j, err)
		}
		if got, err = Propose(d, Options{Empty: ids{1}, Preview: true}); err != nil || len(got.Skipped) != 1 {
			t.Errorf("the broker of the spare counts as empty: %+v, %v", got, err)
		}
	}
}

func TestBalanceLeavesOutThePartitionsOfADeadBroker(t *testing.T) {
	c := balancetest.WithRacks(tb, "", "", "", "").Add("lost", 50*gb, 0, ids{1, 9}, ids{9, 2})
	p := propose(t, c.Add("whole", 50*gb, 0, ids{1, 2}, ids{2, 1}, ids{1, 2}).Snapshot(), Options{})
	wantText(t, p, "lost-0, lost-1 will not change, because broker 9 is offline")
	if p.Copies == 0 || slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Topic == "lost" }) {
		t.Errorf("got %+v", p.Steps)
	}
}
