package client

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
	"go.uber.org/zap"
)

// TestClientLibrary checks what libraryConn, conn.Multi and codeError rely on in the client library. If it fails with another version of
// github.com/go-zookeeper/zk, adapt dial.go, multi.go or errors.go before that version is used: its multis or its watches would be wrong.
func TestClientLibrary(t *testing.T) {
	t.Parallel()
	rec := &recorder{}
	server := newEchoServer(t)
	c, _, err := zk.Connect([]string{server}, 10*time.Second, zk.WithLogger(zapLogger{zap.NewNop()}),
		zk.WithDialer(func(network, address string, timeout time.Duration) (net.Conn, error) {
			conn, err := net.DialTimeout(network, address, timeout)
			return &recordingConn{conn, rec}, err
		}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	waiting := &multis{}
	m := newMulti(nil)
	number := waiting.add(m)
	if _, err := c.Create(multiPath, number, 0, nil); err != nil {
		t.Fatalf("conn.Multi needs a Create that accepts %s and no ACL: %v", multiPath, err)
	}
	for code := jute.Code(-130); code < 0; code++ {
		switch code {
		case -100, -116, -117: // errors of the library's own, which no server sends
			continue
		}
		_, _, err := c.Get("/" + strconv.Itoa(int(-code)))
		if err == nil || err.Error() != codeError(code).Error() {
			t.Errorf("codeError needs the library's error for code %d: got %q, the library has %q", code, codeError(code), err)
		}
	}
	if _, _, _, err := c.GetW("/0"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Sync("/"); err == nil { // the server closes the connection
		t.Fatal("a request without an answer succeeded")
	}
	var writes [][]byte
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		if writes = rec.all(); rec.has(jute.OpSetWatches) || time.Now().After(deadline) {
			break
		}
	}

	connects, creates, setWatches := 0, 0, 0
	for _, b := range writes {
		if len(b) < 12 || int(binary.BigEndian.Uint32(b)) != len(b)-4 {
			t.Fatalf("libraryConn needs one whole request in each Write, found %q", b)
		}
		var header jute.RequestHeader
		d := jute.NewDecoder(b[4:])
		header.Decode(d)
		var connect jute.ConnectRequest
		if err := jute.Unmarshal(b[4:], &connect); err == nil && bytes.Equal(jute.AppendFrame(nil, &connect), b) && len(connect.Password) == 16 {
			if connects++; connects == 2 && (connect.SessionID != 7 || connect.LastZxidSeen == 0) {
				t.Errorf("libraryConn needs the session and the newest zxid in the connect request, found %+v", connect)
			}
			continue
		}
		switch header.Op {
		case jute.OpCreate:
			creates++
			if waiting.of(b) != m {
				t.Errorf("libraryConn needs create requests with path and content first, found %q", b)
			}
		case jute.OpSetWatches:
			setWatches++
			var r jute.SetWatchesRequest
			if r.Decode(d); d.Err() != nil || r.RelativeZxid == 0 || len(r.Data) != 1 {
				t.Errorf("libraryConn needs the zxid at the beginning of SetWatches, found %+v, %v", r, d.Err())
			}
		}
	}
	if connects != 2 || creates != 1 || setWatches != 1 {
		t.Errorf("libraryConn needs a connect request first on each of 2 connections, then SetWatches: found %d connect requests, %d creates, %d SetWatches in %q",
			connects, creates, setWatches, writes)
	}
}

// A create request that libraryConn did not turn into a multi changes nothing.
func TestMultiPathIsNeverCreated(t *testing.T) {
	addr, _ := zktest.Server(t, simzk.Options{})
	c, _, err := zk.Connect([]string{addr}, 10*time.Second, zk.WithLogger(zapLogger{zap.NewNop()}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Create(multiPath, []byte("x"), 0, nil); Classify(err) != Refused {
		t.Errorf("the server answers %v", err)
	}
}

// The library's SetWatches gets the zxid of the connect request, and replies wait for it.
func TestSetWatchesIsRepaired(t *testing.T) {
	client, server := net.Pipe()
	defer client.Close()
	defer server.Close()
	c := &libraryConn{Conn: client, handshake: time.Second, answered: func(error) {}, established: func(int64, time.Duration) error { return nil }}
	failed := make(chan error, 1)
	go func() {
		if _, err := c.Write(jute.AppendFrame(nil, &jute.ConnectRequest{LastZxidSeen: 42, SessionID: 7, Old: true})); err != nil {
			failed <- err
			return
		}
		_, err := c.Write(jute.AppendFrame(nil, &jute.RequestHeader{Xid: 1, Op: jute.OpSetWatches}, &jute.SetWatchesRequest{RelativeZxid: 99}))
		failed <- err
	}()
	if _, err := jute.ReadFrame(server, 1000); err != nil {
		t.Fatal(err)
	}
	if _, err := server.Write(jute.AppendFrame(nil, &jute.ConnectResponse{SessionID: 7})); err != nil {
		t.Fatal(err)
	}
	frame, err := jute.ReadFrame(server, 1000)
	if err != nil {
		t.Fatal(err)
	}
	if zxid := binary.BigEndian.Uint64(frame[8:]); zxid != 42 {
		t.Errorf("zxid %d in SetWatches", zxid)
	}
	if err := <-failed; err != nil {
		t.Error(err)
	}
	select {
	case <-c.watches:
	default:
		t.Error("replies are still held back")
	}
}

// The library fails a request twice if its write fails, and has room for two results only. A third one, from Close, would block it.
func TestAFailedWriteOnlyClosesTheConnection(t *testing.T) {
	client, server := net.Pipe()
	defer server.Close()
	c := &libraryConn{Conn: client, in: bufio.NewReader(client)}
	if err := client.SetWriteDeadline(time.Now()); err != nil {
		t.Fatal(err)
	}
	frame := jute.AppendFrame(nil, &jute.RequestHeader{Xid: 1, Op: jute.OpSync})
	if n, err := c.Write(frame); n != len(frame) || err != nil {
		t.Fatalf("the library is told of the failed write: %d, %v", n, err)
	}
	if _, err := c.Read(frame); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the connection is not closed: %v", err)
	}
}

// recorder keeps what was written to all connections.
type recorder struct {
	mu     sync.Mutex
	writes [][]byte
}

func (r *recorder) all() [][]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.writes[:len(r.writes):len(r.writes)]
}

func (r *recorder) has(op jute.Op) bool {
	for _, b := range r.all() {
		if len(b) >= 12 && jute.Op(binary.BigEndian.Uint32(b[8:])) == op {
			return true
		}
	}
	return false
}

type recordingConn struct {
	net.Conn
	*recorder
}

func (c *recordingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	c.writes = append(c.writes, bytes.Clone(b))
	c.mu.Unlock()
	return c.Conn.Write(b)
}

// newEchoServer starts a server that answers create with the content as the path, get with the error code that the path names, and
// sync by closing the connection.
func newEchoServer(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer c.Close()
				if err := echo(c); err != io.EOF {
					t.Error("the server's connection:", err)
				}
			})
		}
	})
	t.Cleanup(func() { l.Close(); wg.Wait() })
	return l.Addr().String()
}

func echo(c net.Conn) error {
	if _, err := jute.ReadFrame(c, 1000); err != nil {
		return err
	}
	answer := []jute.Record{&jute.ConnectResponse{Timeout: 10000, SessionID: 7, Password: make([]byte, 16)}}
	for zxid := int64(1); ; zxid++ {
		if _, err := c.Write(jute.AppendFrame(nil, answer...)); err != nil {
			return err
		}
		frame, err := jute.ReadFrame(c, 1000)
		if err != nil {
			return err
		}
		d := jute.NewDecoder(frame)
		var h jute.RequestHeader
		h.Decode(d)
		reply := &jute.ReplyHeader{Xid: h.Xid, Zxid: zxid}
		answer = []jute.Record{reply}
		switch h.Op {
		case jute.OpCreate:
			var r jute.CreateRequest
			r.Decode(d)
			answer = append(answer, &jute.PathResponse{Path: string(r.Data)})
		case jute.OpGetData:
			code, err := strconv.Atoi(d.String()[1:])
			if err != nil {
				return err
			}
			if reply.Err = jute.Code(-code); code == 0 {
				answer = append(answer, &jute.DataResponse{})
			}
		case jute.OpSync:
			return io.EOF
		case jute.OpSetWatches, jute.OpPing, jute.OpCloseSession:
		default:
			return fmt.Errorf("unexpected request %v", h.Op)
		}
	}
}
