package zkstore

import (
	"context"
	"fmt"

	"baton/epoch"
	"baton/partition"
	"baton/planner"
)

// Survey reads what a claim would load, without a claim, and returns an error if the cluster could not be led. It uses the standby
// cache if there is one.
func (s *Session) Survey(ctx context.Context) error {
	st := s.unclaimed()
	if _, _, err := st.readBrokers(ctx); err != nil {
		return fmt.Errorf("%s cannot be read: %w", pathBrokerIDs, err)
	}
	if _, err := st.readWork(ctx); err != nil {
		return fmt.Errorf("%s cannot be read: %w", pathDeleteTopics, err)
	}
	top, id, ok := s.imageTop()
	if !ok {
		names, err := s.children(ctx, pathTopics)
		if err != nil {
			return fmt.Errorf("%s cannot be read: %w", pathTopics, err)
		}
		news, err := st.topicsAtOnce(ctx, names)
		if err != nil {
			return fmt.Errorf("%s cannot be read: %w", pathTopics, err)
		}
		top, id = highest(news.States)
	}
	if top > epoch.MaxController {
		return fmt.Errorf("%s has controller epoch %d, which is too close to the largest value (%d) to claim above it", statePath(id), top, epoch.Controller(1<<31-1))
	}
	return nil
}

func highest(states []planner.StateRead) (top epoch.Controller, id partition.ID) {
	for i := range states {
		if e := states[i].State.ControllerEpoch; e > top {
			top, id = e, states[i].ID
		}
	}
	return top, id
}

// imageTop is highest for the standby cache; ok is false if that is not complete.
func (s *Session) imageTop() (top epoch.Controller, id partition.ID, ok bool) {
	f := s.currentFollower()
	if f == nil {
		return 0, id, false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.img == nil || !f.img.complete {
		return 0, id, false
	}
	for _, t := range f.img.topics {
		for i := range t.states {
			if e := t.states[i].state.ControllerEpoch; e > top {
				top, id = e, partition.ID{Topic: t.read.Name, Number: t.read.Partitions[i].Number}
			}
		}
	}
	return top, id, true
}
