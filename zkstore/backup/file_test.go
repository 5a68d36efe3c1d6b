package backup

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

func succeed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const (
	ordersState = "/brokers/topics/orders/partitions/0/state"
	onBroker1   = `{"version":2,"partitions":{"0":[1]}}`
)

func smallBackup(more ...savedZnode) *Backup {
	znodes := append([]savedZnode{{Path: "/cluster"}, {Path: znode.PathClusterID, Data: []byte(`{"id":"shop"}`)}, {Path: "/brokers"},
		{Path: znode.PathTopics, Data: []byte{}}}, more...)
	head := BackupHead{Mark: Mark{ClusterID: "shop", Seen: time.Unix(1e9, 0).UTC()}, Znodes: len(znodes), ACLs: [][]jute.ACL{access.OpenACL}}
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

		sealedBackup(t, smallBackup(savedZnode{Path: znode.PathController})):        "Kafka's persistent znodes",
		sealedBackup(t, smallBackup(savedZnode{Path: "/brokers/topics/.."})):        "Kafka's persistent znodes",
		sealedBackup(t, smallBackup(savedZnode{Path: "/brokers/topics/a/b"})):       "after its parent",
		sealedBackup(t, smallBackup(savedZnode{Path: "/brokers/topics/a", ACL: 1})): "an ACL",
	} {
		succeed(t, os.WriteFile(file, []byte(content), 0o600))
		if _, err := Read(file); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), file) ||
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
		b, err := ReadFrom("copy", strings.NewReader(c.file))
		if c.want == "" && !reflect.DeepEqual(b, smallBackup()) || c.want != "" && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("file %d: got %v, want %q", i, err, c.want)
		}
	}
}

// Later releases have to read the files of this one.
func TestBackupOfVersion1(t *testing.T) {
	if b, err := Read("testdata/version1.backup"); err != nil || !reflect.DeepEqual(b, smallBackup()) {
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

// throughFile returns a backup as a restore gets it.
func throughFile(t *testing.T, b *Backup) *Backup {
	t.Helper()
	file := filepath.Join(t.TempDir(), "copy")
	succeed(t, b.WriteFile(file))
	b, err := Read(file)
	succeed(t, err)
	return b
}

func TestListsOfZnodesFitIntoTheDescription(t *testing.T) {
	var l ZnodeList
	for range 10 * maxListedZnodes {
		l.add(strings.Repeat("<", 10*maxListedPath))
	}
	b := smallBackup()
	b.Gaps, b.Foreign = BackupGaps{l, l, l}, l
	if got := throughFile(t, b).Gaps.Unreadable; got.Count != 10*maxListedZnodes || !strings.HasSuffix(got.String(), "and 2,490 more") {
		t.Errorf("the list counts %d znodes", got.Count)
	}
}

func TestOnlySomeGapsMatter(t *testing.T) {
	for path, want := range map[string]bool{"/config": true, "/config/users/ann": true, "/kafka-acl": true, "/consumers/g": false} {
		var g BackupGaps
		if g.Unreadable.add(path); g.Matter() != want {
			t.Errorf("a backup without %s: expected %t", path, want)
		}
	}
}
