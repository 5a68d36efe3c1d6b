package zkstore

import (
	"encoding/binary"
	"errors"
	"math"

	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/jute"
)

// An entry of the write log is entryFormat and then, for each state that its transaction changes, these unsigned varints:
//
//	length of the topic's name, and the name; 0: the same topic as before
//	partition number
//	size of the ISR; 0: nothing follows, and the znode has to be read
//	ISR members, leader + 1, leader epoch, controller epoch, version of the znode
//
// A standby reads all states again if it cannot decode an entry, so a later release may change the format with this number.
const entryFormat = 1

var errEntry = errors.New("expected an entry of the write log")

// stateOf returns the partition whose state an operation changes.
func (s *Session) stateOf(op jute.MultiOp) (id partition.ID, ok bool) {
	var path string
	switch r := op.Request.(type) {
	case *setState:
		return r.id, true
	case *jute.CreateRequest:
		path = r.Path
	case *jute.SetDataRequest:
		path = r.Path
	case *jute.PathVersionRequest:
		path = r.Path
	}
	id, ok = parseImagePath(s.relative(path))
	return id, ok && id.Number != topicItself
}

func (s *Session) changesState(op jute.MultiOp) bool {
	_, ok := s.stateOf(op)
	return ok
}

// encodeEntry returns the entry for the operations of a transaction.
func (s *Session) encodeEntry(ops []jute.MultiOp) []byte {
	b, topic := append(make([]byte, 0, 16*len(ops)), entryFormat), ""
	number := func(n int32) { b = binary.AppendUvarint(b, uint64(uint32(n))) }
	for _, op := range ops {
		id, ok := s.stateOf(op)
		switch {
		case !ok:
			continue
		case id.Topic == topic:
			number(0)
		default:
			b, topic = append(binary.AppendUvarint(b, uint64(len(id.Topic))), id.Topic...), id.Topic
		}
		number(id.Number)
		set, ok := op.Request.(*setState)
		if !ok || !isOrdinary(&set.state) {
			number(0)
			continue
		}
		b = binary.AppendUvarint(b, uint64(len(set.state.ISR)))
		for _, member := range set.state.ISR {
			number(member)
		}
		number(set.state.Leader + 1)
		number(int32(set.state.LeaderEpoch))
		number(int32(set.state.ControllerEpoch))
		number(int32(set.state.PartitionEpoch) + 1)
	}
	return b
}

// isOrdinary reports whether an entry can say all about a state.
func isOrdinary(s *partition.State) bool {
	return !s.LostRecords && s.Damaged == nil && s.Committed == nil && s.Recovery == isr.Recovered &&
		len(s.ISR) > 0 && s.ISR.Distinct() && (s.Leader == isr.NoLeader || s.ISR.Has(s.Leader)) &&
		s.LeaderEpoch < math.MaxInt32 && s.PartitionEpoch >= 0
}

// decodeEntry calls written for each state of an entry, with nil if the znode has to be read. The state and its ISR are valid until written returns.
// After an error, the entry may have more states.
func decodeEntry(data []byte, written func(partition.ID, *partition.State)) error {
	if len(data) == 0 || data[0] != entryFormat {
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
