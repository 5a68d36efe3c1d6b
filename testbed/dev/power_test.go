package dev

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"baton/docs"
	"baton/testbed/simbroker"
)

func TestPowerFailure(t *testing.T) {
	inFakeTime(t, func(t *testing.T, network simbroker.Network) {
		w, out := beginWith(t, Options{Topics: 1, Partitions: 2, Network: network, flushEvery: writeBackTime})
		defer func() { t.Log(out) }()
		for range 2 { // a log that was never flushed, and one that loses only its end
			before := w.savedRecords
			if must(t, w.Obey(t.Context(), "power failure")); w.savedRecords == before {
				t.Error("the broker has lost no acknowledged record")
			}
			must(t, w.controlledShutdown(t.Context()))
		}
		if want := "3 of 3 partitions have no leader"; strings.Count(out.String(), want) != 2 {
			t.Errorf("expected %q twice", want)
		}
		must(t, w.Kill(1))
		if err := w.Obey(t.Context(), "power failure"); err == nil || !strings.Contains(err.Error(), "broker 1 was killed") {
			t.Errorf("with a dead broker: %v", err)
		}
	})
}

func TestTheProducerOutlastsAnUncleanElection(t *testing.T) {
	inFakeTime(t, func(t *testing.T, network simbroker.Network) {
		ctx := t.Context()
		w, out := beginWith(t, Options{Topics: 1, Partitions: 2, Network: network})
		defer func() { t.Log(out) }()
		must(t, w.ShrinkToDead(ctx, ledger))
		must(t, w.Obey(ctx, "elect unclean ledger-0"))
		must(t, w.Progress(ctx, ledger))
	})
}

// The demo says how many records Kafka's controller would lose. A Baton that elects by Kafka's rule loses exactly that many.
func TestPowerFailureWithoutLogComparison(t *testing.T) {
	inFakeTime(t, func(t *testing.T, network simbroker.Network) {
		ctx := t.Context()
		w, _ := beginWith(t, Options{Topics: 1, Partitions: 2, Network: network, flushEvery: writeBackTime, LoseRecords: true})
		must(t, w.cutPower(ctx))
		predicted, _ := w.missingRecords()
		must(t, w.restorePower(ctx))
		must(t, w.awaitFullISRs(ctx))
		must(t, w.startKilledBrokers(ctx))
		must(t, w.awaitFullISRs(ctx))
		if err := w.Finish(ctx); predicted == 0 || err == nil || !strings.Contains(err.Error(), fmt.Sprintf(": %d lost,", predicted)) {
			t.Errorf("expected %d lost records: %v", predicted, err)
		}
	})
}

// The lines in docs/demo.md are those of the recorded session, which TestMakeRunWithoutJava compares with a real one.
func TestPowerFailureInTheDocs(t *testing.T) {
	session, err := os.ReadFile(filepath.Join("testdata", "session.md"))
	must(t, err)
	recorded := strings.Join(kinds(string(session)), "\n")
	for _, line := range kinds(docs.Blocks(docs.Section(docs.Text("demo.md"), "## A power failure"))[0].Text) {
		if !strings.Contains(recorded, line) {
			t.Errorf("the demo does not print %q", line)
		}
	}
}
