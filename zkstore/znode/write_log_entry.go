package znode

import (
	"encoding/binary"
	"errors"
	"math"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// An entry of the write log is EntryFormat and then, for each state that its transaction changes, these unsigned varints:
//
//	length of the topic's name, and the name; 0: the same topic as before
//	partition number
//	size of the ISR; 0: nothing follows, and the znode has to be read
//	ISR members, leader + 1, leader epoch, controller epoch, version of the znode
//
// A standby reads all states again if it cannot decode an entry, so a later release may change the format with this number.
const EntryFormat = 1

var errEntry = errors.New("expected an entry of the write log")

// isOrdinary reports whether an entry can say all about a state.
func isOrdinary(s *partition.State) bool {
	return !s.LostRecords && s.Damaged == nil && s.Committed == nil && s.Recovery == isr.Recovered &&
		len(s.ISR) > 0 && s.ISR.Distinct() && (s.Leader == isr.NoLeader || s.ISR.Has(s.Leader)) &&
		s.LeaderEpoch < math.MaxInt32 && s.PartitionEpoch >= 0
}

// DecodeEntry calls written for each state of an entry, with nil if the znode has to be read. The state and its ISR are valid until written
// returns. After an error, the entry may have more states.
func DecodeEntry(data []byte, written func(partition.ID, *partition.State)) error {
	if len(data) == 0 || data[0] != EntryFormat {
		return errEntry
	}
	rest, bad := data[1:], false
	number := func() int32 {
		v, n := binary.Uvarint(rest)
		if bad = bad || n <= 0 || v > math.MaxInt32; bad {
			return 0
		}
		rest = rest[n:]
		return int32(v)
	}
	var id partition.ID
	var state partition.State
	for len(rest) > 0 {
		if n := int(number()); n > len(rest) {
			return errEntry
		} else if n > 0 {
			id.Topic, rest = string(rest[:n]), rest[n:]
		}
		id.Number = number()
		state.ISR = state.ISR[:0]
		for n := number(); n > 0 && !bad; n-- {
			state.ISR = append(state.ISR, number())
		}
		known := &state
		if len(state.ISR) == 0 {
			known = nil
		} else {
			state.Leader, state.LeaderEpoch = number()-1, epoch.Leader(number())
			state.ControllerEpoch, state.PartitionEpoch = epoch.Controller(number()), epoch.Partition(number())
		}
		if bad || id.Topic == "" || known != nil && !isOrdinary(known) {
			return errEntry
		}
		written(id, known)
	}
	return nil
}

// EntryWriter encodes an entry of the write log.
type EntryWriter struct {
	Data  []byte
	topic string // of the last state
}

// NewEntry begins an entry with room for a number of states.
func NewEntry(states int) EntryWriter {
	return EntryWriter{Data: append(make([]byte, 0, 16*states), EntryFormat)}
}

// Add appends the state of a partition. With nil, a standby has to read the znode.
func (e *EntryWriter) Add(id partition.ID, state *partition.State) {
	b := e.Data
	number := func(n int32) { b = binary.AppendUvarint(b, uint64(uint32(n))) }
	if id.Topic == e.topic {
		number(0)
	} else {
		b, e.topic = append(binary.AppendUvarint(b, uint64(len(id.Topic))), id.Topic...), id.Topic
	}
	number(id.Number)
	if state == nil || !isOrdinary(state) {
		number(0)
	} else {
		b = binary.AppendUvarint(b, uint64(len(state.ISR)))
		for _, member := range state.ISR {
			number(member)
		}
		number(state.Leader + 1)
		number(int32(state.LeaderEpoch))
		number(int32(state.ControllerEpoch))
		number(int32(state.PartitionEpoch) + 1)
	}
	e.Data = b
}

// An entry whose name ends in PromiseSuffix is a promise: each later transaction of this controller that changes a state has an entry,
// until /baton/writes itself is written.
const PromiseSuffix = "-all"
