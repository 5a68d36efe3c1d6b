package zkstore

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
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

func (z *site) connect(login bool) *Session {
	cfg := Config{Servers: []string{"zk:2181"}, Chroot: "/kafka", Dialer: func(string, string, time.Duration) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go z.server.Load().ServeConn(theirs)
		return ours, nil
	}}
	if login {
		cfg.Login, cfg.ProtectACLs = &Login{User: "kafka", Password: "secret"}, true
	}
	s, err := Connect(z.t.Context(), cfg)
	succeed(z.t, err)
	z.t.Cleanup(s.Close)
	return s
}

const (
	ordersState = "/brokers/topics/orders/partitions/0/state"
	onBroker1   = `{"version":2,"partitions":{"0":[1]}}`
)

var (
	keptZnodes = map[string]string{pathClusterID: `{"version":"1","id":"shop"}`, "/brokers/topics/orders": onBroker1, ordersState: "state",
		"/config/topics/orders": "compact", "/config/users/ann": "a key", "/config/users/ann/clients/c": "quota", pathFeature: "f",
		"/kafka-acl/Topic/orders": "acl", "/kafka-acl-extended/prefixed/Topic/o": "acl", "/delegation_token/tokens/t": "token",
		"/consumers/g/offsets": "7", pathBrokerSequence: "", pathTakeover: "{}"}
	droppedZnodes = []string{"/admin/delete_topics/orders", pathReassign, pathPreferred, pathJob, pathBrokers, "/baton/forgotten/3",
		"/baton/removed/old", "/config/changes/config_change_1", "/isr_change_notification/n", "/hbase"}
)

// shop returns a session with a cluster that has a znode of each kind.
func (z *site) shop() *Session {
	s := z.connect(true)
	for path, data := range keptZnodes {
		write(z.t, s, path, data)
	}
	for _, path := range droppedZnodes {
		write(z.t, s, path, "x")
	}
	write(z.t, s, "/brokers/topics/moving",
		`{"version":2,"partitions":{"0":[2,1]},"adding_replicas":{"0":[2]},"removing_replicas":{"0":[1]}}`)
	write(z.t, s, pathControllerEpoch, "7")
	write(z.t, s, pathProducerIDs, string(encodeBlock(1, 5000)))
	succeed(z.t, s.createEphemeral(z.t.Context(), "/consumers/g/owner", nil))
	return s
}

func backupOf(t *testing.T, s *Session) *Backup {
	t.Helper()
	b, err := s.Backup(t.Context(), nil)
	succeed(t, err)
	return b
}

func markOf(t *testing.T, s *Session) Mark {
	t.Helper()
	m, err := s.ReadMark(t.Context())
	succeed(t, err)
	return m
}

func checkRestored(t *testing.T, s *Session, b *Backup) {
	t.Helper()
	after := backupOf(t, s)
	for path, data := range keptZnodes {
		if z := after.find(path); z.Path == "" || string(z.Data) != data {
			t.Errorf("%s has %q, want %q", path, z.Data, data)
		}
	}
	for _, z := range b.znodes {
		if acl, err := s.conn.ReadACL(t.Context(), z.Path); err != nil || !sameACL(acl, b.ACLs[z.ACL]) {
			t.Errorf("%s has the ACL %v, %v, want %v", z.Path, acl, err, b.ACLs[z.ACL])
		}
	}
	for _, path := range append([]string{"/consumers/g/owner"}, droppedZnodes...) {
		if exists, _ := s.conn.Has(t.Context(), path); exists {
			t.Errorf("%s has returned", path)
		}
	}
	if moving := after.find("/brokers/topics/moving").Data; after.Moving != 0 || !bytes.Contains(moving, []byte("[2,1]")) {
		t.Errorf("the reassignment has become %s", moving)
	}
	if m := after.Mark; m.Epoch <= 1000 || m.NextProducerID < 1e9 || m.Znodes[pathBrokerSequence].Version < 100 {
		t.Errorf("the counters have not jumped: %+v", m)
	}
	if r, err := s.ReadRestored(t.Context()); r == nil || !r.Saved.Equal(b.Mark.Seen) {
		t.Errorf("the marker is %+v, %v", r, err)
	}
}

func TestBackupAndRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z, file := newSite(t), filepath.Join(t.TempDir(), "copy")
		succeed(t, backupOf(t, z.shop()).WriteFile(file))
		b, err := ReadBackup(file)
		succeed(t, err)
		if got := []int{b.Mark.Topics, b.Partitions, b.Moving, b.Deleting, b.Users(), b.Resources()}; fmt.Sprint(got) != "[2 2 1 1 1 2]" {
			t.Errorf("the backup counts %v", got)
		}
		if acl := b.ACLs[b.find("/config/users/ann").ACL]; formatACL(acl) != "sasl:kafka:cdrwa" {
			t.Errorf("a user has the ACL %v", acl)
		}
		var before Mark
		for range 2 { // the cluster runs on the backup for an hour, and needs it again
			z.restart(nil, 0)
			s := z.connect(true)
			if _, err := s.Backup(t.Context(), nil); !errors.Is(err, ErrNothingToSave) {
				t.Errorf("a backup of an empty tree: %v", err)
			}
			starting := z.connect(false) // a broker invents an id, and exits
			write(t, starting, pathClusterID, `{"id":"invented"}`)
			write(t, starting, pathUserConfigs, "")
			succeed(t, s.Restore(t.Context(), b, nil))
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
				err := z.connect(true).Restore(t.Context(), b, nil)
				hit = fault.Hits() > 0
				s := z.connect(true)
				if m := markOf(t, s); err != nil && (action != simzk.Expire || m.ClusterID != "" || m.Topics > 0 && !m.Unfinished) {
					t.Errorf("fault %d at write %d: %v, and the tree is %+v", action, skip, err, m)
				}
				succeed(t, s.Restore(t.Context(), b, nil))
				checkRestored(t, s, b)
			})
		}
	}
}

func TestRefusedRestores(t *testing.T) {
	for want, znodes := range map[string][]string{
		"of another cluster":     {pathClusterID, `{"id":"bank"}`, "/brokers/topics/a", onBroker1},
		"still has this cluster": {pathClusterID, `{"id":"shop"}`, "/brokers/topics/a", onBroker1},
		"no readable cluster id": {"/brokers/topics/a", onBroker1},
		"created these topics":   {pathClusterID, `{"id":"invented"}`, "/brokers/topics/a", onBroker1},
		"another backup":         {pathClusterID, unfinishedID},
		"stop all brokers":       {"/brokers/ids/1", "{}"},
		"Batons use":             {"/baton/members/2000001", "{}"},
		"/controller exists":     {pathController, "{}"},
		"only sasl:kafka":        {},
	} {
		synctest.Test(t, func(t *testing.T) {
			z, empty := newSite(t), newSite(t)
			b, s := backupOf(t, z.shop()), empty.connect(len(znodes) > 0)
			for pair := range slices.Chunk(znodes, 2) {
				write(t, s, pair[0], pair[1])
			}
			before := empty.files()
			if err := s.Restore(t.Context(), b, nil); !errors.Is(err, ErrNotRestorable) || !strings.Contains(err.Error(), want) {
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
			s.cfg.ProtectACLs = p < 5 // zookeeper.set.acl changes before the topic grows
			write(t, s, fmt.Sprint("/brokers/topics/orders/partitions/", p, "/state"), "x")
		}
		for p := range 10 {
			write(t, s, fmt.Sprint("/brokers/topics/moving/partitions/", p, "/state"), "x")
		}
		succeed(t, s.conn.WriteACL(t.Context(), "/brokers/topics/moving/partitions/4/state", secretACL))
		b := backupOf(t, s)
		for _, z := range b.znodes {
			if acl, err := s.conn.ReadACL(t.Context(), z.Path); err != nil || !sameACL(acl, b.ACLs[z.ACL]) {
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
			b, err := s.Backup(t.Context(), func() {
				if portions++; portions == at {
					erase(t, s, "/brokers/topics/moving")
					erase(t, s, "/config/topics/moving")
					reached = true
				}
			})
			if succeed(t, err); b.find("/brokers/topics/moving").Path != "" && b.find("/config/topics/moving").Path == "" {
				t.Errorf("after a deletion before portion %d, the topic lacks its settings", at)
			}
		})
	}
}

func smallBackup(more ...savedZnode) *Backup {
	znodes := append([]savedZnode{{Path: "/cluster"}, {Path: pathClusterID, Data: []byte(`{"id":"shop"}`)}, {Path: "/brokers"},
		{Path: pathTopics, Data: []byte{}}}, more...)
	head := BackupHead{Mark: Mark{ClusterID: "shop", Seen: time.Unix(1e9, 0).UTC()}, Znodes: len(znodes), ACLs: [][]jute.ACL{openACL}}
	return &Backup{head, znodes}
}

func sealedBackup(t testing.TB, b *Backup) string {
	packed, err := b.encode()
	succeed(t, err)
	return backupFormat.Header(packed) + string(packed)
}

func TestInvalidBackupFiles(t *testing.T) {
	file, good, many := filepath.Join(t.TempDir(), "copy"), sealedBackup(t, smallBackup()), smallBackup()
	many.Znodes = maxBackupZnodes + 1
	for content, want := range map[string]string{
		"":                               "is empty",
		"password=secret\n":              "wrong kind of file",
		good[:20]:                        "truncated",
		good[:len(good)-1]:               "truncated",
		good + "x":                       "longer than it was written",
		good[:len(good)-1] + "x":         "checksum",
		"baton-backup 2 5 0\n":           "format version 2",
		"baton-backup 1 99999999999 0\n": "too large",
		sealedBackup(t, many):            "too large",

		sealedBackup(t, smallBackup(savedZnode{Path: pathController})):              "Kafka's persistent znodes",
		sealedBackup(t, smallBackup(savedZnode{Path: "/brokers/topics/.."})):        "Kafka's persistent znodes",
		sealedBackup(t, smallBackup(savedZnode{Path: "/brokers/topics/a/b"})):       "after its parent",
		sealedBackup(t, smallBackup(savedZnode{Path: "/brokers/topics/a", ACL: 1})): "an ACL",
	} {
		succeed(t, os.WriteFile(file, []byte(content), 0o600))
		if _, err := ReadBackup(file); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), file) ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	for i := range len(good) {
		altered := []byte(good)
		altered[i] ^= 1
		if _, err := backupFormat.Decode(bytes.NewReader(altered)); err == nil {
			t.Errorf("a change of byte %d was accepted", i)
		}
	}
}

func TestBackupThatWasChangedOnItsWay(t *testing.T) {
	good := sealedBackup(t, smallBackup())
	zipped := func(text string) string {
		var out bytes.Buffer
		w := gzip.NewWriter(&out)
		io.WriteString(w, text)
		succeed(t, w.Close())
		return out.String()
	}
	windows := strings.ReplaceAll(good, "\n", "\r\n")
	for i, c := range []struct{ file, want string }{
		{zipped(good), ""}, {windows, ""}, {zipped(windows), ""}, {windows + "\r\n", "Windows line ends"},
		{zipped(good)[:100], "with gzip: unexpected EOF"}, {zipped("password=secret\n"), "with gzip: wrong kind of file"},
	} {
		b, err := ReadBackupFrom("copy", strings.NewReader(c.file))
		if c.want == "" && !reflect.DeepEqual(b, smallBackup()) || c.want != "" && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("file %d: got %v, want %q", i, err, c.want)
		}
	}
}

// Later releases have to read the files of this one.
func TestBackupOfVersion1(t *testing.T) {
	if b, err := ReadBackup("testdata/version1.backup"); err != nil || !reflect.DeepEqual(b, smallBackup()) {
		t.Errorf("got %#v, %v", b, err)
	}
}

// An input is tried as a file, as its packed content and as its text, because the fuzzer cannot guess checksums.
func FuzzBackupFile(f *testing.F) {
	b := smallBackup(savedZnode{Path: "/brokers/topics/a", Data: []byte(onBroker1)})
	packed, _ := b.encode()
	unpacked, _ := unpack(packed)
	text, _ := io.ReadAll(unpacked)
	f.Add([]byte(sealedBackup(f, b)))
	f.Add(packed)
	f.Add(text)
	f.Fuzz(func(t *testing.T, in []byte) {
		if content, err := backupFormat.Decode(bytes.NewReader(in)); err == nil {
			in = content
		}
		text, err := unpack(in)
		if err != nil {
			text = bytes.NewReader(in)
		}
		b, err := decodeBackup(backupLines(text))
		if err != nil {
			return
		}
		packed, err := b.encode()
		succeed(t, err)
		text, _ = unpack(packed)
		if again, err := decodeBackup(backupLines(text)); err != nil || !reflect.DeepEqual(again.znodes, b.znodes) || len(b.usualACL()) == 0 {
			t.Errorf("an accepted backup has changed: %v", err)
		}
	})
}
