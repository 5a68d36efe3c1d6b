package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"baton/epoch"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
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

func (m Mark) age() time.Duration { return min(max(time.Since(m.Seen), 0), maxJumpAge) }

// ProducerIDFloor returns an id above all that were given out earlier, because the clock runs faster than any cluster uses them.
func ProducerIDFloor() int64 { return time.Now().UnixMilli() * producerIDsPerMS }

// blockAbove returns a block of producer ids above all that can have been used after two marks.
func blockAbove(a, b Mark) []byte {
	used := max(a.NextProducerID, b.NextProducerID)
	return znode.EncodeBlock(-1, max(used, used+producerIDJump, ProducerIDFloor())) // the sum may overflow
}

// epochAbove returns the same for the controller epoch.
func epochAbove(last, now Mark) []byte {
	used := int64(max(last.Epoch, now.Epoch, 0))
	return strconv.AppendInt(nil, max(used, min(used+epochJump+int64(last.age().Seconds()), int64(epoch.MaxController)/2)), 10)
}

// advanceBrokerIDs raises the counter of generated broker ids above all that can have been used after a mark.
func (rs *Restores) advanceBrokerIDs(ctx context.Context, last Mark) error {
	goal := min(int(last.Znodes[znode.PathBrokerSequence].Version)+brokerIDJump+int(last.age().Minutes()), maxBrokerIDs)
	return rs.tree.TransactUntilDone(ctx, "advancing "+znode.PathBrokerSequence, func() ([]jute.MultiOp, error) {
		n, err := rs.tree.Conn.Read(ctx, znode.PathBrokerSequence)
		if !n.Exists {
			return nil, err
		}
		missing := max(goal-int(n.Stat.Version), 0)
		return slices.Repeat([]jute.MultiOp{rs.tree.OpSet(znode.PathBrokerSequence, []byte{}, -1)}, min(missing, restorePortion)), nil
	})
}

// AdvanceEpochAbove is for a tree that was restored after a mark. The jump of `restore` depends on the age of its backup, so the restore of
// an older one may have jumped further. It is too late for that once a controller has claimed the role.
func (rs *Restores) AdvanceEpochAbove(ctx context.Context, last Mark) error {
	return rs.tree.TransactUntilDone(ctx, "advancing "+znode.PathControllerEpoch, func() ([]jute.MultiOp, error) {
		read, err := rs.tree.GetAll(ctx, []string{znode.PathControllerEpoch, znode.PathController}, rs.tree.Conn.Read)
		if err != nil {
			return nil, err
		}
		fence, controller := read[0], read[1]
		if e, invalid := znode.Content(fence, znode.DecodeEpoch); !fence.Exists || invalid != nil || e >= last.Epoch || controller.Exists {
			return nil, nil
		}
		return []jute.MultiOp{rs.tree.OpPut(znode.PathControllerEpoch, fence, epochAbove(last, Mark{}))}, nil
	})
}

// RecordRestore is for a tree that is behind a mark. In one transaction, it advances the producer ids, writes /baton/restored and
// /baton/kept-running, and fences a Baton that leads without knowing of it. It does nothing if that has happened since the mark.
func (rs *Restores) RecordRestore(ctx context.Context, last Mark) error {
	if err := rs.tree.Ensure(ctx, rs.tree.Abs(znode.PathBaton)); err != nil {
		return rs.tree.ExplainRefusal(ctx, err)
	}
	if err := rs.advanceBrokerIDs(ctx, last); err != nil {
		return rs.tree.ExplainRefusal(ctx, err)
	}
	return rs.tree.TransactUntilDone(ctx, "recording the restore", func() ([]jute.MultiOp, error) {
		read, err := rs.tree.GetAll(ctx, []string{znode.PathLastRestore, znode.PathRestored, znode.PathProducerIDs, znode.PathControllerEpoch,
			znode.PathKeptRunning}, rs.tree.Conn.Read)
		if err != nil {
			return nil, err
		}
		previous, marker, block, fence, running := read[0], read[1], read[2], read[3], read[4]
		now, err := rs.marks.ReadMark(ctx)
		if err = errors.Join(err, znode.CheckOwn(znode.PathLastRestore, previous)); err != nil || now.Restored.After(last.Restored) {
			return nil, err
		}
		when := slices.MaxFunc([]time.Time{now.Seen, last.Restored.Add(time.Millisecond)}, time.Time.Compare) // clocks differ
		ops := []jute.MultiOp{rs.tree.OpPut(znode.PathProducerIDs, block, blockAbove(last, now)),
			rs.tree.OpPut(znode.PathLastRestore, previous, znode.EncodeRecord(znode.LastRestore{When: when, ClusterID: now.ClusterID}))}
		if znode.CheckOwn(znode.PathRestored, marker) == nil { // an unreadable one counts, too
			if marker.Exists {
				ops = append(ops, rs.tree.OpDelete(znode.PathRestored, marker.Stat.Version))
			}
			ops = append(ops, rs.tree.OpCreate(znode.PathRestored, znode.EncodeRecord(znode.Restored{When: when, Brokers: last.Brokers}), 0))
		}
		if znode.CheckOwn(znode.PathKeptRunning, running) == nil {
			ops = append(ops, rs.opsOfKeptRunning(running, znode.KeptRunning{When: when, Brokers: last.Running})...)
		}
		switch role, err := rs.role.ReadRole(ctx); {
		case err != nil:
			return nil, fmt.Errorf("recording the restore: %w", err)
		case role.Controller != nil && role.Controller.Baton == nil && fence.Exists:
			// Kafka's controller would resign and keep /controller, which leaves the cluster without a controller.
			return append(ops, rs.tree.OpCheck(znode.PathControllerEpoch, fence.Stat.Version)), nil
		}
		return append(ops, rs.tree.OpPut(znode.PathControllerEpoch, fence, epochAbove(last, now))), nil
	})
}
