package facts

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/partition"
)

// Live is what only the active Baton knows.
type Live struct {
	api.Stats
	At    time.Time
	Links map[int32]Link // of the registered brokers
}

// Link is how a broker responds to the active Baton. Times are zero if they do not apply or are unknown.
type Link struct {
	api.BrokerStats
	SuspectedSince, RefusesSince, SessionEnds time.Time
	// PendingSince is since when it has confirmed nothing although partitions are pending. It should lead those in Unconfirmed.
	PendingSince time.Time
	Unconfirmed  []partition.ID
}

// quickSlice is how many partitions a quick copy has in memory at a time.
const quickSlice = 2000

// copyTerm copies the image of the active controller.
func (s *Source) copyTerm(ctx context.Context, sel Selection, c *Cluster, f *snapshot.Facts,
	trim func(*cluster.Image, *planner.TopicMemory)) (mem planner.Memory, err error) {
	if !s.Term.Loaded() {
		return mem, admin.NotBegun(admin.Unreachable("this Baton has just claimed the role and is loading the cluster; try again"))
	}
	f.Claimed = s.Term.Began()
	if !sel.Quick {
		if !sel.Unhealthy {
			trim = nil // a complete copy, with forecasts
		}
		if mem, f.Torn, err = s.Term.RememberSome(ctx, sel.Only, trim); err == nil && sel.Only != nil {
			f.Logs = s.Term.LogNotes(&mem)
		}
		return mem, s.termError(err)
	}
	// During a failover, each turn of the event loop can take long.
	err = s.Term.ViewMachine(ctx, func(m *planner.Machine) {
		mem = m.Snapshot()
		for names := m.TopicNames(); len(names) > 0; {
			var some []planner.TopicMemory
			some, names = m.SnapshotTopics(names, quickSlice)
			for i := range some {
				trim(mem.Image, &some[i])
			}
			mem.Topics = append(mem.Topics, some...)
		}
		s.addMachine(c, m, sel.Live)
	})
	slices.SortFunc(mem.Topics, func(a, b planner.TopicMemory) int { return cmp.Compare(a.Name, b.Name) })
	return mem, s.termError(err)
}

// termError explains why the event loop could not be asked.
func (s *Source) termError(err error) error {
	switch {
	case errors.Is(err, api.ErrNotActive):
		return admin.NotBegun(admin.Unreachable("this Baton has just lost the controller role; try again"))
	case err != nil:
		return admin.Unreachable("the controller's event loop does not respond (last progress %s ago): %w",
			time.Since(s.Term.Progress()).Round(time.Second), err)
	}
	return nil
}

// addMachine adds what the planner has besides its image. It runs on the goroutine of the event loop.
func (s *Source) addMachine(c *Cluster, m *planner.Machine, live bool) {
	c.stored, c.skipped, c.heldUp, c.progress = m.StoredJob(), m.SkippedSteps(), m.HeldUpSteps(), m.Job()
	if !live {
		return
	}
	st := m.Stats()
	c.Records = Records{Bad: st.Bad, Drains: m.Drained(), Forgets: st.Forgotten, removed: st.Removed}
	c.Live = &Live{Stats: st, At: time.Now(), Links: map[int32]Link{}}
	for id, b := range st.Brokers {
		c.Live.Links[id] = s.link(m, id, b)
	}
}

func (s *Source) link(m *planner.Machine, id int32, b api.BrokerStats) Link {
	l := Link{BrokerStats: b}
	at := func(ms api.Millis) time.Time {
		return s.Term.Began().Add(time.Duration(ms) * time.Millisecond).UTC()
	}
	if b.Suspicion != nil {
		l.SuspectedSince = at(b.Suspicion.Since)
	}
	if b.Refusal != nil {
		l.RefusesSince = at(b.Refusal.Since)
		// A session that has not expired by then was extended, as after a failover of ZooKeeper.
		if by := l.RefusesSince.Add(s.SessionLength(id)); by.After(time.Now()) {
			l.SessionEnds = by
		}
	}
	if since, pending := s.Term.PendingSince(id); pending && b.Untold > 0 && !b.Withheld {
		l.PendingSince, l.Unconfirmed = since, m.UnconfirmedLeaders(id)
	}
	return l
}
