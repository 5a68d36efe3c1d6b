package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/internal/phrase"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// Restores writes a backup into a tree, and keeps the znodes that say what is left to do after any kind of restore.
type Restores struct {
	tree  *access.Tree
	marks *Marks
	role  RoleReader
}

// NewRestores returns the Restores of a session.
func NewRestores(tree *access.Tree, marks *Marks, role RoleReader) *Restores {
	return &Restores{tree: tree, marks: marks, role: role}
}

// unfinishedID is in /cluster/id from the first transaction of a restore until its last. It is no JSON, so each broker exits at its start.
// A missing id would not stop one that has no meta.properties.
const unfinishedID = "baton restore has not finished"

// restorePortion is how many znodes one transaction writes at most.
const restorePortion = 1000

// ErrNotRestorable says that a backup must not be written into this tree.
var ErrNotRestorable = errors.New("cannot restore")

// RestoreState says how much of a backup a tree has.
type RestoreState int

// The states.
const (
	RestoreNotBegun RestoreState = iota
	RestoreInterrupted
	RestoreFinished
)

func notRestorable(format string, a ...any) (RestoreState, error) {
	return RestoreNotBegun, fmt.Errorf("%w: %s", ErrNotRestorable, fmt.Sprintf(format, a...))
}

// ErrInUse is the ErrNotRestorable of a tree that is suitable, except that the cluster has not stopped.
var ErrInUse = fmt.Errorf("%w", ErrNotRestorable)

func inUse(format string, a ...any) (RestoreState, error) {
	return RestoreNotBegun, fmt.Errorf("%w: %s", ErrInUse, fmt.Sprintf(format, a...))
}

// CheckRestore returns ErrNotRestorable if the tree has topics that are not from this backup, or is in use. It writes nothing.
func (rs *Restores) CheckRestore(ctx context.Context, b *Backup) (RestoreState, error) {
	now, err := rs.marks.ReadMark(ctx)
	if err != nil {
		return 0, err
	}
	last, _, err := access.ReadOwn(ctx, rs.tree, znode.PathLastRestore, znode.DecodeRecord[znode.LastRestore])
	if err != nil {
		return 0, err
	}
	batons, err := rs.tree.Children(ctx, znode.PathBatonMembers)
	if err != nil {
		return 0, err
	}
	controlled, err := rs.tree.Conn.Has(ctx, znode.PathController)
	same, topics := last.ClusterID == b.Mark.ClusterID && last.Saved.Equal(b.Mark.Seen), phrase.Many(now.Topics, "topic")
	filled := now.Topics > 0 && !now.Unfinished
	registered := slices.ContainsFunc(now.Brokers, func(id int32) bool { return !slices.Contains(batons, fmt.Sprint(id)) })
	switch acl := b.usualACL(); {
	case err != nil:
		return 0, err
	case filled && now.ClusterID == "":
		return notRestorable("ZooKeeper has %s, but no readable cluster id; %s", topics, ifRecreated)
	case filled && now.ClusterID != b.Mark.ClusterID:
		return notRestorable("ZooKeeper has %s of another cluster (id %q, the backup has %q); %s",
			topics, now.ClusterID, b.Mark.ClusterID, ifRecreated)
	case now.Unfinished && !same:
		return notRestorable("the restore of another backup, saved at %s, has not finished; repeat that one, or empty ZooKeeper again",
			last.Saved.Format(time.RFC3339))
	case filled && same && !registered:
		return RestoreFinished, nil
	case rs.tree.IsExcludedBy(acl):
		return notRestorable("only %s can change the znodes of the backup, and this command has %s; %s",
			access.DescribeIdentities(access.Writers(acl)), access.DescribeIdentities(rs.tree.OwnIdentities()), access.FixLogin)
	case filled:
		return inUse("ZooKeeper still has this cluster with %s, and a restore needs a tree without topics; "+
			"to replace a damaged tree, save a backup of it, stop all brokers, and empty ZooKeeper", topics)
	case registered:
		return inUse("brokers are registered in ZooKeeper: %v; stop all brokers first, and wait until their sessions have expired",
			now.Brokers)
	case len(batons) > 0:
		return inUse("Batons use this tree: %v; stop them until the restore has finished", batons)
	case controlled:
		return inUse("%s exists; stop its owner, and wait until its session has ended", znode.PathController)
	case now.Unfinished:
		return RestoreInterrupted, nil
	}
	return RestoreNotBegun, nil
}

const ifRecreated = "check its address and its chroot. If they are right, and applications have created these topics again " +
	"after the loss, stop all brokers, empty ZooKeeper, and repeat the restore"

// usualACL is for the znodes that a restore adds to those of the backup.
func (b *Backup) usualACL() []jute.ACL { return b.ACLs[b.find(znode.PathTopics).ACL] }

// Restore writes a backup into a tree that CheckRestore accepts. It can be repeated after any error. The caller makes sure that no broker
// runs. progress gets the number of znodes that are done, unless it is nil.
func (rs *Restores) Restore(ctx context.Context, b *Backup, progress func(done int)) error {
	state, err := rs.CheckRestore(ctx, b)
	if err != nil {
		return err
	}
	r := restorer{rs: rs, b: b, reader: rs.tree.Conn.NewBulkReader(client.ManyReads)}
	defer r.reader.Close()
	if r.planACLs(); state != RestoreFinished {
		err = r.writeTree(ctx, progress)
	}
	if err == nil {
		err = r.writeForeignACLs(ctx)
	}
	if errors.Is(err, client.ErrInvalidACL) {
		return fmt.Errorf("%w: ZooKeeper needs the authProvider settings for the backup's ACLs, and for this command's login", err)
	}
	return err
}

func (r *restorer) writeTree(ctx context.Context, progress func(done int)) error {
	if err := r.begin(ctx); err != nil {
		return err
	}
	for done := 0; done < len(r.b.znodes); {
		portion := r.portion(r.b.znodes[done:])
		if err := r.write(ctx, portion); err != nil {
			return explainDropped(ctx, portion[0], err)
		}
		if done += len(portion); progress != nil {
			progress(done)
		}
	}
	if err := r.closeUnreadable(ctx); err != nil {
		return err
	}
	if err := r.rs.advanceBrokerIDs(ctx, r.b.Mark); err != nil {
		return err
	}
	return r.finish(ctx)
}

// explainDropped adds the usual cause if a server has closed the connection at each attempt to write a portion.
func explainDropped(ctx context.Context, first savedZnode, err error) error {
	switch class := client.Classify(err); {
	case ctx.Err() != nil || class != client.Unknown && class != client.NotSent:
		return err
	case len(first.Data) > znode.MaxRequest: // such a znode is a portion by itself
		return fmt.Errorf("%w: %s", err, first.bufferAdvice())
	}
	return fmt.Errorf("%w: check ZooKeeper, and that its jute.maxbuffer is not below the default", err)
}

func (z savedZnode) bufferAdvice() string {
	const rest = 64 << 10 // of the request
	return fmt.Sprintf("%s has %d bytes, so each ZooKeeper server needs a jute.maxbuffer of at least %d",
		phrase.Printable(z.Path), len(z.Data), len(z.Data)+rest)
}

// BufferAdvice names the largest znode if a ZooKeeper with default settings may not accept it. Otherwise it is empty.
func (b *Backup) BufferAdvice() string {
	if z := slices.MaxFunc(b.znodes, func(x, y savedZnode) int { return len(x.Data) - len(y.Data) }); len(z.Data) > znode.MaxSize {
		return z.bufferAdvice()
	}
	return ""
}

type restorer struct {
	rs     *Restores
	b      *Backup
	reader *client.BulkReader

	acls          []restoredACL   // one for each of Backup.ACLs, and one for the restoring login
	usual, own    int             // the indexes of Backup.usualACL, and of that last one
	foreignLeaves map[string]bool // these znodes are written once, so they need no working ACL

	// fence is the version of /cluster/id during the restore. Each write checks it, because a second restore may finish first.
	fence int32
}

// saved returns a znode with a new content, and with its ACL from the backup if that has one.
func (r *restorer) saved(path string, data []byte) savedZnode {
	if z := r.b.find(path); z.Path != "" {
		return savedZnode{path, data, z.ACL}
	}
	if r.rs.closes(r.b, path) {
		return savedZnode{path, data, r.own}
	}
	return savedZnode{path, data, r.usual}
}

func (r *restorer) record() savedZnode {
	return r.saved(znode.PathLastRestore, znode.EncodeRecord(znode.LastRestore{When: time.Now().UTC(), ClusterID: r.b.Mark.ClusterID,
		Saved: r.b.Mark.Seen}))
}

func (r *restorer) opCreate(z savedZnode) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpCreate, Request: &jute.CreateRequest{Path: r.rs.tree.Abs(z.Path), Data: z.Data, ACL: r.firstACL(z)}}
}

// missing returns the operations after which the tree has some znodes. It corrects the ACLs of those that exist, which no transaction can.
func (r *restorer) missing(ctx context.Context, znodes ...savedZnode) (ops []jute.MultiOp, _ error) {
	paths := convert.All(znodes, savedZnode.path)
	read, err := r.reader.Znodes(ctx, paths, perRequest(paths))
	if err != nil {
		return nil, err
	}
	var existing []savedZnode
	var found []jute.Znode
	for i, z := range znodes {
		switch n := read[i]; {
		case n.Refused != nil && r.foreignLeaves[z.Path]:
			continue
		case n.Refused != nil:
			return nil, fmt.Errorf("%w: if that znode belongs to another login, delete it", n.Refused)
		case !n.Exists:
			ops = append(ops, r.opCreate(z))
			continue
		case !bytes.Equal(n.Data, z.Data):
			ops = append(ops, r.rs.tree.OpSet(z.Path, z.Data, n.Stat.Version))
		}
		existing, found = append(existing, z), append(found, read[i])
	}
	acls, err := readACLs(ctx, r.reader, convert.All(existing, savedZnode.path), found)
	for i, z := range existing {
		if want := r.firstACL(z); err == nil && !r.foreignLeaves[z.Path] && !access.SameACL(acls[i], want) {
			err = r.rs.tree.Conn.WriteACL(ctx, z.Path, want)
		}
	}
	return ops, err
}

func (z savedZnode) path() string { return z.Path }

// begin keeps brokers and Batons out, and records which backup the tree gets.
func (r *restorer) begin(ctx context.Context) error {
	if exists, err := r.rs.tree.Conn.Has(ctx, "/"); err != nil {
		return err
	} else if !exists {
		if err := r.rs.tree.Ensure(ctx, r.rs.tree.Abs("/")); err != nil {
			return err
		}
	}
	if err := r.protectRoot(ctx); err != nil {
		return err
	}
	return r.rs.tree.TransactUntilDone(ctx, "beginning the restore", func() ([]jute.MultiOp, error) {
		id, err := r.rs.tree.Conn.Read(ctx, znode.PathClusterID)
		if err != nil {
			return nil, err
		}
		switch state, err := r.rs.CheckRestore(ctx, r.b); {
		case state == RestoreFinished:
			return nil, errors.New("another restore has finished meanwhile")
		case err != nil || state == RestoreInterrupted:
			r.fence = id.Stat.Version
			return nil, err
		}
		return r.missing(ctx, r.saved("/cluster", nil), r.saved(znode.PathClusterID, []byte(unfinishedID)), r.saved(znode.PathBaton, nil),
			r.record())
	})
}

// portion returns the first znodes that fit into a transaction.
func (r *restorer) portion(znodes []savedZnode) []savedZnode {
	size, acl := 0, []byte(nil)
	for i, z := range znodes {
		acl = jute.AppendACLs(acl[:0], r.firstACL(z))
		if size += len(r.rs.tree.Chroot) + len(z.Path) + len(z.Data) + len(acl) + 32; i > 0 && size > znode.MaxRequest || i == restorePortion {
			return znodes[:i]
		}
	}
	return znodes
}

func (r *restorer) write(ctx context.Context, saved []savedZnode) error {
	var znodes []savedZnode
	for _, z := range saved {
		if znode.ParentOf(z.Path) == znode.PathTopics {
			z.Data, _, _ = withoutMoves(z.Data)
		}
		if z.Path != znode.PathClusterID && z.Path != znode.PathControllerEpoch && z.Path != znode.PathProducerIDs { // finish writes these
			znodes = append(znodes, z)
		}
	}
	what, fence := "restoring the znodes from "+saved[0].Path, r.rs.tree.OpCheck(znode.PathClusterID, r.fence)
	if _, err := r.rs.tree.Conn.Transact(ctx, what, append(convert.All(znodes, r.opCreate), fence)); err == nil {
		return nil
	}
	// Some exist: an earlier attempt has written them, or a broker that has tried to start.
	return r.rs.tree.TransactUntilDone(ctx, what, func() ([]jute.MultiOp, error) {
		ops, err := r.missing(ctx, znodes...)
		if len(ops) > 0 {
			ops = append(ops, fence)
		}
		return ops, err
	})
}

// finish writes the counters, the marker and the cluster's id in one transaction.
func (r *restorer) finish(ctx context.Context) error {
	return r.rs.tree.TransactUntilDone(ctx, "finishing the restore", func() ([]jute.MultiOp, error) {
		now, err := r.rs.marks.ReadMark(ctx)
		if err != nil || now.ClusterID == r.b.Mark.ClusterID {
			return nil, err
		}
		if _, err := r.rs.CheckRestore(ctx, r.b); err != nil { // a broker may have read its id just before the restore began
			return nil, err
		}
		ops := []jute.MultiOp{r.rs.tree.OpCheck(znode.PathClusterID, r.fence)}
		if marked, err := r.rs.tree.Conn.Has(ctx, znode.PathRestored); err != nil {
			return nil, err
		} else if marked {
			ops = append(ops, r.rs.tree.OpDelete(znode.PathRestored, -1))
		}
		marker := znode.Restored{When: now.Seen, Saved: r.b.Mark.Seen, Brokers: r.b.Mark.Brokers}
		ops = append(ops, r.opCreate(r.saved(znode.PathRestored, znode.EncodeRecord(marker))))
		last, err := r.missing(ctx, r.saved(znode.PathProducerIDs, blockAbove(r.b.Mark, now)),
			r.saved(znode.PathControllerEpoch, epochAbove(r.b.Mark, now)), r.record(), r.b.find(znode.PathClusterID))
		return append(ops, last...), err
	})
}
