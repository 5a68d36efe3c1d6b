package sim

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/kit/load"
)

// Some runs end with a disaster: all brokers stop under a producer, and each draws its own fate. Unlike the other faults, it spares no
// copy of a record, and a broker need not return. It has its own random numbers.

const (
	disasterEvery = 6 // one of this many runs has a disaster
	// disasterName is the value of Config.Situation that gives each run one.
	disasterName = "disaster"
	// disasterTime is enough for the last broker to return, for the longest wait, and for the operator.
	disasterTime = longWait + 5*time.Minute
)

// fate is what a disaster does to one broker.
type fate struct {
	*machine
	loses   loss
	returns time.Duration // after the outage; negative: never
	silent  time.Duration // from its start until it answers; it registers at once
}

func (w *world) drawFates(r *rand.Rand) (fates []fate) {
	seconds := func(most int) time.Duration { return time.Duration(r.IntN(most*1000)) * time.Millisecond }
	// The hosts of a cluster are alike, so they tend to have the same trouble.
	usualLoss, slow := []loss{noLoss, logEnds, wholeDisk}[r.IntN(3)], r.IntN(3) == 0
	for _, i := range r.Perm(len(w.brokers)) {
		f := fate{machine: w.brokers[i], returns: []time.Duration{seconds(5), seconds(5), seconds(50), minWait + seconds(60), -1}[r.IntN(5)]}
		if r.IntN(3) > 0 && w.mix.losesRecords() {
			f.loses = usualLoss
		}
		if f.loses == wholeDisk && r.IntN(4) > 0 {
			f.returns = seconds(5) // it has no logs to recover
		}
		if r.IntN(4) > 0 && slow {
			f.silent = seconds(50)
		}
		if f.staysAway.Load() {
			f.returns = -1
		}
		fates = append(fates, f)
	}
	return fates
}

// disaster begins with a healthy cluster. It ends when each partition with a replica on a broker that has returned has a leader.
func (w *world) disaster(ctx context.Context, r *rand.Rand) error {
	fates := w.drawFates(r)
	if err := w.stopAll(ctx, r, fates); err != nil {
		return err
	}
	w.destroy(fates)
	began, allAnswer := time.Now(), time.Now()
	for _, f := range fates {
		w.trace.add("step: %s loses %v, starts after %v, and answers %v later", f.host, f.loses, f.returns, f.silent)
		if at := began.Add(f.returns + f.silent); f.returns >= 0 {
			f.silentUntil.Store(at.UnixNano())
			allAnswer = slices.MaxFunc([]time.Time{allAnswer, at}, time.Time.Compare)
			defer time.AfterFunc(f.returns, func() { w.restart(ctx, f.machine) }).Stop()
		}
	}
	impatient := r.IntN(2) == 0
	for w.broken() == nil {
		time.Sleep(time.Duration(2000+r.IntN(8000)) * time.Millisecond)
		offline := w.offlineWithReplicas()
		switch f := fates[r.IntN(len(fates))]; {
		case len(offline) == 0 && time.Since(allAnswer) > reaction:
			w.checkLeadersLogs()
			return w.broken()
		case time.Since(began) > disasterTime:
			return judge.B.Errorf("%v has no leader %v after the disaster: %+v", offline[0].ID, disasterTime, offline[0])
		case time.Since(allAnswer) > minWait+reaction:
			w.giveUpWaiting(ctx, r, fates, offline)
		case impatient && (f.returns < 0 || r.IntN(4) == 0):
			w.forget(ctx, r, f.b.ID())
		case r.IntN(8) == 0:
			w.records.forgetSamples()
			w.failOver(ctx, r)
		}
	}
	return w.broken()
}

// stopAll ends all brokers under a producer, at once or one after the other, and in some runs the Batons.
func (w *world) stopAll(ctx context.Context, r *rand.Rand, fates []fate) error {
	w.trace.add("step: a disaster")
	w.records.mu.Lock()
	w.records.sampled = maps.Clone(w.records.last)
	w.records.mu.Unlock()
	producer, err := w.startProducer(load.Partitions(topicName, w.varies().busy()))
	if err != nil {
		return err
	}
	time.Sleep(sampleTime)
	apart, clean := []int{1, 1, 3000, 15_000, 100_000}[r.IntN(5)], r.IntN(2) == 0 // ms
	for _, f := range fates {
		time.Sleep(time.Duration(r.IntN(apart)) * time.Millisecond)
		if clean && apart > 1 {
			w.stop(ctx, f.machine)
		} else {
			w.crash(f.machine, noLoss)
		}
	}
	if r.IntN(2) == 0 {
		w.records.forgetSamples()
		for _, b := range w.batons {
			w.killBaton(b)
		}
	}
	for slices.ContainsFunc(fates, func(f fate) bool { return !f.has(false) }) && ctx.Err() == nil {
		time.Sleep(time.Second)
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, _ = producer.Stop(ended)
	time.Sleep(startsAfter)
	for _, b := range w.batons {
		w.restartBaton(b)
	}
	return ctx.Err()
}

// destroy takes from the stopped brokers what they lose, and gives up the records of which no replica has a copy.
func (w *world) destroy(fates []fate) {
	for _, f := range fates {
		if f.loses != noLoss {
			w.records.damaged.Store(true)
			f.b.Disk().LoseTail(nil)
		}
		if f.loses == wholeDisk {
			f.b.Disk().Replace()
			f.blank.Store(true)
		}
	}
	for _, p := range w.history.Partitions() {
		w.giveUpDestroyed(p, w.records.needed(p.ID))
	}
}

// offlineWithReplicas returns the partitions that have no leader, and a replica on an online broker.
func (w *world) offlineWithReplicas() []zkhistory.Partition {
	online := w.history.Brokers()
	return slices.DeleteFunc(w.history.Partitions(), func(p zkhistory.Partition) bool {
		return p.Led() || !slices.ContainsFunc(p.Replicas, func(b int32) bool { _, ok := online[b]; return ok })
	})
}

// giveUpWaiting does what the verdict says when no more brokers return.
func (w *world) giveUpWaiting(ctx context.Context, r *rand.Rand, fates []fate, offline []zkhistory.Partition) {
	for _, f := range fates {
		if f.returns < 0 {
			w.forget(ctx, r, f.b.ID())
		}
	}
	for _, p := range offline {
		w.acceptLoss(ctx, p)
	}
}
