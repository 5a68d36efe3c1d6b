package zktest

import (
	"bufio"
	"encoding/binary"
	"net"
	"sync"

	"baton/zkstore/jute"
)

// ChangeReplies returns a connection that passes the header of each reply to change, together with the operation of its request.
func ChangeReplies(c net.Conn, change func(op jute.Op, h *jute.ReplyHeader)) net.Conn {
	return &changedReplies{Conn: c, change: change, in: bufio.NewReader(c)}
}

type changedReplies struct {
	net.Conn
	change func(op jute.Op, h *jute.ReplyHeader)
	in     *bufio.Reader
	ops    sync.Map // by xid
	rest   []byte
	opened bool // the answer to the connect request has passed
}

func (c *changedReplies) Write(b []byte) (int, error) {
	if len(b) >= 12 {
		c.ops.Store(int32(binary.BigEndian.Uint32(b[4:])), jute.Op(binary.BigEndian.Uint32(b[8:])))
	}
	return c.Conn.Write(b)
}

func (c *changedReplies) Read(b []byte) (int, error) {
	if len(c.rest) == 0 {
		frame, err := jute.ReadFrame(c.in, 16<<20)
		if err != nil {
			return 0, err
		}
		var h jute.ReplyHeader
		h.Decode(jute.NewDecoder(frame))
		if op, ok := c.ops.LoadAndDelete(h.Xid); ok && c.opened {
			c.change(op.(jute.Op), &h)
			copy(frame, h.Append(nil))
		}
		c.opened, c.rest = true, append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)
	}
	n := copy(b, c.rest)
	c.rest = c.rest[n:]
	return n, nil
}
