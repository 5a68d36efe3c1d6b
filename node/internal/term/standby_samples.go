package term

import (
	"context"
	"sync/atomic"
	"time"

	"baton/cluster"
	"baton/kafka/leaderends"
	"baton/node/internal/session"
	"baton/zkstore/standby"
)

// standbyShare is by how much a standby samples more slowly than the active controller, so that standbys add little load to the brokers
// of a large cluster.
const standbyShare = 4

// SampleAsStandby samples the leaders' logs for the next term while this Baton is a standby, until ctx ends. It reports a loss only if a
// broker has had the role since its sample, because a Baton reports its own elections.
func SampleAsStandby(ctx context.Context, s session.Session, o *Options, role session.Source) {
	options := samplerOptions(o, standbyShare)
	x := &standbySource{with: o, session: s, role: role}
	options.Standby = x
	options.LostEarlier = func(l leaderends.Loss) {
		if x.withoutBaton.Load() > l.After.UnixNano() {
			o.Losses.Found(l.Partition, l.Offset, l.Records, l.After)
			o.journalLoss(0, l, o.announceEarlierLoss(l))
		}
	}
	options.Busy = x.busy
	leaderends.New(options).Run(ctx)
}

// SampleAsWatcher samples the leaders' logs while this Baton may not claim the role and no other one is active, until ctx ends. These
// samples only tell the verdict whether writes go on.
func SampleAsWatcher(ctx context.Context, s session.Session, o *Options, role session.Source) {
	options, x := samplerOptions(o, 1), &standbySource{with: o, session: s, role: role, watches: true}
	options.Book, options.Standby, options.Busy = nil, x, x.busy
	leaderends.New(options).Run(ctx)
}

// standbySource implements leaderends.Standby.
type standbySource struct {
	with    *Options
	session session.Session
	role    session.Source
	watches bool // it serves SampleAsWatcher
	// withoutBaton is when a round has last found a broker as the controller, in Unix nanoseconds.
	withoutBaton atomic.Int64
}

func (x *standbySource) busy() (busy bool) {
	x.session.ViewCache(func(c standby.Cache) { busy = c.Behind() })
	return busy
}

// View implements leaderends.Standby. A Baton that may not claim the role leaves the brokers alone while another one is active.
func (x *standbySource) View(use func(leaderends.Cache, []cluster.Broker)) bool {
	st := x.role.Standing()
	if st.View.Controller != nil && !session.BatonIsActive(st.View) {
		x.withoutBaton.Store(time.Now().UnixNano())
	}
	watches := st.View.Hold != nil || st.OnlyWatches(x.with.Env.Mode())
	if st.Active || !st.Seen || watches != x.watches || watches && session.BatonIsActive(st.View) {
		return false
	}
	registered := x.with.Brokers.Registered()
	return x.session.ViewCache(func(c standby.Cache) { use(c, registered) })
}
