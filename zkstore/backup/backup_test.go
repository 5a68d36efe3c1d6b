package backup_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/backup"
	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// site is the address of a ZooKeeper whose files a test replaces. It needs fake time.
type site struct {
	t      *testing.T
	file   string
	server atomic.Pointer[simzk.Server]

	maxBuffer int // jute.maxbuffer from the next restart on
}

func newSite(t *testing.T) *site {
	z := &site{t: t, file: filepath.Join(t.TempDir(), "snapshot")}
	z.restart(nil, 0)
	t.Cleanup(func() {
		z.server.Load().Close()
		time.Sleep(time.Minute) // the clients' goroutines end
	})
	return z
}

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (z *site) files() []byte {
	succeed(z.t, z.server.Load().Snapshot())
	files, err := os.ReadFile(z.file)
	succeed(z.t, err)
	return files
}

// restart starts the server with other files, or without any. Before clients reach it, it makes some transactions, as an election of an
// ensemble raises the zxid.
func (z *site) restart(files []byte, transactions int) {
	if old := z.server.Load(); old != nil {
		old.Close()
	}
	if os.Remove(z.file); files != nil {
		succeed(z.t, os.WriteFile(z.file, files, 0o600))
	}
	srv, err := simzk.New(simzk.Options{SnapshotFile: z.file, MaxBuffer: z.maxBuffer, Users: map[string]string{"kafka": "secret"}})
	succeed(z.t, err)
	early := &site{t: z.t}
	early.server.Store(srv)
	if transactions > 0 {
		s := early.connect(true)
		for range transactions {
			write(z.t, s, "/other", "x")
		}
	}
	z.server.Store(srv)
}

func (z *site) connect(login bool) *session {
	cfg := zkstore.Config{Servers: []string{"zk:2181"}, Chroot: "/kafka", Dialer: func(string, string, time.Duration) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go z.server.Load().ServeConn(theirs)
		return ours, nil
	}}
	if login {
		cfg.Login, cfg.ProtectACLs = &zkstore.Login{User: "kafka", Password: "secret"}, true
	}
	s, err := connect(z.t.Context(), cfg)
	succeed(z.t, err)
	z.t.Cleanup(s.Close)
	return s
}

const (
	ordersState = "/brokers/topics/orders/partitions/0/state"
	onBroker1   = `{"version":2,"partitions":{"0":[1]}}`
)

var (
	keptZnodes = map[string]string{znode.PathClusterID: `{"version":"1","id":"shop"}`, "/brokers/topics/orders": onBroker1,
		ordersState:             "state",
		"/config/topics/orders": "compact", "/config/users/ann": "a key", "/config/users/ann/clients/c": "quota", znode.PathFeature: "f",
		"/kafka-acl/Topic/orders": "acl", "/kafka-acl-extended/prefixed/Topic/o": "acl", "/delegation_token/tokens/t": "token",
		"/consumers/g/offsets": "7", znode.PathBrokerSequence: "", znode.PathTakeover: "{}"}
	droppedZnodes = []string{"/admin/delete_topics/orders", znode.PathReassign, znode.PathPreferred, znode.PathJob, znode.PathBrokers,
		"/baton/forgotten/3",
		"/baton/removed/old", "/config/changes/config_change_1", "/isr_change_notification/n", "/hbase"}
)

// shop returns a session with a cluster that has a znode of each kind.
func (z *site) shop() *session {
	s := z.connect(true)
	for path, data := range keptZnodes {
		write(z.t, s, path, data)
	}
	for _, path := range droppedZnodes {
		write(z.t, s, path, "x")
	}
	write(z.t, s, "/brokers/topics/moving",
		`{"version":2,"partitions":{"0":[2,1]},"adding_replicas":{"0":[2]},"removing_replicas":{"0":[1]}}`)
	write(z.t, s, znode.PathControllerEpoch, "7")
	write(z.t, s, znode.PathProducerIDs, string(znode.EncodeBlock(1, 5000)))
	succeed(z.t, s.tree.CreateEphemeral(z.t.Context(), "/consumers/g/owner", nil))
	return s
}

func backupOf(t *testing.T, s *session) *backup.Backup {
	t.Helper()
	b, err := s.Saver.Backup(t.Context(), nil)
	succeed(t, err)
	return b
}

func markOf(t *testing.T, s *session) backup.Mark {
	t.Helper()
	m, err := s.Marks.ReadMark(t.Context())
	succeed(t, err)
	return m
}

func checkRestored(t *testing.T, s *session, b *backup.Backup) {
	t.Helper()
	after := backupOf(t, s)
	for path, data := range keptZnodes {
		if z := after.Find(path); z.Path == "" || string(z.Data) != data {
			t.Errorf("%s has %q, want %q", path, z.Data, data)
		}
	}
	for _, z := range b.Saved() {
		if acl, err := s.conn.ReadACL(t.Context(), z.Path); err != nil || !access.SameACL(acl, b.ACLs[z.ACL]) {
			t.Errorf("%s has the ACL %v, %v, want %v", z.Path, acl, err, b.ACLs[z.ACL])
		}
	}
	for _, path := range append([]string{"/consumers/g/owner"}, droppedZnodes...) {
		if exists, _ := s.conn.Has(t.Context(), path); exists {
			t.Errorf("%s has returned", path)
		}
	}
	if moving := after.Find("/brokers/topics/moving").Data; after.Moving != 0 || !bytes.Contains(moving, []byte("[2,1]")) {
		t.Errorf("the reassignment has become %s", moving)
	}
	if m := after.Mark; m.Epoch <= 1000 || m.NextProducerID < 1e9 || m.Znodes[znode.PathBrokerSequence].Version < 100 {
		t.Errorf("the counters have not jumped: %+v", m)
	}
	if r, err := s.Restores.ReadRestored(t.Context()); r == nil || !r.Saved.Equal(b.Mark.Seen) {
		t.Errorf("the marker is %+v, %v", r, err)
	}
}

func TestBackupAndRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z, file := newSite(t), filepath.Join(t.TempDir(), "copy")
		succeed(t, backupOf(t, z.shop()).WriteFile(file))
		b, err := backup.Read(file)
		succeed(t, err)
		if got := []int{b.Mark.Topics, b.Partitions, b.Moving, b.Deleting, b.Users(), b.Resources()}; fmt.Sprint(got) != "[2 2 1 1 1 2]" {
			t.Errorf("the backup counts %v", got)
		}
		if acl := b.ACLs[b.Find("/config/users/ann").ACL]; access.FormatACL(acl) != "sasl:kafka:cdrwa" {
			t.Errorf("a user has the ACL %v", acl)
		}
		var before backup.Mark
		for range 2 { // the cluster runs on the backup for an hour, and needs it again
			z.restart(nil, 0)
			s := z.connect(true)
			if _, err := s.Saver.Backup(t.Context(), nil); !errors.Is(err, backup.ErrNothingToSave) {
				t.Errorf("a backup of an empty tree: %v", err)
			}
			starting := z.connect(false) // a broker invents an id, and exits
			write(t, starting, znode.PathClusterID, `{"id":"invented"}`)
			write(t, starting, znode.PathUserConfigs, "")
			succeed(t, s.Restores.Restore(t.Context(), b, nil))
			checkRestored(t, s, b)
			m := markOf(t, s)
			if m.NextProducerID < before.NextProducerID+1e9 || m.Epoch < before.Epoch+1000 {
				t.Errorf("after %+v, the counters are %+v", before, m)
			}
			before = m
			time.Sleep(time.Hour)
		}
	})
}

func TestInterruptedRestore(t *testing.T) {
	for _, action := range []simzk.Action{simzk.Expire, simzk.CutBefore, simzk.CutAfter} {
		for skip, hit := 0, true; hit; skip++ {
			hit = false
			synctest.Test(t, func(t *testing.T) {
				z := newSite(t)
				b := backupOf(t, z.shop())
				z.restart(nil, 0)
				fault := z.server.Load().Inject(simzk.Fault{Op: jute.OpMulti, Skip: skip, Times: 1, Do: action})
				err := z.connect(true).Restores.Restore(t.Context(), b, nil)
				hit = fault.Hits() > 0
				s := z.connect(true)
				if m := markOf(t, s); err != nil && (action != simzk.Expire || m.ClusterID != "" || m.Topics > 0 && !m.Unfinished) {
					t.Errorf("fault %d at write %d: %v, and the tree is %+v", action, skip, err, m)
				}
				succeed(t, s.Restores.Restore(t.Context(), b, nil))
				checkRestored(t, s, b)
			})
		}
	}
}

func TestRefusedRestores(t *testing.T) {
	for want, znodes := range map[string][]string{
		"of another cluster":     {znode.PathClusterID, `{"id":"bank"}`, "/brokers/topics/a", onBroker1},
		"still has this cluster": {znode.PathClusterID, `{"id":"shop"}`, "/brokers/topics/a", onBroker1},
		"no readable cluster id": {"/brokers/topics/a", onBroker1},
		"created these topics":   {znode.PathClusterID, `{"id":"invented"}`, "/brokers/topics/a", onBroker1},
		"another backup":         {znode.PathClusterID, backup.UnfinishedID},
		"stop all brokers":       {"/brokers/ids/1", "{}"},
		"Batons use":             {"/baton/members/2000001", "{}"},
		"/controller exists":     {znode.PathController, "{}"},
		"only sasl:kafka":        {},
	} {
		synctest.Test(t, func(t *testing.T) {
			z, empty := newSite(t), newSite(t)
			b, s := backupOf(t, z.shop()), empty.connect(len(znodes) > 0)
			for pair := range slices.Chunk(znodes, 2) {
				write(t, s, pair[0], pair[1])
			}
			before := empty.files()
			if err := s.Restores.Restore(t.Context(), b, nil); !errors.Is(err, backup.ErrNotRestorable) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
			if !bytes.Equal(before, empty.files()) {
				t.Errorf("%s: the tree has changed", want)
			}
		})
	}
}

func TestBackupOfPartitionsWithDifferentACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t).shop()
		for p := range 10 {
			s.tree.ProtectACLs = p < 5 // zookeeper.set.acl changes before the topic grows
			write(t, s, fmt.Sprint("/brokers/topics/orders/partitions/", p, "/state"), "x")
		}
		for p := range 10 {
			write(t, s, fmt.Sprint("/brokers/topics/moving/partitions/", p, "/state"), "x")
		}
		succeed(t, s.conn.WriteACL(t.Context(), "/brokers/topics/moving/partitions/4/state", access.SecretACL))
		b := backupOf(t, s)
		for _, z := range b.Saved() {
			if acl, err := s.conn.ReadACL(t.Context(), z.Path); err != nil || !access.SameACL(acl, b.ACLs[z.ACL]) {
				t.Errorf("%s has the ACL %v, %v, and the backup has %v", z.Path, acl, err, b.ACLs[z.ACL])
			}
		}
	})
}

// A topic without its settings would get the default retention.
func TestTopicThatIsDeletedDuringABackup(t *testing.T) {
	for at, reached := 1, true; reached; at++ {
		reached = false
		synctest.Test(t, func(t *testing.T) {
			s, portions := newSite(t).shop(), 0
			write(t, s, "/config/topics/moving", "compact")
			b, err := s.Saver.Backup(t.Context(), func() {
				if portions++; portions == at {
					erase(t, s, "/brokers/topics/moving")
					erase(t, s, "/config/topics/moving")
					reached = true
				}
			})
			if succeed(t, err); b.Find("/brokers/topics/moving").Path != "" && b.Find("/config/topics/moving").Path == "" {
				t.Errorf("after a deletion before portion %d, the topic lacks its settings", at)
			}
		})
	}
}
