package autorepair

import (
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
)

// A replica also stays outside the ISR if its partition is busy, if it is throttled, or if its leader does not serve it. Another broker
// would do no better then. This file finds the replicas whose own broker is the cause.

// findHung returns the replicas that copy nothing because of their registered broker.
func findHung(d *snapshot.Document, all []outsider, delay time.Duration) map[*absence]bool {
	hung, still := map[*absence]bool{}, standingStill(d, all, delay)
	for _, o := range all {
		if o.couldCopy(d) && o.broker.State().Is(brokerstate.Stalled) {
			hung[o.absence] = true
		}
	}
	blamed := blame(d, still)
	for _, o := range still {
		if blamed[o.Broker] && !blamed[o.p.Leader] {
			hung[o.absence] = true
		}
	}
	return hung
}

// standingStill returns the replicas without a throttle whose logs have kept their size for steadyAfter. The replicas of a broker that
// catches up take turns, so these get the whole delay.
func standingStill(d *snapshot.Document, all []outsider, delay time.Duration) (still []outsider) {
	if d.Load == nil || d.Unread != "" || len(all) == 0 {
		return nil
	}
	throttles, patience := d.ThrottleConfigs(), map[int32]time.Duration{}
	for _, o := range all {
		if o.copies && o.couldCopy(d) && d.Load.Taken.Sub(o.stillSince) < steadyAfter {
			patience[o.Broker] = delay
		}
	}
	for _, o := range all {
		isListed := func(side job.Side, broker int32) bool { // only a complete snapshot has the rates
			return throttles.List(side, o.id.Topic).Has(job.Replica{Partition: o.id.Number, Broker: broker})
		}
		if isListed(job.Follower, o.Broker) || isListed(job.Leader, o.p.Leader) {
			o.stillSince = d.Taken
		} else if !o.OfDisk() && d.Load.Taken.Sub(o.stillSince) >= max(patience[o.Broker], steadyAfter) {
			still = append(still, o)
		}
	}
	return still
}

// blame returns the brokers that lack records of two leaders, or of one that serves another follower. One leader is also enough if it
// answers Baton, and the broker does not. If two brokers only lack each other's records, the network between them may be the cause.
func blame(d *snapshot.Document, still []outsider) map[int32]bool {
	type link struct{ follower, leader int32 }
	blamed, servesOthers := map[int32]bool{}, map[link]bool{}
	for _, o := range still {
		if size := o.p.SizeOn(o.p.Leader); size != snapshot.UnknownSize && (size > o.p.SizeOn(o.Broker) || o.p.RecentBytesIn > 0) {
			l := link{o.Broker, o.p.Leader}
			servesOthers[l] = servesOthers[l] || len(o.p.ISR) > 1
			blamed[o.Broker] = blamed[o.Broker] || isSilent(d, o.Broker) && !isSilent(d, o.p.Leader)
		}
	}
	leaders := map[int32]int{}
	for l, serves := range servesOthers {
		_, mutual := servesOthers[link{l.leader, l.follower}]
		if leaders[l.follower]++; leaders[l.follower] > 1 || serves && !mutual {
			blamed[l.follower] = true
		}
	}
	return blamed
}

// isSilent reports whether a broker has not reported its sizes in the last round.
func isSilent(d *snapshot.Document, broker int32) bool {
	b := d.Broker(broker)
	return b == nil || b.LoadError != ""
}
