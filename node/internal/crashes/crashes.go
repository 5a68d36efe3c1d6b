// Package crashes remembers how the registrations of brokers have ended, for the verdict and `can-stop`. No election depends on it.
//
// Each Baton sees the ends. Only the controller gets the request for a controlled shutdown, so the active Baton shares what it knows in
// /baton/crashes, which also outlasts it. While a broker is the controller, the ISRs are the evidence (witness.go).
//
// This package has the evidence, and package crashloop the rule by which a broker counts as crashing.
package crashes

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/crashloop"
	"baton/cluster/observed"
	"baton/cluster/restart"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Tracker is safe for concurrent use.
type Tracker struct {
	Env  process.Env
	Role session.Source

	changed process.Signal

	mu         sync.Mutex
	log        crashloop.Log
	registered map[int32]registration
	lastEnded  map[int32]int64 // the broker epoch of each broker's previous registration, unless one may have been missed
	watched    bool            // no change of /brokers/ids was missed since the last list
	shared     bool            // the last read of /baton/crashes has worked
	witness    witness
}

type registration struct {
	epoch epoch.Broker
	seen  time.Time // when it was first listed
	older bool      // it has begun before that, while this Baton did not watch
}

func (r registration) end(id int32, now time.Time) crashloop.End {
	return crashloop.End{Broker: id, Epoch: int64(r.epoch), At: now, Lasted: r.older || now.Sub(r.seen) >= crashloop.Steady}
}

// Listed takes a list of the registered brokers.
func (t *Tracker) Listed(brokers []cluster.Broker) {
	now, st := time.Now(), t.Role.Standing()
	t.mu.Lock()
	defer t.mu.Unlock()
	ended := t.registered
	t.registered = map[int32]registration{}
	for _, b := range brokers {
		if r, ok := ended[b.ID]; ok && r.epoch == b.Epoch {
			t.registered[b.ID] = r
			delete(ended, b.ID)
		} else {
			t.registered[b.ID] = registration{epoch: b.Epoch, seen: now, older: !t.watched}
		}
	}
	// Without a session, Baton gets no request for a shutdown, and an outage of ZooKeeper ends the registrations of healthy brokers.
	knowsShutdowns := t.watched && (st.Active || t.shared && activeShares(st.View))
	var ends []crashloop.End
	if !t.watched {
		t.lastEnded = map[int32]int64{}
	}
	for _, id := range slices.Sorted(maps.Keys(ended)) {
		if t.watched {
			t.lastEnded[id] = int64(ended[id].epoch)
		}
		e := ended[id].end(id, now)
		e.Abrupt = knowsShutdowns
		ends = append(ends, e)
	}
	t.watched = true
	t.add(ends...)
}

// activeShares reports whether the controller records the controlled shutdowns, so that each other end is a crash.
func activeShares(v znode.RoleView) bool {
	return session.BatonIsActive(v) && session.IsMember(v, v.Controller.BrokerID)
}

// Unwatched reports that changes of the registrations may be missed until the next list.
func (t *Tracker) Unwatched() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.watched = false
}

// ShuttingDown reports that a broker has asked this Baton for a controlled shutdown.
func (t *Tracker) ShuttingDown(id int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r, ok := t.registered[id]; ok {
		e := r.end(id, time.Now())
		e.Controlled = true
		t.add(e)
	}
}

// Observe takes what the standby cache has seen while a broker was the controller.
func (t *Tracker) Observe(c observed.Change) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.add(t.witness.observe(c)...)
}

func (t *Tracker) add(ends ...crashloop.End) {
	if len(ends) > 0 {
		t.log = t.log.With(time.Now(), ends...)
		t.changed.Notify()
	}
}

// Loops returns the brokers that keep crashing or stopping.
func (t *Tracker) Loops() map[int32]verdict.CrashLoop {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	log, out := t.log.With(now), map[int32]verdict.CrashLoop{}
	loops, repetitions := log.Loops(), log.Repetitions(now)
	for _, id := range slices.Concat(ordered.Keys(loops), ordered.Keys(repetitions)) {
		out[id] = verdict.CrashLoop{Loop: loops[id], Repeated: repetitions[id], Seen: t.registered[id].seen, Older: t.registered[id].older}
	}
	return out
}

// StoppedInOrder reports whether this Baton has seen the last stop of a broker, and that was a controlled shutdown.
func (t *Tracker) StoppedInOrder(broker int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.log.WasControlled(broker, t.lastEnded[broker])
}

// retryAfter is the pause after a failed read or write.
const retryAfter = 5 * time.Second

// Share reads /baton/crashes after each end and each change of the role, until ctx ends. The active Baton also writes it.
func (t *Tracker) Share(ctx context.Context, s session.Session) {
	for failed := false; ctx.Err() == nil; {
		ended, role := t.changed.Changed(), t.Role.Changed()
		err := t.exchange(ctx, s, t.Role.Standing().Active && s.LeaseValid())
		if err != nil && !failed && ctx.Err() == nil {
			t.Env.Log.Warn("cannot share the crashes of brokers with other Batons, retrying", zap.Error(err))
		}
		var retry <-chan time.Time
		if failed = err != nil; failed {
			retry = time.After(retryAfter)
		}
		select {
		case <-ctx.Done():
		case <-ended:
		case <-role:
		case <-retry:
		}
	}
}

func (t *Tracker) exchange(ctx context.Context, s session.Records, writes bool) error {
	stored, err := s.ReadCrashes(ctx)
	// A znode that cannot be read announces nothing, and the verdict names it.
	run, _ := s.ReadRestart(ctx)
	drained, _ := s.ReadDrained(ctx)
	t.mu.Lock()
	t.log, t.shared = t.log.With(time.Now(), stored...), err == nil
	for i := range t.log {
		t.log[i].Announced = t.log[i].Announced || isAnnounced(t.log[i], run, drained)
	}
	known := t.log
	t.mu.Unlock()
	if err != nil || !writes || len(known) == 0 {
		return err
	}
	return s.AddCrashes(ctx, known)
}

func isAnnounced(e crashloop.End, run restart.Record, drained []api.DrainedBroker) bool {
	if target := run.Target(e.Broker); target != nil && target.Phase != restart.Waiting && target.Epoch == e.Epoch {
		return true
	}
	return slices.ContainsFunc(drained, func(d api.DrainedBroker) bool { return d.ID == e.Broker && d.Since <= e.At.UnixMilli() })
}
