package view

import (
	"context"
	"fmt"
	"time"

	"baton/admin/facts"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/analysis/verdict"
	"baton/internal/cached"
)

// What `repair` and `balance` would do needs a copy of all topics and a search. It counts only for the damage for which it was computed,
// because the verdict must not advise a command that has just been run.
const (
	// A search is repeated after sameDamageFactor times as long as it took, within the limits, or after newDamageFactor times.
	sameDamageFactor = 200
	newDamageFactor  = 20
	remedyMin        = 2 * time.Second
	remedyMax        = 10 * time.Minute
	// remedyWait is how long a verdict waits for it.
	remedyWait = time.Second
)

type remedies struct {
	repair   *balance.Remedy
	relieved []balance.DiskID
	damage   string
	began    time.Time
	took     time.Duration // without the wait for sizes
}

// newRemedies lets concurrent verdicts share a search. areDue decides when there is one.
func (vw *View) newRemedies() *cached.Value[remedies] {
	return &cached.Value[remedies]{Timeout: facts.Wait, RetryAfter: remedyMin, ValidFor: cached.For(0), Read: vw.findRemedies}
}

// findRemedies measures the sizes that are missing, like the commands.
func (vw *View) findRemedies(ctx context.Context) (r remedies, _ error) {
	endTurn := func() {}
	defer func() { endTurn() }()
	read := func() (_ *snapshot.Document, err error) {
		if endTurn, err = vw.TakeTurn(ctx); err != nil {
			return nil, err
		}
		r.began = time.Now()
		c, err := vw.Copy(ctx, facts.Selection{Wait: facts.Wait, AnyRole: true})
		if err != nil {
			return nil, err
		}
		return c.Document, nil
	}
	d, err := read()
	if err == nil && damageOf(d, verdict.Healthy{}) != vw.remedies.Last().damage {
		d, err = balance.WithSizes(d, nil, func() (*snapshot.Document, error) {
			endTurn()                                                   // a broker may take long
			measuring, cancel := context.WithTimeout(ctx, facts.Wait/2) // one that is silent must leave time for the search
			defer cancel()
			vw.Load.Measure(measuring)
			return read()
		})
	}
	if err != nil {
		return r, err
	}
	if r.repair, r.damage = balance.RemedyOf(d), damageOf(d, verdict.Healthy{}); usage.NeedsRoom(d) {
		r.relieved = balance.BenefitOf(d).Relieved
	}
	r.took = time.Since(r.began)
	return r, nil
}

// areDue reports whether it is time for another search.
func (r remedies) areDue(damage string) bool {
	wait := newDamageFactor * r.took
	if damage == r.damage {
		wait = max(remedyMin, sameDamageFactor*r.took)
	}
	return time.Since(r.began) >= min(wait, remedyMax)
}

// Remedies returns what `repair` could do, and the disks that `balance` would make emptier. Both are nil if that is unknown, or nothing is
// damaged. d needs only the partitions that are not healthy.
func (vw *View) Remedies(ctx context.Context, d *snapshot.Document, healthy verdict.Healthy) (*balance.Remedy, []balance.DiskID) {
	damage := damageOf(d, healthy)
	if damage == "" {
		return nil, nil
	}
	if !vw.Role.State().Busy() && vw.remedies.Last().areDue(damage) {
		ctx, cancel := context.WithTimeout(ctx, remedyWait)
		defer cancel()
		_, _ = vw.remedies.Get(ctx) // the last result serves until there is a new one
	}
	if last := vw.remedies.Last(); last.damage == damage {
		return last.repair, last.relieved
	}
	return nil, nil
}

// damageOf returns a text that changes with the brokers, their failures and the job. It is empty if there is nothing to repair.
func damageOf(d *snapshot.Document, healthy verdict.Healthy) string {
	lost, leaderless := map[int32]bool{}, 0
	for t, p := range d.AllPartitions() {
		if t.Deleting {
			continue
		}
		for _, id := range p.Offline {
			lost[id] = true
		}
		if p.Leader < 0 {
			leaderless++
		}
	}
	crowded := verdict.HasCrowded(d, healthy)
	if len(lost) == 0 && !usage.NeedsRoom(d) && !crowded {
		return ""
	}
	text := fmt.Sprint(lost, leaderless, len(d.Brokers), d.Drained, d.Forgotten, usage.NeedsRoom(d), crowded)
	if j := d.Job; j != nil {
		text += fmt.Sprint(j.ID, j.State, j.Leaving)
	}
	return text
}
