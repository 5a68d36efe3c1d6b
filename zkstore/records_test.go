package zkstore

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/partition/loss"
	"baton/zkstore/znode"
)

// The formats are released: later releases have to read them.
func TestRecordFormats(t *testing.T) {
	a, b := pair(t)
	at := time.Date(2026, 12, 25, 2, 31, 2, 0, time.UTC)
	if err := errors.Join(
		a.Records.ChangeLosses(t.Context(), func(l *loss.Record) {
			l.List = []loss.Entry{{Topic: "ledger", When: at, Records: 50, Exact: true, Unclean: true, Who: "ann", Why: "disk"}}
		}),
		a.Records.AddHosts(t.Context(), map[int32]znode.Host{1: {Name: "old", Listeners: []string{"GONE", "OUT"}},
			2: {Name: "kafka2", Rack: "b"}}),
		b.Records.AddHosts(t.Context(), map[int32]znode.Host{1: {Name: "kafka1", Address: "kafka1:9"},
			3: {Name: "kafka3", Listeners: []string{"OUT"}}}),
		a.Records.PutReturns(t.Context(), znode.Returns{Count: 2, Last: at}),
		a.Records.PutLogStarts(t.Context(), []znode.LogStart{{Topic: "ledger", Created: 7, Partition: 0, Broker: 2, Offset: 5}}),
	); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		znode.PathLosses: `{"version":1,"data":{"losses":[{"topic":"ledger","partition":0,"when":"2026-12-25T02:31:02Z","records":50,"exact":true,"unclean":true,"who":"ann","why":"disk"}]}}`,
		znode.PathHosts: `{"version":1,"data":{"1":{"host":"kafka1","address":"kafka1:9","listeners":["OUT"]},"2":{"host":"kafka2","rack":"b"},` +
			`"3":{"host":"kafka3","listeners":["OUT"]}}}`,
		znode.PathLogStarts: `{"version":1,"data":[{"topic":"ledger","created":7,"partition":0,"broker":2,"offset":5}]}`,
		znode.PathReturns:   `{"version":1,"data":{"count":2,"last":"2026-12-25T02:31:02Z"}}`,
	} {
		if n, err := b.get(t.Context(), path); err != nil || string(n.data) != want {
			t.Errorf("%s: %s, %v", path, n.data, err)
		}
	}
}

func TestChangeLosses(t *testing.T) {
	a, b := pair(t)
	add := func(s *Session, n int) error {
		return s.Records.ChangeLosses(t.Context(), func(l *loss.Record) {
			for range n {
				l.List = append(l.List, loss.Entry{Topic: strings.Repeat("t", 249)})
			}
		})
	}
	var both sync.WaitGroup
	for _, s := range []*Session{a, b, a, b, a, b} {
		both.Go(func() {
			if err := add(s, 1); err != nil {
				t.Error(err)
			}
		})
	}
	both.Wait()
	if l, err := b.Records.ReadLosses(t.Context()); err != nil || len(l.List) != 6 || l.Incomplete {
		t.Errorf("after six writes at once: %d losses, %v", len(l.List), err)
	}
	written := add(a, 10_000)
	if l, err := b.Records.ReadLosses(t.Context()); written != nil || err != nil || len(l.List) < 3000 || !l.Incomplete {
		t.Errorf("after too many: %d losses, incomplete %t, %v, %v", len(l.List), l.Incomplete, written, err)
	}
	for _, invalid := range []string{`{oops`, `{"version":2}`} {
		write(t, b, znode.PathLosses, invalid)
		err := add(a, 1)
		if n, _ := b.get(t.Context(), znode.PathLosses); !errors.Is(err, znode.ErrInvalid) || string(n.data) != invalid {
			t.Errorf("%s has become %s: %v", invalid, n.data, err)
		}
	}
}
