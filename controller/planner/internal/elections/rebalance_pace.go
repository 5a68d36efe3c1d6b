package elections

import (
	"fmt"
	"slices"

	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// A broker that has just started is slow: its caches are empty, and it still copies what it has missed. If it led all its partitions at
// once, producers would wait. So the auto leader rebalance elects it only when it has settled, and can be limited to a number of
// leaders per second. Neither holds for elections that clients and operators request.

// outOfSyncFactor limits how long replicas outside of the ISR keep a broker from settling, as a multiple of SettledAfter: one replica that
// never joins must not keep all leaders away.
const outOfSyncFactor = 10

// unsettled returns why a broker has not settled, and when to check that again. why is empty if it has.
func (le *LeaderElections) unsettled(broker int32) (why string, again api.Millis) {
	after, now := le.env.Settings.SettledAfter, le.env.Now
	if after == 0 {
		return "", 0
	}
	if !le.longRegistered(broker) {
		registered := le.env.RegisteredAt[broker]
		return fmt.Sprintf("it registered %d s ago, and leader.rebalance.settled.ms is %d", (now-registered)/1000, after), registered + after
	}
	since := max(le.env.RegisteredAt[broker], le.env.ClaimedAt)
	if n := le.outOfSync(broker); n > 0 && now-since < outOfSyncFactor*after {
		return fmt.Sprintf("%d of its replicas are not in sync yet", n), min(now+after, since+outOfSyncFactor*after)
	}
	return "", 0
}

// longRegistered reports whether a broker has been registered for long enough. This is not known of brokers that registered before the
// claim.
func (le *LeaderElections) longRegistered(broker int32) bool {
	at, sinceClaim := le.env.RegisteredAt[broker]
	return !sinceClaim || le.env.Now-at >= le.env.Settings.SettledAfter
}

// outOfSync counts the replicas of a broker that still have to join the ISR.
func (le *LeaderElections) outOfSync(broker int32) (n int) {
	for slot := range le.env.Image.HostedBy(broker).All() {
		t, p := le.env.Image.At(slot)
		if p.Known && p.State.Leader != isr.NoLeader && !p.State.ISR.Has(broker) && !t.Deleting && t.Held == "" && p.IsVisibleOn(broker) &&
			!slices.Contains(p.Assignment.Adding, broker) && !slices.Contains(p.FailedDirBrokers(), broker) {
			n++
		}
	}
	return n
}

// stillRebalances reports whether a queued partition still gets its preferred leader back. Its broker may have restarted since it was
// queued.
func (le *LeaderElections) stillRebalances(id partition.ID) bool {
	p := le.env.Image.Partition(id)
	if !le.env.Settings.AutoRebalance || p == nil || len(p.Assignment.Replicas) == 0 {
		return false
	}
	preferred := p.Assignment.Replicas[0]
	if !le.longRegistered(preferred) {
		le.balance.recheckBy(le.env.RegisteredAt[preferred] + le.env.Settings.SettledAfter)
		return false
	}
	return le.env.Image.BrokerState(preferred).May(brokerstate.GetLeaders)
}

// paceAllows reports whether another partition of an election may be activated now.
func (le *LeaderElections) paceAllows(e *election) bool {
	perSecond := le.env.Settings.RebalancePerSecond
	return !e.automatic || perSecond == 0 || le.balance.pace.Allows(le.env.Now, perSecond)
}
