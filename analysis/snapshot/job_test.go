package snapshot

import (
	"bytes"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"baton/cluster/job"
)

// moving has a job with a step in each state, and reassignments of another tool.
func moving() (*Document, *job.Job) {
	at := func(n int32, replicas ...int32) Partition {
		return Partition{Number: n, Replicas: replicas, Leader: replicas[0], ISR: replicas[:1]}
	}
	copying := func(n, to int32, sizes ...int64) Partition {
		return Partition{Number: n, Replicas: []int32{to, 1}, Adding: []int32{to}, Removing: []int32{1}, Leader: 1, ISR: []int32{1},
			Sizes: sizes}
	}
	d := &Document{Format: Format, Version: Version, Brokers: []Broker{{ID: 1}, {ID: 2}, {ID: 3}}, Topics: []Topic{
		{Name: "a", Created: 7, Partitions: []Partition{at(0, 2), copying(1, 2, 40, 110), at(2, 1),
			copying(3, 3, 30, 90), copying(4, 9, -1, 10)}},
		{Name: "recreated", Created: 9, Partitions: []Partition{copying(0, 2)}},
	}}
	j := &job.Job{Head: job.Head{ID: "1", State: job.Running, Steps: 6}}
	step := func(topic string, n int32) {
		j.Steps = append(j.Steps, job.Step{Topic: topic, Created: 7, Partition: n, Before: []int32{1}, After: []int32{2}, Size: 100})
	}
	for n := range int32(4) {
		step("a", n)
	}
	step("recreated", 0)
	step("deleted", 0)
	d.AddSteps(j)
	d.Job = d.ProgressOf(j, false)
	return d, j
}

func TestProgressWithoutABaton(t *testing.T) {
	d, j := moving()
	p := d.Job
	const want = "1 1 1 3 140 300 [{a 1 1 2 100 40 false }] no-baton"
	if got := fmt.Sprint(p.Done, p.Running, p.Waiting, p.Skipped, p.CopiedBytes, p.Bytes, p.Copies, " ", p.Waits[0].Kind); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if text := d.ProgressOf(j, false).Waits[0].Text; !strings.Contains(text, "`baton takeover`") {
		t.Errorf("the wait does not name the command: %q", text)
	}
	if waits := d.ProgressOf(j, true).Waits; waits != nil {
		t.Errorf("waits under a Baton: %v", waits)
	}
	if s := d.Topics[1].Partitions[0].Step; s != nil {
		t.Errorf("a recreated topic has the step %v", s)
	}
}

func TestCopiesNeedNoAttention(t *testing.T) {
	d, _ := moving()
	if got := d.Counts(); got != (Counts{}) {
		t.Errorf("got %+v", got)
	}
	p := &d.Topics[0].Partitions[1]
	if p.ISR = []int32{1, 2}; d.Counts().NotPreferred != 1 {
		t.Error("a preferred leader that is in sync and does not lead is not counted")
	}
}

func TestReassignmentsOfOtherTools(t *testing.T) {
	d, _ := moving()
	want := []Reassignment{
		{Topic: "a", Partitions: 2, Adding: 2, Bytes: 100, CopiedBytes: 30, Offline: []int32{9}, CatchingUp: []int32{3}},
		{Topic: "recreated", Partitions: 1, Adding: 1, CatchingUp: []int32{2}},
	}
	if got := d.Reassignments(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v", got)
	}
}

func TestSavedSnapshotHasTheJob(t *testing.T) {
	d, _ := moving()
	var text bytes.Buffer
	if err := d.Encode(&text); err != nil {
		t.Fatal(err)
	}
	if got, err := Decode(&text); err != nil || !reflect.DeepEqual(got.Job, d.Job) || !reflect.DeepEqual(got.Topics, d.Topics) {
		t.Errorf("got %+v, %v", got, err)
	}
}
