package zkstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/internal/parallel"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// A job is an operator's decision, so these writes need no claim. Two rules keep the head and its steps together, whoever crashes or
// writes at the same time: the transaction that writes a new head checks that all its steps exist, and the one that deletes steps checks
// that the head, which does not name them, is unchanged. znode/job.go has the content of the znodes.

// Jobs stores the job and its steps.
type Jobs struct {
	tree    *access.Tree
	role    *Role
	configs *Configs
}

// ErrNoJob says that no job was ever started.
var ErrNoJob = errors.New("there is no job")

// JobRunningError says that a job cannot start, because another one has not ended.
type JobRunningError struct{ Other job.Head }

func (e *JobRunningError) Error() string {
	return fmt.Sprintf("job %s (%s) has not ended", e.Other.ID, e.Other.Command)
}

// ReadJobHead reads /baton/job. It returns nil if there is no job.
func (js *Jobs) ReadJobHead(ctx context.Context) (*job.Head, error) {
	h, _, err := access.ReadOwn(ctx, js.tree, znode.PathJob, znode.DecodeJobHead)
	return h, err
}

// ReadJob reads the job with its steps. It returns nil if there is none, and an error with ErrInvalid if a znode is unreadable or missing.
func (js *Jobs) ReadJob(ctx context.Context) (*job.Job, error) {
	j, _, err := js.readJob(ctx)
	return j, err
}

// readJob is ReadJob, and also returns the znode of the head.
func (js *Jobs) readJob(ctx context.Context) (*job.Job, jute.Znode, error) {
	var missing error
	for failed := int64(-1); ; {
		h, n, err := access.ReadOwn(ctx, js.tree, znode.PathJob, znode.DecodeJobHead)
		switch {
		case h == nil:
			return nil, n, err
		case n.Stat.Mzxid == failed:
			return nil, n, missing
		}
		steps, err := js.readJobSteps(ctx, *h)
		if err == nil {
			return &job.Job{Head: *h, Steps: steps}, n, nil
		}
		if !errors.Is(err, znode.ErrInvalid) {
			return nil, n, err
		}
		missing, failed = err, n.Stat.Mzxid // the next job may have replaced this one meanwhile
	}
}

func (js *Jobs) readJobSteps(ctx context.Context, h job.Head) ([]job.Step, error) {
	read := func(ctx context.Context, path string) (znode.JobSteps[job.Step], error) {
		content, n, err := access.ReadOwn(ctx, js.tree, path, znode.DecodeJobSteps)
		if err == nil && !n.Exists {
			err = znode.Unreadable(path, errors.New("expected the steps that "+znode.PathJob+" names, found no znode"))
		}
		return content, err
	}
	dir, err := read(ctx, znode.JobDirectory(h.ID))
	if err != nil {
		return nil, err
	}
	parts, err := parallel.Collect(ctx, client.BatchesAhead, znode.JobParts(h.ID, dir.Parts), read)
	if err != nil {
		return nil, err
	}
	steps := slices.Concat(convert.All(parts, func(p znode.JobSteps[job.Step]) []job.Step { return p.Steps })...)
	if len(steps) != h.Steps {
		return nil, znode.Unreadable(znode.JobDirectory(h.ID),
			fmt.Errorf("expected %d steps, as %s says, found %d", h.Steps, znode.PathJob, len(steps)))
	}
	return steps, nil
}

// StartJob stores a job in the place of one that has ended, and deletes the steps of earlier jobs and of interrupted starts. It returns
// a *JobRunningError if another job has not ended. The id must be new; a job that is stored already counts as started.
func (js *Jobs) StartJob(ctx context.Context, j job.Job) error {
	return js.startJob(ctx, j, afterItsEnd, func(ops []jute.MultiOp) (bool, error) {
		return js.tree.TransactOnce(ctx, "starting the job", ops)
	})
}

// succession returns the head as it is written over the stored one, or why it may not be.
type succession func(old, head job.Head) (job.Head, error)

func afterItsEnd(old, head job.Head) (job.Head, error) {
	if old.State != job.Ended {
		return head, &JobRunningError{old}
	}
	head.Declined, head.Inherited = old.Declined, nil
	if old.StoresCancellations() {
		head.Inherited, head.OwnRates = old.Inherited, old.OwnRates
		return head, znode.CheckJobHead(head)
	}
	return head, nil
}

// headWriter sends the transaction that writes the head. For again, see transact.
type headWriter func(ops []jute.MultiOp) (again bool, err error)

func (js *Jobs) startJob(ctx context.Context, j job.Job, follows succession, write headWriter) error {
	head := j.Head
	head.Steps, head.DiskMoves = len(j.Steps), job.CountDiskMoves(j.Steps)
	parts, err := znode.EncodeJobSteps(j.Steps)
	if err = cmp.Or(znode.CheckJobHead(head), err); err != nil {
		return fmt.Errorf("invalid job: %w", err)
	}
	err = js.storeJob(ctx, head, parts, follows, write)
	if _, lost := errors.AsType[*JobRunningError](err); err == nil || lost || errors.Is(err, ErrJobChanged) {
		if err := js.deleteUnnamedSteps(ctx); err != nil {
			js.tree.Log.Warn("cannot delete the steps of earlier jobs; the next start tries again", zap.Error(err))
		}
	}
	return err
}

func (js *Jobs) storeJob(ctx context.Context, head job.Head, parts [][]byte, follows succession, write headWriter) error {
	paths := append([]string{znode.JobDirectory(head.ID)}, znode.JobParts(head.ID, len(parts))...)
	contents := append([][]byte{znode.EncodeJobDirectory(len(parts))}, parts...)
	for {
		old, n, err := access.ReadOwn(ctx, js.tree, znode.PathJob, znode.DecodeJobHead)
		next := head
		switch {
		case err != nil:
			return err
		case old != nil && old.ID == head.ID: // the reply to the last attempt was lost
			return nil
		case old != nil:
			if next, err = follows(*old, head); err != nil {
				return err
			}
		}
		switch err := js.createSteps(ctx, paths, contents); {
		case client.Classify(err) == client.NoNode: // another start has succeeded, and has deleted these steps
			continue
		case err != nil:
			return err
		}
		checks := convert.All(paths, func(path string) jute.MultiOp { return js.tree.OpCheck(path, -1) })
		if again, err := write(append(checks, js.tree.OpPut(znode.PathJob, n, znode.EncodeJobHead(next)))); !again {
			return err
		}
	}
}

// createSteps creates the znodes of a job's steps, unless they exist with this content.
func (js *Jobs) createSteps(ctx context.Context, paths []string, contents [][]byte) error {
	if err := js.tree.Ensure(ctx, js.tree.Abs(znode.PathJobs)); err != nil {
		return err
	}
	for i, path := range paths {
		err := js.tree.Conn.Write(ctx, "create", path, js.tree.OpCreate(path, contents[i], 0))
		if client.Classify(err) == client.NodeExists {
			var n jute.Znode
			if _, n, err = access.ReadOwn(ctx, js.tree, path, znode.DecodeJobSteps); err == nil && n.Exists && !bytes.Equal(n.Data, contents[i]) {
				err = fmt.Errorf("%s has the steps of another job with this id", path)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteUnnamedSteps deletes the directories below /baton/jobs that the head does not name. One with an unreadable znode stays.
func (js *Jobs) deleteUnnamedSteps(ctx context.Context) error {
	ids, err := js.tree.ListOwn(ctx, znode.PathJobs)
	errs := []error{err}
	for _, id := range ids {
		errs = append(errs, js.deleteUnlessNamed(ctx, id))
	}
	return errors.Join(errs...)
}

func (js *Jobs) deleteUnlessNamed(ctx context.Context, id string) error {
	for dir := znode.JobDirectory(id); ; {
		h, head, err := access.ReadOwn(ctx, js.tree, znode.PathJob, znode.DecodeJobHead)
		if h == nil || h.ID == id {
			return err
		}
		names, err := js.tree.ListOwn(ctx, dir)
		if err != nil {
			return err
		}
		ops := []jute.MultiOp{js.tree.OpCheck(znode.PathJob, head.Stat.Version)}
		for _, path := range append(znode.ChildPaths(dir, names), dir) {
			_, n, err := access.ReadOwn(ctx, js.tree, path, znode.DecodeJobSteps)
			if err != nil {
				return err
			}
			if n.Exists {
				ops = append(ops, js.tree.OpDelete(path, n.Stat.Version))
			}
		}
		switch again, err := js.tree.TransactOnce(ctx, "deleting "+dir, ops); {
		case errors.Is(err, client.ErrNotEmpty):
			return nil // a start is still writing it; that start finds the head, and deletes its own steps
		case !again:
			return err
		}
	}
}

// ChangeJob changes the head of the job, and returns the result. After a conflict or a lost reply it begins again, so change must accept
// its own result. If change returns an error, nothing is written. The error is ErrNoJob if there is no job.
func (js *Jobs) ChangeJob(ctx context.Context, change func(*job.Head) error) (job.Head, error) {
	if err := js.tree.Conn.CatchUp(ctx); err != nil { // a server that lags could show the job before this one, which has ended
		return job.Head{}, err
	}
	for {
		h, n, err := access.ReadOwn(ctx, js.tree, znode.PathJob, znode.DecodeJobHead)
		if h == nil {
			return job.Head{}, cmp.Or(err, ErrNoJob)
		}
		before := znode.EncodeJobHead(*h)
		if err := change(h); err != nil {
			return *h, err
		}
		data := znode.EncodeJobHead(*h)
		switch err := znode.CheckJobHead(*h); {
		case err != nil:
			return *h, fmt.Errorf("invalid job: %w", err)
		case bytes.Equal(before, data):
			return *h, nil
		}
		if again, err := js.tree.Replace(ctx, znode.PathJob, n, data); !again {
			return *h, err
		}
	}
}
