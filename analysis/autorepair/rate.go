package autorepair

import (
	"cmp"
	"fmt"
	"slices"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

// A copy has to catch up with the traffic of its partition, and no operator is there to raise the rate. So the proposal is made for the
// highest rate that is allowed, and the job gets the rate that its busiest partition needs.

// rates returns the range for the rate of the next job.
func (c *Decision) rates() (lowest, highest int64) {
	highest = cmp.Or(c.MaxRate, balance.DefaultRate)
	lowest = min(balance.DefaultRate, highest)
	if j := c.doc.OpenJob(); j != nil && j.State == job.Running && (j.IsRepair() || len(j.Repairs) > 0 && j.Rate > balance.DefaultRate) {
		lowest = cmp.Or(j.Rate, lowest) // an operator may have chosen it for lost replicas
	}
	return lowest, max(lowest, highest)
}

// rateFor returns the rate that the verdict would advise for some steps, within that range.
func (c *Decision) rateFor(steps []balance.Step) int64 {
	lowest, highest := c.rates()
	rate := lowest
	for i := range steps {
		if p := c.doc.Topic(steps[i].Topic).Partition(steps[i].Partition); balance.NeededRate(p) > lowest {
			rate = max(rate, balance.AdvisedRate(p))
		}
	}
	return min(rate, highest)
}

// outrunsJob reports whether the copy of a partition cannot catch up at the rate of the open job, and could at that of the next one.
func (c *Decision) outrunsJob(p *snapshot.Partition) bool {
	_, highest := c.rates()
	j := c.doc.OpenJob()
	return j != nil && j.Rate > 0 && !j.KeepThrottles && p.RecentBytesIn >= j.Rate && balance.NeededRate(p) <= highest
}

// describeTooBusy returns a sentence for each failure with lost replicas that need more than the highest rate. It has no figure of the
// traffic, because each change of the text is recorded.
func (c *Decision) describeTooBusy() map[job.Failure]string {
	_, highest := c.rates()
	names, out := map[job.Failure][]string{}, map[job.Failure]string{}
	for r := range c.since {
		if p := c.doc.Topic(r.id.Topic).Partition(r.id.Number); balance.NeededRate(p) > highest && !p.Step.Removes(r.Broker) {
			names[r.Failure] = append(names[r.Failure], r.id.String())
		}
	}
	for f, all := range names {
		slices.Sort(all)
		out[f] = fmt.Sprintf("A copy of %s needs more than %s: raise repair.auto.max.bytes.per.second.",
			phrase.Some(all, maxNamed, len(all)), units.Rate(highest))
	}
	return out
}
