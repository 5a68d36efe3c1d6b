package balance

import (
	"reflect"
	"testing"

	"baton/internal/model/job"
	"baton/internal/testkit/balancetest"
	"baton/snapshot"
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
