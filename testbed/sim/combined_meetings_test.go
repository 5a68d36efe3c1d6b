package sim

import (
	"context"
	"slices"
	"time"

	"baton/internal/sleep"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
)

// Two mechanisms meet in a seed if both are at work in the same second. That they are switched on is not enough.

// The mechanisms.
const (
	lostOldest      = iota // a replica lacks oldest records that another one has
	stalledBrokers         // a broker is stalled
	operatorJobs           // a job of the operator has not ended
	automaticRepair        // a replica is due for it, or its job has not ended
	drains                 // a drained broker has a replica
	uncleanTopics          // a partition that allows unclean elections has no running in-sync replica
	failovers              // no Baton is active, or it has claimed the role in the last ten seconds
	mechanisms
)

var mechanismNames = [mechanisms]string{"lost oldest records", "stall", "job", "automatic repair", "drain", "unclean topic", "failover"}

// meetingsOf returns the names of the pairs among some mechanisms.
func meetingsOf(active [mechanisms]bool) (pairs []string) {
	for a := range mechanisms {
		for b := range a {
			if active[a] && active[b] {
				pairs = append(pairs, "seconds with "+mechanismNames[b]+" and "+mechanismNames[a])
			}
		}
	}
	return pairs
}

func meetings() []string {
	return meetingsOf([mechanisms]bool(slices.Repeat([]bool{true}, mechanisms)))
}

func (c *combined) countMeetings(ctx context.Context) {
	epoch, claimedAt := c.history.Role().Epoch, time.Time{}
	for sleep.For(ctx, time.Second) {
		if role := c.history.Role(); role.Epoch != epoch || c.activeNode() == nil {
			epoch, claimedAt = role.Epoch, time.Now()
		}
		var active [mechanisms]bool
		active[stalledBrokers], active[failovers] = slices.ContainsFunc(c.machines, c.isStalled), time.Since(claimedAt) < 10*time.Second
		if j := c.history.Job(); j != nil && !j.Ended() {
			active[automaticRepair], active[operatorJobs] = len(j.Failures) > 0, len(j.Failures) == 0
		}
		for _, p := range c.history.Partitions() {
			c.notePartition(&active, p)
		}
		for _, pair := range meetingsOf(active) {
			c.count(pair, 1)
		}
	}
}

func (c *combined) notePartition(active *[mechanisms]bool, p zkhistory.Partition) {
	c.logs.Lock()
	defer c.logs.Unlock()
	runs := func(b int32) bool { return !c.conditions.Is(b, judge.Down) }
	active[lostOldest] = active[lostOldest] || len(c.withGaps(p)) > 0
	active[uncleanTopics] = active[uncleanTopics] || p.ID.Topic == jobTopic && p.Known && !slices.ContainsFunc(p.State.ISR, runs)
	for _, b := range p.Replicas {
		isDue := c.automatic && !runs(b) && time.Since(judge.Last(c.conditions.Began(b, judge.Down))) > c.timing.session+repairDelay
		active[automaticRepair] = active[automaticRepair] || isDue
		active[drains] = active[drains] || c.machine(b).drainedAt.Load() != 0
	}
}
