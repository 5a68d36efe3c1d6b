// Package lastday fills the timeline of the web page. The active Baton counts partitions anyway, and adds its counts itself. Each Baton
// merges the days of the others into its own, so a day outlives a failover and the restart of one Baton after the other.
package lastday

import (
	"context"
	"time"

	"baton/admin/facts"
	"baton/admin/timeline"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/load"
	"baton/node/internal/process"
	"baton/node/internal/role"
	"baton/node/internal/view"
	"baton/zkstore/znode"
)

const (
	firstRound = 2 * time.Second // until this Baton knows the others
	roundEvery = 15 * time.Second
	peerWait   = 5 * time.Second
	// countFactor limits a Baton's own counts to a two-hundredth of the time, because each one copies the cluster.
	countFactor = 200
)

// Recorder is a duty of the process.
type Recorder struct {
	Env    process.Env
	Role   *role.Published
	Batons *batons.Batons
	Load   *load.Monitor
	View   *view.View
	Day    *timeline.Day

	copied    map[int32]time.Time // by Baton
	nextCount time.Time
}

// Run does nothing in a Baton without a web page.
func (r *Recorder) Run(ctx context.Context) {
	if r.Batons.Member().Admin == "" {
		return
	}
	for pause := firstRound; sleep.For(ctx, pause); pause = roundEvery {
		if p, ok := r.Load.Point(time.Now()); ok {
			r.Day.Add(p.At, p)
		}
		if hasCounts := r.copyOthers(ctx); !hasCounts {
			r.count(ctx)
		}
	}
}

// copyOthers reports whether the day has the counts of an active Baton.
func (r *Recorder) copyOthers(ctx context.Context) (hasCounts bool) {
	st, copied := r.Role.State(), map[int32]time.Time{}
	for _, m := range st.Others(r.Env.ID()) {
		if begun := time.Now(); r.copyFrom(ctx, m) == nil { // check reports a Baton that cannot be reached
			copied[m.ID] = begun
			hasCounts = hasCounts || st.View.Controller != nil && st.View.Controller.BrokerID == m.ID
		}
	}
	r.copied = copied
	return hasCounts || st.Term != nil
}

func (r *Recorder) copyFrom(ctx context.Context, m znode.Member) error {
	peer, err := r.Batons.Peer(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, peerWait)
	defer cancel()
	s, err := peer.Timeline(ctx, min(timeline.Minutes, int(time.Since(r.copied[m.ID]).Minutes())+2))
	if err == nil {
		r.Day.Add(time.Now(), s.Points...)
	}
	return err
}

// count is for a Baton that watches Kafka's controller, or cannot reach the active Baton.
func (r *Recorder) count(ctx context.Context) {
	if time.Now().Before(r.nextCount) || r.Role.State().Busy() {
		return
	}
	end, err := r.View.TakeTurn(ctx)
	if err != nil {
		return
	}
	defer end()
	c, err := r.View.Copy(ctx, facts.Selection{Unhealthy: true, Quick: true, AnyRole: true, Wait: facts.Patience})
	if err != nil || c.Doubt != "" {
		return
	}
	now, counts := time.Now(), c.Counts()
	r.Day.Add(now, timeline.Counts(now, counts.Offline, counts.UnderReplicated))
	r.nextCount = now.Add(min(countFactor*time.Duration(c.TookMS)*time.Millisecond, longestPause))
}

// longestPause keeps one slow answer of ZooKeeper from causing a long gap.
const longestPause = 4 * time.Minute
