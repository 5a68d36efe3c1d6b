package kafka

import (
	"slices"
	"time"
)

// ControlFrame is a LeaderAndIsr, StopReplica or UpdateMetadata that came to a TCPProxy.
type ControlFrame struct {
	At                time.Time
	Key               int16
	Controller, Epoch int32 // on whose behalf it was sent
}

// ControlFrames are the ones that have come so far, held ones included.
func (p *TCPProxy) ControlFrames() []ControlFrame {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.seen)
}

// DelayController makes each request of a controller wait for the time that delay returns, as on an overloaded broker. nil ends that.
func (p *TCPProxy) DelayController(delay func() time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delay = delay
}

// note records a request of a controller, and returns how long it has to wait.
func (p *TCPProxy) note(frame []byte) time.Duration {
	id, epoch, ok := ControllerOf(frame[4:])
	if p.idAt != 8 || !ok {
		return 0
	}
	key, _ := frameHead(frame[4:])
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen = append(p.seen, ControlFrame{time.Now(), key, id, epoch})
	if p.delay == nil {
		return 0
	}
	return p.delay()
}
