package check

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
	"baton/zkstore"
)

// store writes the brokers and topics to an embedded ZooKeeper, because a status reads them with the session of Records.
func (r *fakeReader) store(t *testing.T) {
	t.Helper()
	servers := []string{testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})}
	conn, _, err := zk.Connect(servers, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	type object = map[string]any
	put := func(path string, v any) {
		data, _ := json.Marshal(v)
		testcluster.Put(t, conn, path, string(data))
	}
	testcluster.Put(t, conn, "/brokers/ids/9", "no JSON")
	for _, b := range r.brokers {
		put(fmt.Sprint("/brokers/ids/", b.ID), object{"version": 4, "rack": b.Rack, "endpoints": []string{"INTERNAL://h:9"},
			"listener_security_protocol_map": object{"INTERNAL": "PLAINTEXT"}})
	}
	for _, id := range r.batons {
		put(fmt.Sprint("/baton/ids/", id), object{})
	}
	for _, name := range r.doomed {
		put("/admin/delete_topics/"+name, object{})
	}
	for _, topic := range r.topics {
		replicas, adding := map[int32][]int32{}, map[int32][]int32{}
		for _, p := range topic.Partitions {
			if replicas[p.Number] = p.Assignment.Replicas; len(p.Assignment.Adding) > 0 {
				adding[p.Number] = p.Assignment.Adding
			}
		}
		if path := "/brokers/topics/" + topic.Name; topic.Bad != "" {
			testcluster.Put(t, conn, path, topic.Bad)
		} else {
			put(path, object{"version": 2, "partitions": replicas, "adding_replicas": adding})
		}
	}
	for _, s := range r.states {
		put(fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", s.ID.Topic, s.ID.Number), object{"version": 1, "leader": s.State.Leader,
			"leader_epoch": 0, "isr": s.State.ISR, "controller_epoch": s.State.ControllerEpoch})
	}
	if r.records, err = zkstore.Connect(t.Context(), zkstore.Config{Servers: servers}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.records.Close)
}
