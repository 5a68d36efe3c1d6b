package channel

import (
	"bytes"
	"encoding/binary"
	"maps"
	"sync"
	"weak"

	"baton/controller/api"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// body is the part of an UpdateMetadata after the broker epoch: topics, partitions and live brokers. Requests with the same content and version
// share its bytes.
type body struct {
	once sync.Once
	tail []byte
}

type bodyKey struct {
	body    uint64 // the value of api.Request.Body, which names a shared body
	version int16
}

// bodies finds the bodies that are in use. It has weak references: a body that no channel is writing is freed by the next garbage collection. Until
// then, channels that need it later still find it.
type bodies struct {
	mu sync.Mutex
	m  map[bodyKey]weak.Pointer[body]
	// sweepAt is the size at which the freed bodies leave m. There may be thousands of small ones between two collections.
	sweepAt int
}

func (b *bodies) find(k bodyKey) *body {
	b.mu.Lock()
	defer b.mu.Unlock()
	if shared := b.m[k].Value(); shared != nil {
		return shared
	}
	if len(b.m) >= b.sweepAt {
		maps.DeleteFunc(b.m, func(_ bodyKey, p weak.Pointer[body]) bool { return p.Value() == nil })
		b.sweepAt = 2 * len(b.m)
	}
	shared := new(body)
	b.m[k] = weak.Make(shared)
	return shared
}

// shared returns the bytes that a request has in common with all others of its Body. If several channels need them at the same time, one of them
// encodes and the others wait.
func (m *Manager) shared(r *api.Request, version int16) []byte {
	b := m.bodies.find(bodyKey{r.Body, version})
	b.once.Do(func() {
		e := m.encoders.Get().(*encoder)
		defer m.encoders.Put(e)
		if hasFastPath(r.Kind, version) {
			b.tail = e.appendFast(nil, r, version, "")[ownBytes(version):]
			return
		}
		e.buf = e.updateMetadata(r, version).AppendTo(e.buf[:0])
		e.release()
		b.tail = bytes.Clone(e.buf[ownBytes(version):])
	})
	return b.tail
}

// ownBytes is the length of the first part of an UpdateMetadata, which differs between brokers: controller id, from version 8 on whether it is a
// KRaft controller, controller epoch, and from version 5 on the broker epoch.
func ownBytes(version int16) int {
	switch {
	case version < 5:
		return 4 + 4
	case version < 8:
		return 4 + 4 + 8
	}
	return 4 + 1 + 4 + 8
}

// appendHead appends the first part of an UpdateMetadata's frame. tail is the rest.
func appendHead(dst []byte, r *api.Request, version int16, clientID *string, correlation int32, tail []byte) []byte {
	start := len(dst)
	dst = wire.BeginFrame(dst)
	dst = wire.AppendRequestHeader(dst, wire.RequestHeader{Key: wire.UpdateMetadata, Version: version, CorrelationID: correlation, ClientID: clientID})
	own := len(dst) + ownBytes(version)
	m := kmsg.UpdateMetadataRequest{Version: version, ControllerID: r.ControllerID, ControllerEpoch: int32(r.ControllerEpoch), BrokerEpoch: int64(r.BrokerEpoch)}
	dst = m.AppendTo(dst)[:own]
	binary.BigEndian.PutUint32(dst[start:], uint32(own-start-4+len(tail)))
	return dst
}
