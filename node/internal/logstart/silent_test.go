package logstart

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"

	"baton/epoch"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyATimeOutIsSilence(t *testing.T) {
	serving := func(serve func(net.Conn)) func(context.Context) (net.Conn, error) {
		return func(context.Context) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go serve(theirs)
			return ours, nil
		}
	}
	for name, c := range map[string]struct {
		dial   func(context.Context) (net.Conn, error)
		silent bool
	}{
		"the login hangs":   {func(ctx context.Context) (net.Conn, error) { <-ctx.Done(); return nil, ctx.Err() }, true},
		"the login fails":   {func(context.Context) (net.Conn, error) { return nil, io.EOF }, false},
		"the request hangs": {serving(func(c net.Conn) { _, _ = io.Copy(io.Discard, c) }), true},
		"the broker closes": {serving(func(c net.Conn) { c.Close() }), false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &peer{dial: c.dial}
				defer p.close()
				if p.ask(t.Context(), &kmsg.ListOffsetsRequest{Version: 5}); !p.failed || p.silent != c.silent {
					t.Errorf("failed: %v, silent: %v", p.failed, p.silent)
				}
			})
		})
	}
}

func TestElectionGetsASecondSearch(t *testing.T) {
	for want, failedOnce := range map[int]map[epoch.Broker]bool{1: nil, 2: {}} {
		w, searches := newWatch(Options{}), 0
		w.failedOnce = failedOnce
		for range 4 {
			w.peers = map[int32]*peer{1: {epoch: 11, dial: func(context.Context) (net.Conn, error) { searches++; return nil, io.EOF }}}
			w.searchLeaders(t.Context(), []replica{{leader: 1}}, func(*replica) int64 { return 0 }, func(*replica) {})
		}
		if searches != want {
			t.Errorf("%d searches have failed, want %d", searches, want)
		}
	}
}
