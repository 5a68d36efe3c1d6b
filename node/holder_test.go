package node

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/planner"
	"baton/wire"
	"baton/zkstore"
)

// onceOpen is the network of a standby. The active Baton accepts one connection and refuses later ones. Brokers accept all.
type onceOpen struct {
	holder net.Conn // the standby's end; nil: taken
	reset  bool     // something else than the process ends the connection
}

// Listen implements Network.
func (*onceOpen) Listen(string) (net.Listener, error) { return nil, errTest }

// Dial implements Network.
func (o *onceOpen) Dial(_ context.Context, addr string) (net.Conn, error) {
	if strings.HasPrefix(addr, "broker") {
		near, far := net.Pipe()
		_ = far.Close()
		return near, nil
	}
	c := o.holder
	if o.holder = nil; c == nil {
		return nil, syscall.ECONNREFUSED
	}
	if o.reset {
		return resetConn{c}, nil
	}
	return c, nil
}

type resetConn struct{ net.Conn }

func (c resetConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if errors.Is(err, io.EOF) {
		err = syscall.ECONNRESET
	}
	return n, err
}

// serveHeartbeats answers requests until stop is closed, and closes the connection then.
func serveHeartbeats(nc net.Conn, stop <-chan struct{}) {
	go func() { <-stop; _ = nc.Close() }()
	in := bufio.NewReader(nc)
	for {
		if _, err := wire.ReadFrame(in, nil, wire.MaxFrame); err != nil {
			return
		}
		_, _ = nc.Write([]byte{0, 0, 0, 4, 0, 0, 0, 1})
	}
}

// inSession is a session in a cluster with one broker, whose other Batons answer.
type inSession struct{ witnessed }

func (inSession) ReadBrokers(context.Context) ([]cluster.Broker, []planner.Bad, error) {
	return []cluster.Broker{{ID: 1, Epoch: 1, Endpoints: []cluster.Endpoint{{Listener: "PLAINTEXT", Host: "broker1", Port: 9092}}}}, nil, nil
}

// TestWhenTheActiveBatonRefuses: its process has ended if its host has closed a connection that was in use. Otherwise, the standby asks through
// ZooKeeper whether it is alive.
func TestWhenTheActiveBatonRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		reset   bool
		answers map[int32]zkstore.Testimony
		after   time.Duration // 0: it is not replaced
	}{
		"its process has ended":                        {false, nil, 100 * time.Millisecond},
		"a firewall rejects connections":               {true, map[int32]zkstore.Testimony{b2: zkstore.Silent}, 0},
		"the connection was reset, and it has ended":   {true, nil, 1500 * time.Millisecond},
		"only another Baton answers, because it ended": {true, map[int32]zkstore.Testimony{b2 + 1: zkstore.Silent}, 1500 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newWorld().newActor(t, a1, Standby)
				near, far := net.Pipe()
				a.network = &onceOpen{holder: near, reset: c.reset}
				a.role.session = inSession{witnessed{answers: c.answers}}
				a.role.viewSeen, a.role.view = true, zkstore.RoleView{EpochVersion: 7, Controller: &zkstore.Registration{BrokerID: b2, Owner: 12, Baton: &zkstore.BatonInfo{}},
					Members: []zkstore.Member{{ID: b2, Endpoint: "baton-2:9092"}}}
				ctx, cancel := context.WithCancel(t.Context())
				stop, over := make(chan struct{}), make(chan struct{})
				go serveHeartbeats(far, stop)
				go func() { a.watchHolder(ctx); close(over) }()
				ended := func() bool {
					synctest.Wait()
					a.role.mu.Lock()
					defer a.role.mu.Unlock()
					return a.role.endedHolder.of(a.role.view) == 12
				}
				time.Sleep(11 * time.Minute) // longer than any idle connection lives
				if ended() {
					t.Error("it counts as ended while it answers")
				}
				close(stop)
				wait := c.after
				if wait == 0 {
					wait = 10 * time.Minute
				}
				if time.Sleep(wait); ended() != (c.after > 0) {
					t.Errorf("it counts as ended: %v", ended())
				}
				cancel()
				<-over
			})
		})
	}
}

// An active Baton that accepts a connection does not count as ended, whatever was found before.
func TestActiveBatonAcceptsAgain(t *testing.T) {
	a := newWorld().newActor(t, a1, Standby)
	near, far := net.Pipe()
	_ = far.Close()
	a.network = &onceOpen{holder: near}
	w := &holderWatch{holder: endedHolder{session: 12}}
	a.role.holderEnded(w.holder)
	a.watchOnce(t.Context(), w, "baton-2:9092")
	if ended := a.role.endedHolder.of(a.role.view); ended != 0 {
		t.Errorf("session %d counts as ended", ended)
	}
}

// closing is a network in which each connection is closed at once.
type closing struct {
	Network
	dials int
}

func (c *closing) Dial(context.Context, string) (net.Conn, error) {
	c.dials++
	near, far := net.Pipe()
	return near, far.Close()
}

// After a rejected login, a standby connects without one, and does not try it again.
func TestRejectedLoginIsNotRepeated(t *testing.T) {
	create, _ := secureNode(t, "baton.example")
	n, network, w := create(), &closing{}, &holderWatch{}
	n.network = network
	for _, dials := range []int{2, 3} {
		if _, err := n.dialHolder(t.Context(), w, "baton-2:9093"); err != nil || network.dials != dials {
			t.Fatalf("%d connections, want %d: %v", network.dials, dials, err)
		}
	}
}
