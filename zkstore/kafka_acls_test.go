package zkstore

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/e2e/kafka"
	"baton/zkstore/internal/access"
	"baton/zkstore/znode"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestACLsAreThoseOfKafka compares the ACLs of what Baton and a broker create in a ZooKeeper that requires a login. Then the broker becomes the
// controller again, and deletes a topic that Baton has created.
func TestACLsAreThoseOfKafka(t *testing.T) {
	kafka.RequireJava(t)
	c := kafka.Start(t, kafka.Options{Brokers: 1, ZooKeeperLogin: true})
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(c.CreateTopic(ctx, "theirs", 1, 1, "retention.ms", "1000000"))
	alter := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	user := kmsg.NewAlterUserSCRAMCredentialsRequestUpsertion()
	user.Name, user.Mechanism, user.Iterations, user.Salt, user.SaltedPassword = "theirs", 1, 4096, []byte("salt"), []byte("password")
	alter.Upsertions = append(alter.Upsertions, user)
	resp, err := kafka.Ask(ctx, c.Seeds()[0], alter)
	check(err)
	check(kerr.ErrorForCode(resp.(*kmsg.AlterUserSCRAMCredentialsResponse).Results[0].ErrorCode))

	cfg := Config{Servers: c.ZooKeeper.Addrs(), Chroot: c.Chroot(), SessionTimeout: 10 * time.Second, ProtectACLs: true,
		Login: &Login{User: kafka.ZooKeeperUser, Password: kafka.ZooKeeperPassword}}
	s := open(t, cfg)
	fence := claim(t, s, 2000001)
	st := s.Store(fence)
	defer st.unsubscribe()
	for _, w := range []api.WriteBody{
		api.CreateTopic{Name: "ours", Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}},
			Configs: []api.TopicConfig{{Name: "retention.ms", Value: new("1000000")}}},
		api.CreateState{ID: partition.ID{Topic: "ours"}, State: stateOf(1, 0, 1)},
		api.AlterUser{User: "ours", Set: map[string]string{"SCRAM-SHA-256": "x"}},
	} {
		if got, err := commitAll(t, st, w); err != nil || got[0].Outcome != api.Applied {
			t.Fatalf("%T: %+v, %v", w, got[0], err)
		}
	}
	acls := func(name string) (out []string) {
		for _, path := range []string{znode.TopicPath(name), znode.PartitionsPath(name), znode.PartitionPath(partition.ID{Topic: name}),
			znode.StatePath(partition.ID{Topic: name}),
			znode.TopicConfigPath(name), znode.PathUserConfigs + "/" + name} {
			acl, err := s.conn.ReadACL(ctx, path)
			check(err)
			out = append(out, strings.ReplaceAll(path, name, "x")+" "+access.FormatACL(acl))
		}
		return out
	}
	if theirs, ours := acls("theirs"), acls("ours"); !slices.Equal(theirs, ours) {
		t.Errorf("Kafka:\n%s\nBaton:\n%s", strings.Join(theirs, "\n"), strings.Join(ours, "\n"))
	} else {
		t.Logf("both:\n%s", strings.Join(ours, "\n"))
	}

	check(s.Role.Release(ctx, fence))
	s.Close()
	_, err = c.WaitController(ctx, nil)
	check(err)
	remove := kmsg.NewPtrDeleteTopicsRequest()
	remove.TopicNames, remove.TimeoutMillis, remove.Version = []string{"ours"}, 30_000, 3
	for {
		resp, err := kafka.Ask(ctx, c.Seeds()[0], remove)
		check(err)
		err = kerr.ErrorForCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
		if err == nil {
			break
		}
		t.Log(err) // the broker may not have loaded the topics yet
		time.Sleep(200 * time.Millisecond)
		check(ctx.Err())
	}
	check(c.CreateTopic(ctx, "later", 1, 1))
}
