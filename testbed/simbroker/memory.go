package simbroker

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Memory is an in-memory network of named hosts, made of net.Pipes. It blocks only on channels, so it works with the fake time of
// testing/synctest.
//
// Cut resets the connections between two hosts and refuses new ones, as a firewall does. Refuse refuses only new ones, in one direction. Freeze
// blocks data and new connections until Heal, as if packets were dropped. Delay delays all data.
type Memory struct {
	mu        sync.Mutex
	listeners map[string]*memListener
	cut       map[pair]bool
	refusing  map[[2]string]bool     // new connections from a host to another one
	frozen    map[pair]chan struct{} // closed when the pair heals
	proxied   map[string]bool        // the hosts whose listeners look like proxies
	conns     map[*memConn]struct{}
	port      int
	seed      uint64
	maxDelay  time.Duration        // the maximum delay of a write, 0: no delays
	dialled   map[[2]string]uint64 // number of connections so far from a host to an address
	changed   func()
}

type pair struct{ a, b string }

func pairOf(a, b string) pair {
	if a > b {
		a, b = b, a
	}
	return pair{a, b}
}

// NewMemory returns a network without hosts. Host creates them.
func NewMemory() *Memory {
	return &Memory{listeners: map[string]*memListener{}, cut: map[pair]bool{}, refusing: map[[2]string]bool{}, frozen: map[pair]chan struct{}{},
		proxied: map[string]bool{}, conns: map[*memConn]struct{}{}, port: 20000, dialled: map[[2]string]uint64{}}
}

// Delay delays every write and every new connection by a time between 0 and most. The time depends only on the seed, the two hosts, the
// number of the connection between them and the number of the write. So in fake time hardly any two messages arrive at the same moment,
// and the result of a run depends little on the order in which goroutines run. Connections that are open keep their delays.
func (m *Memory) Delay(seed uint64, most time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seed, m.maxDelay = seed, most
}

// OnChange has a function called after each call that changes which hosts reach each other. Set it before the first one.
func (m *Memory) OnChange(changed func()) { m.changed = changed }

func (m *Memory) noteChange() {
	if m.changed != nil {
		m.changed()
	}
}

// Host returns the network of one host.
func (m *Memory) Host(name string) Network { return memHost{m, name} }

// Cut resets connections between two hosts and refuses new ones until Heal.
func (m *Memory) Cut(a, b string) {
	closing := m.separate(a, b)
	for _, c := range closing {
		c.reset.Store(true) // at both ends, before one of them sees that the other one is closed
	}
	for _, c := range closing {
		_ = c.Close()
	}
}

// Refuse refuses new connections from one host to another until Heal. Those that exist continue.
func (m *Memory) Refuse(from, to string) {
	defer m.noteChange()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refusing[[2]string{from, to}] = true
}

// End does to the connections between a host and another one what happens when the process on the first one ends: they are closed in order, and new
// ones are refused until Heal.
func (m *Memory) End(ended, other string) {
	for _, c := range m.separate(ended, other) {
		if c.host == ended {
			_ = c.Close()
		}
	}
}

// Proxy makes new connections to a host look as if they ended at a proxy. End is the crash of that proxy.
func (m *Memory) Proxy(host string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.proxied[host] = true
}

// separate refuses new connections between two hosts until Heal, and returns both ends of the open ones.
func (m *Memory) separate(a, b string) (open []*memConn) {
	defer m.noteChange()
	p := pairOf(a, b)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cut[p] = true
	for c := range m.conns {
		if c.pair == p {
			open = append(open, c)
		}
	}
	return open
}

// Freeze blocks all data between two hosts until Heal.
func (m *Memory) Freeze(a, b string) {
	defer m.noteChange()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.frozen[pairOf(a, b)] == nil {
		m.frozen[pairOf(a, b)] = make(chan struct{})
	}
}

// Heal undoes Cut, End, Refuse and Freeze.
func (m *Memory) Heal(a, b string) {
	defer m.noteChange()
	m.mu.Lock()
	defer m.mu.Unlock()
	p := pairOf(a, b)
	delete(m.cut, p)
	delete(m.refusing, [2]string{a, b})
	delete(m.refusing, [2]string{b, a})
	if ch := m.frozen[p]; ch != nil {
		close(ch)
		delete(m.frozen, p)
	}
}

// Apart reports whether the connection between two hosts is cut or frozen.
func (m *Memory) Apart(a, b string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := pairOf(a, b)
	return m.cut[p] || m.frozen[p] != nil
}

// Reaches reports whether a host can open connections to another one.
func (m *Memory) Reaches(from, to string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.refusing[[2]string{from, to}] && !m.cut[pairOf(from, to)] && m.frozen[pairOf(from, to)] == nil
}

// thawed waits while two hosts are frozen. It returns false if done is closed first, or if the deadline passes, which may be nil.
func (m *Memory) thawed(p pair, done <-chan struct{}, deadline *time.Time) bool {
	for {
		m.mu.Lock()
		healed := m.frozen[p]
		m.mu.Unlock()
		if healed == nil {
			return true
		}
		var late <-chan time.Time
		if deadline != nil && !deadline.IsZero() {
			late = time.After(time.Until(*deadline))
		}
		select {
		case <-healed:
		case <-late:
			return false
		case <-done:
			return false
		}
	}
}

type memHost struct {
	m    *Memory
	name string
}

// errRefused is the error of a host on which no process listens at the port.
var errRefused error = syscall.ECONNREFUSED

// Listen implements Network. Port 0 selects a free port. The returned address has the host's name.
func (h memHost) Listen(addr string) (net.Listener, error) {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	h.m.mu.Lock()
	defer h.m.mu.Unlock()
	if port == "0" {
		h.m.port++
		port = fmt.Sprint(h.m.port)
	}
	addr = net.JoinHostPort(h.name, port)
	if h.m.listeners[addr] != nil {
		return nil, fmt.Errorf("listen %s: address in use", addr)
	}
	l := &memListener{m: h.m, addr: memAddr(addr), queue: make(chan net.Conn), closed: make(chan struct{})}
	h.m.listeners[addr] = l
	return l, nil
}

// Dial implements Network.
func (h memHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	to, _, _ := strings.Cut(addr, ":")
	p := pairOf(h.name, to)
	if !h.m.thawed(p, ctx.Done(), nil) {
		return nil, ctx.Err()
	}
	out, back := h.m.delays(h.name, addr)
	if !out.wait(ctx.Done()) {
		return nil, ctx.Err()
	}
	h.m.mu.Lock()
	l, cut := h.m.listeners[addr], h.m.cut[p] || h.m.refusing[[2]string{h.name, to}]
	h.m.mu.Unlock()
	if l == nil || cut {
		return nil, refused(addr)
	}
	ours, theirs := net.Pipe()
	a, b := newMemConn(h.m, ours, p, h.name, addr, out), newMemConn(h.m, theirs, p, to, h.name, back)
	select {
	case l.queue <- b:
		return a, nil
	case <-l.closed:
		_, _ = a.Close(), b.Close()
		return nil, refused(addr)
	case <-ctx.Done():
		_, _ = a.Close(), b.Close()
		return nil, ctx.Err()
	}
}

// delay returns the delays of the writes in one direction of a connection. nil: no delays.
type delay struct {
	rng *rand.Rand
	max time.Duration
}

// delays returns the delays for the next connection from a host to an address.
func (m *Memory) delays(from, to string) (out, back *delay) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.maxDelay <= 0 {
		return nil, nil
	}
	n := m.dialled[[2]string{from, to}]
	m.dialled[[2]string{from, to}]++
	h := fnv.New64a()
	_, _ = fmt.Fprintf(h, "%s %s %d", from, to, n)
	return &delay{rand.New(rand.NewPCG(m.seed, h.Sum64())), m.maxDelay}, &delay{rand.New(rand.NewPCG(m.seed, ^h.Sum64())), m.maxDelay}
}

// wait returns false if done is closed first. It must not be called concurrently.
func (d *delay) wait(done <-chan struct{}) bool {
	if d == nil {
		return true
	}
	t := time.NewTimer(time.Duration(d.rng.Int64N(int64(d.max))))
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-done:
		return false
	}
}

// refused returns an error like that of TCP, because clients distinguish the kinds of errors.
func refused(addr string) error {
	return &net.OpError{Op: "dial", Net: "memory", Addr: memAddr(addr), Err: errRefused}
}

type memAddr string

func (memAddr) Network() string  { return "memory" }
func (a memAddr) String() string { return string(a) }

// proxyAddr is the address of a socket whose receive buffer the kernel tunes.
type proxyAddr struct{ memAddr }

// WindowScale returns what such a socket announces in its handshake.
func (proxyAddr) WindowScale() int { return 7 }

type memListener struct {
	m      *Memory
	addr   memAddr
	queue  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *memListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *memListener) Close() error {
	l.once.Do(func() {
		close(l.closed)
		l.m.mu.Lock()
		defer l.m.mu.Unlock()
		delete(l.m.listeners, string(l.addr))
	})
	return nil
}

func (l *memListener) Addr() net.Addr { return l.addr }

// memConn is one end of a pipe. Freeze blocks its writes, and so the reads at the other end.
type memConn struct {
	net.Conn
	m      *Memory
	pair   pair
	remote net.Addr
	done   chan struct{}
	once   sync.Once
	host   string      // of this end
	reset  atomic.Bool // the connection was not closed by the other end

	delay   *delay
	writeBy atomic.Pointer[time.Time] // the deadline of writes, which also holds while the hosts are frozen
}

func newMemConn(m *Memory, c net.Conn, p pair, host, remote string, d *delay) *memConn {
	mc := &memConn{Conn: c, m: m, pair: p, host: host, remote: memAddr(remote), done: make(chan struct{}), delay: d}
	m.mu.Lock()
	defer m.mu.Unlock()
	if to, _, hasPort := strings.Cut(remote, ":"); hasPort && m.proxied[to] {
		mc.remote = proxyAddr{memAddr(remote)}
	}
	m.conns[mc] = struct{}{}
	return mc
}

func (c *memConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil && c.reset.Load() {
		err = io.ErrClosedPipe
	}
	return n, reset("read", err)
}

// reset converts the error of a closed pipe to TCP's connection reset. It is an os.SyscallError, because clients retry only after those.
func reset(op string, err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return &net.OpError{Op: op, Net: "memory", Err: os.NewSyscallError(op, syscall.ECONNRESET)}
	}
	return err
}

func (c *memConn) RemoteAddr() net.Addr { return c.remote }

func (c *memConn) SetDeadline(t time.Time) error {
	c.writeBy.Store(&t)
	return c.Conn.SetDeadline(t)
}

func (c *memConn) SetWriteDeadline(t time.Time) error {
	c.writeBy.Store(&t)
	return c.Conn.SetWriteDeadline(t)
}

func (c *memConn) Write(b []byte) (int, error) {
	if !c.delay.wait(c.done) || !c.m.thawed(c.pair, c.done, c.writeBy.Load()) {
		select {
		case <-c.done:
			return 0, net.ErrClosed
		default:
			return 0, os.ErrDeadlineExceeded
		}
	}
	n, err := c.Conn.Write(b)
	return n, reset("write", err)
}

func (c *memConn) Close() error {
	c.once.Do(func() {
		close(c.done)
		c.m.mu.Lock()
		delete(c.m.conns, c)
		c.m.mu.Unlock()
	})
	return c.Conn.Close()
}

// ZooKeeperDialer adapts a Network to the dialer type of go-zookeeper/zk.
func ZooKeeperDialer(n Network) func(network, addr string, timeout time.Duration) (net.Conn, error) {
	return func(_, addr string, timeout time.Duration) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		return n.Dial(ctx, addr)
	}
}
