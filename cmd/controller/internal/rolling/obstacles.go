package rolling

import (
	"fmt"
	"maps"
	"slices"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
	"baton/internal/topiclist"
	"baton/isr"
	"baton/partition"
)

// This file says whether the brokers of a step may stop. That is the answer of `can-stop`, but a run gets its flags hours before it uses
// them. So the flag for a topic covers only what the stop itself does, and neither a replica that lags nor one that has failed.

// obstacle is a reason not to stop brokers.
type obstacle struct {
	text  string
	needs whatif.Accept // empty: no flag accepts it
	// lasting is set if it stays for as long as the brokers, the ISRs and the settings stay as they are.
	lasting bool
}

func obstaclesOf(d *snapshot.Document, ids []int32, accept whatif.Accept) (all []obstacle, _ error) {
	atRisk := only(d, func(_ *snapshot.Topic, p *snapshot.Partition) bool { return !onlyGains(d, p, ids) })
	v, err := whatif.CanStopTogether(atRisk, ids, accept)
	if err != nil {
		return nil, err
	}
	unknown := phrase.Each(d.MissingMinISR(func(p *snapshot.Partition) bool { return hasAny(p.Replicas, ids) }), snapshot.Missing.Text)
	for _, r := range v.Reasons {
		o := obstacle{text: r.String(), needs: r.Needs()}
		o.lasting = (r.Count > 0 || r.Accept != "" || slices.Contains(unknown, r.Text)) && len(o.needs.Delay) == 0
		if r.Accept == "" && r.First != "" {
			o.text += "; first " + r.First
		}
		all = append(all, o)
	}
	return append(all, otherReplicas(d, ids, accept)...), nil
}

// onlyGains reports whether one of the brokers has already stopped the writes of a partition, and a complete replica can take over.
func onlyGains(d *snapshot.Document, p *snapshot.Partition, ids []int32) bool {
	blocks := func(id int32) bool {
		return slices.Contains(ids, id) && (d.BrokerState(id).Is(brokerstate.Stalled) || id == p.Leader && p.Refusal != "")
	}
	succeeds := func(id int32) bool {
		return !slices.Contains(ids, id) && isAvailable(d, p, id) && !slices.Contains(p.Lapsed, id)
	}
	return slices.ContainsFunc(p.ISR, blocks) && slices.ContainsFunc(p.ISR, succeeds) && len(p.Gaps) == 0
}

// otherReplicas returns what the flag for a topic does not cover.
func otherReplicas(d *snapshot.Document, ids []int32, accept whatif.Accept) (all []obstacle) {
	accepted, lagging, failed := topiclist.Of(accept.Offline...), map[int32]partition.ID{}, map[int32]partition.ID{}
	for t, p := range d.AllPartitions() {
		if t.Marked || t.Deleting || !hasAny(p.ISR, ids) {
			continue
		}
		isLast := !slices.ContainsFunc(p.ISR, func(id int32) bool { return !slices.Contains(ids, id) && isAvailable(d, p, id) })
		for _, id := range p.Replicas {
			switch name := (partition.ID{Topic: t.Name, Number: p.Number}); {
			case slices.Contains(ids, id):
			case lags(p, id) && canCatchUp(d, p, id) && accepted.Has(t.Name):
				lagging[id] = name
			case isLast && d.LeaderOnline(p) && !isAvailable(d, p, id) && !slices.Contains(accept.OfflineBrokers, id):
				failed[id] = name
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(lagging)) {
		all = append(all, obstacle{text: fmt.Sprintf("%v is not in sync on broker %d, which can catch up", lagging[id], id)})
	}
	for _, id := range slices.Sorted(maps.Keys(failed)) {
		all = append(all, obstacle{needs: whatif.Accept{OfflineBrokers: []int32{id}}, lasting: true,
			text: fmt.Sprintf("%v would lose its last in-sync replica, because the one on broker %d does not work", failed[id], id)})
	}
	return all
}

// whyNotStop also waits for a broker that is going offline by itself, because its return would look like the work of the command.
func whyNotStop(d *snapshot.Document, ids []int32, accept whatif.Accept) (string, error) {
	for _, id := range ids {
		if why := whyNot(d, id, brokerstate.Work); why != "" {
			return why, nil
		}
	}
	all, err := obstaclesOf(d, ids, accept)
	if len(all) == 0 {
		return "", err
	}
	why := rootCause(d, ids) + all[0].text
	if len(all) > 1 {
		why += ", and " + phrase.Count(len(all)-1, "other reason")
	}
	if flags := with(whatif.Accept{}, all).Flags(); flags != "" && !slices.ContainsFunc(all, obstacle.hasNoFlag) && !anyCatchesUp(d, ids) {
		why += "; to accept this: " + flags
	}
	return why, nil
}

func (o obstacle) hasNoFlag() bool { return o.needs.Flags() == "" }

// anyCatchesUp reports whether the partitions of some brokers are getting more in-sync replicas. No flag would end that wait.
func anyCatchesUp(d *snapshot.Document, ids []int32) bool {
	for _, p := range d.AllPartitions() {
		if hasAny(p.ISR, ids) && slices.ContainsFunc(p.Replicas, func(id int32) bool { return lags(p, id) && canCatchUp(d, p, id) }) {
			return true
		}
	}
	return false
}

// rootCause begins a reason with another broker that blocks the rest, if there is one.
func rootCause(d *snapshot.Document, ids []int32) string {
	blockers := whatif.Blockers(d)
	for _, id := range slices.Sorted(maps.Keys(blockers)) {
		if !slices.Contains(ids, id) {
			return fmt.Sprintf("broker %d %s, and should be repaired or restarted first: ", id, blockers[id])
		}
	}
	return ""
}

// with returns a consent that also covers some obstacles.
func with(a whatif.Accept, all []obstacle) whatif.Accept {
	a.Offline, a.Delay, a.PossibleLoss = slices.Clone(a.Offline), slices.Clone(a.Delay), slices.Clone(a.PossibleLoss)
	a.OfflineBrokers = slices.Clone(a.OfflineBrokers)
	for _, o := range all {
		a.SingleReplica = a.SingleReplica || o.needs.SingleReplica
		a.Offline, a.Delay = append(a.Offline, o.needs.Offline...), append(a.Delay, o.needs.Delay...)
		a.PossibleLoss, a.OfflineBrokers = append(a.PossibleLoss, o.needs.PossibleLoss...), append(a.OfflineBrokers, o.needs.OfflineBrokers...)
	}
	return a
}

func hasAny(replicas, ids []int32) bool { return slices.ContainsFunc(replicas, isr.Set(ids).Has) }
