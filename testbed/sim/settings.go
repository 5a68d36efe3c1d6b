package sim

// This file changes the brokers' cluster-wide settings during a run, and does nothing to the Batons.

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"baton/config"
)

// The names of some counts.
const (
	seenStricter = "rolling restart with stricter settings"
	seenEdit     = "edit of a broker's file"
)

// strictEvery says how seldom the brokers begin with settings under which the judges would find lost records.
const strictEvery = 3

// harmlessEdits are the settings that no judge depends on, with values.
var harmlessEdits = []struct {
	key    string
	values []string
}{
	{"num.partitions", []string{"1", "4"}},
	{"default.replication.factor", []string{"1", "2", "3"}},
	{"leader.imbalance.per.broker.percentage", []string{"0", "5", "10"}},
	{"controller.quota.window.num", []string{"2", "11"}},
	{"delegation.token.expiry.check.interval.ms", []string{"5000", "3600000"}},
	{"log.retention.hours", []string{"24", "168"}},
	{"offsets.topic.num.partitions", []string{"3", "50"}},
	{"remote.log.storage.system.enable", []string{"true", "false"}},
}

// edits has its own random numbers, like variety. In a run without it, the brokers keep their settings.
type edits struct {
	rng     *rand.Rand
	lenient bool // the brokers begin with unclean elections, and with one in-sync replica
}

func newEdits(seed uint64) *edits {
	rng := rand.New(rand.NewPCG(seed, 116))
	return &edits{rng: rng, lenient: rng.IntN(strictEvery) == 0}
}

// beginLenient is called before a broker starts for the first time.
func (w *world) beginLenient(m *machine) {
	if w.edits != nil && w.edits.lenient {
		m.b.Edit(config.UncleanKey, "true")
		m.b.Edit(config.MinISRKey, "1")
	}
}

// becomeStrict gives the brokers the settings of the run by a rolling restart, when the Batons know the lenient ones.
func (w *world) becomeStrict(ctx context.Context) {
	if w.edits == nil || !w.edits.lenient {
		return
	}
	w.count(seenStricter, 1)
	time.Sleep(2 * time.Second)
	for _, m := range w.brokers {
		m.b.Edit(config.UncleanKey, "false")
		m.b.Edit(config.MinISRKey, strconv.Itoa(w.mix.minISR))
		w.stop(ctx, m)
		m.await(ctx, false)
		w.restart(ctx, m)
		m.await(ctx, true)
	}
}

// editFile changes the file of one broker. That counts from its next start on, so the brokers differ for most of a run.
func (w *world) editFile() {
	if w.edits == nil {
		return
	}
	r := w.edits.rng
	m, edit := w.brokers[r.IntN(len(w.brokers))], harmlessEdits[r.IntN(len(harmlessEdits))]
	value := edit.values[r.IntN(len(edit.values))]
	w.trace.add("step: the file of %s gets %s=%s", m.host, edit.key, value)
	w.count(seenEdit, 1)
	m.b.Edit(edit.key, value)
}
