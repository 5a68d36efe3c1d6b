package simzk

import (
	"errors"
	"net"
	"sync"
	"time"

	"baton/zkstore/jute"
)

// ErrClosed is returned by Serve after Close.
var ErrClosed = errors.New("zkserver: closed")

// Server is an in-memory ZooKeeper. Its methods may be called from any goroutine.
type Server struct {
	o       Options
	started time.Time

	messages chan message // from the connections; not handled while the server is frozen
	calls    chan func()  // functions for the loop to run, also while the server is frozen
	done     chan struct{}
	wg       sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	listeners map[net.Listener]struct{}
	conns     map[*conn]struct{}

	state
}

// state has the fields that only the loop uses.
type state struct {
	tree              *tree
	sessions          map[int64]*session
	buckets           map[int64]map[int64]*session // by the tick in which they expire
	lastSessionID     int64
	expiryTimer       *time.Timer
	expiryTick        int64 // the tick at which expiryTimer fires; 0: it is not set
	containerTimer    *time.Timer
	containerTimerSet bool
	frozen            bool
	faults            []*Fault
	followers         map[*follower]struct{}
	toFlush           []*conn
	received          int64
	sent              int64
}

// message is from a connection: a query of a four-letter word, a frame, or the end of the connection if both are nil.
type message struct {
	c     *conn
	frame []byte
	query func()
}

// New starts a server without connections. It returns an error if it cannot read the snapshot.
func New(o Options) (*Server, error) {
	s := &Server{
		o: o.withDefaults(), started: time.Now(), messages: make(chan message, 1024), calls: make(chan func()),
		done: make(chan struct{}), listeners: map[net.Listener]struct{}{}, conns: map[*conn]struct{}{},
		state: state{tree: newTree(), sessions: map[int64]*session{}, buckets: map[int64]map[int64]*session{},
			followers: map[*follower]struct{}{}},
	}
	// As in ZooKeeper, a session id consists of the server's id (1), the start time and a counter.
	s.lastSessionID = int64(uint64(s.started.UnixMilli())<<24>>8) | 1<<56
	s.expiryTimer, s.containerTimer = time.NewTimer(time.Hour), time.NewTimer(time.Hour)
	s.expiryTimer.Stop()
	s.containerTimer.Stop()
	if o.SnapshotFile != "" {
		if err := s.load(o.SnapshotFile); err != nil {
			return nil, err
		}
	}
	s.wg.Go(s.loop)
	return s, nil
}

// Serve accepts connections until Close or an error of the listener. It closes the listener.
func (s *Server) Serve(l net.Listener) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		_ = l.Close()
		return ErrClosed
	}
	s.listeners[l] = struct{}{}
	s.mu.Unlock()
	for {
		nc, err := l.Accept()
		if err != nil {
			s.mu.Lock()
			delete(s.listeners, l)
			closed := s.closed
			s.mu.Unlock()
			if closed {
				return ErrClosed
			}
			_ = l.Close()
			return err
		}
		s.ServeConn(nc)
	}
}

// ServeConn starts to serve a connection and returns at once.
func (s *Server) ServeConn(nc net.Conn) {
	c := newConn(s, nc)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = nc.Close()
		return
	}
	s.conns[c] = struct{}{}
	s.wg.Go(c.readLoop)
	s.wg.Go(c.writeLoop)
}

// Close closes all connections, waits for all goroutines, and writes the snapshot if Options.SnapshotFile is set. It does not end sessions: the
// snapshot has them.
func (s *Server) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		s.wg.Wait()
		return nil
	}
	s.closed = true
	for l := range s.listeners {
		_ = l.Close()
	}
	for c := range s.conns {
		c.out.close()
		_ = c.netConn.Close()
	}
	s.mu.Unlock()
	close(s.done)
	s.wg.Wait()
	s.expiryTimer.Stop()
	s.containerTimer.Stop()
	for _, f := range s.faults {
		f.stopTimers()
	}
	if s.o.SnapshotFile != "" {
		return s.save(s.o.SnapshotFile)
	}
	return nil
}

// call runs f in the loop and waits for it. It returns false after Close.
func (s *Server) call(f func()) bool {
	ran := make(chan struct{})
	if !s.post(func() { f(); close(ran) }) {
		return false
	}
	select {
	case <-ran:
		return true
	case <-s.done:
		return false
	}
}

// post has the loop run f. It returns false after Close.
func (s *Server) post(f func()) bool {
	select {
	case s.calls <- f:
		return true
	case <-s.done:
		return false
	}
}

// maxBatch is the number of messages that are handled at most before their replies are passed to the outboxes.
const maxBatch = 64

// loop handles messages, calls and timers. Only it uses the state.
func (s *Server) loop() {
	for {
		in := s.messages
		if s.frozen {
			in = nil
		}
		select {
		case <-s.done:
			return
		case f := <-s.calls:
			f()
		case <-s.expiryTimer.C:
			s.expireSessions()
		case <-s.containerTimer.C:
			s.deleteEmptyContainers()
		case m := <-in:
			s.handle(m)
			for n := 1; n < maxBatch && len(s.messages) > 0 && !s.frozen; n++ {
				s.handle(<-s.messages)
			}
		}
		s.flush()
	}
}

func (s *Server) handle(m message) {
	switch {
	case m.query != nil:
		m.query()
	case m.frame == nil:
		s.disconnected(m.c)
	default:
		s.received++
		m.c.receive(heldFrame{frame: m.frame})
	}
}

// flush passes pending output to the outboxes.
func (s *Server) flush() {
	for _, c := range s.toFlush {
		c.flushQueued = false
		c.out.put(c.pending, c.closing)
		c.pending = nil
	}
	s.toFlush = s.toFlush[:0]
}

// disconnected removes a connection that has ended. Its session continues until it expires.
func (s *Server) disconnected(c *conn) {
	c.ended = true
	s.detach(c)
	if c.session != nil && c.session.conn == c {
		c.session.conn = nil
	}
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
}

// detach removes a connection's watches and its follower.
func (s *Server) detach(c *conn) {
	c.view.dataWatches.removeConn(c)
	c.view.childWatches.removeConn(c)
	if c.follower != nil {
		delete(s.followers, c.follower)
		c.follower = nil
	}
	c.view = s.tree
}

// newTxn returns the next transaction. It has the time of the wall clock, as in ZooKeeper.
func (s *Server) newTxn(session int64, op jute.Op) *Txn {
	return &Txn{Zxid: s.tree.zxid + 1, Time: time.Now().UnixMilli(), Session: session, Op: op}
}

// commit completes a transaction whose changes the leader's tree already has, and passes it to the followers.
func (s *Server) commit(x *Txn) {
	s.tree.commit(x)
	for f := range s.followers {
		f.pending = append(f.pending, x)
	}
	s.setContainerTimer()
	if s.o.OnTxn != nil {
		s.o.OnTxn(x)
	}
}

// setContainerTimer sets the timer if there are containers and it is not set.
func (s *Server) setContainerTimer() {
	if len(s.tree.containers) > 0 && !s.containerTimerSet {
		s.containerTimerSet = true
		s.containerTimer.Reset(s.o.ContainerCheck)
	}
}

// deleteEmptyContainers deletes the containers that have no children any more. One that never had any stays.
func (s *Server) deleteEmptyContainers() {
	if s.frozen {
		s.containerTimer.Reset(s.o.ContainerCheck)
		return
	}
	s.containerTimerSet = false
	for path := range s.tree.containers {
		n := s.tree.nodes[path]
		if len(n.children) > 0 || n.creates == 0 {
			continue
		}
		x := s.newTxn(0, jute.OpDeleteContainer)
		x.Changes = []Change{{Op: jute.OpDelete, Path: path}}
		s.tree.change(x, &x.Changes[0])
		s.commit(x)
	}
	s.setContainerTimer()
}
