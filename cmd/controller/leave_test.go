package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/admin/check"
	"baton/testbed/kit/testcluster"
)

// leaving is a cluster in an embedded ZooKeeper, with one simulated broker, that is ready for a migration to KRaft.
type leaving struct {
	*pageSite
	address string
	conn    *zk.Conn
}

func newLeaving(t *testing.T, settings map[string]string, id int32) *leaving {
	t.Helper()
	s := &leaving{pageSite: &pageSite{T: t}}
	s.address = s.zooKeeper()
	conn, _, err := zk.Connect([]string{s.address}, 10*time.Second, zk.WithLogInfo(false))
	s.must(err)
	t.Cleanup(conn.Close)
	s.conn = conn
	for _, path := range []string{"/cluster", "/brokers", "/brokers/ids", "/brokers/topics", "/brokers/topics/orders/partitions/0", "/admin", "/admin/delete_topics",
		"/config", "/config/users", "/config/clients", "/config/ips", "/config/brokers", "/baton", "/baton/ids"} {
		s.put(path, "")
	}
	s.put("/cluster/id", `{"version":"1","id":"abc"}`)
	s.put("/controller_epoch", "5")
	s.put("/controller", fmt.Sprintf(`{"version":2,"brokerid":%d,"timestamp":"1","kraftControllerEpoch":-1}`, id))
	s.put("/brokers/topics/orders", fmt.Sprintf(`{"version":3,"topic_id":"AAAAAAAAAAAAAAAAAAAAAg","partitions":{"0":[%d]},"adding_replicas":{},"removing_replicas":{}}`, id))
	s.put("/brokers/topics/orders/partitions/0/state", fmt.Sprintf(`{"controller_epoch":5,"leader":%d,"version":1,"leader_epoch":0,"isr":[%d]}`, id, id))
	o := testcluster.Options(id, s.address, 0)
	o.Configs = settings
	testcluster.StartBroker(t, o)
	return s
}

// put creates a znode with its parents, or sets its content.
func (s *leaving) put(path, data string) { testcluster.Put(s.T, s.conn, path, data) }

// failures runs `check --leave` and returns what it reports as blocking.
func (s *leaving) failures() (out []string) {
	s.Helper()
	r := command(s.T, func(a *app) { a.connect = realConnect }, "check", "--leave", "-o", "json",
		"--config", configFile(s.T, "zookeeper.connect="+s.address))
	var report check.Report
	if err := json.Unmarshal([]byte(r.out), &report); err != nil {
		s.Fatalf("%v:\n%s%s", err, r.out, r.errs)
	}
	for _, f := range report.Findings {
		if f.Level == check.Fail {
			out = append(out, f.Item+": "+f.Detail)
		}
	}
	if want := map[bool]int{true: 3}[len(out) > 0]; r.code != want {
		s.Errorf("exit code %d with %d failures", r.code, len(out))
	}
	return out
}

// Each obstacle is reported while it exists, and not before or after.
func TestCheckLeave(t *testing.T) {
	t.Parallel()
	s := newLeaving(t, nil, 1)
	if got := s.failures(); len(got) > 0 {
		t.Fatalf("a cluster that is ready: %q", got)
	}
	const topic, state = "/brokers/topics/orders", "/brokers/topics/orders/partitions/0/state"
	for _, c := range []struct{ name, path, data, want string }{
		{"empty /migration", "/migration", "", "migration: /migration exists, but is empty"},
		{"left-over /migration", "/migration", `{"version":0,"kraft_metadata_offset":334,"kraft_controller_id":3000,"kraft_metadata_epoch":5,"kraft_controller_epoch":5}`,
			"migration: rolled back, but /migration still exists (KRaft controller 3000, epoch 5, offset 334)"},
		{"higher epoch in a state", state, `{"controller_epoch":9,"leader":1,"version":1,"leader_epoch":0,"isr":[1]}`, "/controller: the active controller is broker 1; controller epoch 5, but"},
		{"active Baton", "/controller", `{"version":2,"brokerid":2000001,"timestamp":"1","kraftControllerEpoch":-1,"baton":{"name":"one","version":"1"}}`,
			"Batons: Baton 2000001 (one) is the active controller"},
		{"no hold", "/baton/ids/2000001", "", "Batons: /baton/hold is not set"},
		{"offline broker with replicas", topic, `{"version":3,"topic_id":"AAAAAAAAAAAAAAAAAAAAAg","partitions":{"0":[1,4]},"adding_replicas":{},"removing_replicas":{}}`,
			"broker 4: is not registered, but has replicas of 1 partition (orders)"},
		{"topic without id", topic, `{"version":2,"partitions":{"0":[1]},"adding_replicas":{},"removing_replicas":{}}`, "topics: 1 have no topic id"},
		{"reassignment request", "/admin/reassign_partitions", `{"version":1,"partitions":[]}`, "operations: /admin/reassign_partitions has a request"},
		{"election request", "/admin/preferred_replica_election", `{"version":1,"partitions":[]}`, "operations: /admin/preferred_replica_election has a request"},
		{"user's quota", "/config/users/ann", `{"version":1,"config":{"producer_byte_rate":"much"}}`, "/config/users/ann: expected producer_byte_rate to be a number"},
		{"quota of a user's client", "/config/users/ann/clients/app", `{"version":1,"config":{"request_percentage":""}}`, "/config/users/ann/clients/app: expected request_percentage"},
		{"address's quota", "/config/ips/10.0.0.1", `{"version":1,"config":{"connection_creation_rate":"x"}}`, "/config/ips/10.0.0.1: expected connection_creation_rate"},
	} {
		before, _, err := s.conn.Get(c.path)
		s.put(c.path, c.data)
		if got := s.failures(); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if err == nil {
			s.put(c.path, string(before))
		} else {
			s.must(s.conn.Delete(c.path, -1))
		}
	}
	if got := s.failures(); len(got) > 0 {
		t.Errorf("after all obstacles were removed: %q", got)
	}
}

// Obstacles in brokers' settings.
func TestCheckLeaveSettings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		id   int32
		set  map[string]string
		want string
	}{
		{1, map[string]string{"inter.broker.protocol.version": "3.6-IV2"}, "broker 1: inter.broker.protocol.version is 3.6-IV2"},
		{1003, map[string]string{"broker.id.generation.enable": "true", "reserved.broker.max.id": "1000"}, "broker 1003: its id was generated"},
		{1, map[string]string{"controller.quorum.voters": "3000@a:9093,1@b:9093"}, "broker 1: controller.quorum.voters names 1@b:9093"},
	} {
		if got := newLeaving(t, c.set, c.id).failures(); len(got) != 1 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("%v: %q, want %q", c.set, got, c.want)
		}
	}
}

func TestFinishRollback(t *testing.T) {
	t.Parallel()
	s := newLeaving(t, nil, 1)
	run := func(args ...string) result {
		return command(t, func(a *app) { a.connect = realConnect }, append([]string{"finish-rollback", "--yes", "--config", configFile(t, "zookeeper.connect="+s.address)}, args...)...)
	}
	run().want(t, 0, "Nothing to do")

	s.put("/migration", `{"version":0,"kraft_metadata_offset":334,"kraft_controller_id":3000,"kraft_metadata_epoch":7,"kraft_controller_epoch":7}`)
	s.put("/controller", `{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":7}`)
	s.put("/brokers/topics/orders", `{"version":3,"topic_id":"AAAAAAAAAAAAAAAAAAAAAg","partitions":{"0":[1,4]},"adding_replicas":{},"removing_replicas":{}}`)
	s.put("/brokers/topics/orders/partitions/0/state", `{"controller_epoch":9,"leader":1,"version":1,"leader_epoch":0,"isr":[1]}`)
	run().want(t, 3, "brokers 4 have replicas, but are not registered in ZooKeeper", "--offline 4")

	ctx, stop := t.Context(), make(chan struct{})
	go func() { // a broker takes the role as soon as /controller is gone
		defer close(stop)
		for ctx.Err() == nil {
			if _, err := s.conn.Create("/controller", []byte(`{"version":2,"brokerid":1,"timestamp":"1","kraftControllerEpoch":-1}`), zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err == nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	run("--offline", "4").want(t, 0, "Cluster: abc (ZooKeeper "+s.address+")\nPlan", "raise /controller_epoch from 5 to 9",
		"delete /migration (KRaft controller 3000, epoch 7", "and 1 is the active controller with controller epoch 9")
	<-stop
	if data, _, err := s.conn.Get("/controller_epoch"); string(data) != "9" || err != nil {
		t.Errorf("/controller_epoch %s, %v", data, err)
	}
	if ok, _, err := s.conn.Exists("/migration"); ok || err != nil {
		t.Errorf("/migration exists: %v, %v", ok, err)
	}
}
