package znode

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/zkstore/jute"
)

// EncodeState returns the content of a state znode; the PartitionEpoch is not part of it.
func EncodeState(state partition.State) []byte { return AppendState(make([]byte, 0, 96), state) }

// AppendState writes the layout that parseStateFast reads, unless it needs ownStateJSON.
func AppendState(b []byte, state partition.State) []byte {
	b = append(b, `{"controller_epoch":`...)
	b = strconv.AppendInt(b, int64(state.ControllerEpoch), 10)
	b = append(b, `,"leader":`...)
	b = strconv.AppendInt(b, int64(state.Leader), 10)
	b = append(b, `,"version":1,"leader_epoch":`...)
	b = strconv.AppendInt(b, int64(state.LeaderEpoch), 10)
	inSync := state.ISR
	if state.LostRecords {
		inSync = nil
	}
	b = appendIDs(append(b, `,"isr":`...), inSync)
	// Brokers before 3.2 do not know the key, so it is written only if it is not the default.
	if state.Recovery == isr.Recovering {
		b = append(b, `,"leader_recovery_state":1`...)
	}
	if !state.LostRecords && state.Damaged == nil && state.Committed == nil {
		return append(b, '}')
	}
	own := ownStateJSON{Damaged: state.DamagedReplicas()}
	if state.LostRecords {
		own.ISR = state.ISR
	}
	if c := state.Committed; c != nil {
		own.HighWatermark, own.Epoch, own.NewestEpoch, own.NewestOffset = &c.End, &c.Epoch, c.Newest.Epoch, c.Newest.Offset
	}
	return append(append(append(b, `,"baton":`...), MustJSON(own)...), '}')
}

// ownStateJSON is Baton's own key in the state of an offline partition. Kafka's controller ignores it.
type ownStateJSON struct {
	ISR           []int32 `json:"isr,omitempty"` // the in-sync replicas, if the ISR is empty because all of them have lost records
	Damaged       []int32 `json:"damaged,omitempty"`
	HighWatermark *int64  `json:"high_watermark,omitempty"`
	Epoch         *int32  `json:"high_watermark_epoch,omitempty"`
	NewestEpoch   int32   `json:"newest_epoch,omitempty"`
	NewestOffset  int64   `json:"newest_offset,omitempty"`
}

func appendIDs(b []byte, ids []int32) []byte {
	b = append(b, '[')
	for i, id := range ids {
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(id), 10)
	}
	return append(b, ']')
}

// parseOwnState adds what ownStateJSON says of an offline partition.
func parseOwnState(d *decoder, state *partition.State) {
	raw, ok := d.Object["baton"]
	if !ok {
		return
	}
	own := newDecoder(raw)
	if raw, ok = own.Object["isr"]; ok && len(state.ISR) == 0 {
		state.ISR, state.LostRecords = d.ids(raw, `"isr" of "baton"`), true
	}
	if raw, ok = own.Object["damaged"]; ok {
		if ids := isr.Set(d.ids(raw, `"damaged" of "baton"`)); len(ids) > 0 {
			state.Damaged = &ids
		}
	}
	if end := optional[int64](own, "high_watermark", "an offset", -1); end >= 0 {
		state.Committed = &election.HighWatermark{End: end, Epoch: own.number("high_watermark_epoch"), Newest: election.EpochEntry{
			Epoch: optional[int32](own, "newest_epoch", "a leader epoch", 0), Offset: optional[int64](own, "newest_offset", "an offset", 0)}}
	}
	if own.err != nil {
		d.fail(fmt.Errorf("key \"baton\": %w", own.err))
	}
}

// DecodeState decodes a state znode. It has a fast path for the format that Kafka and Baton write.
func DecodeState(data []byte, version int32) (state partition.State, err error) {
	if state, ok := parseStateFast(data, version); ok {
		return state, nil
	}
	return parseState(data, version)
}

// parseState decodes a state in any layout, and says what is wrong with an invalid one.
func parseState(data []byte, version int32) (partition.State, error) {
	d := versioned(data, 1, 1)
	leader, leaderEpoch, controllerEpoch := d.number("leader"), d.number("leader_epoch"), d.number("controller_epoch")
	raw, ok := d.Object["isr"]
	d.expect(ok, "a key %q with %s, found none", "isr", kindInts)
	state := partition.State{ControllerEpoch: epoch.Controller(controllerEpoch), LeaderAndISR: isr.LeaderAndISR{Leader: leader,
		LeaderEpoch: epoch.Leader(leaderEpoch), ISR: d.ids(raw, `"isr"`), PartitionEpoch: epoch.Partition(version),
		Recovery: isr.Recovery(optional[int8](d, "leader_recovery_state", "0 or 1", 0))}}
	if leader == isr.NoLeader {
		parseOwnState(d, &state)
	}
	set, recovery := state.ISR, state.Recovery
	d.expect(len(set) > 0, "an ISR with at least one id, found %s", Excerpt(raw))
	d.expect(leader >= isr.NoLeader, "a leader of -1 and more, found %d", leader)
	d.expect(leader == isr.NoLeader || slices.Contains(set, leader), "the leader to be in the ISR, found leader %d and ISR %v", leader, set)
	// After the largest leader epoch an election would write a negative one, which brokers reject.
	d.expect(leaderEpoch < math.MaxInt32, "a leader_epoch below %d, found %d", math.MaxInt32, leaderEpoch)
	d.expect(leaderEpoch >= 0 && controllerEpoch >= 0, "epochs of 0 and more, found leader_epoch %d and controller_epoch %d", leaderEpoch, controllerEpoch)
	d.expect(recovery == isr.Recovered || recovery == isr.Recovering, "\"leader_recovery_state\" to be 0 or 1, found %d", recovery)
	return decoded(d, state)
}

// parseStateFast parses the format of EncodeState and Kafka, character by character. If it returns false, parseState decides, which
// takes ten times as long.
func parseStateFast(data []byte, version int32) (state partition.State, ok bool) {
	in := scan{data}
	controller := in.number(`{"controller_epoch":`)
	leader := in.number(`,"leader":`)
	in.text(`,"version":1`)
	leaderEpoch := in.number(`,"leader_epoch":`)
	in.text(`,"isr":`)
	set := in.ids(make([]int32, 0, 3))
	recovery := isr.Recovered
	if len(in.rest) > 1 {
		in.text(`,"leader_recovery_state":1`)
		recovery = isr.Recovering
	}
	if string(in.rest) != "}" || len(set) == 0 || leader < isr.NoLeader || leader != isr.NoLeader && !slices.Contains(set, leader) ||
		leaderEpoch < 0 || leaderEpoch == math.MaxInt32 || controller < 0 {
		return state, false
	}
	return partition.State{
		LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: epoch.Leader(leaderEpoch), ISR: set, Recovery: recovery,
			PartitionEpoch: epoch.Partition(version)},
		ControllerEpoch: epoch.Controller(controller),
	}, true
}

// scan parses a text from its beginning; rest is nil after unexpected input.
type scan struct{ rest []byte }

func (s *scan) text(want string) {
	if len(s.rest) < len(want) || string(s.rest[:len(want)]) != want {
		s.rest = nil
		return
	}
	s.rest = s.rest[len(want):]
}

// number parses a text and a JSON number after it, of up to nine digits. Longer ones are left to the slow path.
func (s *scan) number(before string) (v int32) {
	rest := s.rest // s.rest is written only once at the end: each write is slow during a garbage collection
	s.rest = nil
	if len(rest) < len(before) || string(rest[:len(before)]) != before {
		return 0
	}
	rest = rest[len(before):]
	negative := len(rest) > 0 && rest[0] == '-'
	if negative {
		rest = rest[1:]
	}
	n := 0
	for ; n < len(rest) && rest[n] >= '0' && rest[n] <= '9'; n++ {
		if n == 9 {
			return 0
		}
		v = 10*v + int32(rest[n]-'0')
	}
	if n == 0 || n > 1 && rest[0] == '0' {
		return 0
	}
	s.rest = rest[n:]
	if negative {
		return -v
	}
	return v
}

// ReadState decodes a state znode. The caller sets the age.
func ReadState(id partition.ID, n jute.Znode, cache *StateCache) api.StateRead {
	state, err := Content(n, func(data []byte) (partition.State, error) { return cache.state(data, n.Stat.Version) })
	return api.StateRead{ID: id, Exists: n.Exists, State: state, Zxid: n.Stat.Mzxid, Bad: ErrorText(err)}
}

// StateAge is age for a given time of the server. A time in the future is from a clock that ran ahead, and counts as now.
func StateAge(mtime int64, now time.Time) api.Millis {
	return api.Millis(max(0, now.Sub(time.UnixMilli(mtime)).Milliseconds()))
}
