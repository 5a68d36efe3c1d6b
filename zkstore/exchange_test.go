package zkstore

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// echo answers each message with itself, until the exchange is closed. It reports each exchange's messages at its end.
func echo(t *testing.T, s *Session) <-chan string {
	ctx, cancel := context.WithCancel(t.Context())
	heard, done := make(chan string, 8), make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Peers.AnswerExchanges(ctx, func(ctx context.Context, x *Exchange, message []byte) {
			var all string
			var err error
			for err == nil {
				all += string(message)
				if err = x.Send(ctx, message); err == nil {
					message, err = x.Receive(ctx)
				}
			}
			if !errors.Is(err, ErrExchangeClosed) {
				all += ": " + err.Error()
			}
			heard <- all
		})
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
	return heard
}

func TestExchangeWithLostReplies(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		asker := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		answerer := open(t, Config{Servers: []string{addr}, Chroot: chroot, SessionTimeout: 10 * time.Second})
		heard, overheard := echo(t, answerer), echo(t, asker)
		ctx, end := context.WithCancel(t.Context())
		defer end()
		p.loseReply(int32(jute.OpMulti))
		x, err := asker.Peers.OpenExchange(ctx, answerer.ID(), []byte("a"))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{"a", "b"} {
			if want != "a" {
				p.loseReply(int32(jute.OpMulti))
				if err := x.Send(ctx, []byte(want)); err != nil {
					t.Fatal(err)
				}
			}
			if got, err := x.Receive(ctx); err != nil || string(got) != want {
				t.Fatalf("%q, %v, want %q", got, err, want)
			}
		}
		end()
		if all := <-heard; all != "ab" || len(p.lost) != 2 || len(heard)+len(overheard) > 0 {
			t.Errorf("the other side has got %q after %d lost replies; %d more exchanges", all, len(p.lost), len(heard)+len(overheard))
		}
	})
}

func TestExchangesInAProtectedCluster(t *testing.T) {
	addr, broker := protectedCluster(t, nil)
	cfg := loginConfig(addr, "kafka")
	cfg.ProtectACLs = true
	s := open(t, cfg)
	claim(t, s, 2000001)
	x, err := s.Peers.OpenExchange(t.Context(), s.ID(), []byte("a"))
	if err != nil {
		t.Fatal(err)
	}
	if acl, err := s.conn.ReadACL(t.Context(), x.path); err != nil || strings.Contains(access.FormatACL(acl), "anyone") {
		t.Errorf("the ACL of a request is %s, %v", access.FormatACL(acl), err)
	}
	if err := s.Peers.CheckExchangeACL(t.Context()); err != nil {
		t.Error(err)
	}
	broker.setACL(zk.WorldACL(zk.PermAll), znode.PathRequests)
	if err := s.Peers.CheckExchangeACL(t.Context()); err == nil || !strings.Contains(err.Error(), znode.PathRequests) {
		t.Errorf("with a directory that is open to all: %v", err)
	}
}
