package check

import (
	"context"
	"slices"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/internal/sleep"
	"baton/partition"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// LeaveFacts are facts that matter only for a migration to KRaft. EvaluateLeave checks them.
type LeaveFacts struct {
	zkstore.MigrationFacts
	// Absent has the replicas on ids that no broker is registered with.
	Absent map[int32]Replicas
	// WithoutID has the topics without a topic id.
	WithoutID []string
	// WithoutState and Leaderless have the partitions without a state, and those with a state, but without a leader.
	WithoutState, Leaderless []string
	// Still: KRaft controllers have led the cluster, but have not written /migration for StillFor.
	Still bool

	assigned   map[partition.ID][]int32
	unreadable []string // topics whose assignment is unknown
	leftovers  []leftovers
}

// Replicas counts the replicas of a broker.
type Replicas struct {
	Partitions int
	Topics     []string // sorted
}

// StillFor is how long /migration is watched for changes. KRaft controllers change it about twice a second.
const StillFor = 10 * time.Second

// GatherLeave is Gather for EvaluateLeave. While KRaft controllers lead the cluster, it takes StillFor longer.
func (p Prober) GatherLeave(ctx context.Context, c *config.Config, connect Connect) *Facts {
	p.leave = &LeaveFacts{}
	f := p.Gather(ctx, c, connect)
	p.secured(c).findLeftovers(ctx, f)
	return f
}

// readLeave reads what only a migration needs.
func (f *Facts) readLeave(ctx context.Context, r Reader, wait time.Duration) (err error) {
	if f.Leave.MigrationFacts, err = r.Migration(ctx); err != nil {
		return err
	}
	if f.Role.Phase() == znode.Migrated {
		f.Leave.Still, err = isStill(ctx, r, f.Role, wait)
	}
	return err
}

// isStill reports whether /migration stays unchanged.
func isStill(ctx context.Context, r Reader, before znode.RoleView, wait time.Duration) (bool, error) {
	if !sleep.For(ctx, wait) {
		return false, ctx.Err()
	}
	now, err := r.ReadRole(ctx)
	return err == nil && now.KRaft != nil && before.KRaft != nil && now.KRaft.Version == before.KRaft.Version, err
}

// findObstacles looks for what keeps KRaft controllers from loading the topics.
func (l *LeaveFacts) findObstacles(topics []api.TopicRead, states []api.StateRead, registered []int32) {
	l.Absent, l.assigned = map[int32]Replicas{}, make(map[partition.ID][]int32, len(states))
	for _, t := range topics {
		if t.Bad != "" {
			l.unreadable = append(l.unreadable, t.Name)
			continue
		}
		if t.ID == (cluster.TopicID{}) {
			l.WithoutID = append(l.WithoutID, t.Name)
		}
		for _, p := range t.Partitions {
			l.assigned[partition.ID{Topic: t.Name, Number: p.Number}] = p.Assignment.Replicas
			for _, id := range p.Assignment.Replicas {
				if slices.Contains(registered, id) {
					continue
				}
				a := l.Absent[id]
				a.Partitions++
				if n := len(a.Topics); n == 0 || a.Topics[n-1] != t.Name {
					a.Topics = append(a.Topics, t.Name)
				}
				l.Absent[id] = a
			}
		}
	}
	known := make(map[partition.ID]bool, len(states))
	for _, s := range states {
		known[s.ID] = s.Exists
		if s.Exists && s.Bad == "" && s.State.Leader < 0 {
			l.Leaderless = append(l.Leaderless, s.ID.String())
		}
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			if id := (partition.ID{Topic: t.Name, Number: p.Number}); !known[id] {
				l.WithoutState = append(l.WithoutState, id.String())
			}
		}
	}
	slices.Sort(l.WithoutID)
	slices.Sort(l.Leaderless)
	slices.Sort(l.WithoutState)
}
