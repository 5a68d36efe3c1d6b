package job

import (
	"maps"
	"slices"
	"strconv"

	"baton/partition"
)

// A broker moves a replica between its disks by itself: it fills a future log, and then swaps the two logs. Meanwhile it pauses retention
// and compaction of that replica. They stay paused until the broker restarts
//
//   - if the move is cancelled or gets another target (KAFKA-19458), so a job does neither, and
//   - on older brokers also if the partition gets a new leader epoch (KAFKA-9654, 15082, 16709), so a job needs Kafka 3.9.

// MoveRateKey is the setting of a broker that limits all moves between its disks together.
const MoveRateKey = "replica.alter.log.dirs.io.max.bytes.per.second"

// OldBroker continues a sentence about a broker on which a job moves no replicas between disks.
const OldBroker = "is older than Kafka 3.9, and can stop retention and compaction of a log that moves between its disks"

// DiskMove is the move of a replica between two log directories of its broker.
type DiskMove struct {
	Broker int32  `json:"broker"`
	From   string `json:"from"`
	To     string `json:"to"`
}

// State returns the state of the move by the replica's log, which is the zero value if the broker has none.
func (m *DiskMove) State(l Log) StepState {
	switch {
	case l.Dir == m.To:
		return StepDone
	case l.Dir != m.From || l.Future && l.FutureDir != m.To:
		return StepSkipped
	case l.Future:
		return StepRunning
	}
	return StepWaiting
}

// NameAllowsMove reports whether the name of a partition's future log fits into a file name. Otherwise brokers refuse the move.
func NameAllowsMove(id partition.ID) bool {
	const longestName, uniqueID = 255, 32
	return len(id.Topic)+len(strconv.Itoa(int(id.Number)))+len("-.-future")+uniqueID <= longestName
}

// CountDiskMoves returns how many of the steps are moves between disks.
func CountDiskMoves(steps []Step) (n int) {
	for i := range steps {
		if steps[i].Kind() == MovesLog {
			n++
		}
	}
	return n
}

// MoveRateOn returns the throttle that removes the job's rate for moves from a broker.
func (h *Head) MoveRateOn(broker int32) Throttle {
	return Throttle{Broker: broker, Moves: true, OwnRates: append([]int64{}, h.OwnMoveRates[broker]...)}
}

func (h *Head) moveThrottles() (out []Throttle) {
	for _, b := range slices.Sorted(maps.Keys(h.OwnMoveRates)) {
		out = append(out, h.MoveRateOn(b))
	}
	return out
}

// MoveQuota returns the bytes a second that the moves between the disks of a broker share, or 0 if they have no limit.
func (c *Configs) MoveQuota(broker int32) int64 { return c.quota(MoveRateKey, broker) }

// Unmoved returns the bytes that the running moves of a broker have yet to copy. Each counts at least one.
func (l *Load) Unmoved() (bytes int64) {
	for _, log := range l.Logs {
		if log.Future {
			bytes += max(log.Size-log.FutureSize, 1)
		}
	}
	return bytes
}
