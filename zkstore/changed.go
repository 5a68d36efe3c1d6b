package zkstore

import (
	"context"
	"slices"

	"baton/internal/base/sleep"
	"baton/jute"
	"baton/zkstore/internal/client"
)

// This file finds out whether a backup is outdated. It reads, and sets no watch: a recursive one would report each write of an election,
// and Kafka's notifications miss both an assignment that changes in place and a tool that writes znodes by itself.

// describing are the trees with topics, assignments, settings, users and ACLs.
var describing = []string{pathTopics, pathTopicConfigs, pathUserConfigs, pathClientConfigs, "/config/brokers", "/config/ips", "/kafka-acl",
	"/kafka-acl-extended", pathTokens}

// ChangedSince reports whether a topic, an assignment, a setting, a user or an ACL has changed after a mark, which the tree has to
// continue. Of leaders and ISRs, only a partition's first ones count, because a restore would not know its logs without them. It calls
// pause before each portion of reads.
func (s *Session) ChangedSince(ctx context.Context, m Mark, pause func()) (bool, error) {
	reader := s.conn.NewBulkReader(client.ManyReads)
	defer reader.Close()
	for level := describing; len(level) > 0; {
		var parents, known []string
		for portion := range slices.Chunk(level, backupPortion) {
			if len(portion) == backupPortion {
				sleep.For(ctx, backupRest)
			}
			pause()
			stats := make([]jute.Stat, len(portion))
			if err := reader.Read(ctx, portion, topicsOfBatch, func(i int, n znode) { stats[i] = n.Stat }); err != nil {
				return false, err
			}
			for i, stat := range stats {
				if max(stat.Mzxid, stat.Pzxid) > m.Zxid { // Pzxid is that of the last creation or deletion of a child
					return true, nil
				}
				switch path := portion[i]; {
				case stat.NumChildren == 0:
				case parentOf(path) == pathTopics:
					known = append(known, partitionsPath(lastElement(path)))
				case !isBelow(path, pathTopics):
					parents = append(parents, path)
				}
			}
		}
		listed, err := s.childrenOfAll(ctx, reader, parents)
		if err != nil {
			return false, err
		}
		level = append(listed, known...)
	}
	return false, nil
}

// childrenOfAll returns the paths of the children of znodes. For a few, it opens no connection.
func (s *Session) childrenOfAll(ctx context.Context, reader *client.BulkReader, parents []string) (paths []string, _ error) {
	if len(parents) >= client.ManyReads {
		lists, err := reader.Lists(ctx, parents)
		for i, names := range lists {
			paths = append(paths, childPaths(parents[i], names)...)
		}
		return paths, err
	}
	for _, parent := range parents {
		names, err := s.conn.List(ctx, parent)
		if err != nil {
			return nil, err
		}
		paths = append(paths, childPaths(parent, names)...)
	}
	return paths, nil
}

// Matter reports whether a backup lacks a topic, a setting, a user or an ACL, and not only znodes that no broker needs.
func (g BackupGaps) Matter() bool {
	return slices.ContainsFunc(slices.Concat(g.Unreadable.Paths, g.TooLarge.Paths), func(path string) bool {
		return slices.ContainsFunc(describing, func(dir string) bool { return path == dir || isBelow(path, dir) || isBelow(dir, path) })
	})
}

// TopicsDeletedSince returns how many topics were deleted after an earlier mark of the same tree, also if as many were created. Some of
// them may be younger than that mark.
func (m Mark) TopicsDeletedSince(earlier Mark) int {
	now, then := m.Znodes[pathTopics], earlier.Znodes[pathTopics]
	created := now.Created
	if now.Czxid == then.Czxid { // otherwise /brokers/topics itself was deleted, and its count has begun again
		created -= then.Created
	}
	return max(0, earlier.Topics+int(created)-m.Topics)
}
