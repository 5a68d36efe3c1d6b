package backup

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"unicode"

	"baton/internal/sealed"
	"baton/internal/units"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// A backup's file has lines of JSON, compressed with gzip: a BackupHead, and then each znode after its parent. No error quotes the content
// of a znode, which may be a secret.

var backupFormat = sealed.Format{Kind: "baton-backup", Version: 1, Limit: 128 << 20}

// These limits allow for about a million partitions.
const (
	maxBackupZnodes = 3_000_000
	maxBackupBytes  = 512 << 20 // unpacked
	maxBackupLine   = 4 << 20
)

// Backup is a copy of a cluster's persistent znodes. It has secrets.
type Backup struct {
	BackupHead
	znodes []savedZnode
}

// BackupHead describes a backup.
type BackupHead struct {
	Mark       Mark           `json:"mark"` // it was read before the znodes
	Partitions int            `json:"partitions"`
	Znodes     int            `json:"znodes"`
	Brokers    []BackupBroker `json:"brokers"`
	// Deleting is the number of topics that were marked for deletion, Moving that of the partitions that were being reassigned.
	Deleting int          `json:"deleting"`
	Moving   int          `json:"moving"`
	ACLs     [][]jute.ACL `json:"acls"` // all that the znodes have, each once

	// The files of release 0.6.0 lack the following keys, and that release ignores them.
	RootACL     []jute.ACL `json:"root_acl,omitempty"`     // of the chroot, if there is one
	AboveChroot []ZnodeACL `json:"above_chroot,omitempty"` // those that are not open
	Gaps        BackupGaps `json:"gaps,omitzero"`
	Foreign     ZnodeList  `json:"foreign,omitzero"` // they are not saved, because Apache Kafka does not define them
	// The files of release 1.0.0 lack this key, and that release ignores it.
	ACLChanges ACLChanges `json:"acl_changes,omitzero"`
}

// ZnodeACL is the ACL of a znode with an absolute path.
type ZnodeACL struct {
	Path string     `json:"path"`
	ACL  []jute.ACL `json:"acl"`
}

// BackupBroker is a broker that was registered at a backup.
type BackupBroker struct {
	ID        int32    `json:"id"`
	Addresses []string `json:"addresses"`
}

type savedZnode struct {
	Path string `json:"path"`
	Data []byte `json:"data"` // brokers distinguish nil from empty
	ACL  int    `json:"acl"`  // an index of BackupHead.ACLs
}

// String omits the znodes, so that no log line has them.
func (b *Backup) String() string { return "backup of cluster " + b.Mark.ClusterID }

// Users returns how many users have SCRAM credentials or quotas.
func (b *Backup) Users() int { return b.count(2, znode.PathUserConfigs) }

// Resources returns how many resources have Kafka ACLs.
func (b *Backup) Resources() int { return b.count(2, "/kafka-acl") + b.count(3, "/kafka-acl-extended") }

// count returns the number of znodes below dir that have a number of ancestors.
func (b *Backup) count(ancestors int, dir string) (n int) {
	for _, z := range b.znodes {
		if znode.IsBelow(z.Path, dir) && strings.Count(z.Path, "/") == ancestors+1 {
			n++
		}
	}
	return n
}

// find returns a znode, whose Path is empty if the backup lacks it.
func (b *Backup) find(path string) savedZnode {
	if i := slices.IndexFunc(b.znodes, func(z savedZnode) bool { return z.Path == path }); i >= 0 {
		return b.znodes[i]
	}
	return savedZnode{}
}

// WriteFile replaces a file atomically. Only its owner can read it.
func (b *Backup) WriteFile(name string) error {
	packed, err := b.encode()
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", name, err)
	}
	return backupFormat.Write(name, packed)
}

// WriteStream writes what WriteFile would to a stream.
func (b *Backup) WriteStream(w io.Writer) error {
	packed, err := b.encode()
	if err != nil {
		return err
	}
	return backupFormat.Encode(w, packed)
}

var errBackupTooLarge = fmt.Errorf("the backup is too large: expected at most %d znodes, %s in all, and %s for one",
	maxBackupZnodes, units.Size(maxBackupBytes), units.Size(maxBackupLine))

func (b *Backup) encode() ([]byte, error) {
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is valid
	size, longest := 0, 0
	add := func(v any) {
		line := append(znode.MustJSON(v), '\n')
		size, longest = size+len(line), max(longest, len(line))
		_, _ = w.Write(line) // Close returns the error
	}
	add(b.BackupHead)
	for i := range b.znodes {
		add(&b.znodes[i])
	}
	if size >= maxBackupBytes || longest > maxBackupLine || len(b.znodes) > maxBackupZnodes {
		return nil, errBackupTooLarge
	}
	err := w.Close()
	return packed.Bytes(), err
}

// Read reads a file, and checks all of it.
func Read(name string) (*Backup, error) {
	packed, err := backupFormat.Read(name)
	if err != nil {
		return nil, err
	}
	return unpackBackup(name, packed)
}

// ReadFrom is Read for a stream. Errors begin with name.
func ReadFrom(name string, r io.Reader) (*Backup, error) {
	packed, err := backupFormat.Decode(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return unpackBackup(name, packed)
}

func unpackBackup(name string, packed []byte) (*Backup, error) {
	text, err := unpack(packed)
	if err != nil {
		return nil, invalidBackup(name, err)
	}
	b, err := decodeBackup(backupLines(text))
	return b, invalidBackup(name, err)
}

// ReadHead verifies the checksum of a file, and reads only its description.
func ReadHead(name string) (BackupHead, error) {
	packed, err := backupFormat.Read(name)
	if err != nil {
		return BackupHead{}, err
	}
	text, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return BackupHead{}, invalidBackup(name, err)
	}
	head, err := decodeBackupHead(backupLines(text))
	return head, invalidBackup(name, err)
}

func invalidBackup(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: invalid backup: %w", name, err)
}

// unpack first measures the text, so that an oversized one takes no memory.
func unpack(packed []byte) (io.Reader, error) {
	text, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	if _, err := io.CopyN(io.Discard, text, maxBackupBytes); !errors.Is(err, io.EOF) {
		return nil, cmp.Or(err, errBackupTooLarge)
	}
	return text, text.Reset(bytes.NewReader(packed))
}

func backupLines(text io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxBackupLine)
	return lines
}

func decodeLine(lines *bufio.Scanner, number int, what string, v any) error {
	switch found := lines.Scan(); {
	case errors.Is(lines.Err(), bufio.ErrTooLong):
		return errBackupTooLarge
	case !found || json.Unmarshal(lines.Bytes(), v) != nil:
		return fmt.Errorf("line %d: expected %s as JSON", number, what)
	}
	return nil
}

func decodeBackupHead(lines *bufio.Scanner) (h BackupHead, err error) {
	switch err = decodeLine(lines, 1, "a description", &h); {
	case err != nil:
	case h.Znodes > maxBackupZnodes:
		err = errBackupTooLarge
	case h.Mark.ClusterID == "" || h.Mark.Seen.IsZero():
		err = errors.New("line 1: expected a cluster id and a time")
	}
	return h, err
}

func decodeBackup(lines *bufio.Scanner) (*Backup, error) {
	head, err := decodeBackupHead(lines)
	if err != nil {
		return nil, err
	}
	b := &Backup{BackupHead: head}
	seen := map[string]bool{"": true}
	for i := range head.Znodes {
		var z savedZnode
		if err := decodeLine(lines, i+2, "a znode", &z); err != nil {
			return nil, err
		}
		if expected := b.whyInvalid(z, seen); expected != "" {
			return nil, fmt.Errorf("znode %s: expected %s", znode.Excerpt([]byte(z.Path)), expected)
		}
		b.znodes, seen[z.Path] = append(b.znodes, z), true
	}
	switch id, _ := znode.DecodeClusterID(b.find(znode.PathClusterID).Data); {
	case lines.Scan() || lines.Err() != nil:
		return nil, fmt.Errorf("expected nothing after %d znodes", head.Znodes)
	case id != head.Mark.ClusterID || !seen[znode.PathTopics]:
		return nil, fmt.Errorf("expected %s, and %s with the id of line 1", znode.PathTopics, znode.PathClusterID)
	}
	b.Gaps.Masked = b.listMasked() // release 0.6.0 has saved them without a note
	return b, nil
}

// isRestorable reports whether a restore may write a path that a file names.
func isRestorable(name string) bool {
	return name == path.Clean(name) && !strings.ContainsFunc(name, unicode.IsControl) && isSaved(name)
}

func (b *Backup) whyInvalid(z savedZnode, before map[string]bool) (expected string) {
	switch {
	case !isRestorable(z.Path):
		return "one of Kafka's persistent znodes"
	case before[z.Path] || !before[znode.ParentOf(z.Path)]:
		return "each znode once, and after its parent"
	case z.ACL < 0 || z.ACL >= len(b.ACLs) || len(b.ACLs[z.ACL]) == 0:
		return "an ACL"
	}
	return ""
}
