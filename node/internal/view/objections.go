package view

import (
	"context"
	"time"

	"baton/admin/facts"
	"baton/analysis/verdict"
	"baton/internal/cached"
)

// newObjections shares the look at all topics that a verdict needs before it advises to stop a broker.
func (vw *View) newObjections() *cached.Value[map[int32]string] {
	return &cached.Value[map[int32]string]{Timeout: facts.Wait, RetryAfter: remedyMin,
		ValidFor: func(took time.Duration) time.Duration {
			return min(max(remedyMin, sameDamageFactor*took), objectionsMax)
		},
		Read: func(ctx context.Context) (map[int32]string, error) {
			endTurn, err := vw.TakeTurn(ctx)
			if err != nil {
				return nil, err
			}
			defer endTurn()
			c, err := vw.Copy(ctx, facts.Selection{Wait: facts.Wait, AnyRole: true})
			if err != nil {
				return nil, err
			}
			return verdict.Objections(c.Document), nil
		}}
}

// objectionsMax is how long a new topic can be missing in the objections.
const objectionsMax = time.Minute

// Objections returns what `can-stop` finds in the healthy partitions, nil if that is not known in time.
func (vw *View) Objections(ctx context.Context) map[int32]string {
	if vw.Role.State().Busy() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, remedyWait)
	defer cancel()
	found, _ := vw.objections.Get(ctx) // the verdict says that it has not checked them
	return found
}
