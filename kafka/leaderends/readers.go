package leaderends

import (
	"sync"
	"sync/atomic"
)

// readers are connections for requests beside the rounds. Each has one request in flight, so a broker that hangs delays no other one.
type readers struct {
	of      map[int32]*reader
	reading sync.WaitGroup
}

type reader struct {
	peer    peer
	reading atomic.Bool
}

// readAll calls do for each batch, and waits for these calls. It keeps all connections.
func (all *readers) readAll(next batches, do func(*peer, *batch)) {
	all.start(next, do)
	all.reading.Wait()
}

// start calls do for each batch whose broker has finished the last one.
func (all *readers) start(next batches, do func(*peer, *batch)) {
	if all.of == nil {
		all.of = map[int32]*reader{}
	}
	for id, b := range next {
		if all.of[id] == nil {
			all.of[id] = &reader{}
		}
		if r := all.of[id]; r.reading.CompareAndSwap(false, true) {
			all.reading.Go(func() {
				defer r.reading.Store(false)
				do(&r.peer, b)
			})
		}
	}
}

// read is start, and also closes the connections that are not needed.
func (all *readers) read(next batches, do func(*peer, *batch)) {
	all.start(next, do)
	for id, r := range all.of {
		if next[id] == nil && !r.reading.Load() {
			r.peer.close()
			delete(all.of, id)
		}
	}
}

// close waits for the requests in flight, and closes all connections.
func (all *readers) close() {
	all.reading.Wait()
	all.read(nil, nil)
}
