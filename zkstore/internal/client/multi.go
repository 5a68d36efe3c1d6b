package client

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
)

// conn is the client library's connection with a Multi of its own. The library's Multi encodes requests and decodes answers by reflection,
// which would be a large part of the processor time that a failover takes.
type conn struct {
	*zk.Conn
	multis *multis
}

// Result is the result of one operation of a multi.
type Result struct {
	Version int32 // the new version of a znode that was set
	Err     error
	stat    *jute.Stat // only the first znode that was set has it
}

// multiPath is the path of the create request that stands for a multi in the library. If such a create ever reached a server, it would
// fail: it has no ACL, and its parent does not exist.
const multiPath = "/baton-multi/request"

// Multi sends a transaction. The library is given a create request whose content is only the multi's number. libraryConn sends the multi
// instead, and keeps its answer. So the library queues, numbers and fails a multi like any other request, and never copies it.
func (c conn) Multi(ops ...jute.MultiOp) ([]Result, error) {
	m := newMulti(ops)
	number := c.multis.add(m)
	_, err := c.Create(multiPath, number, 0, nil)
	c.multis.remove(number)
	if err != nil {
		return nil, err // the connection may still be writing the frame
	}
	results, err := multiResults(m.answer, len(ops))
	m.reuse()
	return results, err
}

// multi is an encoded transaction on its way through the library.
type multi struct {
	frame  []byte      // the whole request; its xid is set when it is sent
	answer []byte      // the answer without its header
	sent   atomic.Bool // the connection does not refer to frame any more
}

// spareMultis keeps the buffers of answered multis.
var spareMultis = sync.Pool{New: func() any { return new(multi) }}

func newMulti(ops []jute.MultiOp) *multi {
	m := spareMultis.Get().(*multi)
	b := slices.Grow(m.frame[:0], requestAt+200*len(ops))
	b = jute.AppendInt(jute.AppendInt(jute.AppendInt(b, 0), 0), int32(jute.OpMulti))
	m.frame = WithLength((&jute.MultiRequest{Ops: ops}).Append(b), 0)
	m.sent.Store(false)
	return m
}

// reuse keeps the buffers for another multi. A server can answer before the write returns, which still refers to the frame.
func (m *multi) reuse() {
	if m.sent.Load() && cap(m.frame)+cap(m.answer) <= maxSpareMulti {
		spareMultis.Put(m)
	}
}

// maxSpareMulti is the size of the largest buffers that are kept.
const maxSpareMulti = 1 << 20

// multis has the multis that the library has not answered yet, by number.
type multis struct {
	mu      sync.Mutex
	last    uint64 // numbers are never used twice
	waiting map[uint64]*multi
}

func (w *multis) add(m *multi) (number []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.waiting == nil {
		w.waiting = map[uint64]*multi{}
	}
	w.last++
	w.waiting[w.last] = m
	return binary.BigEndian.AppendUint64(nil, w.last)
}

func (w *multis) remove(number []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.waiting, binary.BigEndian.Uint64(number))
}

// of returns the multi that a create request stands for, or nil.
func (w *multis) of(create []byte) *multi {
	const pathAt = requestAt + 4
	const numberAt = pathAt + len(multiPath) + 4
	if len(create) < numberAt+8 || string(create[pathAt:pathAt+len(multiPath)]) != multiPath {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waiting[binary.BigEndian.Uint64(create[numberAt:])]
}

// multiResults decodes the answer to a multi. Its error is that of the first operation that failed.
func multiResults(answer []byte, ops int) (results []Result, err error) {
	results = make([]Result, 0, ops)
	d, first := jute.NewDecoder(answer), true
	for {
		var h jute.MultiHeader
		h.Decode(d)
		if d.Err() == nil && h.Done {
			return results, err
		}
		var r Result
		switch h.Op {
		case jute.OpError:
			r.Err = codeError(jute.Code(d.Int()))
		case jute.OpCreate:
			_ = d.String() // the path
		case jute.OpSetData:
			var s jute.Stat
			s.Decode(d)
			if r.Version = s.Version; first {
				r.stat, first = new(s), false
			}
		case jute.OpCheck, jute.OpDelete:
		default:
			d.Fail(fmt.Errorf("unexpected operation %v", h.Op))
		}
		if d.Err() != nil { // the multi may have been applied
			return nil, fmt.Errorf("reading the answer to a multi: %w", d.Err())
		}
		if err == nil {
			err = r.Err
		}
		results = append(results, r)
	}
}

// WithLength sets the length field at b[at:] to the number of bytes after it.
func WithLength(b []byte, at int) []byte {
	binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}
