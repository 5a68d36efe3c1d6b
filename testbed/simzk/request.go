package simzk

import "baton/zkstore/jute"

// heldFrame is a frame that a fault may delay.
type heldFrame struct {
	frame   []byte
	matched bool     // faults is known
	faults  []*Fault // that still have to be applied to the request
}

// receive serves a frame, or keeps it while a fault delays the connection's requests.
func (c *conn) receive(k heldFrame) {
	switch {
	case c.closing || c.ended:
	case c.holds > 0:
		c.backlog = append(c.backlog, k)
	case c.session == nil:
		c.connect(k.frame)
	default:
		c.serve(k)
	}
}

// resume serves the delayed requests, unless another fault delays them.
func (c *conn) resume() {
	for c.holds == 0 && len(c.backlog) > 0 {
		k := c.backlog[0]
		c.backlog = c.backlog[1:]
		c.receive(k)
	}
}

// serve handles one request of a session.
func (c *conn) serve(k heldFrame) {
	d := jute.NewDecoder(k.frame)
	var h jute.RequestHeader
	h.Decode(d)
	if d.Err() != nil {
		c.close()
		return
	}
	if !k.matched {
		k.faults = c.srv.matchFaults(c, h)
	}
	if !c.beforeRequest(k) {
		return
	}
	if h.Op != jute.OpAuth && h.Op != jute.OpSASL {
		c.srv.touch(c.session)
	}
	c.beforeReply(k.faults)
	c.dispatch(h, d)
	c.afterReply(k.faults)
}

func (c *conn) dispatch(h jute.RequestHeader, d *jute.Decoder) {
	s := c.srv
	if s.o.RequireLogin && h.Op != jute.OpAuth && h.Op != jute.OpSASL && !c.loggedIn() {
		c.send(&jute.ReplyHeader{Xid: h.Xid, Err: jute.LoginRequired})
		c.close()
		return
	}
	switch h.Op {
	case jute.OpPing:
		c.reply(jute.XidPing, jute.OK, nil)
	case jute.OpAuth:
		c.auth(h, d)
	case jute.OpSASL:
		c.sasl(h, d)
	case jute.OpCloseSession:
		ss := c.session
		ss.conn = nil // so that endSession does not close the connection before the reply
		s.endSession(ss)
		c.applyPending()
		c.reply(h.Xid, jute.OK, nil)
		c.close()
	case jute.OpSync:
		var r jute.PathRequest
		if r.Decode(d); d.Err() != nil {
			c.reply(h.Xid, jute.MarshallingError, nil)
			return
		}
		if c.follower == nil || !c.follower.ignoresSync {
			c.applyPending()
		}
		c.reply(h.Xid, jute.OK, &jute.PathResponse{Path: r.Path})
	case jute.OpWhoAmI:
		c.reply(h.Xid, jute.OK, c.whoAmI())
	case jute.OpReconfig:
		// Disabled by default. The server responds before it parses the request, and still uses a zxid.
		c.failWrite(h, jute.ReconfigDisabled)
	case jute.OpCheck, jute.OpDeleteContainer, jute.OpCreateSession:
		c.close()
	default:
		c.znodeRequest(h, d)
	}
}

// znodeRequest serves an operation on znodes.
func (c *conn) znodeRequest(h jute.RequestHeader, d *jute.Decoder) {
	r, writes := newRequest(h.Op)
	if r == nil {
		// After an unknown opcode the server responds and closes the connection.
		c.send(&jute.ReplyHeader{Xid: h.Xid, Zxid: -1, Err: jute.Unimplemented})
		c.close()
		return
	}
	r.Decode(d)
	m, isMulti := r.(*jute.MultiRequest)
	bad := d.Err() != nil || isMulti && (!validMulti(m) || countReads(m) != 0 && (writes || countReads(m) != len(m.Ops)))
	if bad && !writes {
		c.reply(h.Xid, jute.MarshallingError, nil)
		return
	}
	if !writes {
		rsp, code := c.read(h.Op, r)
		c.reply(h.Xid, code, rsp)
		return
	}
	if bad {
		c.failWrite(h, jute.MarshallingError)
		return
	}
	x := c.srv.newTxn(c.session.id, h.Op)
	w := &writeRequest{c: c, t: c.srv.tree, txn: x}
	var rsp jute.Record
	code := jute.OK
	if isMulti {
		var ok bool
		rsp, ok = w.multi(m)
		x.Failed = !ok
	} else {
		rsp, code = w.single(h.Op, r)
		x.Failed = code != jute.OK
	}
	c.srv.commit(x)
	c.applyPending()
	c.reply(h.Xid, code, rsp)
}

// failWrite responds to an invalid write with an error. Like every write it uses a zxid.
func (c *conn) failWrite(h jute.RequestHeader, code jute.Code) {
	x := c.srv.newTxn(c.session.id, h.Op)
	x.Failed = true
	c.srv.commit(x)
	c.applyPending()
	c.reply(h.Xid, code, nil)
}

// newRequest returns an empty request for an opcode, and whether it is a write. r is nil if the opcode is unknown.
func newRequest(op jute.Op) (r jute.Record, writes bool) {
	switch op {
	case jute.OpCreate, jute.OpCreate2, jute.OpCreateContainer:
		return &jute.CreateRequest{}, true
	case jute.OpCreateTTL:
		return &jute.CreateRequest{HasTTL: true}, true
	case jute.OpDelete:
		return &jute.PathVersionRequest{}, true
	case jute.OpSetData:
		return &jute.SetDataRequest{}, true
	case jute.OpSetACL:
		return &jute.SetACLRequest{}, true
	case jute.OpMulti:
		return &jute.MultiRequest{}, true
	case jute.OpMultiRead:
		return &jute.MultiRequest{}, false
	case jute.OpExists, jute.OpGetData, jute.OpGetChildren, jute.OpGetChildren2:
		return &jute.PathWatchRequest{}, false
	case jute.OpGetACL, jute.OpGetAllChildrenNumber:
		return &jute.PathRequest{}, false
	case jute.OpAddWatch, jute.OpCheckWatches, jute.OpRemoveWatches:
		return &jute.PathKindRequest{}, false
	case jute.OpSetWatches:
		return &jute.SetWatchesRequest{}, false
	case jute.OpSetWatches2:
		return &jute.SetWatchesRequest{Two: true}, false
	case jute.OpGetEphemerals:
		return &jute.GetEphemeralsRequest{}, false
	}
	return nil, false
}

func (c *conn) auth(h jute.RequestHeader, d *jute.Decoder) {
	var r jute.AuthRequest
	r.Decode(d)
	if d.Err() != nil {
		c.close()
		return
	}
	if c.authenticate(r.Scheme, r.Auth) {
		c.send(&jute.ReplyHeader{Xid: h.Xid})
		return
	}
	c.send(&jute.ReplyHeader{Xid: h.Xid, Err: jute.AuthFailed})
	c.close()
}
