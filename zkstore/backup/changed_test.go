package backup_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"baton/zkstore/backup"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

func TestChangedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).shop()
		for i := range backup.BackupPortion + 10 {
			write(t, s, fmt.Sprintf("/config/users/u%d/clients/c", i), "quota")
		}
		for path, want := range map[string]bool{
			"/brokers/topics/orders": true, "/brokers/topics/new": true, "/config/topics/orders": true, "/config/users/ann": true,
			"/config/users/u99/clients/c": true, "/config/brokers/<default>": true, "/kafka-acl/Topic/orders": true,
			"/kafka-acl-extended/prefixed/Topic/o": true, "/delegation_token/tokens/t": true,
			"/brokers/topics/orders/partitions/7/state": true,

			ordersState: false, "/consumers/g/offsets": false, "/config/changes/config_change_1": false, "/hbase": false,
		} {
			before := backupOf(t, s).BackupHead
			write(t, s, path, onBroker1)
			if changed, _, err := s.Saver.ChangedSince(t.Context(), before, func() {}); changed != want || err != nil {
				t.Errorf("after a write to %s: %t, %v", path, changed, err)
			}
		}
	})
}

func TestTopicsDeletedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).connect(true)
		write(t, s, "/brokers/topics/a", onBroker1)
		write(t, s, "/brokers/topics/b", onBroker1)
		before := markOf(t, s)
		erase(t, s, "/brokers/topics/a")
		write(t, s, "/brokers/topics/a", onBroker1)
		if n := markOf(t, s).TopicsDeletedSince(before); n != 1 {
			t.Errorf("a topic was created again, and %d count as deleted", n)
		}
		for _, path := range []string{"/brokers/topics/a", "/brokers/topics/b", znode.PathTopics} {
			erase(t, s, path)
		}
		write(t, s, "/brokers/topics/c", onBroker1)
		if n := markOf(t, s).TopicsDeletedSince(before); n != 2 {
			t.Errorf("%s was created again, and %d topics count as deleted", znode.PathTopics, n)
		}
	})
}

func TestANewACLOfZooKeeperIsAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).shop()
		acl := append(zk.WorldACL(zk.PermAll), zk.ACL{Perms: zk.PermRead, Scheme: "ip", ID: "10.0.0.1"})
		differs := func(b backup.BackupHead) (bool, error) {
			changed, acls, err := s.Saver.ChangedSince(t.Context(), b, func() {})
			return changed || acls != b.ACLChanges.Watched, err
		}
		for _, path := range []string{"/", "/brokers", znode.PathTopics, "/brokers/topics/orders", "/config/topics/orders",
			znode.PathControllerEpoch} {
			before := backupOf(t, s).BackupHead
			if changed, err := differs(before); changed || err != nil {
				t.Errorf("before the ACL of %s is set: %t, %v", path, changed, err)
			}
			if _, err := s.conn.SetACL(s.tree.Abs(path), acl, -1); err != nil {
				t.Fatal(err)
			}
			if changed, err := differs(before); !changed || err != nil {
				t.Errorf("after the ACL of %s was set: %t, %v", path, changed, err)
			}
		}
	})
}
