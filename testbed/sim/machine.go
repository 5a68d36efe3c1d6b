package sim

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"baton/internal/sleep"
	"baton/partition"
	"baton/testbed/simbroker"
)

// machine is the host of a broker, as events start and stop it. Judges ask world.conditions instead.
type machine struct {
	id   int32
	b    *simbroker.Broker
	host string

	mu        waitingLock
	up        bool
	changing  bool   // the broker is starting or stopping
	interrupt func() // ends the process that is starting or stopping
	loss      loss   // data that is lost before the next start

	staysAway   atomic.Bool  // it is not started again
	missedLogs  atomic.Bool  // a directory has failed before its start or just after it, so it does not know the logs in it
	blank       atomic.Bool  // a disaster has emptied all its disks
	drainedAt   atomic.Int64 // when an operator has drained it, in Unix nanoseconds; 0 if it is not drained
	dirFailedAt atomic.Int64 // when a log directory last failed, likewise

	// The broker asks for these, to know how slow it is.
	loadsUntil  atomic.Int64 // when it can have processed its first LeaderAndIsr, in Unix nanoseconds
	silentUntil atomic.Int64 // when it begins to accept connections, likewise
	delay       atomic.Pointer[func() time.Duration]
}

func newMachines(n int) (all []*machine) {
	for id := 1; id <= n; id++ {
		all = append(all, &machine{id: int32(id), host: brokerHost(id), mu: newWaitingLock()})
	}
	return all
}

func (m *machine) firstLeaderAndISR() time.Duration {
	return time.Until(time.Unix(0, m.loadsUntil.Load()))
}
func (m *machine) firstConnection() time.Duration {
	return time.Until(time.Unix(0, m.silentUntil.Load()))
}

func (m *machine) leaderAndISRDelay() time.Duration {
	if next := m.delay.Load(); next != nil {
		return (*next)()
	}
	return 0
}

// has reports whether the broker has finished a start, or else a stop.
func (m *machine) has(started bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.up == started && !m.changing
}

func (m *machine) runs() bool { return m.has(true) }

// await waits until the broker has started, or else stopped.
func (m *machine) await(ctx context.Context, started bool) {
	for !m.has(started) && sleep.For(ctx, 20*time.Millisecond) {
	}
}

// crash is kill -9 of a broker that neither starts nor stops. It loses the data when it starts again.
func (w *world) crash(m *machine, l loss) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.up || m.changing {
		return
	}
	w.trace.add("step: kill -9 of %s, which loses %v", m.host, l)
	w.history.ElectionsAreDue()
	_ = m.b.Resume()
	_ = m.b.Crash(simbroker.CrashOptions{})
	m.up, m.loss = false, max(m.loss, l)
}

// switchOff is crash for a broker that may be starting or stopping.
func (w *world) switchOff(m *machine) {
	m.mu.Lock()
	if m.changing {
		w.trace.add("step: kill -9 of %s, which is starting or stopping", m.host)
		w.count(seenInterruption, 1)
		m.interrupt()
	}
	m.mu.Unlock()
	w.crash(m, noLoss)
}

// restart starts a broker in the background, because it has to wait until its old session has expired. It resumes a paused broker.
func (w *world) restart(ctx context.Context, m *machine) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.changing, m.staysAway.Load():
	case w.isPaused(m.id):
		w.trace.add("step: %s resumes", m.host)
		_ = m.b.Resume()
	case !m.up:
		w.trace.add("step: %s starts", m.host)
		l := m.loss
		w.choosesDisks(m.id, l)
		starting, interrupt := context.WithCancel(ctx)
		m.up, m.changing, m.interrupt, m.loss = true, true, interrupt, noLoss
		w.wg.Go(func() {
			defer interrupt()
			err := w.startProcess(starting, m, l)
			m.mu.Lock()
			defer m.mu.Unlock()
			if err == nil && starting.Err() != nil && ctx.Err() == nil {
				err = starting.Err()
				_ = m.b.Crash(simbroker.CrashOptions{})
			}
			w.trace.add("%s has started: %v", m.host, err)
			m.changing, m.up = false, err == nil
		})
	}
}

func (w *world) startProcess(ctx context.Context, m *machine, l loss) (err error) {
	if l != noLoss {
		w.damage(ctx, m, l, int(m.id))
	}
	if m.b.Disk().HasFailedDir() {
		m.missedLogs.Store(true)
	}
	for range 100 {
		if err = m.b.Start(ctx); err == nil || !sleep.For(ctx, time.Second) {
			break
		}
	}
	w.choosesDisks(m.id, noLoss) // a copy may have begun before Baton knew of the crash
	return err
}

// failDir lets a log directory fail. The broker forgets the logs in it for which it has had no LeaderAndIsr yet.
func (m *machine) failDir(dir int) error {
	k, _ := m.b.Knowledge()
	misses := slices.ContainsFunc(k.Logs, func(id partition.ID) bool {
		_, told := k.Replicas[id]
		return !told && m.b.DirOf(id.Topic, id.Number) == dir
	})
	err := m.b.FailDir(dir)
	if err == nil {
		m.dirFailedAt.Store(time.Now().UnixNano())
	}
	if misses && err == nil {
		m.missedLogs.Store(true)
	}
	return err
}

func (w *world) pause(m *machine) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.up && !m.changing && !w.isPaused(m.id) {
		w.trace.add("step: SIGSTOP of %s", m.host)
		_ = m.b.Pause()
	}
}

func (w *world) stop(ctx context.Context, m *machine) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.up || m.changing || w.isPaused(m.id) {
		return
	}
	w.trace.add("step: SIGTERM of %s", m.host)
	w.history.ElectionsAreDue()
	m.changing, m.interrupt = true, func() { _ = m.b.Crash(simbroker.CrashOptions{}) }
	w.wg.Go(func() {
		clean, err := m.b.Stop(ctx)
		w.trace.add("%s has stopped, controlled shutdown: %v %v", m.host, clean, errText(err))
		m.mu.Lock()
		defer m.mu.Unlock()
		m.up, m.changing = false, false
	})
}

// running returns the brokers that have started, and do not stop. They are among ids, unless that is nil.
func (w *world) running(ids []int32) []*machine {
	return slices.DeleteFunc(slices.Clone(w.brokers), func(m *machine) bool { return !m.runs() || ids != nil && !slices.Contains(ids, m.id) })
}

// waitingLock is a mutex that can be held while simulated time passes. The clock of a synctest bubble stands still while a goroutine waits for a
// sync.Mutex.
type waitingLock chan struct{}

func newWaitingLock() waitingLock { return make(waitingLock, 1) }

// Lock implements sync.Locker.
func (l waitingLock) Lock() { l <- struct{}{} }

// TryLock returns false if the lock is held.
func (l waitingLock) TryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock implements sync.Locker.
func (l waitingLock) Unlock() { <-l }
