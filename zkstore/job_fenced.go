package zkstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"baton/epoch"
	"baton/internal/model/job"
	"baton/jute"
	"baton/zkstore/internal/client"
)

// An automatic repair is the decision of a controller. So its writes need the claim, and the job on which the decision was based.

// ErrJobChanged says that /baton/job has another job than the caller has seen.
var ErrJobChanged = errors.New("another job has been started meanwhile")

// NewJobID returns an id for a job that starts at a time.
func NewJobID(at time.Time) string {
	return at.UTC().Format("20060102-150405-") + strings.ToLower(rand.Text()[:4])
}

// StartJobAfter is StartJob under a claim. last is the id of the job that has ended, or "" if there is none.
func (s *Session) StartJobAfter(ctx context.Context, fence epoch.Fence, last string, j job.Job) error {
	return s.startJob(ctx, j, func(old *job.Head, ops []jute.MultiOp) (again bool, err error) {
		if old != nil && old.ID != last {
			return false, ErrJobChanged
		}
		err = s.fenced(ctx, "starting the job", fence, ops...)
		return errors.Is(err, errOutcomeUnknown) || client.Classify(err).Changed(), err
	})
}

// ChangeJobFenced changes the head of the job with this id under a claim. change must accept its own result.
func (s *Session) ChangeJobFenced(ctx context.Context, fence epoch.Fence, id string, change func(*job.Head)) error {
	return s.updateFenced(ctx, "changing the job", fence, pathJob, func(n znode) ([]jute.MultiOp, error) {
		h, err := decodeOwnZnode(pathJob, n, decodeJobHead)
		if err != nil {
			return nil, err
		}
		if h == nil || h.ID != id {
			return nil, ErrJobChanged
		}
		change(h)
		if data := encodeJobHead(*h); !bytes.Equal(data, n.Data) {
			return []jute.MultiOp{s.opPut(pathJob, n, data)}, nil
		}
		return nil, nil
	})
}
