package jobs

import (
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/units"
)

// This file limits how many steps run at a time, and keeps the starts of small copies to the rate. Each round counts the active steps again
// before it starts any, and each start is added at once. The limits apply only when a step is chosen: they end nothing, and adopted changes
// may exceed them. A limit is checked twice: hasRoom picks the lanes, and allow or allowMove decides about a step. leavesRoom (passed.go)
// repeats those of large copies for the repairs that wait.

const (
	// maxCopies limits the large copies to each receiver, and those from each leader. Repairs count only each other, for this limit
	// and the next, because the other copies may crawl at the lowest rate.
	maxCopies = 4
	// maxSmallSteps limits the steps that copy small replicas, and maxEmptySteps those that only remove or reorder replicas.
	maxSmallSteps = 20
	maxEmptySteps = 100
	// Small copies have no throttle, so their starts keep to the rate. A receiver may be smallAhead ahead of it. Beside large copies, which
	// use the whole rate, they get one part in smallShare.
	smallAhead api.Millis = 3_000
	smallShare int64      = 10
)

// jobLimits counts what the active steps use, and says whether there is room for another one.
type jobLimits struct {
	env       *Env
	job       *storedJob
	throttles *jobThrottles
	active    *activeSteps
	pace      *jobPace

	copies  copyCounts  // of the active steps that are not halted, as of countCopies and the starts since
	repairs copyCounts  // of those that restore redundancy
	passed  passedSteps // in the current round
	// smallBytes is by how much the small copies to each receiver were ahead of its rate at paidAt.
	smallBytes map[int32]int64
	paidAt     api.Millis
}

// copyCounts is what the active steps use of the limits.
type copyCounts struct {
	byBroker     map[int32]brokerCopies
	small, empty int // steps
}

// brokerCopies is what the active steps use of one broker's limits.
type brokerCopies struct {
	to, from int   // large copies; to blockedByBudget and smallRate, a receiver with any uses its whole rate
	traffic  int64 // of those that it receives

	// The moves between its disks: their number, their traffic, and whether one is large.
	moves       int
	moveTraffic int64
	movesLarge  bool
}

func (n *copyCounts) of(broker int32) brokerCopies { return n.byBroker[broker] }

func (n *copyCounts) reset() { *n = copyCounts{byBroker: map[int32]brokerCopies{}} }

// countCopies counts what the active steps use of the limits, anew in each round. The lowest rates follow from the traffic that it adds up
// (rateOf, moveRate).
func (lm *jobLimits) countCopies() {
	lm.copies.reset()
	lm.repairs.reset()
	for _, a := range lm.active.changes {
		lm.countChange(a)
	}
	for _, a := range lm.active.moves {
		lm.countMove(a)
	}
	lm.payForSmallCopies()
}

// countMove adds a move to the counts of the limits, even that of an offline broker, which continues it when it returns.
func (lm *jobLimits) countMove(a *activeMove) { lm.copies.addMove(a) }

// countChange adds a change to the counts of the limits, unless it is halted, so that an offline broker holds up no other step. A repair is
// in both counts, and gives its receiver the full rate. The traffic of a halted change does not raise its receiver's lowest rate (rateOf).
func (lm *jobLimits) countChange(a *activeChange) {
	if a.halted {
		return
	}
	lm.copies.add(a)
	if a.repair {
		lm.repairs.add(a)
		for _, c := range a.copies {
			lm.pace.giveFullRate(c.broker)
		}
	}
}

// countsFor returns the counts that limit a repair, or another step.
func (lm *jobLimits) countsFor(repair bool) *copyCounts {
	if repair {
		return &lm.repairs
	}
	return &lm.copies
}

// add counts a change; allowTo has the same three cases. A copy that counts as small only to save notifications still loads its leader.
// passedSteps.reach also counts waiting repairs with it, and relies on from to count one for each leader.
func (n *copyCounts) add(a *activeChange) {
	switch {
	case len(a.copies) == 0:
		n.empty++
	case !a.large:
		n.small++
		if a.briefBelow > 0 {
			n.addSent(a)
		}
	default:
		for _, c := range a.copies {
			b := n.of(c.broker)
			b.to, b.traffic = b.to+1, b.traffic+a.traffic
			n.byBroker[c.broker] = b
		}
		n.addSent(a)
	}
}

func (n *copyCounts) addSent(a *activeChange) {
	b := n.of(a.sender)
	b.from += len(a.copies)
	n.byBroker[a.sender] = b
}

// allowTo reports whether the limits leave room for a copy to a receiver, whatever its leader. receiver is -1 if a step copies nothing.
func (n *copyCounts) allowTo(receiver int32, large bool) bool {
	switch {
	case receiver < 0:
		return n.empty < maxEmptySteps
	case !large:
		return n.small < maxSmallSteps
	}
	return n.of(receiver).to < maxCopies
}

// allow reports whether the limits leave room for a change, by its measured size.
func (n *copyCounts) allow(a *activeChange) bool {
	if len(a.copies) == 0 {
		return n.allowTo(-1, false)
	}
	full := func(c *activeCopy) bool { return !n.allowTo(c.broker, a.large) }
	return (!a.large || n.of(a.sender).from < maxCopies) && !slices.ContainsFunc(a.copies, full)
}

// addMove counts a move between disks. Small ones have to count, too, because wantMoveRates gives a rate to the brokers that have any.
func (n *copyCounts) addMove(a *activeMove) {
	b := n.of(a.Move.Broker)
	b.moves, b.moveTraffic, b.movesLarge = b.moves+1, b.moveTraffic+a.traffic, b.movesLarge || a.size >= job.SmallReplica
	n.byBroker[a.Move.Broker] = b
}

// allowMove reports whether a broker may begin another move between its disks. It may run maxSmallSteps moves, of which only one is
// large, because a move cannot be cancelled: if the job ends first, the move goes on without a throttle.
func (n *copyCounts) allowMove(broker int32, large bool) bool {
	return n.of(broker).moves < maxSmallSteps && (!large || !n.of(broker).movesLarge)
}

// hasRoom reports whether a step of a lane may start beside the active ones. The steps of other lanes are not tried, and so not reported. A
// lane knows neither the leader nor the present size. startSteps runs internalLane by itself.
func (lm *jobLimits) hasRoom(l laneKey) bool {
	switch n := lm.countsFor(l.isRepair()); {
	case l == internalLane || !lm.pace.mayStart(l.isRepair()):
		return false
	case l.moves:
		return n.allowMove(l.receiver, l.large)
	default:
		return n.allowTo(l.receiver, l.large)
	}
}

// maxTraffic returns how much of a rate the traffic of partitions may take, because their copies have to catch up with it. Proposals have a
// rule of their own for it (analysis/balance/leftout.go).
func maxTraffic(rate int64) int64 { return rate / 2 }

// blockedByRate returns why a receiver's rate has no room for a copy. Only tryCopies asks, before the start.
func (lm *jobLimits) blockedByRate(a *activeChange, broker int32) blocker {
	n, rate := &lm.copies, lm.pace.paceFor(a.repair).RateFor(0)
	switch {
	case lm.job.KeepThrottles && (a.large || lm.throttles.configs().CopyRate(a.ID(), a.sender, broker) > 0):
	case !a.large:
		if lm.smallBytes[broker] > smallRate(rate, n.of(broker).to)*int64(smallAhead/1000) {
			return blockedForNow
		}
	case a.traffic > maxTraffic(lm.job.Rate) && (!a.repair || a.traffic >= lm.job.Rate): // a repair starts if it can catch up at all
		return a.blockedByTraffic()
	case lm.repairs.of(broker).to > 0 && lm.throttles.withdrawsRate(broker): // without a rate, it copies one replica at a time
		return blockedForNow
	case n.of(broker).to > 0 && n.of(broker).traffic+a.traffic > maxTraffic(rate):
		return blockedForNow
	}
	return blocker{}
}

// blockedByTraffic returns the blocker of a copy, or of a move between disks, whose partition gets too much traffic for the job's rate.
func (a *activeStep) blockedByTraffic() blocker {
	return blocker{kind: job.WaitTraffic, broker: -1, lasts: true, why: fmt.Sprintf("gets %s, which is more than half of the rate",
		units.Rate(a.traffic)), advice: advise("`baton job resume --rate` raises it")}
}

func smallRate(rate int64, largeCopies int) int64 {
	if largeCopies > 0 {
		return rate / smallShare
	}
	return rate
}

// chargeSmallCopy puts a receiver ahead of its rate by the size of a small copy that starts.
func (lm *jobLimits) chargeSmallCopy(receiver int32, size int64) { lm.smallBytes[receiver] += size }

// payForSmallCopies subtracts from the small copies of each receiver what its rate has allowed since the last call. chargeSmallCopy
// adds their sizes. blockedByRate and blockedByBudget hold back a receiver that is ahead.
func (lm *jobLimits) payForSmallCopies() {
	for b := range lm.smallBytes {
		rate := smallRate(lm.pace.paceOf(b).RateFor(0), lm.copies.of(b).to)
		lm.smallBytes[b] -= max(rate/1000, 1) * int64(lm.env.Now-lm.paidAt)
		if lm.smallBytes[b] <= 0 {
			delete(lm.smallBytes, b)
		}
	}
	lm.paidAt = lm.env.Now
}

// rateOf returns the rate that a receiver should have. wantThrottles has it written, and the progress shows it. It is never 0, so that
// copies end even if no Baton is left. Above the job's rate, no throttled copy would start (isInForce).
func (lm *jobLimits) rateOf(receiver int32) int64 {
	return lm.pace.paceOf(receiver).RateFor(lm.copies.of(receiver).traffic)
}
