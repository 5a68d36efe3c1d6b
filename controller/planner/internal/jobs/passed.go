package jobs

import (
	"slices"

	"baton/cluster/job"
)

// A repair may need room on several brokers at once. It would never get that if less urgent steps took each place that becomes free.
// startSteps begins each round with no passed steps, and tries the most urgent ones first. So this file only holds back later steps of the
// same round, and only changes: moves between disks do not ask it.

// passedSteps is what a round keeps free for the steps that it has tried, and that have to wait.
type passedSteps struct {
	bytes   map[int32]int64 // by receiver: the space that tryCopies keeps free
	urgency job.Urgency     // of the steps that the round tries now
	equals  []*activeChange // the large repairs of that urgency
	urgent  copyCounts      // of the more urgent ones, the first of each leader
}

func (p *passedSteps) reset() {
	*p = passedSteps{bytes: map[int32]int64{}}
	p.urgent.reset()
}

// keepFree has the later steps of the round leave space on a receiver.
func (p *passedSteps) keepFree(receiver int32, bytes int64) { p.bytes[receiver] += bytes }

// add is called for a change that only waits for its turn (notYet). It holds back others when reach comes to a lower urgency. Steps whose
// lanes have no room are not tried, and never arrive here.
func (p *passedSteps) add(a *activeChange) {
	if a.repair && a.large {
		p.equals = append(p.equals, a)
	}
}

// reach is called with the urgency of a step before the round tries it. When the urgency changes, the steps that were passed at the last
// one begin to count as more urgent, one for each leader, and leavesRoom keeps room for them. Steps of equal urgency may overtake each
// other.
func (p *passedSteps) reach(u job.Urgency) {
	if u == p.urgency {
		return
	}
	for _, a := range p.equals {
		if p.urgent.of(a.sender).from == 0 {
			p.urgent.add(a)
		}
	}
	p.urgency, p.equals = u, nil
}

// leavesRoom reports whether the limits and the rate have room for a step beside the more urgent repairs that wait. tryCopies asks it after
// copyCounts.allow. It has to cover each limit of allow for large copies.
func (lm *jobLimits) leavesRoom(a *activeChange) bool {
	if !a.large {
		return true
	}
	urgent := &lm.passed.urgent
	full := func(c *activeCopy) bool {
		b := c.broker
		return urgent.of(b).to > 0 && (lm.repairs.of(b).to+urgent.of(b).to >= maxCopies ||
			lm.copies.of(b).traffic+urgent.of(b).traffic+a.traffic > maxTraffic(lm.job.Rate))
	}
	kept := urgent.of(a.sender).from
	return (kept == 0 || lm.repairs.of(a.sender).from+kept < maxCopies) && !slices.ContainsFunc(a.copies, full)
}
