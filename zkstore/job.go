package zkstore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.uber.org/zap"

	"baton/cluster/job"
	"baton/internal/parallel"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// A job is an operator's decision, so these writes need no claim. Two rules keep the head and its steps together, whoever crashes or
// writes at the same time: the transaction that writes a new head checks that all its steps exist, and the one that deletes steps checks
// that the head, which does not name them, is unchanged. job_format.go has the content of the znodes.

// ErrNoJob says that no job was ever started.
var ErrNoJob = errors.New("there is no job")

// JobRunningError says that a job cannot start, because another one has not ended.
type JobRunningError struct{ Other job.Head }

func (e *JobRunningError) Error() string {
	return fmt.Sprintf("job %s (%s) has not ended", e.Other.ID, e.Other.Command)
}

// ReadJobHead reads /baton/job. It returns nil if there is no job.
func (s *Session) ReadJobHead(ctx context.Context) (*job.Head, error) {
	h, _, err := readOwn(ctx, s, pathJob, decodeJobHead)
	return h, err
}

// ReadJob reads the job with its steps. It returns nil if there is none, and an error with ErrInvalid if a znode is unreadable or missing.
func (s *Session) ReadJob(ctx context.Context) (*job.Job, error) {
	j, _, err := s.readJob(ctx)
	return j, err
}

// readJob is ReadJob, and also returns the znode of the head.
func (s *Session) readJob(ctx context.Context) (*job.Job, znode, error) {
	var missing error
	for failed := int64(-1); ; {
		h, n, err := readOwn(ctx, s, pathJob, decodeJobHead)
		switch {
		case h == nil:
			return nil, n, err
		case n.Stat.Mzxid == failed:
			return nil, n, missing
		}
		steps, err := s.readJobSteps(ctx, *h)
		if err == nil {
			return &job.Job{Head: *h, Steps: steps}, n, nil
		}
		if !errors.Is(err, ErrInvalid) {
			return nil, n, err
		}
		missing, failed = err, n.Stat.Mzxid // the next job may have replaced this one meanwhile
	}
}

func (s *Session) readJobSteps(ctx context.Context, h job.Head) ([]job.Step, error) {
	read := func(ctx context.Context, path string) (jobStepsJSON[job.Step], error) {
		content, n, err := readOwn(ctx, s, path, decodeJobSteps)
		if err == nil && !n.Exists {
			err = &unreadableError{path, errors.New("expected the steps that " + pathJob + " names, found no znode")}
		}
		return content, err
	}
	dir, err := read(ctx, jobDirectory(h.ID))
	if err != nil {
		return nil, err
	}
	parts, err := parallel.Collect(ctx, client.BatchesAhead, jobParts(h.ID, dir.Parts), read)
	if err != nil {
		return nil, err
	}
	steps := slices.Concat(mapped(parts, func(p jobStepsJSON[job.Step]) []job.Step { return p.Steps })...)
	if len(steps) != h.Steps {
		return nil, &unreadableError{jobDirectory(h.ID), fmt.Errorf("expected %d steps, as %s says, found %d", h.Steps, pathJob, len(steps))}
	}
	return steps, nil
}

// StartJob stores a job in the place of one that has ended, and deletes the steps of earlier jobs and of interrupted starts. It returns
// a *JobRunningError if another job has not ended. The id must be new; a job that is stored already counts as started.
func (s *Session) StartJob(ctx context.Context, j job.Job) error {
	return s.startJob(ctx, j, afterItsEnd, func(ops []jute.MultiOp) (bool, error) { return s.transact(ctx, "starting the job", ops) })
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
		return head, checkJobHead(head)
	}
	return head, nil
}

// headWriter sends the transaction that writes the head. For again, see transact.
type headWriter func(ops []jute.MultiOp) (again bool, err error)

func (s *Session) startJob(ctx context.Context, j job.Job, follows succession, write headWriter) error {
	head := j.Head
	head.Steps, head.DiskMoves = len(j.Steps), job.CountDiskMoves(j.Steps)
	parts, err := encodeJobSteps(j.Steps)
	if err = cmp.Or(checkJobHead(head), err); err != nil {
		return fmt.Errorf("invalid job: %w", err)
	}
	err = s.storeJob(ctx, head, parts, follows, write)
	if _, lost := errors.AsType[*JobRunningError](err); err == nil || lost || errors.Is(err, ErrJobChanged) {
		if err := s.deleteUnnamedSteps(ctx); err != nil {
			s.log.Warn("cannot delete the steps of earlier jobs; the next start tries again", zap.Error(err))
		}
	}
	return err
}

func (s *Session) storeJob(ctx context.Context, head job.Head, parts [][]byte, follows succession, write headWriter) error {
	paths := append([]string{jobDirectory(head.ID)}, jobParts(head.ID, len(parts))...)
	contents := append([][]byte{mustJSON(jobStepsJSON[job.Step]{Version: 1, Parts: len(parts)})}, parts...)
	for {
		old, n, err := readOwn(ctx, s, pathJob, decodeJobHead)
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
		switch err := s.createSteps(ctx, paths, contents); {
		case client.Classify(err) == client.NoNode: // another start has succeeded, and has deleted these steps
			continue
		case err != nil:
			return err
		}
		checks := mapped(paths, func(path string) jute.MultiOp { return s.opCheck(path, -1) })
		if again, err := write(append(checks, s.opPut(pathJob, n, encodeJobHead(next)))); !again {
			return err
		}
	}
}

// transact sends a transaction once. again: a znode has changed or the outcome is unknown, so the znodes have to be read again.
func (s *Session) transact(ctx context.Context, what string, ops []jute.MultiOp) (again bool, err error) {
	_, err = s.conn.Transact(ctx, what, ops)
	if c := client.Classify(err); ctx.Err() == nil && (c.Changed() || c == client.Unknown || c == client.NotSent) {
		return true, nil
	}
	return false, err
}

// createSteps creates the znodes of a job's steps, unless they exist with this content.
func (s *Session) createSteps(ctx context.Context, paths []string, contents [][]byte) error {
	if err := s.ensure(ctx, s.abs(pathJobs)); err != nil {
		return err
	}
	for i, path := range paths {
		err := s.conn.Write(ctx, "create", path, s.opCreate(path, contents[i], 0))
		if client.Classify(err) == client.NodeExists {
			var n znode
			if _, n, err = readOwn(ctx, s, path, decodeJobSteps); err == nil && n.Exists && !bytes.Equal(n.Data, contents[i]) {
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
func (s *Session) deleteUnnamedSteps(ctx context.Context) error {
	ids, err := s.listOwn(ctx, pathJobs)
	errs := []error{err}
	for _, id := range ids {
		errs = append(errs, s.deleteUnlessNamed(ctx, id))
	}
	return errors.Join(errs...)
}

func (s *Session) deleteUnlessNamed(ctx context.Context, id string) error {
	for dir := jobDirectory(id); ; {
		h, head, err := readOwn(ctx, s, pathJob, decodeJobHead)
		if h == nil || h.ID == id {
			return err
		}
		names, err := s.listOwn(ctx, dir)
		if err != nil {
			return err
		}
		ops := []jute.MultiOp{s.opCheck(pathJob, head.Stat.Version)}
		for _, path := range append(childPaths(dir, names), dir) {
			_, n, err := readOwn(ctx, s, path, decodeJobSteps)
			if err != nil {
				return err
			}
			if n.Exists {
				ops = append(ops, s.opDelete(path, n.Stat.Version))
			}
		}
		switch again, err := s.transact(ctx, "deleting "+dir, ops); {
		case errors.Is(err, client.ErrNotEmpty):
			return nil // a start is still writing it; that start finds the head, and deletes its own steps
		case !again:
			return err
		}
	}
}

// ChangeJob changes the head of the job, and returns the result. After a conflict or a lost reply it begins again, so change must accept
// its own result. If change returns an error, nothing is written. The error is ErrNoJob if there is no job.
func (s *Session) ChangeJob(ctx context.Context, change func(*job.Head) error) (job.Head, error) {
	if err := s.conn.CatchUp(ctx); err != nil { // a server that lags could show the job before this one, which has ended
		return job.Head{}, err
	}
	for {
		h, n, err := readOwn(ctx, s, pathJob, decodeJobHead)
		if h == nil {
			return job.Head{}, cmp.Or(err, ErrNoJob)
		}
		before := encodeJobHead(*h)
		if err := change(h); err != nil {
			return *h, err
		}
		data := encodeJobHead(*h)
		switch err := checkJobHead(*h); {
		case err != nil:
			return *h, fmt.Errorf("invalid job: %w", err)
		case bytes.Equal(before, data):
			return *h, nil
		}
		if again, err := s.replace(ctx, pathJob, n, data); !again {
			return *h, err
		}
	}
}
