package client

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// The replies of a session show each election once.
func TestLeaderEpoch(t *testing.T) {
	var seen []int64
	s := New(Config{LeaderEpoch: func(epoch int64) { seen = append(seen, epoch) }})
	for _, zxid := range []int64{-1, 0, 5, 6, 2<<32 | 1, 2<<32 | 9, 1<<32 | 3, 4 << 32} {
		s.sawZxid(zxid)
	}
	if !slices.Equal(seen, []int64{0, 2, 4}) {
		t.Errorf("%v", seen)
	}
}

// An expired session stays ended: the library opens no other one, and no request is sent.
func TestExpiredSession(t *testing.T) {
	for _, how := range []string{"by a reconnect", "by a reply"} {
		withServer(t, func(op jute.Op, h *jute.ReplyHeader) {
			if op == jute.OpGetData {
				h.Err = jute.SessionExpired
			}
		}, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
			logged, logs := observer.New(zap.InfoLevel)
			cfg.Log = zap.New(logged)
			s := open(t, cfg)
			if how == "by a reconnect" {
				z.Expire(s.ID())
			} else if _, err := s.Read(t.Context(), "/"); !errors.Is(err, ErrSession) {
				t.Error(err)
			}
			within(t, "the end of the session", s.Done())
			if s.Connected() || s.LeaseValid() || s.Life().Err() == nil {
				t.Errorf("%s: the connection or the lease outlives the session", how)
			}
			time.Sleep(time.Minute)
			_, err := s.Has(t.Context(), "/")
			if fmt.Sprint(err) != "the ZooKeeper session has ended: expired" || s.WaitConnected(t.Context()) != s.Err() || len(z.Sessions()) > 0 {
				t.Errorf("%s: %v, and the server has the sessions %v", how, err, z.Sessions())
			}
			s.Close()
			if logs.FilterMessage("connected to ZooKeeper").Len() != 1 || logs.FilterMessage("ZooKeeper session ended").Len() != 1 {
				t.Errorf("%s: the log has %v", how, logs.All())
			}
		})
	}
}

func TestCloseEndsTheSessionOnTheServer(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
		s := open(t, cfg)
		if s.Close(); len(z.Sessions()) > 0 || !errors.Is(s.Err(), ErrSession) {
			t.Errorf("the sessions are %v: %v", z.Sessions(), s.Err())
		}
	})
}

func TestAnotherSessionIsNeverAccepted(t *testing.T) {
	s := New(testConfig(time.Second))
	if err := errors.Join(s.Established(7, time.Second), s.Established(0, 0), s.Established(7, time.Minute)); err != nil ||
		s.Timeout() != time.Minute {
		t.Fatalf("%v, timeout %v", err, s.Timeout())
	}
	if err := s.Established(8, time.Second); err == nil || !s.Ended() || s.ID() != 7 {
		t.Errorf("session %d: %v", s.ID(), err)
	}
	if _, err := s.dial("tcp", "unused:1", time.Second); err == nil || s.Established(7, time.Second) == nil {
		t.Error("the library may connect after the end")
	}
}

// A server that is starting may never answer. The first session leaves time for a second attempt.
func TestServerThatIsStarting(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, n *network, cfg Config) {
		logged, logs := observer.New(zap.WarnLevel)
		cfg.Log, cfg.SessionTimeout, cfg.ConnectTimeout = zap.New(logged), 30*time.Second, 6*time.Second
		n.at["10.0.0.2:2181"] = func(net.Conn) { n.at["10.0.0.2:2181"] = z.ServeConn }
		if s := open(t, cfg); s.whyUnreachable() != "" || logs.Len() != 1 || s.handshake() != 10*time.Second {
			t.Errorf("unreachable%s, log %v", s.whyUnreachable(), logs.All())
		}
	})
}

// A connection that keeps failing is logged once, and Connect gives up after its time.
func TestServerThatStaysOffline(t *testing.T) {
	withServer(t, nil, func(t *testing.T, _ *simzk.Server, n *network, cfg Config) {
		logged, logs := observer.New(zap.InfoLevel)
		cfg.Log = zap.New(logged)
		clear(n.at)
		_, err := Connect(t.Context(), cfg)
		want := "no session with ZooKeeper 10.0.0.2:2181 within 8s: context deadline exceeded (10.0.0.2:2181: dial tcp: connection refused)"
		if fmt.Sprint(err) != want || logs.Len() != 1 {
			t.Errorf("%v, log %v", err, logs.All())
		}
	})
}
