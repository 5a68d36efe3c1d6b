package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	"baton/cluster"
	"baton/controller/planner"
)

const (
	// memorySlice is how many partitions are copied in one view. This blocks the event loop for less than a millisecond.
	memorySlice = 2000
	// memoryTries is how often the copy is started if the set of online brokers changes meanwhile.
	memoryTries = 3
)

// Began returns the start of the machine's time.
func (t *Term) Began() time.Time { return t.started }

// RememberSome copies the machine's state of the given topics, or of all topics if only is nil. The event loop processes other events
// between the slices of the copy. inconsistent means that the set of online brokers changed during each attempt.
//
// trim may remove partitions from the copy of each topic, so that the whole cluster is never in memory twice. Each attempt has another
// image. Only a copy without trim has forecasts: they are too expensive for frequent copies in an outage.
func (t *Term) RememberSome(ctx context.Context, only []string, trim func(*cluster.Image, *planner.TopicMemory)) (mem planner.Memory, inconsistent bool, err error) {
	for range memoryTries {
		if mem, inconsistent, err = t.remember(ctx, only, trim); err != nil || !inconsistent {
			return mem, inconsistent, err
		}
	}
	return mem, inconsistent, nil
}

// remember is one attempt of RememberSome.
func (t *Term) remember(ctx context.Context, only []string, trim func(*cluster.Image, *planner.TopicMemory)) (mem planner.Memory, inconsistent bool, err error) {
	names := slices.Clone(only)
	err = t.ViewMachine(ctx, func(m *planner.Machine) {
		mem = m.Snapshot()
		if only == nil {
			names = m.TopicNames()
		}
	})
	if err != nil {
		return mem, false, err
	}
	slices.Sort(names)
	names = slices.Compact(names)
	for first := true; first || len(names) > 0; first = false {
		var some []planner.TopicMemory
		err := t.ViewMachine(ctx, func(m *planner.Machine) {
			some, names = m.SnapshotTopics(names, memorySlice)
			for i := 0; trim == nil && i < len(some); i++ {
				m.AddForecasts(&some[i])
			}
			inconsistent = inconsistent || m.Live() != mem.Live
		})
		if err != nil {
			return mem, false, err
		}
		for i := 0; trim != nil && i < len(some); i++ {
			trim(mem.Image, &some[i])
		}
		mem.Topics = append(mem.Topics, some...)
	}
	slices.SortFunc(mem.Topics, func(a, b planner.TopicMemory) int { return cmp.Compare(a.Name, b.Name) })
	return mem, inconsistent, nil
}
