package check

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/isr"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// failingReader fails one of the reads.
type failingReader struct {
	fakeReader
	fails string
}

func (r *failingReader) errorOf(what string) error {
	if r.fails == what {
		return errors.New("denied")
	}
	return nil
}

func (r *failingReader) ClusterID(context.Context) (string, error) {
	return "abc", r.errorOf("/cluster/id")
}
func (r *failingReader) Batons(context.Context) ([]int32, error) {
	return r.batons, r.errorOf("/baton/ids")
}

func (r *failingReader) ReadRole(context.Context) (znode.RoleView, error) {
	return r.role, r.errorOf("/controller")
}

func (r *failingReader) Deletions(context.Context) ([]string, error) {
	return r.doomed, r.errorOf("/admin/delete_topics")
}

func (r *failingReader) Brokers(context.Context) ([]cluster.Broker, []api.Bad, error) {
	return r.brokers, nil, r.errorOf("/brokers/ids")
}

func (r *failingReader) Topics(context.Context) ([]api.TopicRead, []api.StateRead, error) {
	return r.topics, r.states, r.errorOf("/brokers/topics")
}

func (r *failingReader) Migration(context.Context) (zkstore.MigrationFacts, error) {
	return zkstore.MigrationFacts{}, r.errorOf("/migration")
}

func (r *failingReader) ConsumerQuota(context.Context, string, string) (zkstore.ConsumerQuota, error) {
	return zkstore.ConsumerQuota{Path: "/config/clients/<default>"}, r.errorOf("quota")
}

// troubled is a cluster in which broker 2 is offline, one topic is being deleted, and another one is being reassigned.
func troubled() *failingReader {
	r := &failingReader{fakeReader: fakeReader{
		role:    znode.RoleView{Controller: &znode.Registration{BrokerID: 1, KRaftEpoch: -1, Owner: 7}, Epoch: 9},
		batons:  []int32{2000002},
		doomed:  []string{"old"},
		brokers: []cluster.Broker{{ID: 1}},
		topics: []api.TopicRead{
			{Name: "bad", Bad: "no JSON"}, topicRead("old", []int32{2}), topicRead("b", []int32{1, 2000002}, []int32{2}), topicRead("a", []int32{2}),
		},
		states: []api.StateRead{
			stateRead("old", 0, isr.NoLeader, 2), stateRead("b", 0, 1, 1, 2000002), stateRead("b", 1, isr.NoLeader, 2), stateRead("a", 0, isr.NoLeader, 2),
		},
	}}
	r.topics[2].Partitions[0].Assignment.Adding = []int32{2000002}
	r.states[1].State.ControllerEpoch, r.states[2].State.ControllerEpoch = 8, 3
	return r
}

// gatherFrom gathers the facts for check --leave. The ZooKeeper server and the brokers have no address that is dialled.
func gatherFrom(t *testing.T, r Reader) *Facts {
	c := parse(t)
	c.ZooKeeperServers = nil
	return Prober{}.GatherLeave(t.Context(), c, func(context.Context, *config.Config) (Reader, error) { return r, nil })
}

func TestFactsFromZooKeeper(t *testing.T) {
	f := gatherFrom(t, troubled())
	if f.Session.Timeout != 6*time.Second || f.Role.Epoch != 9 || !slices.Equal(f.Batons, []int32{2000002}) || f.ConsumerQuota.Path == "" {
		t.Errorf("%+v", f)
	}
	topics := f.Topics
	if !slices.Equal(topics.Names, []string{"a", "b", "bad", "old"}) || !slices.Equal(topics.Deleting, []string{"old"}) || topics.Leaderless != 3 {
		t.Errorf("%+v", topics)
	}
	if topics.HighestEpoch != 8 || !maps.Equal(topics.InSync, map[int32]string{2000002: "b-0"}) {
		t.Errorf("%+v", topics)
	}
	if len(f.Offline.Partitions) != 2 || len(f.Offline.Brokers) != 1 {
		t.Errorf("offline: %+v", f.Offline)
	}
	if l := f.Leave; !slices.Equal(l.WithoutID, []string{"a", "b", "old"}) || !slices.Equal(l.Leaderless, []string{"a-0", "b-1", "old-0"}) {
		t.Errorf("obstacles of a migration: %+v", l)
	}
}

// A read that fails is named, because the checks would otherwise pass on facts that are missing.
func TestEachFailedReadIsReported(t *testing.T) {
	for _, what := range []string{"/cluster/id", "/controller", "/baton/ids", "/brokers/ids", "/brokers/topics", "/admin/delete_topics", "/migration"} {
		r := troubled()
		r.fails = what
		if f := gatherFrom(t, r); !slices.Equal(f.ReadErrs, []string{what + ": denied"}) {
			t.Errorf("%s fails: %q", what, f.ReadErrs)
		}
	}
	r := troubled()
	r.fails = "quota"
	if f := gatherFrom(t, r); f.ConsumerQuota.Err != "denied" || len(f.ReadErrs) > 0 {
		t.Errorf("an unknown quota is only a warning: %+v, %q", f.ConsumerQuota, f.ReadErrs)
	}
}

func TestKRaftControllersThatWriteNothing(t *testing.T) {
	r := troubled()
	r.role.Controller.KRaftEpoch, r.role.KRaft = 3, &znode.Migration{ControllerID: 1, ControllerEpoch: 3, Offset: 9}
	synctest.Test(t, func(t *testing.T) {
		f := &Facts{Config: parse(t), Leave: &LeaveFacts{}}
		if f.read(t.Context(), r); !f.Leave.Still || f.Role.Phase() != znode.Migrated {
			t.Errorf("phase %v, %+v", f.Role.Phase(), f.Leave)
		}
	})
}

// Without a running Baton, the status has what ZooKeeper shows.
func TestStatusFromZooKeeper(t *testing.T) {
	r, c := troubled(), parse(t, "leader.log.sample.interval.ms=0")
	r.store(t)
	c.ZooKeeperServers = nil
	st, err := (Prober{}).ReadStatus(t.Context(), c, r)
	if err != nil {
		t.Fatal(err)
	}
	if !st.ZooKeeper.Connected || st.ZooKeeper.Server != "zk1:2181" || len(st.OfflineBrokers) != 1 || len(st.OfflinePartitions) != 2 {
		t.Errorf("%+v", st)
	}
	if strings.Join(st.InProgress, "; ") != "old: marked for deletion; 1 partition being reassigned" {
		t.Errorf("work in progress: %q", st.InProgress)
	}
	if v := st.Verdict; v.Control.Active != "broker 1" || v.Control.Held || v.Kinds["invalid-znodes"] == "" || !v.Controller.Watching {
		t.Errorf("under a broker: %+v, %+v", v, v.Control)
	}

	two := znode.BatonInfo{Name: "two"}
	r.role.Controller, r.role.Hold = &znode.Registration{BrokerID: 2000002, KRaftEpoch: -1, Baton: &two}, &znode.Hold{}
	r.role.Members = []znode.Member{{ID: 2000002, BatonInfo: two}, {ID: 2000003}}
	if st, err = (Prober{}).ReadStatus(t.Context(), c, r); err != nil {
		t.Fatal(err)
	}
	if v := st.Verdict.Control; v.Active != "two" || !v.Held || len(v.Batons) != 2 || !v.Batons[0].Active || v.Batons[1].Active {
		t.Errorf("under a Baton: %+v", v)
	}
	r.role.Controller = nil
	if st, err = (Prober{}).ReadStatus(t.Context(), c, r); err != nil || st.Verdict.Kinds["no-controller"] == "" {
		t.Errorf("without a controller: %+v, %v", st.Verdict, err)
	}
}
