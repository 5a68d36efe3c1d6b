package dev

import (
	"bytes"
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/partition"
	"baton/testbed/simbroker"
)

// Finish fails if a partition is offline although a replica could lead it. Here no Baton runs, so no leader is elected.
func TestFinishWithoutAController(t *testing.T) { inFakeTime(t, testFinishWithoutAController) }

func testFinishWithoutAController(t *testing.T, network simbroker.Network) {
	w, out := begin(t, network)
	for _, b := range w.batons {
		must(t, w.KillBaton(b))
	}
	p, _ := w.history.Partition(partition.ID{Topic: "orders"})
	must(t, w.Kill(p.State.Leader))
	must(t, w.await(t.Context(), "the leader's session to expire", func() bool { return !w.hasLeader(p) }))
	w.o.Patience = time.Second // no controller will elect a leader
	err := w.Finish(t.Context())
	t.Logf("%s\n%v", out, err)
	if err == nil || !strings.Contains(err.Error(), "orders-0 is offline, but could have a leader") {
		t.Errorf("expected an error about the offline partition: %v", err)
	}
	if !strings.Contains(out.String(), "is offline, and the controller has not elected another one yet") {
		t.Error("the reason why the partition is offline is missing")
	}
}

// Finish fails if acknowledged records are lost. The only in-sync replica restarts with an empty disk.
func TestFinishAfterLostRecords(t *testing.T) { inFakeTime(t, testFinishAfterLostRecords) }

func testFinishAfterLostRecords(t *testing.T, network simbroker.Network) {
	w, out := beginWith(t, Options{Topics: 1, Partitions: 1, LoseRecords: true, Network: network})
	must(t, w.ShrinkToDead(t.Context(), ledger))
	p, _ := w.history.Partition(ledger)
	last := p.State.ISR[0]
	w.cluster.Brokers[last-1] = newSimulated(last, Site{Options: w.o, Net: w.net}, w.cluster)
	w.brokers[last-1] = &broker{Broker: w.cluster.Brokers[last-1]}
	must(t, w.brokers[last-1].Start(t.Context()))
	must(t, w.await(t.Context(), "a leader", func() bool { p, _ := w.history.Partition(ledger); return w.hasLeader(p) }))
	err := w.Finish(t.Context())
	t.Logf("%s\n%v", out, err)
	if err == nil || !strings.Contains(err.Error(), "lost") {
		t.Errorf("expected an error about lost records: %v", err)
	}
}

// begin starts a small demo cluster with a producer.
func begin(t *testing.T, network simbroker.Network) (*World, *transcript) {
	t.Helper()
	return beginWith(t, Options{Topics: 1, Partitions: 1, Network: network})
}

func beginWith(t *testing.T, o Options) (*World, *transcript) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	out := &transcript{}
	w, err := Start(ctx, o, NewScreen(out, false))
	must(t, err)
	t.Cleanup(w.Close)
	must(t, w.CreateTopics(ctx))
	must(t, w.Produce())
	must(t, w.Progress(ctx))
	return w, out
}

// transcript collects the output of a Screen. It can be read while the demo runs.
type transcript struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *transcript) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *transcript) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A broker that is cut off still names itself as the leader, and has an old log. That is no loss of records.
func TestFinishWhileABrokerIsCutOff(t *testing.T) {
	for id := int32(1); id <= 3; id++ {
		inFakeTime(t, func(t *testing.T, network simbroker.Network) {
			w, out := beginWith(t, Options{Topics: 1, Partitions: 3, Network: network})
			must(t, w.Cut(id))
			must(t, w.awaitExpired(t.Context(), id))
			must(t, w.Progress(t.Context()))
			if err := w.Finish(t.Context()); err != nil {
				t.Errorf("without broker %d: %v\n%s", id, err, out)
			}
		})
	}
}

func TestListsOfPartitionsHaveABound(t *testing.T) {
	inFakeTime(t, func(t *testing.T, network simbroker.Network) {
		w, err := Start(t.Context(), Options{Topics: 1, Partitions: maxLines + 4, Network: network}, NewScreen(&transcript{}, false))
		must(t, err)
		defer w.Close()
		must(t, w.CreateTopics(t.Context()))
		if text := w.Show(""); !strings.HasSuffix(text, "and 5 more, all with a leader") {
			t.Error(text)
		}
		for id := int32(1); id <= 3; id++ {
			must(t, w.Kill(id))
		}
		must(t, w.await(t.Context(), "the sessions to expire", func() bool { return len(w.history.Brokers()) == 0 }))
		if text := w.Show(""); strings.Count(text, "OFFLINE") != maxLines || !strings.HasSuffix(text, "and 5 more, 5 of them offline") {
			t.Error(text)
		}
	})
}
