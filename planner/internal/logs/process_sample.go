package logs

import (
	"cmp"
	"math"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/api"
)

// A broker's answers about a few partitions count for all others (process.go). This file has the limits of that.
//
// The broker may have restarted under an earlier registration, after which the previous Baton has not written all its states again. So it
// is asked about its oldest states, too, and an answer does not count for a state that is older than its own.

// askedStates has the last state with a leader of each partition in a sample. The image may have later ones when the answer arrives.
type askedStates map[partition.ID]askedState

type askedState struct {
	zxid  int64        // 0 if this controller has not read it
	epoch epoch.Leader // at most
	led   bool         // it was the partition's present state, so this controller may send it
}

func (lc *LogComparisons) askedStates(sample []api.AskedLog) askedStates {
	all := make(askedStates, len(sample))
	for _, l := range sample {
		p := lc.env.Image.Partition(l.ID)
		if p.State.Leader == isr.NoLeader {
			l.Epoch--
		}
		all[l.ID] = askedState{lc.env.Leaderless.ledZxid(p), l.Epoch, p.State.Leader != isr.NoLeader}
	}
	return all
}

// usableAnswers returns the answers which show that a process was sent a leader before it was asked. A later leader epoch has either
// overtaken the question, or was lost by a restore of ZooKeeper. After a restore any ISR may be outdated, so no answer counts.
func (lc *LogComparisons) usableAnswers(asked askedStates, logs []api.MeasuredLog) (usable []api.MeasuredLog) {
	for _, got := range logs {
		switch p := lc.env.Image.Partition(got.ID); {
		case p == nil || !got.WasSent:
		case asked[got.ID].led && got.Sent == asked[got.ID].epoch && lc.env.Outbox.WasSentLeader(got.Broker, p.Slot()):
			// That state may have overtaken the question, too.
		case got.Sent <= asked[got.ID].epoch:
			usable = append(usable, got)
		case !lc.env.Outbox.WasSentLeader(got.Broker, p.Slot()):
			return nil
		}
	}
	return usable
}

// inheritedStates returns the partitions whose election depends on the answer of a broker, and whose state another controller or a leader
// has written before its registration. For ours, see processAnswered.
func (lc *LogComparisons) inheritedStates(b *cluster.Broker, ours bool) (all []*cluster.Partition) {
	im := lc.env.Image
	for slot := range im.HostedBy(b.ID).All() {
		_, p := im.At(slot)
		if zxid := lc.env.Leaderless.ledZxid(p); zxid == 0 || epoch.Broker(zxid) >= b.Epoch || !p.State.ISR.Has(b.ID) {
			continue
		}
		isAlive := func(member int32) bool { return im.ReplicaStatus(p, member) == partition.Alive }
		hasSuccessor := p.State.Leader != isr.NoLeader && p.State.ISR.Any(isAlive)
		if !hasSuccessor && (ours || p.State.Leader == b.ID) {
			all = append(all, p)
		}
	}
	return all
}

// withOldestStates adds the oldest of them to a sample.
func (lc *LogComparisons) withOldestStates(b *cluster.Broker, ours bool, sample []api.AskedLog) []api.AskedLog {
	type dated struct {
		*cluster.Partition
		zxid int64
	}
	var all []dated
	for _, p := range lc.inheritedStates(b, ours) {
		if !lc.env.Outbox.WasSentLeader(b.ID, p.Slot()) {
			all = append(all, dated{p, lc.env.Leaderless.ledZxid(p)})
		}
	}
	slices.SortStableFunc(all, func(p, q dated) int { return cmp.Compare(p.zxid, q.zxid) })
	for _, p := range all[:min(len(all), maxProcessLogs)] {
		if ask := (api.AskedLog{ID: lc.env.Image.ID(p.Slot()), Epoch: p.State.LeaderEpoch}); !slices.Contains(sample, ask) {
			sample = append(sample, ask)
		}
	}
	return sample
}

// doubtOlderStates has a broker count as restarted for the states that are older than each one that its process knows.
func (lc *LogComparisons) doubtOlderStates(l *brokerLogs, ours bool, asked askedStates, usable []api.MeasuredLog) {
	known := int64(math.MaxInt64)
	for _, got := range usable {
		known = min(known, cmp.Or(asked[got.ID].zxid, known))
	}
	for _, p := range lc.inheritedStates(lc.env.Image.Broker(l.id), ours) {
		if lc.env.Leaderless.ledZxid(p) < known {
			l.restarted.Add(p.Slot())
		}
	}
}
