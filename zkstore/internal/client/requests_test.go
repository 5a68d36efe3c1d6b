package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/kit/bubble"
	"baton/testbed/simzk"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"
)

// withServer runs a test in fake time, with a server and the settings of a session with it. change may be nil.
func withServer(t *testing.T, change func(jute.Op, *jute.ReplyHeader), test func(*testing.T, *simzk.Server, *network, Config)) {
	bubble.Test(t, func(t *testing.T) {
		z := newZooKeeper(t)
		n := &network{at: map[string]func(net.Conn){"10.0.0.2:2181": z.ServeConn}}
		cfg := n.config(8*time.Second, "10.0.0.2")
		if dial := cfg.Dialer; change != nil {
			cfg.Dialer = func(network, address string, timeout time.Duration) (net.Conn, error) {
				c, err := dial(network, address, timeout)
				return zktest.ChangeReplies(c, change), err
			}
		}
		test(t, z, n, cfg)
	})
}

func set(path string, version int32) jute.MultiOp {
	return jute.MultiOp{Op: jute.OpSetData, Request: &jute.SetDataRequest{Path: path, Data: []byte("new"), Version: version}}
}

func TestRequestsAreBelowTheChroot(t *testing.T) {
	withServer(t, nil, func(t *testing.T, _ *simzk.Server, _ *network, cfg Config) {
		cfg.Chroot = "/kafka"
		s, ctx := open(t, cfg), t.Context()
		create(t, s, "/", "root")
		create(t, s, "/a", "1")
		n, err1 := s.Read(ctx, "/a")
		root, err2 := s.ReadAbs(ctx, "/kafka")
		missing, err3 := s.Read(ctx, "/kafka")
		names, err4 := s.List(ctx, "/")
		none, err5 := s.List(ctx, "/none")
		has, err6 := s.Has(ctx, "/a")
		got := fmt.Sprintln(string(n.Data), n.Exists, string(root.Data), missing.Exists, names, none, has)
		if err := errors.Join(err1, err2, err3, err4, err5, err6, s.CatchUp(ctx)); err != nil || got != "1 true root false [a] [] true\n" {
			t.Errorf("%s, %v", got, err)
		}
		closed := []jute.ACL{{Perms: jute.PermAdmin, Scheme: "world", ID: "anyone"}}
		err := s.WriteACL(ctx, "/a", closed)
		if acl, _ := s.ReadACL(ctx, "/a"); err != nil || !slices.Equal(acl, closed) {
			t.Errorf("%v, %v", acl, err)
		}
		if n, err := OrRefused(s.Read(ctx, "/a")); err != nil || !n.Exists || fmt.Sprint(n.Refused) != "get /a: zk: not authenticated" {
			t.Errorf("%+v, %v", n, err)
		}
	})
}

// A read is repeated after a lost connection. A transaction is not, because it may have been applied.
func TestLostConnection(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
		s, m := open(t, cfg), cfg.Metrics.(*counts)
		create(t, s, "/a", "1")
		z.Inject(simzk.Fault{Op: jute.OpMulti, Times: 1, Do: simzk.CutAfter})
		z.Inject(simzk.Fault{Op: jute.OpGetData, Times: 1, Do: simzk.CutBefore})
		if _, err := s.Transact(t.Context(), "a test", []jute.MultiOp{set("/a", 0)}); Classify(err) != Unknown {
			t.Errorf("the transaction: %v", err)
		}
		if synctest.Wait(); s.Connected() || s.Ended() {
			t.Errorf("connected %t, ended %t", s.Connected(), s.Ended())
		}
		if n, err := s.Read(t.Context(), "/a"); err != nil || n.Stat.Version != 1 || !s.Connected() {
			t.Errorf("%+v, %v", n, err)
		}
		res, err := s.Transact(t.Context(), "a test", []jute.MultiOp{set("/a", 1), set("/a", 1)})
		if at, cause := FailedOp(res); at != 1 || Classify(cause) != BadVersion || !Classify(err).Changed() {
			t.Errorf("%+v, %v", res, err)
		}
		if m.connects.Load() != 3 || m.disconnects.Load() != 2 || m.requests.Load() < 4 || m.logins.Load()+m.expiries.Load() != 0 {
			t.Errorf("the metrics are %+v", m)
		}
	})
}

// A request ends with its context: while the server does not answer, while it is offline, and while it throttles.
func TestRequestsEndWithTheirContext(t *testing.T) {
	for _, how := range []string{"silent", "offline", "throttling"} {
		var throttled atomic.Int32
		withServer(t, func(op jute.Op, h *jute.ReplyHeader) {
			if op == jute.OpGetData && how == "throttling" {
				throttled.Add(1)
				h.Err = jute.Throttled
			}
		}, func(t *testing.T, z *simzk.Server, n *network, cfg Config) {
			s := open(t, cfg)
			switch how {
			case "silent":
				z.Inject(simzk.Fault{Op: jute.OpGetData, Do: simzk.Hold})
			case "offline":
				z.Inject(simzk.Fault{Op: jute.OpGetData, Do: simzk.CutBefore})
			}
			ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
			defer cancel()
			if _, err := s.Read(ctx, "/"); !errors.Is(err, context.DeadlineExceeded) || !strings.HasPrefix(err.Error(), "get /: ") {
				t.Errorf("%s: %v", how, err)
			}
		})
		if n := throttled.Load(); how == "throttling" && n != 10 {
			t.Errorf("%d attempts: the pauses do not double up to a second", n)
		}
	}
}

// The ages of znodes are by ZooKeeper's clock, which a transaction reads.
func TestClockOfZooKeeper(t *testing.T) {
	withServer(t, nil, func(t *testing.T, _ *simzk.Server, _ *network, cfg Config) {
		s := open(t, cfg)
		if !s.Now().Equal(time.Now()) {
			t.Errorf("before a write it is %v", s.Now())
		}
		for _, ahead := range []time.Duration{-time.Hour, time.Hour} {
			s.clock.wrote(time.Now().Add(ahead).UnixMilli())
			if time.Sleep(3 * time.Second); time.Until(s.Now()) != ahead {
				t.Errorf("ZooKeeper is %v ahead, and its time is %v", ahead, s.Now())
			}
		}
		check := jute.MultiOp{Op: jute.OpCheck, Request: &jute.PathVersionRequest{Path: "/", Version: -1}}
		for _, ops := range [][]jute.MultiOp{{set("/", -1)}, {check, set("/", -1)}} {
			s.clock.wrote(1)
			if _, err := s.Transact(t.Context(), "a test", ops); err != nil || !s.Now().Equal(time.Now()) {
				t.Errorf("after a write it is %v: %v", s.Now(), err)
			}
		}
	})
}
