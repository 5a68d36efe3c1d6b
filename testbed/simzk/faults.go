package simzk

import (
	"maps"
	"slices"
	"time"

	"baton/zkstore/jute"
)

// Action is the effect of a Fault.
type Action int

// The actions. A connection is a byte stream: it can end or stop delivering, but it cannot lose one reply and deliver the next. So no action
// does that.
const (
	// DropReply applies the request, but the client receives neither its reply nor anything later on this connection. The server still receives
	// the client's requests.
	DropReply Action = iota + 1
	// DelayReply delays the reply and all later output of the connection by Fault.Delay.
	DelayReply
	// DelayRequest delays the request and all later ones of the connection by Fault.Delay before they are applied.
	DelayRequest
	// CutBefore closes the connection instead of applying the request.
	CutBefore
	// CutAfter applies the request and closes the connection instead of replying.
	CutAfter
	// Expire ends the session instead of applying the request.
	Expire
	// Hold serves no more requests of the connection until Fault.Remove.
	Hold
	// LagBehind has the connection read the state from before the request, as from a follower that lags, until it sends a sync or a write, or for
	// Fault.Delay if that is set.
	LagBehind
)

// Request has the properties of a request by which a Fault can select it.
type Request struct {
	Session int64
	Op      jute.Op
	Xid     int32
}

// Fault applies an action to the requests that match.
type Fault struct {
	Session int64              // 0: any
	Op      jute.Op            // 0: any
	Match   func(Request) bool // nil: any; called by the goroutine that owns the state
	Skip    int                // number of matching requests before the first one that is affected
	Times   int                // number of requests that are affected; 0: all
	Do      Action
	Delay   time.Duration

	srv       *Server
	hits      int
	heldConns []*conn
	timers    []*time.Timer
}

// Inject adds a fault. It applies to requests that are served after Inject has returned.
func (s *Server) Inject(f Fault) *Fault {
	f.srv = s
	s.call(func() { s.faults = append(s.faults, &f) })
	return &f
}

// Hits returns the number of requests that were affected.
func (f *Fault) Hits() (n int) {
	f.srv.call(func() { n = f.hits })
	return n
}

// Remove removes the fault and serves the requests that it delays.
func (f *Fault) Remove() {
	f.srv.call(func() {
		s := f.srv
		s.faults = slices.DeleteFunc(s.faults, func(r *Fault) bool { return r == f })
		f.stopTimers()
		for len(f.heldConns) > 0 {
			f.release(f.heldConns[0])
		}
	})
}

// release ends one delay of a connection. A fault can delay the same connection several times.
func (f *Fault) release(c *conn) {
	if i := slices.Index(f.heldConns, c); i >= 0 {
		f.heldConns = slices.Delete(f.heldConns, i, i+1)
		c.holds--
		c.resume()
	}
}

func (f *Fault) stopTimers() {
	for _, t := range f.timers {
		t.Stop()
	}
}

// matchFaults returns the faults that affect a request. All faults that match count it.
func (s *Server) matchFaults(c *conn, h jute.RequestHeader) []*Fault {
	var affecting []*Fault
	r := Request{c.session.id, h.Op, h.Xid}
	for _, f := range s.faults {
		if f.Session != 0 && f.Session != r.Session || f.Op != 0 && f.Op != r.Op || f.Match != nil && !f.Match(r) {
			continue
		}
		if f.Skip > 0 {
			f.Skip--
			continue
		}
		if f.Times > 0 && f.hits == f.Times {
			continue
		}
		f.hits++
		affecting = append(affecting, f)
	}
	return affecting
}

// beforeRequest applies the faults that act before or instead of the request. It returns false if the request must not be served now.
func (c *conn) beforeRequest(k heldFrame) bool {
	for i, f := range k.faults {
		switch f.Do {
		case CutBefore:
			c.close()
			return false
		case Expire:
			c.srv.endSession(c.session)
			return false
		case LagBehind:
			c.srv.lag(c, f.Delay)
		case DelayRequest, Hold:
			rest := slices.Delete(slices.Clone(k.faults), i, i+1)
			c.hold(f, heldFrame{frame: k.frame, matched: true, faults: rest})
			return false
		}
	}
	return true
}

// hold delays a request and all later ones of the connection.
func (c *conn) hold(f *Fault, k heldFrame) {
	c.holds++
	c.backlog = append([]heldFrame{k}, c.backlog...)
	f.heldConns = append(f.heldConns, c)
	if f.Do == DelayRequest {
		f.timers = append(f.timers, time.AfterFunc(f.Delay, func() {
			c.srv.post(func() { f.release(c) })
		}))
	}
}

// beforeReply applies the faults that delay or drop the reply.
func (c *conn) beforeReply(faults []*Fault) {
	for _, f := range faults {
		switch f.Do {
		case DelayReply:
			c.pending = append(c.pending, segment{wait: f.Delay})
			c.queueFlush()
		case DropReply, CutAfter:
			c.dropsReplies = true // watch events that the request causes are lost with its reply
		}
	}
}

func (c *conn) afterReply(faults []*Fault) {
	for _, f := range faults {
		if f.Do == CutAfter {
			c.close()
		}
	}
}

// Sessions returns the ids of the open sessions, in the order of their creation.
func (s *Server) Sessions() (ids []int64) {
	s.call(func() { ids = slices.Sorted(maps.Keys(s.sessions)) })
	return ids
}

// Expire ends a session as after its time-out. It returns false if the session does not exist.
func (s *Server) Expire(session int64) (ok bool) {
	s.call(func() {
		ss := s.sessions[session]
		if ok = ss != nil; ok {
			s.endSession(ss)
		}
	})
	return ok
}

// Cut closes a session's connection. It returns false if there is none. The client may still receive earlier output.
func (s *Server) Cut(session int64) (ok bool) {
	return s.withConn(session, func(c *conn) {
		c.close()
		c.session.conn = nil
	})
}

// withConn runs f in the loop, with a session's connection. It returns false if there is none.
func (s *Server) withConn(session int64, f func(*conn)) (ok bool) {
	s.call(func() {
		if ss := s.sessions[session]; ss != nil && ss.conn != nil {
			f(ss.conn)
			ok = true
		}
	})
	return ok
}

// Freeze suspends the server like a process after SIGSTOP: it accepts connections and does not respond.
func (s *Server) Freeze() { s.call(func() { s.frozen = true }) }

// Thaw resumes the server. Sessions whose time-out has passed end before any request is served.
func (s *Server) Thaw() {
	s.call(func() {
		s.frozen = false
		s.expireSessions()
	})
}
