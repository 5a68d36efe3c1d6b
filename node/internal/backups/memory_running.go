package backups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"syscall"
	"time"

	"baton/internal/sleep"
)

// This file knows which brokers run, because those that outlast a restore have to restart. The registrations say that while ZooKeeper has
// the cluster. Operators stop the brokers while it does not, and may start them again before Baton has noticed the restore.

// probeEvery is how often the brokers' ports are tried then. A broker needs longer to start.
const probeEvery = 2 * time.Second

// noteRunning takes the brokers that are registered in the remembered cluster.
func (m *Memory) noteRunning(registered []int32) {
	running, before := map[int32]string{}, m.remembered().Running
	for _, id := range registered {
		if address := cmp.Or(m.Brokers.LastAddress(id), before[id]); address != "" {
			running[id] = address
		}
	}
	m.changeRunning(func(map[int32]string) map[int32]string { return running })
}

// changeRunning replaces the map. change must not modify its argument, which copies of the mark share.
func (m *Memory) changeRunning(change func(map[int32]string) map[int32]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.last.ClusterID != "" {
		m.last.Running = change(m.last.Running)
		sleep.Wake(m.changed)
	}
}

// NoteStops forgets the brokers whose ports refuse connections while no session shows the cluster, until ctx ends.
func (m *Memory) NoteStops(ctx context.Context) {
	for sleep.For(ctx, probeEvery) {
		last := m.remembered()
		if time.Since(last.Seen) < lookEvery+probeEvery {
			continue
		}
		var probes sync.WaitGroup
		for id, address := range last.Running {
			probes.Go(func() { m.probe(ctx, id, address) })
		}
		probes.Wait()
	}
}

func (m *Memory) probe(ctx context.Context, id int32, address string) {
	switch nc, err := m.env.DialWithin(ctx, address, probeEvery); {
	case err == nil:
		_ = nc.Close()
	case errors.Is(err, syscall.ECONNREFUSED):
		m.changeRunning(func(running map[int32]string) map[int32]string {
			running = maps.Clone(running)
			delete(running, id)
			return running
		})
	}
}
