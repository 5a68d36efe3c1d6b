// Package backup saves a cluster's znodes, restores them, and notices a ZooKeeper that has returned with older data.
package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/sleep"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// A backup has what describes a cluster, and nothing that orders a change: a deletion or a reassignment that returned with it could remove
// the only log of a partition. Nor does it have those of Baton's znodes that refer to zxids, which a restore changes.
var (
	// savedAlone are saved without their children. Each comes after its parent.
	savedAlone = []string{"/cluster", znode.PathClusterID, "/brokers", znode.PathBrokerIDs, znode.PathBrokerSequence,
		znode.PathControllerEpoch, znode.PathProducerIDs, znode.PathFeature, "/admin", znode.PathDeleteTopics, znode.PathISRChanges,
		znode.PathLogDirEvents, znode.PathConfig, znode.PathConfigChanges, "/kafka-acl-changes", "/kafka-acl-extended-changes",
		"/delegation_token", znode.PathTokenChanges, znode.PathBaton, znode.PathTakeover, znode.PathDrained, znode.PathHosts, znode.PathLosses}
	// savedTrees are saved with all below them, one after another. A backup is no single moment of the tree. But a topic's settings are
	// created before it and deleted after it, so no topic that stays lacks them if they are read later.
	savedTrees = []string{znode.PathTopics, znode.PathTopicConfigs, znode.PathUserConfigs, znode.PathClientConfigs, "/config/brokers",
		"/config/ips", "/kafka-acl", "/kafka-acl-extended", znode.PathTokens, "/consumers", znode.PathBatonIDs}
)

func isSaved(path string) bool {
	return slices.ContainsFunc(savedTrees, func(dir string) bool { return path == dir || znode.IsBelow(path, dir) }) ||
		slices.Contains(savedAlone, path)
}

// ErrNothingToSave says that a backup would be of no use, and must not replace an earlier one.
var ErrNothingToSave = errors.New("nothing was saved")

// backupPortion is how many znodes are read at once. The writes of an election wait for that many reads at most.
const backupPortion = 500

// backupRest keeps a large backup that nobody waits for from occupying ZooKeeper and the processor, which would delay elections.
const backupRest = 20 * time.Millisecond

// RoleReader reads which controller is active.
type RoleReader interface {
	ReadRole(ctx context.Context) (znode.RoleView, error)
}

// ClusterReader reads what the description of a backup says of the cluster.
type ClusterReader interface {
	ReadDeletions(ctx context.Context) ([]string, error)
	ReadBatons(ctx context.Context) ([]int32, error)
	ReadBrokers(ctx context.Context) ([]cluster.Broker, []api.Bad, error)
}

// Saver makes backups, and finds out whether one is outdated. It writes nothing to ZooKeeper.
type Saver struct {
	tree   *access.Tree
	marks  *Marks
	role   RoleReader
	reader ClusterReader
}

// NewSaver returns the Saver of a session.
func NewSaver(tree *access.Tree, marks *Marks, role RoleReader, reader ClusterReader) *Saver {
	return &Saver{tree: tree, marks: marks, role: role, reader: reader}
}

// Backup reads the cluster's persistent znodes with their ACLs, over a connection of its own. It writes nothing. It calls pause before
// each portion of reads, and rests before a full one, unless pause is nil. A znode that it cannot save is no error, but one of the Gaps.
func (sv *Saver) Backup(ctx context.Context, pause func()) (*Backup, error) {
	head, held, err := sv.readBackupHead(ctx)
	if err != nil {
		return nil, err
	}
	c := copier{Backup: &Backup{BackupHead: head}, reader: sv.tree.Conn.NewBulkReader(client.ManyReads), pause: pause,
		has: map[string]bool{"": true}}
	defer c.reader.Close()
	// After a hand-back, only the operator gives the role to Baton again.
	alone := slices.DeleteFunc(slices.Clone(savedAlone), func(path string) bool { return held && path == znode.PathTakeover })
	if err = sv.readRoots(ctx, &c.BackupHead); err == nil {
		_, err = c.add(ctx, alone)
	}
	for _, root := range savedTrees {
		if err == nil {
			err = c.addTrees(ctx, []string{root})
		}
	}
	if err == nil {
		c.Foreign, err = sv.listForeign(ctx)
	}
	if err != nil {
		return nil, err
	}
	topics, err := sv.listTopicsAfter(ctx, head.Mark)
	if err != nil {
		return nil, err
	}
	c.keepTopics(topics)
	c.Gaps.Masked = c.listMasked()
	switch {
	case c.Mark.Topics > 0 && c.has[znode.PathClusterID]:
		return c.Backup, nil
	case c.Gaps.Unreadable.Count > 0 && len(topics) > 0:
		return nil, errNoTopicReadable(c.Gaps.Unreadable.String())
	}
	return nil, fmt.Errorf("%w: the cluster was deleted meanwhile", ErrNothingToSave)
}

func errNoTopicReadable(znodes string) error {
	return fmt.Errorf("%w: a backup needs the cluster's id and a topic, and cannot read %s; %s", client.ErrNoAuth, znodes, access.FixLogin)
}

func (sv *Saver) readBackupHead(ctx context.Context) (h BackupHead, held bool, err error) {
	if h.Mark, err = sv.marks.ReadMark(ctx); err != nil {
		return h, false, err
	}
	if h.Mark.Topics == 0 {
		if _, err := sv.tree.Conn.List(ctx, znode.PathTopics); client.NeedsLogin(err) {
			return h, false, errNoTopicReadable(znode.PathTopics)
		}
	}
	role, err := sv.role.ReadRole(ctx)
	held = role.Hold != nil || err != nil
	switch {
	case client.Unless(client.Refused, err) != nil:
		return h, false, err
	case h.Mark.ClusterID == "":
		return h, false, fmt.Errorf("%w: %s is missing or unreadable", ErrNothingToSave, znode.PathClusterID)
	case h.Mark.Topics == 0:
		return h, false, fmt.Errorf("%w: the cluster has no topics", ErrNothingToSave)
	case role.Phase() == znode.Migrated:
		return h, false, fmt.Errorf("%w: the KRaft controllers have the metadata of this cluster", ErrNothingToSave)
	}
	deleting, err := sv.reader.ReadDeletions(ctx)
	if client.Unless(client.Refused, err) != nil { // the backup names such a znode when it comes to it
		return h, false, err
	}
	h.Deleting = len(deleting)
	batons, err := sv.reader.ReadBatons(ctx)
	if client.Unless(client.Refused, err) != nil {
		return h, false, err
	}
	h.Mark.Brokers = slices.DeleteFunc(h.Mark.Brokers, func(id int32) bool { return slices.Contains(batons, id) })
	brokers, _, err := sv.reader.ReadBrokers(ctx)
	for _, b := range brokers {
		if !slices.Contains(batons, b.ID) {
			h.Brokers = append(h.Brokers, BackupBroker{b.ID, convert.All(b.Endpoints, cluster.Endpoint.Address)})
		}
	}
	return h, held, client.Unless(client.Refused, err)
}

// listTopicsAfter lists the topics at the end of a backup. It returns an error if the tree has been replaced since a mark.
func (sv *Saver) listTopicsAfter(ctx context.Context, m Mark) ([]string, error) {
	switch why, err := sv.marks.WhyBehind(ctx, m); {
	case err != nil:
		return nil, err
	case why != "":
		return nil, fmt.Errorf("ZooKeeper has returned with older data during the backup: %s", why)
	}
	if err := sv.tree.Conn.CatchUp(ctx); err != nil { // the znodes may be from a server that is ahead
		return nil, err
	}
	return sv.tree.Conn.List(ctx, znode.PathTopics)
}

// copier reads znodes into a backup.
type copier struct {
	*Backup
	reader *client.BulkReader
	pause  func()
	has    map[string]bool
}

func (c *copier) addTrees(ctx context.Context, roots []string) error {
	for portion := range slices.Chunk(roots, backupPortion) {
		parents, err := c.add(ctx, portion)
		if err != nil {
			return err
		}
		var children, listed []string
		for _, parent := range parents {
			if znode.IsBelow(parent, znode.PathTopics) && strings.Count(parent, "/") == 5 { // a partition, whose only child is known
				children = append(children, znode.ChildPath(parent, "state"))
			} else {
				listed = append(listed, parent)
			}
		}
		lists, err := c.reader.Lists(ctx, listed)
		if err != nil {
			return err
		}
		for i, names := range lists {
			znode.SortNames(names)
			children = append(children, znode.ChildPaths(listed[i], names)...)
		}
		if err := c.addTrees(ctx, children); err != nil {
			return err
		}
	}
	return nil
}

// add saves the persistent ones of some znodes, and returns those that have children.
func (c *copier) add(ctx context.Context, paths []string) (parents []string, _ error) {
	if c.pause != nil {
		if len(paths) == backupPortion {
			sleep.For(ctx, backupRest)
		}
		c.pause()
	}
	read, err := c.reader.Znodes(ctx, paths, perRequest(paths))
	if err != nil {
		return nil, err
	}
	acls, err := readACLs(ctx, c.reader, paths, read)
	if err != nil {
		return nil, err
	}
	for i, n := range read {
		c.ACLChanges.add(paths[i], n.Stat)
		switch {
		case n.Refused != nil && !client.NeedsLogin(n.Refused):
			return nil, n.Refused
		case len(c.znodes) >= maxBackupZnodes:
			return nil, errBackupTooLarge
		case !n.Exists || n.Stat.EphemeralOwner != 0 || !c.has[znode.ParentOf(paths[i])]:
			continue
		case n.Refused != nil:
			c.Gaps.Unreadable.add(paths[i])
			continue
		case acls[i] == nil: // it was deleted meanwhile
			continue
		case !fitsLine(paths[i], n.Data):
			c.Gaps.TooLarge.add(paths[i])
			if n.Data = nil; !mayBeEmpty(paths[i]) {
				continue
			}
		}
		acl := slices.IndexFunc(c.ACLs, func(known []jute.ACL) bool { return slices.Equal(known, acls[i]) })
		if acl < 0 {
			acl, c.ACLs = len(c.ACLs), append(c.ACLs, acls[i])
		}
		c.znodes, c.has[paths[i]] = append(c.znodes, savedZnode{paths[i], n.Data, acl}), true
		if n.Stat.NumChildren > 0 {
			parents = append(parents, paths[i])
		}
	}
	return parents, nil
}

// perRequest returns how many of some znodes fit into an answer. Only those of partitions are known to be small.
func perRequest(paths []string) int {
	if slices.ContainsFunc(paths, func(path string) bool { return !znode.IsBelow(znode.ParentOf(path), znode.PathTopics) }) {
		return access.TopicsOfBatch
	}
	return backupPortion
}

// keepTopics drops the topics that were deleted during the backup, which may lack their settings, and counts the others.
func (b *Backup) keepTopics(names []string) {
	slices.Sort(names)
	b.znodes = slices.DeleteFunc(b.znodes, func(z savedZnode) bool {
		rest, ofTopic := strings.CutPrefix(z.Path, znode.PathTopics+"/")
		name, _, _ := strings.Cut(rest, "/")
		_, exists := slices.BinarySearch(names, name)
		return ofTopic && !exists
	})
	b.Znodes, b.Mark.Topics = len(b.znodes), 0
	for _, z := range b.znodes {
		if znode.ParentOf(z.Path) == znode.PathTopics {
			_, partitions, moving := withoutMoves(z.Data)
			b.Mark.Topics, b.Partitions, b.Moving = b.Mark.Topics+1, b.Partitions+partitions, b.Moving+moving
		}
	}
}

// withoutMoves returns a topic's znode in which each reassignment has ended with both its old and its new replicas. Either may have the
// records by now. An invalid znode stays as it is.
func withoutMoves(data []byte) (_ []byte, partitions, moving int) {
	id, parts, _ := znode.DecodeTopic(data)
	for i := range parts {
		if a := &parts[i].Assignment; len(a.Adding)+len(a.Removing) > 0 {
			a.Adding, a.Removing = nil, nil
			moving++
		}
	}
	if moving > 0 {
		data = znode.EncodeTopic(id, parts, znode.WantedReplicas(data))
	}
	return data, len(parts), moving
}
