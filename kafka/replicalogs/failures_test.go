package replicalogs

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
)

// The planner compares the high watermarks of replicas, and continues above an epoch that ZooKeeper does not know.
func TestFactsBesideTheLog(t *testing.T) {
	for _, old := range []bool{false, true} {
		got := measureOne(&broker{old: old, held: []held{
			{start: 4, end: 10, first: 2, sent: 99, cache: cacheOf(2, 0, 7, 6), last: batch(7, 2)},
			{end: 10, first: 2, cache: cacheOf(2, 0, 11, 4), last: batch(11, 2)},
			{end: -1},
		}}, 9)
		if m := got[0]; m.High != 4 || !m.WasSent || m.Sent != 99 || m.Newer != 0 {
			t.Errorf("before 2.7: %v: %+v, want high watermark 4 and sent epoch 99", old, m)
		}
		if m := got[1]; m.Newer != 11 || m.Log != nil {
			t.Errorf("before 2.7: %v: %+v, want the newer epoch 11", old, m)
		}
		if m := got[2]; m.Log != nil || !strings.Contains(m.Silent, "no offset") {
			t.Errorf("before 2.7: %v: %+v, want no log", old, m)
		}
	}
}

// counted is a connection that counts as open until it is closed.
type counted struct {
	net.Conn
	open   *atomic.Int32
	closed atomic.Bool
}

func (c *counted) Close() error {
	if c.closed.CompareAndSwap(false, true) {
		c.open.Add(-1)
	}
	return c.Conn.Close()
}

// Either broker closes its connection at each request in turn. The result is then the right one or none, and no connection stays open.
func TestComparisonWithALostConnection(t *testing.T) {
	for _, remote := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			replicas := map[string]*replica{
				"own":    {records: []record{{0, 1}, {0, 2}, {0, 3}, {0, 4}, {2, 5}, {2, 6}, {2, 7}}, start: 1, most: 2, leads: -1, remote: remote},
				"leader": {records: []record{{0, 1}, {0, 2}, {0, 3}, {1, 8}, {3, 9}}, most: 2, leads: 3},
			}
			for failAt, requests := int32(1), int32(1); failAt <= requests; failAt++ {
				var asked, open atomic.Int32
				m := Measurer{Dial: func(_ context.Context, addr string) (net.Conn, error) {
					open.Add(1)
					return &counted{open: &open, Conn: served(func(req kmsg.Request) kmsg.Response {
						if asked.Add(1) == failAt {
							return nil
						}
						return replicas[addr].answer(req)
					})}, nil
				}}
				w := Wanted{Addr: "own", Logs: []Partition{{ID: partition.ID{Topic: "t"}, Epoch: 3}}}
				got := m.Parted(t.Context(), w, []Against{{"leader", 3}})[0]
				synctest.Wait()
				failed := asked.Load() >= failAt
				if failed != (got.Log == nil) || failed != (got.Silent != "") || !failed && got.At != 3 || open.Load() != 0 {
					t.Errorf("remote %v, request %d fails: %+v, with %d open connections", remote, failAt, got, open.Load())
				}
				if failed {
					requests++
				}
			}
		})
	}
}

func TestAnUnreachableBrokerIsDialledOnce(t *testing.T) {
	dials := 0
	m := Measurer{Dial: func(context.Context, string) (net.Conn, error) { dials++; return nil, errors.New("refused") }}
	w := Wanted{Logs: make([]Partition, perRequest+1)}
	for i := range w.Logs {
		w.Logs[i].ID = partition.ID{Topic: "t", Number: int32(i)}
	}
	got := m.Measure(t.Context(), []Wanted{w})[0]
	if last := got[len(got)-1]; dials != 1 || !strings.Contains(last.Silent, "refused") {
		t.Errorf("%d dials, and the last log has %+v", dials, last)
	}
}

// The logs of a topic share one entry, in whatever order they are asked for. Otherwise a request would repeat the name for each log.
func TestEachTopicIsNamedOnceInARequest(t *testing.T) {
	b := alike(4, &broker{})
	m := Measurer{Dial: answering(func(req kmsg.Request) kmsg.Response {
		if r, ok := req.(*kmsg.ListOffsetsRequest); ok && len(r.Topics) > 2 {
			t.Errorf("%d entries for two topics", len(r.Topics))
		}
		return b.answer(req)
	})}
	var w Wanted
	for n := range int32(4) {
		w.Logs = append(w.Logs, Partition{ID: partition.ID{Topic: []string{"b", "a"}[n%2], Number: n}, Epoch: 9})
	}
	for _, got := range m.Measure(t.Context(), []Wanted{w})[0] {
		if got.Log == nil {
			t.Errorf("%+v", got)
		}
	}
}
