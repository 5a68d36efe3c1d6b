package simbroker

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"baton/zkstore/jute"
	"baton/zkstore/jute/digestmd5"
)

// loginConn is a connection to ZooKeeper. With a user, it logs in with SASL DIGEST-MD5, which the client library does not support. The login takes place between
// ZooKeeper's response to the connect request and the library's first request.
type loginConn struct {
	net.Conn
	user, password string
	started        bool
	watching       bool
	answer         []byte // the response to the connect request, which the library has not read yet
}

const maxLoginAnswer = 64 << 10

// Read logs in before it returns the response to the connect request.
func (c *loginConn) Read(b []byte) (int, error) {
	if !c.started {
		c.started = true
		frame, err := jute.ReadFrame(c.Conn, maxLoginAnswer)
		if err != nil {
			return 0, err
		}
		var r jute.ConnectResponse
		if err := jute.Unmarshal(frame, &r); err != nil {
			return 0, err
		}
		if r.SessionID != 0 && c.user != "" { // otherwise the session has expired
			if err := c.login(); err != nil {
				return 0, err
			}
		}
		c.answer = append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...)
	}
	if len(c.answer) > 0 {
		n := copy(b, c.answer)
		c.answer = c.answer[n:]
		return n, nil
	}
	if !c.watching {
		// The library sets its watches again now, with the last zxid. It does not expect that another response changes that value meanwhile.
		c.watching = true
		time.Sleep(time.Millisecond)
	}
	return c.Conn.Read(b)
}

func (c *loginConn) login() error {
	challenge, err := c.exchange(1, []byte{})
	if err != nil {
		return err
	}
	response, proof, err := digestmd5.Respond(challenge, c.user, c.password, digestmd5.NewNonce())
	if err != nil {
		return err
	}
	answer, err := c.exchange(2, response)
	if err == nil && !bytes.Equal(answer, proof) {
		err = errors.New("the ZooKeeper server does not know the password")
	}
	return err
}

// exchange sends a message and returns the server's answer.
func (c *loginConn) exchange(xid int32, message []byte) ([]byte, error) {
	if _, err := c.Write(jute.AppendFrame(nil, &jute.RequestHeader{Xid: xid, Op: jute.OpSASL}, &jute.SASLToken{Token: message})); err != nil {
		return nil, err
	}
	frame, err := jute.ReadFrame(c.Conn, maxLoginAnswer)
	if err != nil {
		return nil, err
	}
	d := jute.NewDecoder(frame)
	var h jute.ReplyHeader
	var answer jute.SASLToken
	h.Decode(d)
	if h.Err != jute.OK {
		return nil, fmt.Errorf("login to ZooKeeper: %w", h.Err)
	}
	answer.Decode(d)
	return answer.Token, d.Err()
}
