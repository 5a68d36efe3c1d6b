package liveness

import (
	"context"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/sleep"
	"baton/node/internal/brokers"
	"baton/node/internal/session"
)

// The brokers in /baton/kept-running have to restart. A new registration does not show that, because a broker that has lost its session
// registers in the same way, with a new timestamp. So each Baton keeps a connection to these brokers, which outlasts their registrations.

const (
	// sameEvent is how far the end of a connection and the change of a registration can be apart if one restart has caused both.
	sameEvent = 2 * time.Minute
	// givenUpAfter is how long a broker that is neither registered nor reachable may still be running.
	givenUpAfter = time.Hour
	// witnessPause is the time between two attempts to connect, and between two looks at the registration.
	witnessPause = 500 * time.Millisecond
	// keptRunningAge is how often the znode is read while it exists, because other Batons and operators change it, too.
	keptRunningAge = 5 * time.Second
)

// witness is what a Baton has seen of a broker that has to restart.
type witness struct {
	refused      bool         // its port has refused a connection
	moved        bool         // it has registered with another address
	registration epoch.Broker // 0: there is none
	changedAt    time.Time    // when a registration has last begun or ended
	closedAt     time.Time    // when its host has last ended a connection that worked
	seenAt       time.Time    // when it was last registered or connected
}

// whyEnded returns the evidence that the process has ended, "" if there is none.
func (w witness) whyEnded(now time.Time) string {
	switch {
	case w.refused:
		return "its port has refused a connection"
	case w.moved:
		return "it has registered with another address"
	case !w.closedAt.IsZero() && !w.changedAt.IsZero() && w.closedAt.Sub(w.changedAt).Abs() <= sameEvent:
		return "its connection has ended with its registration"
	case now.Sub(w.seenAt) >= givenUpAfter:
		return "it has been offline for an hour"
	}
	return ""
}

// AwaitRestarts removes the brokers whose processes have ended from /baton/kept-running, until that is empty or ctx ends. Only a restore
// adds brokers, and that ends the session of each Baton.
func (m *Monitor) AwaitRestarts(ctx context.Context, s session.Session) {
	var running sync.WaitGroup
	defer running.Wait()
	ends := map[int32]context.CancelFunc{}
	for {
		if k, err := s.ReadKeptRunning(ctx); err == nil { // the verdict reports an unreadable znode
			for id, end := range ends {
				if _, listed := k.Brokers[id]; !listed {
					end()
					delete(ends, id)
				}
			}
			if len(k.Brokers) == 0 {
				return
			}
			for id, address := range k.Brokers {
				if ends[id] == nil {
					listed, end := context.WithCancel(ctx)
					ends[id] = end
					running.Go(func() { m.dropAfterEnd(listed, s, id, address) })
				}
			}
		}
		if !sleep.For(ctx, keptRunningAge) {
			return
		}
	}
}

func (m *Monitor) dropAfterEnd(ctx context.Context, s session.Restores, id int32, address string) {
	why := m.awaitEnd(ctx, id, address)
	if why == "" {
		return
	}
	m.Env.Log.Info("broker has stopped since the restore of ZooKeeper", zap.Int32("broker", id), zap.String("evidence", why))
	for failed := false; ; failed = true {
		err := s.DropKeptRunning(ctx, id)
		if err != nil && !failed && ctx.Err() == nil {
			m.Env.Log.Warn("cannot write a znode of Baton, retrying", zap.Error(err))
		}
		if err == nil || !sleep.For(ctx, keptRunningAge) {
			return
		}
	}
}

// awaitEnd returns the evidence that the process of a broker has ended, or "" when ctx ends.
func (m *Monitor) awaitEnd(ctx context.Context, id int32, address string) string {
	var connecting sync.WaitGroup
	defer connecting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	listener := m.Env.Config().InterBrokerListener
	var mu sync.Mutex
	w, p := witness{registration: m.registrationOf(id).Epoch, seenAt: time.Now()}, newProbe(address)
	update := func(change func()) {
		mu.Lock()
		defer mu.Unlock()
		change()
	}
	t := target{pulse: m.pulseForBrokers(), listener: listener, longestPause: witnessPause, afterRejection: witnessPause}
	t.noticed = func(f finding) {
		update(func() {
			if w.refused = w.refused || !f.refusing.IsZero(); f.hasJustEnded() {
				w.closedAt = f.ended
			}
		})
	}
	connecting.Go(func() { m.keep(ctx, p, t) })
	why := ""
	for why == "" && sleep.For(ctx, witnessPause) {
		b, now := m.registrationOf(id), time.Now()
		update(func() {
			if b.Epoch != w.registration {
				w.registration, w.changedAt = b.Epoch, now
			}
			if beat := p.newest(); b.Epoch != 0 || beat != nil && beat.sign() == Silent {
				w.seenAt = now
			}
			registered := brokers.Address(b, listener)
			w.moved = registered != "" && registered != address
			why = w.whyEnded(now)
		})
	}
	return why
}

// registrationOf returns the zero value if the broker is not registered.
func (m *Monitor) registrationOf(id int32) cluster.Broker {
	for _, b := range m.Brokers.Registered() {
		if b.ID == id {
			return b
		}
	}
	return cluster.Broker{}
}
