package secure

import (
	"crypto/tls"
	"net"
	"sync"
)

// batchSize is how much a large write collects before it is sent. crypto/tls writes each record of 16 kB by itself, which wakes the other side
// each time: requests with many partitions have thousands of records.
const batchSize = 256 << 10

// recordSize is the most that one record carries.
const recordSize = 16 << 10

var batches = sync.Pool{New: func() any { b := make([]byte, 0, batchSize+recordSize); return &b }}

// batchConn is a TCP connection below TLS that can collect writes.
type batchConn struct {
	net.Conn
	mu      sync.Mutex
	pending *[]byte // nil: writes are not collected
	err     error   // of a write: the stream is broken then
}

// Write implements net.Conn. TLS also calls it while it reads, for example to answer a key update.
func (c *batchConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, c.err
	}
	if c.pending == nil {
		return c.Conn.Write(b)
	}
	*c.pending = append(*c.pending, b...)
	if len(*c.pending) >= batchSize {
		c.flush()
	}
	return len(b), c.err
}

func (c *batchConn) flush() {
	if c.err == nil && len(*c.pending) > 0 {
		_, c.err = c.Conn.Write(*c.pending)
	}
	*c.pending = (*c.pending)[:0]
}

func (c *batchConn) collect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending = batches.Get().(*[]byte)
}

func (c *batchConn) send() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flush()
	batches.Put(c.pending)
	c.pending = nil
	return c.err
}

// tlsConn is a TLS connection that sends large writes in few parts.
type tlsConn struct {
	*tls.Conn
	below   *batchConn
	writing sync.Mutex
}

// Write implements net.Conn.
func (c *tlsConn) Write(b []byte) (int, error) {
	if len(b) <= recordSize {
		return c.Conn.Write(b)
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	c.below.collect()
	n, err := c.Conn.Write(b)
	if failed := c.below.send(); err == nil && failed != nil {
		return 0, failed
	}
	return n, err
}
