package zkstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"baton/cluster/job"
	"baton/epoch"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// An automatic repair is the decision of a controller, and only a controller knows what a job has begun. So these writes need
// the claim, and the job on which the decision was based.

// ErrJobChanged says that /baton/job has another job than the caller has seen, or that an operator has changed it.
var ErrJobChanged = errors.New("the job has been changed or replaced meanwhile")

// NewJobID returns an id for a job that starts at a time.
func NewJobID(at time.Time) string {
	return at.UTC().Format("20060102-150405-") + strings.ToLower(rand.Text()[:4])
}

// StartJobAfter is StartJob under a claim. last is the id of the job that has ended, or "" if there is none.
func (js *Jobs) StartJobAfter(ctx context.Context, fence epoch.Fence, last string, j job.Job) error {
	return js.startJobFenced(ctx, fence, j, func(old, head job.Head) (job.Head, error) {
		if old.State == job.Ended && old.ID != last {
			return head, ErrJobChanged
		}
		return afterItsEnd(old, head)
	})
}

// ReplaceJob writes a job over one that need not have ended, in one transaction. seen is that job as the caller has seen it, and
// j.Inherited what it has begun. The new job takes over its throttles, and its declined failures in addition to j.Declined.
func (js *Jobs) ReplaceJob(ctx context.Context, fence epoch.Fence, seen job.Head, j job.Job) error {
	return js.startJobFenced(ctx, fence, j, func(old, head job.Head) (job.Head, error) {
		switch {
		case old.ID != seen.ID || !reflect.DeepEqual(old.Changed, seen.Changed) || !slices.Equal(old.Declined, seen.Declined):
			return head, ErrJobChanged
		case old.State == job.Ended || head.Inherited == nil:
			return afterItsEnd(old, head)
		}
		if head.OwnRates, head.OwnMoveRates = old.OwnRates, old.OwnMoveRates; old.OwnRates == nil {
			head.OwnRates = seen.OwnRates // an older release has written the head, and the planner has found its rates
		}
		isKnown := func(f job.Failure) bool { return f.In(old.Declined) }
		head.Declined = slices.Concat(old.Declined, slices.DeleteFunc(slices.Clone(head.Declined), isKnown))
		return head, znode.CheckJobHead(head)
	})
}

func (js *Jobs) startJobFenced(ctx context.Context, fence epoch.Fence, j job.Job, follows succession) error {
	return js.startJob(ctx, j, follows, func(ops []jute.MultiOp) (again bool, err error) {
		err = js.tree.Fenced(ctx, "starting the job", fence, ops...)
		return errors.Is(err, access.ErrOutcomeUnknown) || client.Classify(err).Changed(), err
	})
}

// ChangeJobFenced changes the head of the job with this id under a claim. change must accept its own result.
func (js *Jobs) ChangeJobFenced(ctx context.Context, fence epoch.Fence, id string, change func(*job.Head)) error {
	return js.tree.UpdateFenced(ctx, "changing the job", fence, znode.PathJob, func(n jute.Znode) ([]jute.MultiOp, error) {
		h, err := znode.DecodeOwnZnode(znode.PathJob, n, znode.DecodeJobHead)
		if err != nil {
			return nil, err
		}
		if h == nil || h.ID != id {
			return nil, ErrJobChanged
		}
		change(h)
		if data := znode.EncodeJobHead(*h); !bytes.Equal(data, n.Data) {
			return []jute.MultiOp{js.tree.OpPut(znode.PathJob, n, data)}, nil
		}
		return nil, nil
	})
}

// pauseOldJob reports whether a job is open, and pauses it if the restore is new. Each step of a job from a backup would delete a log.
func (js *Jobs) pauseOldJob(ctx context.Context, fence epoch.Fence, isNew bool) (open bool, _ error) {
	h, err := js.ReadJobHead(ctx)
	if errors.Is(err, znode.ErrInvalid) {
		return false, nil
	}
	if open = h != nil && h.NeedsController(); !open || !isNew {
		return open, err
	}
	return true, js.ChangeJobFenced(ctx, fence, h.ID, func(h *job.Head) {
		if h.State == job.Running {
			h.State = job.Paused
			h.Changed = &job.Change{Who: "Baton", Why: "the job is from a backup of ZooKeeper", Since: js.tree.Conn.Now().UnixMilli()}
		}
	})
}
