package logs

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
	"baton/partition/unclean"
)

// Leaderless records since when partitions are offline, and which broker led them last.
type Leaderless struct {
	base
	lastLeaders map[partition.ID]lostLeader // the last leaders, of partitions that went offline since the claim
	// offlineSince is since when partitions are offline that were offline at the claim.
	offlineSince map[partition.ID]api.Millis
}

// lostLeader is a LostLeader as the machine keeps it.
type lostLeader struct {
	leader int32
	at     api.Millis
	// failedAt is the earliest time at which the leader may have failed; see History.
	failedAt api.Millis
}

func (ll *Leaderless) Reset(env *Env) {
	*ll = Leaderless{base: base{env: env}, lastLeaders: map[partition.ID]lostLeader{}, offlineSince: map[partition.ID]api.Millis{}}
}

func (ll *Leaderless) ForgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(ll.lastLeaders, id)
	delete(ll.offlineSince, id)
}

// LastLeader returns the last leader of a partition that has lost its leader since the claim.
func (ll *Leaderless) LastLeader(id partition.ID) (api.LostLeader, bool) {
	l, ok := ll.lastLeaders[id]
	return api.LostLeader{Number: id.Number, Leader: l.leader, At: l.at}, ok
}

// offlineAtClaim returns since when a partition is offline, if it has been since before the claim.
func (ll *Leaderless) offlineAtClaim(id partition.ID) (since api.Millis, ok bool) {
	since, ok = ll.offlineSince[id]
	return since, ok
}

// NoteLeader follows a change of a partition's leader. It keeps the last leader of a partition that goes offline. The state then no longer
// names that leader, and the election needs to know when it failed. The image must still have the old state.
func (ll *Leaderless) NoteLeader(id partition.ID, was, is int32) {
	switch {
	case is != isr.NoLeader:
		delete(ll.lastLeaders, id)
		delete(ll.offlineSince, id)
	case was != isr.NoLeader:
		p := ll.env.Image.Partition(id)
		ll.lastLeaders[id] = lostLeader{leader: was, at: ll.env.Now, failedAt: ll.env.BrokerHistory.FailedAt(p, was)}
	}
}

// leaderFailedAt returns the earliest time at which the last leader of an offline partition may have failed.
func (ll *Leaderless) leaderFailedAt(id partition.ID) api.Millis {
	if l, ok := ll.lastLeaders[id]; ok {
		return l.failedAt
	}
	if at, ok := ll.offlineSince[id]; ok { // its state may have been written long after the failure, or again since
		return min(at, ll.env.BrokerHistory.SeenAt())
	}
	return ll.env.Now - kernel.LongAgo
}

// firstFailure returns the earliest time at which the leader of an offline partition with several replicas may have failed, never if there
// is none.
func (ll *Leaderless) firstFailure() api.Millis {
	first := kernel.Never
	consider := func(id partition.ID, at api.Millis) {
		if at >= first {
			return
		}
		if p := ll.env.Image.Partition(id); p != nil && len(p.Assignment.Replicas) > 1 {
			first = at
		}
	}
	for id, l := range ll.lastLeaders {
		consider(id, l.failedAt)
	}
	for id := range ll.offlineSince {
		consider(id, ll.leaderFailedAt(id))
	}
	return first
}

// inDoubt reports whether a partition takes the long wait, because the previous active Baton may have had a reason to.
func (ll *Leaderless) inDoubt(id partition.ID) bool {
	_, inherited := ll.offlineSince[id]
	return inherited && ll.env.BrokerHistory.DoubtsInherited()
}

// waitUntil returns until when an unclean election waits for the members of the ISR, which would lose nothing. 0 means no wait.
func (ll *Leaderless) waitUntil(id partition.ID, s unclean.Strategy) api.Millis {
	if s != unclean.WaitThenTakeLongest {
		return 0
	}
	return ll.since(id) + api.Millis(ll.env.Settings.Recovery.WaitMS)
}

// since returns a time since which an offline partition has had no leader.
func (ll *Leaderless) since(id partition.ID) api.Millis {
	if l, ok := ll.lastLeaders[id]; ok {
		return l.at
	}
	if at, ok := ll.offlineSince[id]; ok {
		return at
	}
	return ll.env.ClaimedAt
}

// NoteOfflineAtClaim records since when partitions are offline, so that a failover to another Baton does not restart their waiting times. A
// partition has been offline at least since the last write of its state.
func (ll *Leaderless) NoteOfflineAtClaim(states []api.StateRead) {
	ll.env.BrokerHistory.FirstFailure = ll.firstFailure
	for _, s := range states {
		if s.Exists && s.Bad == "" && s.State.Leader == isr.NoLeader {
			ll.offlineSince[s.ID] = ll.env.Now - s.Age
		}
	}
}

func (ll *Leaderless) Verify(v *kernel.Violations) {
	for id := range ll.lastLeaders {
		p := ll.env.Image.Partition(id)
		v.Require(p != nil && p.State.Leader == isr.NoLeader, "a partition in lastLeaders is not offline")
	}
}
