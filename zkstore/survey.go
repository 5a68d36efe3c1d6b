package zkstore

import (
	"context"
	"fmt"
	"math"

	"baton/epoch"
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
	read, err := s.readAllTopics(ctx, nil, math.MaxInt64) // the cache, however far it is behind
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", pathTopics, err)
	}
	for _, r := range read.States {
		if e := r.State.ControllerEpoch; e > epoch.MaxController {
			return fmt.Errorf("%s has controller epoch %d, which is too close to the largest value (%d) to claim above it", statePath(r.ID), e, math.MaxInt32)
		}
	}
	return nil
}
