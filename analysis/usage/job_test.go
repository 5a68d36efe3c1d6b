package usage

import (
	"fmt"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
)

func TestLoadDuringAJob(t *testing.T) {
	rate, dirs := map[string]string{job.RateKey: "5"}, []snapshot.LogDir{{Path: "/data"}}
	d := &snapshot.Document{Load: &snapshot.Load{},
		Brokers: []snapshot.Broker{{ID: 1, LogDirs: dirs, Throttles: rate}, {ID: 2, LogDirs: dirs, Throttles: rate}}}
	j := &job.Job{Head: job.Head{Command: "balance", State: job.Running}}
	for _, topic := range [][2]string{{"a", "0:2"}, {"b", "0:2,0:1"}} {
		d.Topics = append(d.Topics, snapshot.Topic{Name: topic[0], Throttles: map[string]string{job.ReplicasKey: topic[1]},
			Partitions: []snapshot.Partition{{Replicas: []int32{1}, Leader: 1, Sizes: []int64{100}, RecentBytesIn: 3}}})
		j.Steps = append(j.Steps, job.Step{Topic: topic[0], Before: []int32{1}, After: []int32{2}})
	}
	d.AddSteps(j)
	d.Job = d.ProgressOf(j, true)
	r, err := Summarize(d, 0)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(*r.Brokers[0].AfterJob, *r.Brokers[1].AfterJob, r.JobThrottles, r.Uneven)
	for _, x := range r.Throttles {
		got += fmt.Sprint(" ", x.Name, "=", x.Job)
	}
	if want := "{0 0 0 0} {200 6 2 2} 2 1=false 2=true a=true b=false"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
