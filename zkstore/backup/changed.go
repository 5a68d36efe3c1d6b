package backup

import (
	"context"
	"slices"
	"strings"

	"baton/internal/sleep"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// This file finds out whether a backup is outdated. It reads, and sets no watch: a recursive one would report each write of an election,
// and Kafka's notifications miss both an assignment that changes in place and a tool that writes znodes by itself.

// describing are the trees with topics, assignments, settings, users and ACLs.
var describing = []string{znode.PathTopics, znode.PathTopicConfigs, znode.PathUserConfigs, znode.PathClientConfigs, "/config/brokers",
	"/config/ips", "/kafka-acl", "/kafka-acl-extended", znode.PathTokens}

// ACLChanges counts how often the ACLs of a backup's znodes were set. That leaves no zxid in a znode.
type ACLChanges struct {
	All     int64 `json:"all"`
	Watched int64 `json:"watched"` // of the znodes that ChangedSince reads
}

func (c *ACLChanges) add(path string, stat jute.Stat) {
	c.All += int64(stat.Aversion)
	ofPartition := znode.IsBelow(path, znode.PathTopics) && strings.Count(path, "/") > strings.Count(znode.PartitionsPath("topic"), "/")
	if slices.Contains(watchedAlone, path) || !ofPartition && isDescribing(path) {
		c.Watched += int64(stat.Aversion)
	}
}

// watchedAlone are the znodes of each backup of which only a new ACL counts as a change.
var watchedAlone = slices.DeleteFunc(slices.Clone(savedAlone), func(path string) bool { return path == znode.PathTakeover })

func isDescribing(path string) bool {
	return slices.ContainsFunc(describing, func(dir string) bool { return path == dir || znode.IsBelow(path, dir) })
}

// announcing are the counters that advance when Kafka creates a topic, or changes a setting, a user or an ACL.
var announcing = []string{znode.PathTopics, znode.PathConfigChanges, "/kafka-acl-changes", "/kafka-acl-extended-changes"}

// AnnouncesChangeSince reports whether Kafka has announced a change between two marks. It needs no read, but misses some changes.
func (m Mark) AnnouncesChangeSince(earlier Mark) bool {
	return slices.ContainsFunc(announcing, func(path string) bool { return m.Znodes[path].Created != earlier.Znodes[path].Created })
}

// ChangedSince reports whether a topic, an assignment, a setting, a user or one of Kafka's ACLs has changed after a backup, which the tree
// has to continue. Of leaders and ISRs, only a partition's first ones count, because a restore would not know its logs without them.
// Otherwise acls is ACLChanges.Watched as of now. It calls pause before each portion of reads.
func (sv *Saver) ChangedSince(ctx context.Context, b BackupHead, pause func()) (changed bool, acls int64, _ error) {
	var now BackupHead
	if err := sv.readRoots(ctx, &now); err != nil || !now.hasRootsOf(b) {
		return err == nil, 0, err
	}
	reader := sv.tree.Conn.NewBulkReader(client.ManyReads)
	defer reader.Close()
	for level := slices.Concat(describing, watchedAlone); len(level) > 0; {
		var parents, known []string
		for portion := range slices.Chunk(level, backupPortion) {
			if len(portion) == backupPortion {
				sleep.For(ctx, backupRest)
			}
			pause()
			stats := make([]jute.Stat, len(portion))
			if err := reader.Read(ctx, portion, access.TopicsOfBatch, func(i int, n jute.Znode) { stats[i] = n.Stat }); err != nil {
				return false, 0, err
			}
			for i, stat := range stats {
				now.ACLChanges.add(portion[i], stat)
				switch path := portion[i]; {
				case !isDescribing(path):
				case max(stat.Mzxid, stat.Pzxid) > b.Mark.Zxid: // Pzxid is that of the last creation or deletion of a child
					return true, 0, nil
				case stat.NumChildren == 0:
				case znode.ParentOf(path) == znode.PathTopics:
					known = append(known, znode.PartitionsPath(znode.LastElement(path)))
				case !znode.IsBelow(path, znode.PathTopics):
					parents = append(parents, path)
				}
			}
		}
		listed, err := sv.childrenOfAll(ctx, reader, parents)
		if err != nil {
			return false, 0, err
		}
		level = append(listed, known...)
	}
	return false, now.ACLChanges.Watched, nil
}

func (h BackupHead) hasRootsOf(other BackupHead) bool {
	return slices.Equal(h.RootACL, other.RootACL) &&
		slices.EqualFunc(h.AboveChroot, other.AboveChroot, func(a, b ZnodeACL) bool { return a.Path == b.Path && slices.Equal(a.ACL, b.ACL) })
}

// childrenOfAll returns the paths of the children of znodes. For a few, it opens no connection.
func (sv *Saver) childrenOfAll(ctx context.Context, reader *client.BulkReader, parents []string) (paths []string, _ error) {
	if len(parents) >= client.ManyReads {
		lists, err := reader.Lists(ctx, parents)
		for i, names := range lists {
			paths = append(paths, znode.ChildPaths(parents[i], names)...)
		}
		return paths, err
	}
	for _, parent := range parents {
		names, err := sv.tree.Conn.List(ctx, parent)
		if err != nil {
			return nil, err
		}
		paths = append(paths, znode.ChildPaths(parent, names)...)
	}
	return paths, nil
}

// Matter reports whether a backup lacks a topic, a setting, a user or an ACL, and not only znodes that no broker needs.
func (g BackupGaps) Matter() bool {
	return slices.ContainsFunc(slices.Concat(g.Unreadable.Paths, g.TooLarge.Paths), func(path string) bool {
		return slices.ContainsFunc(describing, func(dir string) bool {
			return path == dir || znode.IsBelow(path, dir) || znode.IsBelow(dir, path)
		})
	})
}

// TopicsDeletedSince returns how many topics were deleted after an earlier mark of the same tree, also if as many were created. Some of
// them may be younger than that mark.
func (m Mark) TopicsDeletedSince(earlier Mark) int {
	now, then := m.Znodes[znode.PathTopics], earlier.Znodes[znode.PathTopics]
	created := now.Created
	if now.Czxid == then.Czxid { // otherwise /brokers/topics itself was deleted, and its count has begun again
		created -= then.Created
	}
	return max(0, earlier.Topics+int(created)-m.Topics)
}
