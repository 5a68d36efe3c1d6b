package term

import (
	"os"
	"testing"
	"time"

	"baton/kafka/leaderends"
	"baton/node/internal/process/processtest"
)

func TestSampleFileCountsOnlyForItsCluster(t *testing.T) {
	p := processtest.New(t, "journal.dir="+t.TempDir())
	load := func(cluster string) []leaderends.StoredTopic {
		f := SampleFile{Env: p.Env, Book: leaderends.NewBook(), ClusterID: func() string { return cluster }}
		f.Load()
		return f.Book.Export()
	}
	path := SampleFile{Env: p.Env}.path()
	content := `{"cluster":"A","saved":"` + time.Now().Format(time.RFC3339) +
		`","topics":[{"topic":"t","czxid":7,"partitions":[{"n":2,"hw":40,"in":3,"ne":2,"no":10,"l":1,"le":3,"v":5}]}]}`
	if err := samplesFormat.Write(path, []byte(content)); err != nil {
		t.Fatal(err)
	}
	want := leaderends.StoredTopic{Name: "t", Created: 7, Partitions: []leaderends.StoredPartition{
		{Number: 2, End: 40, Epoch: 3, NewestEpoch: 2, NewestOffset: 10, Leader: 1, LeaderEpoch: 3, Version: 5}}}
	if got := load("A"); len(got) != 1 || !sameSamples(got[0], want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := load("B"); len(got) > 0 {
		t.Errorf("another cluster gets %+v", got)
	}
	if err := os.Truncate(path, 100); err != nil {
		t.Fatal(err)
	}
	if got := load("A"); len(got) > 0 {
		t.Errorf("a truncated file gives %+v", got)
	}
}
