package zkstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"baton/epoch"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// This file has what follows every kind of restore. The tree does not know which ids and epochs were used after its backup, so they jump
// ahead. The jumps grow with time, because the same backup may be restored again after the cluster has run on it.
const (
	producerIDJump   = 1_000_000_000
	producerIDsPerMS = 1000 // since 1970
	epochJump        = 1000 // and one for each second of the backup's age
	brokerIDJump     = 100  // and one for each minute
	maxJumpAge       = 365 * 24 * time.Hour
	// maxBrokerIDs keeps generated broker ids below those of Batons. Each one costs a write, because the counter is a znode's version.
	maxBrokerIDs = 1_000_000
)

// lastRestore is the content of /baton/last-restore. Unlike /baton/restored, it stays, so that a Baton that was offline does not take the
// same restore for a new one.
type lastRestore struct {
	When      time.Time `json:"when"`
	ClusterID string    `json:"cluster_id"`
	Saved     time.Time `json:"saved,omitzero"` // as in Restored
}

func (m Mark) age() time.Duration { return min(max(time.Since(m.Seen), 0), maxJumpAge) }

// producerIDFloor returns an id above all that were given out earlier, because the clock runs faster than any cluster uses them.
func producerIDFloor() int64 { return time.Now().UnixMilli() * producerIDsPerMS }

// blockAbove returns a block of producer ids above all that can have been used after two marks.
func blockAbove(a, b Mark) []byte {
	used := max(a.NextProducerID, b.NextProducerID)
	return encodeBlock(-1, max(used, used+producerIDJump, producerIDFloor())) // the sum may overflow
}

// epochAbove returns the same for the controller epoch.
func epochAbove(last, now Mark) []byte {
	used := int64(max(last.Epoch, now.Epoch, 0))
	return strconv.AppendInt(nil, max(used, min(used+epochJump+int64(last.age().Seconds()), int64(epoch.MaxController)/2)), 10)
}

// advanceBrokerIDs raises the counter of generated broker ids above all that can have been used after a mark.
func (s *Session) advanceBrokerIDs(ctx context.Context, last Mark) error {
	goal := min(int(last.Znodes[pathBrokerSequence].Version)+brokerIDJump+int(last.age().Minutes()), maxBrokerIDs)
	return s.transactUntilDone(ctx, "advancing "+pathBrokerSequence, func() ([]jute.MultiOp, error) {
		n, err := s.conn.Read(ctx, pathBrokerSequence)
		if !n.Exists {
			return nil, err
		}
		missing := max(goal-int(n.Stat.Version), 0)
		return slices.Repeat([]jute.MultiOp{s.opSet(pathBrokerSequence, []byte{}, -1)}, min(missing, restorePortion)), nil
	})
}

// maxFailures is how often in a row a transaction of a restore may conflict or lose its answer. A server drops the connection each time
// if a znode is above its limit.
const maxFailures = 10

// transactUntilDone sends the transactions that next returns, until it returns none. next reads what is still missing.
func (s *Session) transactUntilDone(ctx context.Context, what string, next func() ([]jute.MultiOp, error)) error {
	for failures := 0; ; {
		ops, err := next()
		if err != nil || len(ops) == 0 {
			return err
		}
		if _, err = s.conn.Transact(ctx, what, ops); err == nil {
			failures = 0
			continue
		}
		if failures++; failures == maxFailures || client.Classify(err) == client.Refused {
			return err
		}
		if err := s.conn.CatchUp(ctx); err != nil {
			return err
		}
	}
}

// AdvanceEpochAbove is for a tree that was restored after a mark. The jump of `restore` depends on the age of its backup, so the restore of
// an older one may have jumped further. It is too late for that once a controller has claimed the role.
func (s *Session) AdvanceEpochAbove(ctx context.Context, last Mark) error {
	return s.transactUntilDone(ctx, "advancing "+pathControllerEpoch, func() ([]jute.MultiOp, error) {
		read, err := s.getAll(ctx, []string{pathControllerEpoch, pathController}, s.conn.Read)
		if err != nil {
			return nil, err
		}
		fence, controller := read[0], read[1]
		if e, invalid := content(fence, decodeEpoch); !fence.Exists || invalid != nil || e >= last.Epoch || controller.Exists {
			return nil, nil
		}
		return []jute.MultiOp{s.opPut(pathControllerEpoch, fence, epochAbove(last, Mark{}))}, nil
	})
}

// RecordRestore is for a tree that is behind a mark. In one transaction, it advances the producer ids, writes /baton/restored and
// /baton/kept-running, and fences a Baton that leads without knowing of it. It does nothing if that has happened since the mark.
func (s *Session) RecordRestore(ctx context.Context, last Mark) error {
	if err := s.ensure(ctx, s.abs(pathBaton)); err != nil {
		return s.explainRefusal(ctx, err)
	}
	if err := s.advanceBrokerIDs(ctx, last); err != nil {
		return s.explainRefusal(ctx, err)
	}
	return s.transactUntilDone(ctx, "recording the restore", func() ([]jute.MultiOp, error) {
		read, err := s.getAll(ctx, []string{pathLastRestore, pathRestored, pathProducerIDs, pathControllerEpoch, pathKeptRunning}, s.conn.Read)
		if err != nil {
			return nil, err
		}
		previous, marker, block, fence, running := read[0], read[1], read[2], read[3], read[4]
		now, err := s.ReadMark(ctx)
		if err = errors.Join(err, checkOwn(pathLastRestore, previous)); err != nil || now.Restored.After(last.Restored) {
			return nil, err
		}
		when := slices.MaxFunc([]time.Time{now.Seen, last.Restored.Add(time.Millisecond)}, time.Time.Compare) // clocks differ
		ops := []jute.MultiOp{s.opPut(pathProducerIDs, block, blockAbove(last, now)),
			s.opPut(pathLastRestore, previous, mustJSON(record[lastRestore]{1, lastRestore{When: when, ClusterID: now.ClusterID}}))}
		if checkOwn(pathRestored, marker) == nil { // an unreadable one counts, too
			if marker.Exists {
				ops = append(ops, s.opDelete(pathRestored, marker.Stat.Version))
			}
			ops = append(ops, s.opCreate(pathRestored, mustJSON(record[Restored]{1, Restored{When: when, Brokers: last.Brokers}}), 0))
		}
		if checkOwn(pathKeptRunning, running) == nil {
			ops = append(ops, s.opsOfKeptRunning(running, KeptRunning{When: when, Brokers: last.Running})...)
		}
		switch role, err := s.ReadRole(ctx); {
		case err != nil:
			return nil, fmt.Errorf("recording the restore: %w", err)
		case role.Controller != nil && role.Controller.Baton == nil && fence.Exists:
			// Kafka's controller would resign and keep /controller, which leaves the cluster without a controller.
			return append(ops, s.opCheck(pathControllerEpoch, fence.Stat.Version)), nil
		}
		return append(ops, s.opPut(pathControllerEpoch, fence, epochAbove(last, now))), nil
	})
}
