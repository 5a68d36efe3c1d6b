package client

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

func TestReadsAreAMultiRead(t *testing.T) {
	var got jute.MultiRequest
	if err := jute.Unmarshal((&reads{chroot: "/kafka", paths: []string{"/a", "/b/c"}}).Append(nil), &got); err != nil || len(got.Ops) != 2 {
		t.Fatalf("%+v, %v", got, err)
	}
	for i, want := range []string{"/kafka/a", "/kafka/b/c"} {
		if r, ok := got.Ops[i].Request.(*jute.PathWatchRequest); got.Ops[i].Op != jute.OpGetData || !ok || r.Path != want || r.Watch {
			t.Errorf("%+v", got.Ops[i])
		}
	}
}

// manyZnodes creates znodes whose content is their index. The first one is missing, and the second one may not be read.
func manyZnodes(t *testing.T, s *Session, n, nameLength int) (paths []string) {
	for i := range n {
		if paths = append(paths, fmt.Sprintf("/%0*d", nameLength, i)); i > 0 {
			create(t, s, paths[i], strconv.Itoa(i))
		}
	}
	if err := s.WriteACL(t.Context(), paths[1], []jute.ACL{{Perms: jute.PermAdmin, Scheme: "world", ID: "anyone"}}); err != nil {
		t.Fatal(err)
	}
	return paths
}

func checkZnodes(t *testing.T, znodes []jute.Znode, err error) {
	t.Helper()
	if err != nil || znodes[0].Exists || !znodes[1].Exists || !errors.Is(znodes[1].Refused, ErrNoAuth) {
		t.Fatalf("%+v, %v", znodes[:2], err)
	}
	for i := 2; i < len(znodes); i++ {
		if n := znodes[i]; !n.Exists || string(n.Data) != strconv.Itoa(i) || n.Stat.Czxid == 0 {
			t.Fatalf("znode %d is %+v", i, n)
		}
	}
}

// A BulkReader keeps one connection for multiRead, and reads one by one what that cannot read.
func TestBulkReader(t *testing.T) {
	for name, c := range map[string]struct {
		least, nameLength int
		code              jute.Code // of the second multiRead
		want              string    // the requests after each of two reads of ten znodes, four at a time
	}{
		"enough znodes":      {10, 1, jute.OK, "3 multiReads, 0 reads, 2 sessions; 6 multiReads, 0 reads, 2 sessions; "},
		"too few":            {11, 1, jute.OK, "0 multiReads, 10 reads, 1 sessions; 0 multiReads, 20 reads, 1 sessions; "},
		"long paths":         {1, readBytes * 2 / 5, jute.OK, "5 multiReads, 0 reads, 2 sessions; 10 multiReads, 0 reads, 2 sessions; "},
		"an error":           {1, 1, jute.MarshallingError, "2 multiReads, 6 reads, 2 sessions; 5 multiReads, 6 reads, 3 sessions; "},
		"an unknown request": {1, 1, jute.Unimplemented, "2 multiReads, 6 reads, 2 sessions; 2 multiReads, 16 reads, 2 sessions; "},
	} {
		var multiReads, reads atomic.Int32
		withServer(t, func(op jute.Op, h *jute.ReplyHeader) {
			if op == jute.OpGetData {
				reads.Add(1)
			} else if op == jute.OpMultiRead && multiReads.Add(1) == 2 {
				h.Err = c.code
			}
		}, func(t *testing.T, _ *simzk.Server, n *network, cfg Config) {
			s := open(t, cfg)
			paths, r, got := manyZnodes(t, s, 10, c.nameLength), s.NewBulkReader(c.least), ""
			defer r.Close()
			for range 2 {
				znodes, err := r.Znodes(t.Context(), paths, 4)
				checkZnodes(t, znodes, err)
				got += fmt.Sprintf("%d multiReads, %d reads, %d sessions; ", multiReads.Load(), reads.Load(), len(n.conns)/2)
			}
			if got != c.want {
				t.Errorf("%s: %s", name, got)
			}
		})
	}
}

// The session of an idle BulkReader expires, and the next read opens another one. Close ends it on the server.
func TestIdleBulkReader(t *testing.T) {
	withServer(t, nil, func(t *testing.T, z *simzk.Server, _ *network, cfg Config) {
		s := open(t, cfg)
		paths, r := manyZnodes(t, s, 3, 1), s.NewBulkReader(1)
		single := z.Inject(simzk.Fault{Op: jute.OpGetData, Do: simzk.DelayReply})
		for range 2 {
			time.Sleep(2 * s.Timeout())
			znodes, err := r.Znodes(t.Context(), paths, 4)
			checkZnodes(t, znodes, err)
		}
		r.Close()
		if synctest.Wait(); single.Hits() > 0 || len(z.Sessions()) != 1 {
			t.Errorf("%d single reads, sessions %v", single.Hits(), z.Sessions())
		}
	})
}

// A side connection is used only when its server has applied all writes that the session has seen.
func TestSideConnCatchesUp(t *testing.T) {
	var behind atomic.Int32
	withServer(t, func(op jute.Op, h *jute.ReplyHeader) {
		if op == jute.OpSync && behind.Add(-1) >= 0 {
			h.Zxid = 1
		}
	}, func(t *testing.T, _ *simzk.Server, _ *network, cfg Config) {
		s := open(t, cfg)
		create(t, s, "/a", "")
		synctest.Wait()
		behind.Store(SyncTries)
		if _, err := s.DialSide(t.Context()); !errors.Is(err, ErrLags) || !strings.Contains(err.Error(), "connecting to 10.0.0.2:2181") {
			t.Errorf("a server that stays behind: %v", err)
		}
		behind.Store(SyncTries - 1)
		c, err := s.DialSide(t.Context())
		if err != nil {
			t.Fatalf("a server that catches up: %v", err)
		}
		defer c.Close()
		begun := time.Now()
		if _, _, err := c.Receive(); err == nil || time.Since(begun) > c.Timeout()+time.Second || c.Timeout() != s.Timeout() {
			t.Errorf("a silent server: %v after %v", err, time.Since(begun))
		}
	})
}

// An answer that is cut short, or that has fewer znodes than were asked for, is never taken for missing znodes.
func TestIncompleteAnswers(t *testing.T) {
	found := jute.MultiResult{Op: jute.OpGetData, Response: &jute.DataResponse{Data: []byte("x")}}
	whole := (&jute.MultiResponse{Results: []jute.MultiResult{found}}).Append(nil)
	other := (&jute.MultiResponse{Results: []jute.MultiResult{found, {Op: jute.OpDelete}}}).Append(nil)
	for _, answer := range [][]byte{whole, whole[:5], whole[:20], other} {
		err := ReadAnswers(jute.NewDecoder(answer), []string{"/a", "/b"}, func(i int, n jute.Znode) {
			if i > 0 || n.Stat != (jute.Stat{}) || string(n.Data) != "x" {
				t.Errorf("%q: znode %d is %+v", answer, i, n)
			}
		})
		if err == nil {
			t.Errorf("%q is accepted", answer)
		}
	}
}
