package simbroker

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ioThreads is num.io.threads.
const ioThreads = 8

// Stall is a fault with which a broker keeps its ZooKeeper session. The zero value is none.
type Stall struct {
	// Disk: writes hang. The broker copies nothing. Each request that writes takes a request handler, and so does each Fetch behind it.
	// Other requests are answered until no handler is left.
	Disk bool
	// Handlers: the broker accepts connections, and answers nothing. It still copies from other leaders.
	Handlers bool
	// WriteTakes is how long each write takes.
	WriteTakes time.Duration
}

// stalls blocks the goroutines of connections and fetchers, and never the loop.
type stalls struct {
	disk, handlers Gate
	writeTakes     atomic.Int64
	taken          atomic.Int32 // request handlers that wait for the disk

	// The first request that changes states hangs inside replicaStateChangeLock. Later ones wait for that lock, and get it in any order.
	locked       atomic.Bool
	stateChanges Gate
}

// SetStall replaces the stall of the running process. A restart ends it.
func (b *Broker) SetStall(s Stall) error {
	p, err := b.running()
	if err != nil {
		return err
	}
	p.stalls.writeTakes.Store(int64(s.WriteTakes))
	p.stalls.disk.set(s.Disk)
	p.stalls.handlers.set(s.Handlers)
	p.note(func(c *Condition) { c.Stalled = s != Stall{} })
	return nil
}

func (g *Gate) set(closed bool) {
	if closed {
		g.Close()
	} else {
		g.Open()
	}
}

// inHandler calls handle when a request can be handled. It returns false if the process ends first, and otherwise what handle returns.
func (p *process) inHandler(key kmsg.Key, handle func() bool) bool {
	s := &p.stalls
	if key != kmsg.LeaderAndISR && key != kmsg.StopReplica {
		return p.awaitHandler(key) && handle()
	}
	if !s.disk.Closed() || s.handlers.Closed() || s.taken.Load() >= ioThreads || !s.locked.CompareAndSwap(false, true) {
		return p.awaitHandler(key) && s.stateChanges.Wait(p.ctx.Done()) && handle()
	}
	s.stateChanges.Close()
	defer s.locked.Store(false)
	defer s.stateChanges.Open()
	return p.awaitHandler(key) && handle()
}

// awaitHandler waits until a request can be handled. It returns false if the process ends first.
func (p *process) awaitHandler(key kmsg.Key) bool {
	s := &p.stalls
	if !s.handlers.Wait(p.ctx.Done()) {
		return false
	}
	writes := key == kmsg.Produce || key == kmsg.LeaderAndISR || key == kmsg.StopReplica
	if taken := s.taken.Load(); s.disk.Closed() && (writes || key == kmsg.Fetch && taken > 0 || taken >= ioThreads) {
		s.taken.Add(1)
		defer s.taken.Add(-1)
		return p.awaitDisk()
	}
	return !writes || p.awaitDisk()
}

// awaitCopy waits until the records in a leader's response can be written.
func (p *process) awaitCopy(resp kmsg.Response) bool {
	if fetched, ok := resp.(*kmsg.FetchResponse); ok {
		for _, t := range fetched.Topics {
			for i := range t.Partitions {
				if len(t.Partitions[i].RecordBatches) > 0 {
					return p.awaitDisk()
				}
			}
		}
	}
	return true
}

func (p *process) awaitDisk() bool {
	takes := time.Duration(p.stalls.writeTakes.Load())
	return p.stalls.disk.Wait(p.ctx.Done()) && (takes == 0 || p.sleep(takes))
}
