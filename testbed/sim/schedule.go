package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// mix has the parameters of a run. A run has only some kinds of faults, so that more of each kind coincide.
type mix struct {
	brokers, batons, minISR int
	steps                   int
	maxBatch                int // states in a transaction; 0: the default
	twoActives              bool
	lastFaultUnseen         bool          // at the end a broker registers again while the active Baton is disconnected
	operations              bool          // with operations (operations.go)
	lists                   [][]int32     // replicas of the topic with the producer; nil: random
	recoveryTopics          string        // unclean.recovery.strategy.topics
	uncleanTopic            string        // it has unclean.leader.election.enable
	elections               bool          // brokers take part in controller elections, but do no controller work
	pace                    time.Duration // average time between two steps
	latency                 time.Duration // maximum delay of a message
	weights                 [kinds]int
}

func (m mix) String() string {
	var parts []string
	for k, n := range m.weights {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%s %d", kindNames[k], n))
		}
	}
	return fmt.Sprintf("%d brokers, %d Batons, min ISR %d, %d steps each %v, latency %v: %s", m.brokers, m.batons, m.minISR, m.steps, m.pace, m.latency, strings.Join(parts, ", "))
}

// losesRecords reports whether brokers may lose records. Only then is it right to wait for an offline replica if no log shows a loss. The other runs have
// log.comparison.min.wait.ms=0.
func (m mix) losesRecords() bool { return m.weights[powerOff]+m.weights[blackout] > 0 }

func newMix(rng *rand.Rand) mix {
	m := mix{brokers: 3 + rng.IntN(2), batons: 1 + min(rng.IntN(4), 1), minISR: 1 + rng.IntN(2), steps: 6 + rng.IntN(14),
		pace:    []time.Duration{50 * time.Millisecond, 400 * time.Millisecond, 2 * time.Second}[rng.IntN(3)],
		latency: []time.Duration{300 * time.Microsecond, 3 * time.Millisecond, 30 * time.Millisecond}[rng.IntN(3)]}
	m.twoActives = rng.IntN(3) == 0
	m.lastFaultUnseen = rng.IntN(3) == 0
	if m.operations = rng.IntN(2) == 0; m.operations {
		m.steps += 4
	}
	for k := range m.weights {
		if rng.IntN(2) == 0 {
			m.weights[k] = 1 + rng.IntN(4)
		}
	}
	for k := firstOperation; k < kinds; k++ {
		m.weights[k] *= 2 // as there are many kinds of faults
		if !m.operations {
			m.weights[k] = 0
		}
	}
	m.weights[crashBroker] = max(m.weights[crashBroker], 1)
	m.weights[restartBroker] = max(m.weights[restartBroker], 1)
	return m
}

// Run runs one seed. It must be called in a testing/synctest bubble.
func Run(cfg Config) Result {
	w := newWorld(cfg)
	w.variety, w.edits = newVariety(cfg.Seed), newEdits(cfg.Seed)
	w.jobs = chooseJob(w)
	return w.play(w.runSchedule)
}

func (w *world) runSchedule(ctx context.Context) error {
	if w.jobs != nil {
		if err := w.jobs.begin(ctx); err != nil {
			return err
		}
	}
	for i := range w.mix.steps {
		if i == w.mix.steps/2 && w.chosen.situation != nil {
			w.situation(ctx)
		}
		w.editFile()
		w.mislead(ctx)
		w.vanish()
		w.crashProxy()
		w.step(ctx)
		time.Sleep(time.Duration(w.rng.Int64N(int64(2 * w.mix.pace))))
		if err := w.broken(); err != nil {
			return err
		}
	}
	if w.mix.lastFaultUnseen {
		w.lastFaultUnseen(ctx)
	}
	w.heal(ctx)
	if err := w.settle(ctx); err != nil {
		return err
	}
	r := rand.New(rand.NewPCG(w.cfg.Seed, 17))
	if r.IntN(disasterEvery) == 0 || w.cfg.Situation == disasterName {
		return w.disaster(ctx, r)
	}
	return w.outdatedBrokerReturns(ctx, r)
}

// outdatedBrokerReturns stops one broker of a healthy cluster, and starts it again when the others have crashed. It has left the ISRs, so
// it may only lead where unclean elections are allowed. Random faults reach this state in only one of four runs.
func (w *world) outdatedBrokerReturns(ctx context.Context, r *rand.Rand) error {
	w.trace.add("step: all brokers stop, and the first one returns alone")
	brokers := w.running(nil)
	r.Shuffle(len(brokers), func(i, j int) { brokers[i], brokers[j] = brokers[j], brokers[i] })
	first := brokers[0]
	w.stop(ctx, first)
	first.await(ctx, false)
	for _, m := range brokers[1:] {
		w.crash(m, noLoss)
	}
	w.restart(ctx, first)
	first.await(ctx, true)
	time.Sleep(w.times().session + 2*decideTime)
	return w.broken()
}
