package simzk

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"baton/zkstore/jute"
)

// session is the session of one client. It ends when it is closed, or with the first tick after its timeout.
type session struct {
	id      int64
	timeout time.Duration
	bucket  int64 // the tick in which it expires
	conn    *conn // nil while the client is not connected
}

// password is computed from the session id, as in ZooKeeper. It protects from mistakes, not from attacks.
func password(id int64) []byte {
	b := binary.BigEndian.AppendUint64([]byte("zkserver session "), uint64(id))
	sum := sha256.Sum256(b)
	return sum[:16]
}

// tick returns the number of the tick at a time. The sessions in the bucket of a tick expire when it begins.
func (s *Server) tick(at time.Time) int64 { return int64(at.Sub(s.started) / s.o.TickTime) }

// touch restarts a session's timeout: it moves the session into the bucket of the tick after it.
func (s *Server) touch(ss *session) {
	b := s.tick(time.Now().Add(ss.timeout)) + 1
	if b == ss.bucket {
		return
	}
	s.leaveBucket(ss)
	if s.buckets[b] == nil {
		s.buckets[b] = map[int64]*session{}
	}
	s.buckets[b][ss.id] = ss
	ss.bucket = b
	if s.expiryTick == 0 || b < s.expiryTick {
		s.setExpiryTimer()
	}
}

func (s *Server) leaveBucket(ss *session) {
	delete(s.buckets[ss.bucket], ss.id)
	if len(s.buckets[ss.bucket]) == 0 {
		delete(s.buckets, ss.bucket)
	}
}

// setExpiryTimer sets the timer to the earliest bucket. There are at most as many buckets as ticks in the longest timeout.
func (s *Server) setExpiryTimer() {
	s.expiryTick = 0
	if len(s.buckets) == 0 {
		s.expiryTimer.Stop()
		return
	}
	s.expiryTick = slices.Min(slices.Collect(maps.Keys(s.buckets)))
	s.expiryTimer.Reset(time.Until(s.started.Add(time.Duration(s.expiryTick) * s.o.TickTime)))
}

// expireSessions ends the sessions whose tick has begun. A frozen server does this in Thaw.
func (s *Server) expireSessions() {
	if s.frozen {
		s.expiryTick = 0
		return
	}
	now := s.tick(time.Now())
	for _, b := range slices.Sorted(maps.Keys(s.buckets)) {
		if b > now {
			break
		}
		for _, id := range slices.Sorted(maps.Keys(s.buckets[b])) {
			s.o.Log.Info("session expired", "session", id)
			s.endSession(s.sessions[id])
		}
	}
	s.setExpiryTimer()
}

// endSession deletes a session and its ephemeral znodes in one transaction, and closes its connection.
func (s *Server) endSession(ss *session) {
	x := s.newTxn(ss.id, jute.OpCloseSession)
	for _, path := range slices.Sorted(maps.Keys(s.tree.ephemerals[ss.id])) {
		x.Changes = append(x.Changes, Change{Op: jute.OpDelete, Path: path})
	}
	for i := range x.Changes {
		s.tree.change(x, &x.Changes[i])
	}
	s.leaveBucket(ss)
	delete(s.sessions, ss.id)
	s.commit(x)
	if c := ss.conn; c != nil {
		ss.conn = nil
		c.close()
	}
}

// connect handles the first frame of a connection, a ConnectRequest.
func (c *conn) connect(frame []byte) {
	s := c.srv
	var r jute.ConnectRequest
	if err := jute.Unmarshal(frame, &r); err != nil {
		c.close()
		return
	}
	if r.LastZxidSeen > c.view.zxid {
		// The client has seen a later state than this server has. It has to connect to another server.
		s.o.Log.Info("client is ahead", "client", r.LastZxidSeen, "server", c.view.zxid)
		c.close()
		return
	}
	timeout := min(max(time.Duration(r.Timeout)*time.Millisecond, s.o.MinSession), s.o.MaxSession)
	if r.SessionID == 0 {
		c.createSession(timeout)
		c.sendConnectResponse(r.Old)
		return
	}
	ss := s.sessions[r.SessionID]
	if ss != nil && ss.conn != nil {
		ss.conn.close() // even if the password turns out to be wrong
		ss.conn = nil
	}
	if ss == nil || !slices.Equal(r.Password, password(r.SessionID)) {
		c.send(&jute.ConnectResponse{Password: make([]byte, 16), Old: r.Old})
		c.close()
		return
	}
	ss.conn, ss.timeout, c.session = c, timeout, ss
	s.touch(ss)
	c.sendConnectResponse(r.Old)
}

func (c *conn) createSession(timeout time.Duration) {
	s := c.srv
	x := s.newTxn(0, jute.OpCreateSession)
	s.lastSessionID++
	x.Session = s.lastSessionID
	c.session = &session{id: s.lastSessionID, timeout: timeout, conn: c}
	s.sessions[s.lastSessionID] = c.session
	s.touch(c.session)
	s.commit(x)
	s.o.Log.Info("session begun", "session", s.lastSessionID, "timeout", timeout)
}

func (c *conn) sendConnectResponse(old bool) {
	c.send(&jute.ConnectResponse{Timeout: int32(c.session.timeout.Milliseconds()), SessionID: c.session.id,
		Password: password(c.session.id), Old: old})
}
