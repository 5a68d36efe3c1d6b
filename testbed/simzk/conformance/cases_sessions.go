package conformance

import (
	"bytes"
	"io"
	"strings"
	"time"

	"baton/zkstore/jute"
)

var sessionCases = []Case{
	{Name: "session is new", Run: func(e *Env) {
		a, b := e.Dial(), e.Dial()
		equal(e, "ids differ", a.Session.SessionID != b.Session.SessionID, true)
		equal(e, "password", len(a.Session.Password), 16)
		equal(e, "passwords differ", bytes.Equal(a.Session.Password, b.Session.Password), false)
		equal(e, "protocol", a.Session.ProtocolVersion, 0)
		equal(e, "read only", a.Session.ReadOnly, false)
		equal(e, "has the read-only byte", a.Session.Old, false)
	}},
	{Name: "session of an old client", Run: func(e *Env) {
		r := e.open()
		r.connect(jute.ConnectRequest{Timeout: 5000, Password: make([]byte, 16), Old: true})
		equal(e, "no read-only byte", r.Session.Old, true)
		r.setOK(e.Root, "")
	}},
	{Name: "session with a null password", Run: func(e *Env) {
		r := e.open()
		r.connect(jute.ConnectRequest{Timeout: 5000})
		r.setOK(e.Root, "")
	}},
	{Name: "session timeout is bounded", Run: func(e *Env) {
		low, high, mid := e.DialFor(time.Millisecond), e.DialFor(time.Hour), e.DialFor(5*time.Second)
		equal(e, "low", low.Session.Timeout, int32(e.MinSession.Milliseconds()))
		equal(e, "high", high.Session.Timeout, int32(e.MaxSession.Milliseconds()))
		equal(e, "in between", mid.Session.Timeout, 5000)
	}},
	inSession("session resumed", func(e *Env, r *Raw) {
		r.ok(r.create(e.path("x"), "", 1))
		r.Close()
		n := r.resume()
		equal(e, "id", n.Session.SessionID, r.Session.SessionID)
		equal(e, "timeout", n.Session.Timeout, r.Session.Timeout)
		equal(e, "password", bytes.Equal(n.Session.Password, r.Session.Password), true)
		equal(e, "owner", n.stat(e.path("x")).EphemeralOwner, r.Session.SessionID)
	}),
	inSession("session resumed elsewhere closes the old connection", func(e *Env, r *Raw) {
		n := r.resume()
		r.wantClosed()
		n.setOK(e.Root, "")
	}),
	{Name: "session resumed with another timeout", Run: func(e *Env) {
		r, n := e.Dial(), e.open()
		n.connect(jute.ConnectRequest{Timeout: 7000, SessionID: r.Session.SessionID, Password: r.Session.Password})
		equal(e, "timeout", n.Session.Timeout, 7000)
	}},
	{Name: "session resumed with a wrong password", Run: func(e *Env) {
		r, n := e.Dial(), e.open()
		n.connect(jute.ConnectRequest{Timeout: 5000, SessionID: r.Session.SessionID, Password: bytes.Repeat([]byte{7}, 16)})
		equal(e, "refused", n.Session.SessionID, 0)
		equal(e, "timeout", n.Session.Timeout, 0)
		equal(e, "password", bytes.Equal(n.Session.Password, make([]byte, 16)), true)
		n.wantClosed()
		r.wantClosed() // although the password was wrong
	}},
	{Name: "session unknown", Run: func(e *Env) {
		n := e.open()
		n.connect(jute.ConnectRequest{Timeout: 5000, SessionID: 0x1234567, Password: make([]byte, 16)})
		equal(e, "refused", n.Session.SessionID, 0)
		n.wantClosed()
	}},
	{Name: "session of a client that is ahead", Run: func(e *Env) {
		n := e.open()
		n.write(jute.AppendFrame(nil, &jute.ConnectRequest{Timeout: 5000, LastZxidSeen: 1 << 60, Password: make([]byte, 16)}))
		n.wantClosed()
	}},
	inTwoSessions("session closed", func(e *Env, r, o *Raw) {
		r.ok(r.create(e.path("x"), "", 1))
		r.ok(r.create(e.path("y"), "", 3))
		r.ok(r.create(e.path("z"), "", 0))
		r.ok(r.do(jute.OpCloseSession, nil, nil))
		r.wantClosed()
		c, _ := o.children(e.Root, false)
		equalLists(e, "children", c, "z")
		st := o.stat(e.Root)
		equal(e, "cversion", st.Cversion, 5)
		equal(e, "pzxid", st.Pzxid, r.Zxid)
		n := e.open()
		n.connect(jute.ConnectRequest{Timeout: 5000, SessionID: r.Session.SessionID, Password: r.Session.Password})
		equal(e, "over", n.Session.SessionID, 0)
	}),
	{Name: "session expires", Run: func(e *Env) {
		o, r := e.Dial(), e.DialFor(4*e.MinSession) // long enough to set the watches on a busy machine
		r.ok(r.create(e.path("x"), "", 1))
		o.watchExists(e.path("x"))
		o.watchChildren(e.Root)
		r.Close()
		o.awaitEvents(2)
		equalLists(e, "events", o.Seen, "deleted "+e.path("x"), "children changed "+e.Root)
		// ZooKeeper sends the events before it closes the session's connection, which would be the new one. It answers o only after both.
		o.stat(e.Root)
		n := e.open()
		n.connect(jute.ConnectRequest{Timeout: 5000, SessionID: r.Session.SessionID, Password: r.Session.Password})
		equal(e, "over", n.Session.SessionID, 0)
	}},
	{Name: "session expires on a silent connection, which is closed", Run: func(e *Env) {
		r := e.DialFor(4 * e.MinSession)
		r.ok(r.create(e.path("x"), "", 1))
		r.wantClosed()
	}},
	{Name: "session expires not before its time", Run: func(e *Env) {
		o := e.Dial()
		r := e.DialFor(4 * e.MinSession)
		begun := time.Now()
		r.ok(r.create(e.path("x"), "", 1))
		o.watchExists(e.path("x"))
		r.Close()
		o.awaitEvents(1)
		if d := time.Since(begun); d < 4*e.MinSession-50*time.Millisecond {
			e.Errorf("expired after %v", d)
		}
	}},
	{Name: "session is kept by pings", Run: func(e *Env) {
		r, o := e.DialFor(4*e.MinSession), e.DialFor(4*e.MinSession)
		r.ok(r.create(e.path("x"), "", 1))
		// Another session with the same timeout sends nothing. When it expires, the first one would have expired too.
		o.ok(o.create(e.path("y"), "", 1))
		r.watchExists(e.path("y"))
		o.Close()
		for len(r.events()) == 0 {
			time.Sleep(e.MinSession / 4) // between pings
		}
		equal(e, "alive", r.stat(e.path("x")).EphemeralOwner, r.Session.SessionID)
	}},
	inSession("ping", func(e *Env, r *Raw) {
		r.setOK(e.Root, "")
		r.SendAs(jute.XidPing, jute.OpPing, nil)
		h, body, err := r.Reply(jute.XidPing)
		if err != nil || len(body) != 0 {
			e.Error(body, err)
		}
		equal(e, "header", h, jute.ReplyHeader{Xid: jute.XidPing, Zxid: r.Zxid})
	}),
}

// invalidInput is a case with invalid input, after which the server closes the connection.
func invalidInput(name string, send func(r *Raw)) Case {
	return inSession("limit "+name, func(e *Env, r *Raw) {
		send(r)
		r.wantClosed()
	})
}

var limitCases = []Case{
	invalidInput("a frame of a byte more than jute.maxbuffer", func(r *Raw) { r.write(jute.AppendInt(nil, 0xfffff+1)) }),
	invalidInput("a frame of negative length", func(r *Raw) { r.write(jute.AppendInt(nil, -5)) }),
	invalidInput("a frame too short for its header", func(r *Raw) { r.write([]byte{0, 0, 0, 4, 0, 0, 0, 1}) }),
	invalidInput("an empty frame", func(r *Raw) { r.write([]byte{0, 0, 0, 0}) }),
	inSession("limit the longest frame is served", func(e *Env, r *Raw) {
		frame := len(jute.AppendFrame(nil, &jute.RequestHeader{}, &jute.SetDataRequest{Path: e.Root, Data: []byte{}})) - 4
		r.ok(code(r.set(e.Root, strings.Repeat("x", 0xfffff-frame), -1)))
	}),
	{Name: "limit first frame is too long", Run: func(e *Env) {
		r := e.open()
		r.write(jute.AppendInt(nil, 1<<24))
		r.wantClosed()
	}},
	{Name: "limit first frame is junk", Run: func(e *Env) {
		r := e.open()
		r.write([]byte{0, 0, 0, 3, 1, 2, 3})
		r.wantClosed()
	}},
	{Name: "unknown opcodes", Run: func(e *Env) {
		for _, op := range []jute.Op{0, 10, 23, 99, 110, 1000, -2} {
			e.wantUnknown(op, nil)
		}
	}},
	inSession("truncated requests are marshalling errors", func(e *Env, r *Raw) {
		for _, op := range []jute.Op{jute.OpCreate, jute.OpDelete, jute.OpExists, jute.OpGetData, jute.OpSetData, jute.OpGetACL,
			jute.OpSetACL, jute.OpGetChildren, jute.OpSync, jute.OpGetChildren2, jute.OpMulti, jute.OpSetWatches, jute.OpCreate2} {
			r.want(r.do(op, nil, nil), jute.MarshallingError)
		}
		r.setOK(e.Root, "the connection lives")
	}),
	inSession("a path longer than its request is a marshalling error", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpGetData, bytesRecord{0, 0, 1, 0, '/'}, nil), jute.MarshallingError)
		r.want(r.do(jute.OpGetData, bytesRecord{0x7f, 0, 0, 0, '/'}, nil), jute.MarshallingError)
	}),
	inSession("a null path is a marshalling error", func(e *Env, r *Raw) {
		r.want(r.do(jute.OpGetData, bytesRecord{0xff, 0xff, 0xff, 0xff, 0}, nil), jute.MarshallingError)
	}),
	inSession("bytes after a request are ignored", func(e *Env, r *Raw) {
		b := (&jute.PathWatchRequest{Path: e.Root}).Append(nil)
		var d jute.DataResponse
		r.ok(r.do(jute.OpGetData, bytesRecord(append(b, 1, 2, 3)), &d))
	}),
	inSession("a boolean of any value is true", func(e *Env, r *Raw) {
		b := jute.AppendString(nil, e.Root)
		var d jute.DataResponse
		r.ok(r.do(jute.OpGetData, bytesRecord(append(b, 7)), &d))
		r.setOK(e.Root, "")
		equalLists(e, "seen", r.Seen, "data changed "+e.Root)
	}),
	{Name: "four-letter word ruok", Run: func(e *Env) { equal(e, "answer", e.fourLetterWord("ruok"), "imok") }},
	{Name: "four-letter word isro", Run: func(e *Env) { equal(e, "answer", e.fourLetterWord("isro"), "rw") }},
	{Name: "four-letter word srvr", Run: func(e *Env) {
		answer := e.fourLetterWord("srvr")
		for _, part := range []string{"Zookeeper version: ", "Zxid: 0x", "Mode: standalone\n", "Node count: ", "Connections: "} {
			equal(e, part, strings.Contains(answer, part), true)
		}
	}},
	{Name: "four-letter word stat", Run: func(e *Env) {
		equal(e, "clients", strings.Contains(e.fourLetterWord("stat"), "Clients:\n"), true)
	}},
	{Name: "four-letter word mntr", Run: func(e *Env) {
		answer := e.fourLetterWord("mntr")
		for _, part := range []string{"zk_version\t", "zk_server_state\tstandalone", "zk_znode_count\t", "zk_watch_count\t",
			"zk_ephemerals_count\t", "zk_num_alive_connections\t"} {
			equal(e, part, strings.Contains(answer, part), true)
		}
	}},
}

// bytesRecord is a request with arbitrary bytes.
type bytesRecord []byte

func (b bytesRecord) Append(to []byte) []byte { return append(to, b...) }
func (bytesRecord) Decode(*jute.Decoder)      {}

// fourLetterWord returns the response to a four-letter word.
func (e *Env) fourLetterWord(w string) string {
	e.Helper()
	r := e.open()
	defer r.Close()
	r.write([]byte(w))
	b, err := io.ReadAll(r.conn)
	if err != nil {
		e.Fatal(err)
	}
	return string(b)
}

var orderCases = []Case{
	inSession("order replies come in the order of requests", func(e *Env, r *Raw) {
		var frames []byte
		for i := range int32(500) {
			op, body := jute.OpGetData, jute.Record(&jute.PathWatchRequest{Path: e.Root})
			if i%3 == 0 {
				op, body = jute.OpSetData, &jute.SetDataRequest{Path: e.Root, Version: -1}
			}
			frames = jute.AppendFrame(frames, &jute.RequestHeader{Xid: i + 1, Op: op}, body)
		}
		r.write(frames)
		var last int64
		for i := range int32(500) {
			h, _, err := r.Next()
			if err != nil || h.Xid != i+1 || h.Err != 0 {
				e.Fatalf("reply %d: %+v, %v", i+1, h, err)
			}
			if h.Zxid < last {
				e.Fatalf("zxid went back from %d to %d", last, h.Zxid)
			}
			last = h.Zxid
		}
	}),
	inSession("order pipelined reads see the writes before them", func(e *Env, r *Raw) {
		var frames []byte
		for i := range int32(100) {
			frames = jute.AppendFrame(frames, &jute.RequestHeader{Xid: 2*i + 1, Op: jute.OpSetData},
				&jute.SetDataRequest{Path: e.Root, Data: []byte{byte(i)}, Version: i})
			frames = jute.AppendFrame(frames, &jute.RequestHeader{Xid: 2*i + 2, Op: jute.OpGetData}, &jute.PathWatchRequest{Path: e.Root})
		}
		r.write(frames)
		for i := range int32(100) {
			if h, _, err := r.Reply(2*i + 1); err != nil || h.Err != 0 {
				e.Fatal(h, err)
			}
			_, b, err := r.Reply(2*i + 2)
			var d jute.DataResponse
			if err != nil || jute.Unmarshal(b, &d) != nil || d.Data[0] != byte(i) || d.Stat.Version != i+1 {
				e.Fatal(i, d, err)
			}
		}
	}),
	inTwoSessions("order an event comes before the reply that shows its change", func(e *Env, r, o *Raw) {
		for i := range int32(100) {
			d, _ := r.get(e.Root, true)
			o.SendAs(i+1, jute.OpSetData, &jute.SetDataRequest{Path: e.Root, Version: -1})
			for {
				before := len(r.Seen)
				now, _ := r.get(e.Root, false)
				if now.Stat.Version == d.Stat.Version {
					continue
				}
				if len(r.Seen) == 0 {
					e.Fatalf("version %d was shown before the event (%d seen)", now.Stat.Version, before)
				}
				break
			}
			r.Seen = nil
			if _, _, err := o.Reply(i + 1); err != nil {
				e.Fatal(err)
			}
		}
	}),
	inTwoSessions("order requests after closeSession are not served", func(e *Env, r, o *Raw) {
		b := jute.AppendFrame(nil, &jute.RequestHeader{Xid: 1, Op: jute.OpCloseSession})
		b = jute.AppendFrame(b, &jute.RequestHeader{Xid: 2, Op: jute.OpCreate}, &jute.CreateRequest{Path: e.path("x"), ACL: jute.WorldACL(), Flags: 1})
		r.write(b)
		if h, _, err := r.Reply(1); err != nil || h.Err != 0 {
			e.Error(h, err)
		}
		o.want(code(o.exists(e.path("x"), false)), jute.NoNode)
	}),
	inTwoSessions("order a request that is sent before the connection is cut is served", func(e *Env, r, o *Raw) {
		o.watchExists(e.path("x"))
		r.Send(jute.OpCreate, &jute.CreateRequest{Path: e.path("x"), ACL: jute.WorldACL()})
		r.Close()
		o.awaitEvents(1)
		equalLists(e, "events", o.Seen, "created "+e.path("x"))
	}),
}
