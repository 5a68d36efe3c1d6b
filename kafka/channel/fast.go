package channel

import (
	"encoding/binary"
	"slices"

	"baton/controller/api"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fastSince are the first versions with topic ids and the compact encoding. Their partitions are encoded without the message library: a bulk
// change has hundreds of thousands of them, and a struct for each one costs more than its bytes.
var fastSince = [...]int16{api.LeaderAndISR: 5, api.UpdateMetadata: 7}

// bytesPerPartition is the approximate size of a partition with three replicas, including its share of the topic. The buffer grows if necessary.
const bytesPerPartition = 56

// hasFastPath reports whether appendFast supports the request.
func hasFastPath(kind api.RequestKind, version int16) bool {
	return int(kind) < len(fastSince) && version >= fastSince[kind]
}

// appendFast appends a request without its header. The message library encodes the parts before and after the topics, from a request without
// topics.
func (e *encoder) appendFast(dst []byte, r *api.Request, version int16, listener string) []byte {
	bare := *r
	bare.Topics = nil
	var m kmsg.Request
	var own int
	if r.Kind == api.LeaderAndISR {
		m, own = e.leaderAndISR(&bare, version, listener), leaderAndISROwn(version)
	} else {
		m, own = e.updateMetadata(&bare, version), ownBytes(version)
	}
	e.around = m.AppendTo(e.around[:0])
	e.release()
	dst = slices.Grow(dst, len(e.around)+count(r)*bytesPerPartition)
	dst = append(dst, e.around[:own]...)
	dst = appendTopics(dst, r, version)
	return append(dst, e.around[own+1:]...) // without the byte for the empty list of topics
}

// leaderAndISROwn is the length of a LeaderAndIsr before its topics: controller id, from version 7 on whether it is a KRaft controller, controller
// epoch, broker epoch, type.
func leaderAndISROwn(version int16) int {
	if version < 7 {
		return 4 + 4 + 8 + 1
	}
	return 4 + 1 + 4 + 8 + 1
}

func appendTopics(dst []byte, r *api.Request, version int16) []byte {
	dst = appendLength(dst, len(r.Topics))
	for i := range r.Topics {
		t := &r.Topics[i]
		dst = append(appendLength(dst, len(t.Name)), t.Name...)
		dst = append(dst, t.ID[:]...)
		dst = appendLength(dst, len(t.Partitions))
		for j := range t.Partitions {
			if p := t.Partitions[j]; r.Kind == api.LeaderAndISR {
				dst = appendLeaderAndISR(dst, p, version)
			} else {
				dst = appendIDs(appendState(dst, p), p.Offline)
			}
			dst = append(dst, 0) // tags
		}
		dst = append(dst, 0)
	}
	return dst
}

// appendState appends the first fields of a partition, which both requests have.
func appendState(dst []byte, p *api.PartitionState) []byte {
	dst = appendInt32(dst, p.Number)
	dst = appendInt32(dst, int32(p.State.ControllerEpoch))
	dst = appendInt32(dst, p.State.Leader)
	dst = appendInt32(dst, int32(p.State.LeaderEpoch))
	dst = appendIDs(dst, p.State.ISR)
	dst = appendInt32(dst, int32(p.State.PartitionEpoch))
	return appendIDs(dst, p.Assignment.Replicas)
}

func appendLeaderAndISR(dst []byte, p *api.PartitionState, version int16) []byte {
	dst = appendState(dst, p)
	dst = appendIDs(dst, p.Assignment.Adding)
	dst = appendIDs(dst, p.Assignment.Removing)
	isNew := byte(0)
	if p.IsNew {
		isNew = 1
	}
	if dst = append(dst, isNew); version >= 6 {
		dst = append(dst, byte(p.State.Recovery))
	}
	return dst
}

func appendInt32(dst []byte, v int32) []byte {
	return binary.BigEndian.AppendUint32(dst, uint32(v))
}

func appendIDs(dst []byte, ids []int32) []byte {
	dst = appendLength(dst, len(ids))
	for _, id := range ids {
		dst = appendInt32(dst, id)
	}
	return dst
}

// appendLength appends the length of a compact array or string.
func appendLength(dst []byte, n int) []byte {
	return binary.AppendUvarint(dst, uint64(n)+1)
}

// encodeFast is encode for the requests that appendFast supports.
func (e *encoder) encodeFast(r *api.Request, version int16, listener string, clientID *string, correlation int32) []byte {
	dst := wire.BeginFrame(e.buf[:0])
	dst = wire.AppendRequestHeader(dst, wire.RequestHeader{Key: apiKeys[r.Kind], Version: version, CorrelationID: correlation, ClientID: clientID})
	e.buf = wire.EndFrame(e.appendFast(dst, r, version, listener), 0)
	return e.buf
}
