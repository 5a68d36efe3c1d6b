package zkstore

import (
	"errors"
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/zkstore/znode"
)

func TestEndCancelledJob(t *testing.T) {
	a, b := pair(t)
	write(t, b, znode.PathTopics+"/orders", `{"version":2,"partitions":{"0":[3,2],"1":[3,2,1],"2":[1,2]},`+
		`"adding_replicas":{"1":[3]},"removing_replicas":{"1":[1]}}`)
	write(t, b, "/config/topics/orders", `{"version":1,"config":{"`+job.ReplicasKey+`":"1:3,7:9"}}`)
	write(t, b, "/config/brokers/3", `{"version":1,"config":{"`+job.RateKey+`":"1000"}}`)
	j := jobOf("a", 4)
	j.Leaving = []int32{1}
	for i := range j.Steps {
		j.Steps[i].Created = 0
	}
	startJob(t, a, j)
	if _, err := a.Jobs.EndCancelledJob(t.Context(), "a"); !errors.Is(err, ErrChanged) {
		t.Errorf("a job that is running: %v", err)
	}
	if _, err := a.Jobs.ChangeJob(t.Context(), func(h *job.Head) error { h.Cancel(job.Change{}); return nil }); err != nil {
		t.Fatal(err)
	}
	fence := claim(t, b, 2000001)
	if _, err := a.Jobs.EndCancelledJob(t.Context(), "a"); !errors.Is(err, ErrBatonActive) {
		t.Errorf("beside an active Baton: %v", err)
	}
	if err := b.Role.Release(t.Context(), fence); err != nil {
		t.Fatal(err)
	}
	ended, err := a.Jobs.EndCancelledJob(t.Context(), "a")
	if err != nil || ended.Throttles != 2 || ended.Running != 1 {
		t.Fatalf("got %+v, %v", ended, err)
	}
	h, err := b.Jobs.ReadJobHead(t.Context())
	if err != nil || h.State != job.Ended || h.Leaving != nil || !h.Result.Cancelled || h.Result.Done != 1 || h.Result.Skipped != 1 {
		t.Errorf("got %+v, %v", h, err)
	}
	topic, _ := b.get(t.Context(), "/config/topics/orders")
	broker, _ := b.get(t.Context(), "/config/brokers/3")
	if !strings.Contains(string(topic.data), `"7:9"`) || strings.Contains(string(broker.data), job.RateKey) {
		t.Errorf("the configurations are %s and %s", topic.data, broker.data)
	}
}
