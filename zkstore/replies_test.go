package zkstore

import (
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"baton/partition"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"
)

// These tests have replies that a real ZooKeeper sends under load, in an ensemble or with other settings.

func openWithReplies(t *testing.T, change func(op jute.Op, h *jute.ReplyHeader)) *Session {
	_, cfg := ownServer(t, func(network, addr string, timeout time.Duration) (net.Conn, error) {
		c, err := net.DialTimeout(network, addr, timeout)
		return zktest.ChangeReplies(c, change), err
	})
	return open(t, cfg)
}

func TestThrottledRequestsAreRepeated(t *testing.T) {
	var left atomic.Int32
	s := openWithReplies(t, func(op jute.Op, h *jute.ReplyHeader) {
		if (op == jute.OpGetData || op == jute.OpMulti) && left.Add(-1) >= 0 {
			h.Err = jute.Throttled
		}
	})
	putTopic(t, s, "t", 1)
	putState(t, s, pid(0))
	fence := claim(t, s, 2000001)
	st := s.Store(fence)
	for name, request := range map[string]func() error{
		"a state": func() error {
			found, err := st.ReadStates(t.Context(), []partition.ID{pid(0)})
			if err == nil && found[0].Bad != "" {
				err = errors.New(found[0].Bad)
			}
			return err
		},
		"the role":      func() error { return st.checkRole(t.Context(), s.conn.Read) },
		"a transaction": func() error { return s.tree.Fenced(t.Context(), "test", fence) },
	} {
		left.Store(2)
		if err := request(); err != nil || left.Load() >= 0 {
			t.Errorf("%s: %v, and %d throttled replies are left", name, err, left.Load())
		}
	}
}

func TestNoImageWithoutPersistentWatches(t *testing.T) {
	s := openWithReplies(t, func(op jute.Op, h *jute.ReplyHeader) {
		if op == jute.OpAddWatch {
			h.Err = jute.MarshallingError
		}
	})
	s.Standby.StartCache(1000)
	for deadline := time.Now().Add(time.Minute); !s.Standby.Image().Unsupported && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	if img := s.Standby.Image(); !img.Unsupported || !strings.Contains(img.Why, "WatchManagerOptimized") {
		t.Errorf("%+v", img)
	}
}
