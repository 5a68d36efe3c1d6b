package backups

import (
	"context"
	"errors"
	"sync"
	"time"

	"baton/internal/sleep"
	"baton/node/internal/session"
	"baton/zkstore/backup"

	"go.uber.org/zap"
)

// rememberEvery is how often the memory takes what the session's other reads and writes have shown. That needs no request.
const rememberEvery = 500 * time.Millisecond

// Follow keeps the memory up to date until the session or ctx ends.
func (m *Memory) Follow(ctx context.Context, s session.Session) {
	var looks sync.WaitGroup
	looks.Go(func() { m.keepLooking(ctx, s) }) // its reads can wait for long behind a large change
	looks.Go(func() { m.keepRemovedTopics(ctx, s) })
	for sleep.For(ctx, rememberEvery) {
		m.remember(s)
		m.noteBackups()
		m.IsOpen()
	}
	looks.Wait()
	m.remember(s)
}

func (m *Memory) keepLooking(ctx context.Context, s session.Session) {
	for readAt := int64(0); sleep.For(ctx, lookEvery); {
		// The renewals of the lease show ZooKeeper's zxid, so an idle cluster needs no reads.
		now := s.Mark()
		if zxid := now.Zxid; zxid != readAt || lacks(now, m.remembered()) {
			var err error
			if now, err = m.verify(ctx, s); err != nil {
				continue
			}
			readAt = zxid
		} else if !s.Connected() {
			continue
		}
		now.Seen = time.Now().UTC()
		s.Track(now)
		m.remember(s)
		m.noteRunning(now.Brokers)
	}
}

// keepRemovedTopics records the topics that were removed by hand while this Baton did not have the role.
func (m *Memory) keepRemovedTopics(ctx context.Context, s session.Tree) {
	for failed := false; sleep.For(ctx, rememberEvery); {
		if !s.HasEndedTopics() {
			continue
		}
		err := s.RecordRemovedTopics(ctx)
		if err != nil && !failed && ctx.Err() == nil {
			m.env.Log.Warn("cannot record the topics that were removed by hand, retrying", zap.Error(err))
		}
		failed = err != nil
	}
}

// HasSeenAbove reports whether ZooKeeper has had a higher controller epoch. A claim would raise the epoch, and could hide that.
func (m *Memory) HasSeenAbove(controllerEpoch int32) bool {
	return m.remembered().Epoch > controllerEpoch
}

// Verify ends the session and returns an error if the cluster's znodes were deleted or replaced during it.
func (m *Memory) Verify(ctx context.Context, s session.Session) error {
	_, err := m.verify(ctx, s)
	return err
}

var errReplaced = errors.New("ZooKeeper's data was deleted or replaced")

func (m *Memory) verify(ctx context.Context, s session.Session) (backup.Mark, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	m.remember(s)
	last := m.remembered()
	now, err := s.ReadMark(ctx)
	switch {
	case err != nil:
		return now, err
	case lacks(now, last) || now.Restored.After(s.Mark().Restored):
	case now.Epoch >= last.Epoch && now.NextProducerID >= last.NextProducerID:
		return now, nil
	default:
		why, err := s.WhyLower(ctx, last)
		if why == "" {
			return now, err
		}
		// The next session would be too late: when this one ends, another controller claims the role, and raises the epoch.
		if _, err := m.recordRestore(ctx, s, last, why); err != nil {
			m.env.Log.Warn("cannot record the restore of ZooKeeper; the next session tries again", zap.Error(err))
		}
	}
	m.env.Log.Warn("ending the ZooKeeper session", zap.Error(errReplaced))
	s.Close()
	return now, errReplaced
}
