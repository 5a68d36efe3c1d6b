package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"baton/internal/phrase"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// One znode of another application must not prevent the backup of topics, users and ACLs. So a backup names what it cannot save.

// BackupGaps are the znodes that a backup should have, and lacks in whole or in part.
type BackupGaps struct {
	// Unreadable are missing with all below them, because the login may not read them.
	Unreadable ZnodeList `json:"unreadable,omitzero"`
	// TooLarge lack their content. Those that cannot be empty are missing with all below them.
	TooLarge ZnodeList `json:"oversized,omitzero"`
	// Masked lack the hashes of their digest ACLs, which ZooKeeper shows only with the permission ADMIN.
	Masked ZnodeList `json:"masked,omitzero"`
}

// ZnodeList counts znodes, and names the first ones.
type ZnodeList struct {
	Count int      `json:"count"`
	Paths []string `json:"paths"`
}

// These limits keep the description of a backup within a line of its file.
const (
	maxListedZnodes = 250
	maxListedPath   = 500 // bytes
)

func (l *ZnodeList) add(path string) {
	if l.Count++; len(l.Paths) < maxListedZnodes {
		l.Paths = append(l.Paths, phrase.ShortenBytes(path, maxListedPath))
	}
}

// String names a few of the znodes.
func (l ZnodeList) String() string {
	const few = 10
	return phrase.Some(phrase.Each(l.Paths, phrase.Printable), few, l.Count)
}

// Describe returns a clause for each kind of gap that names its znodes, and none for a complete backup.
func (g BackupGaps) Describe() (clauses []string) {
	for _, kind := range []struct {
		list ZnodeList
		text string
	}{
		{g.Unreadable, "the backup's login may not read %s"},
		{g.TooLarge, "the content of %s is above the limit of 3 MiB"},
		{g.Masked, "ZooKeeper has masked the digest ACL of %s, because the backup's login lacks the permission ADMIN"},
	} {
		if kind.list.Count > 0 {
			clauses = append(clauses, fmt.Sprintf(kind.text, kind.list))
		}
	}
	return clauses
}

// LacksTopicSettings reports whether a topic can return without its settings.
func (g BackupGaps) LacksTopicSettings() bool {
	return slices.ContainsFunc(slices.Concat(g.Unreadable.Paths, g.TooLarge.Paths), func(path string) bool {
		return path == znode.PathConfig || path == znode.PathTopicConfigs || znode.IsBelow(path, znode.PathTopicConfigs)
	})
}

// fitsLine reports whether a znode fits into a line of the file, in Base64 and with each byte of its path escaped.
func fitsLine(path string, data []byte) bool { return len(data)/3*4+6*len(path)+64 < maxBackupLine }

// mayBeEmpty reports whether brokers and Batons can use a tree in which a znode has no content.
func mayBeEmpty(path string) bool {
	return !znode.IsBelow(path, znode.PathTopics) && !znode.IsBelow(path, znode.PathTokens) && !znode.IsBelow(path, znode.PathBaton) &&
		path != znode.PathFeature
}

// unsaved are the znodes beside the saved ones that Kafka or ZooKeeper defines.
var unsaved = []string{znode.PathController, znode.PathMigration, znode.PathReassign, znode.PathPreferred, "/zookeeper"}

// listForeign lists the znodes beside Kafka's that Apache Kafka does not define, such as those of a vendor or of Cruise Control.
func (sv *Saver) listForeign(ctx context.Context) (foreign ZnodeList, _ error) {
	for _, dir := range []string{"", "/admin", "/brokers", "/cluster", znode.PathConfig} {
		names, err := sv.tree.Conn.List(ctx, cmp.Or(dir, "/"))
		if err := client.Unless(client.Refused, err); err != nil { // the backup names an unreadable one
			return foreign, err
		}
		slices.Sort(names)
		for _, path := range znode.ChildPaths(dir, names) {
			if !isSaved(path) && !slices.Contains(unsaved, path) {
				foreign.add(path)
			}
		}
	}
	return foreign, nil
}
