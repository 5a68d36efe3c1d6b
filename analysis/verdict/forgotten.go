package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/isr"
	"baton/partition"
)

// A broker of which an operator has said that it will not return is a problem only while partitions are assigned to it, and the step is
// never to start it.

func (s *scan) isForgotten(id int32) bool { return s.d.BrokerState(id).Is(brokerstate.Forgotten) }

// mayStart reports whether a broker is down, and waits for an operator to start it.
func (s *scan) mayStart(id int32) bool {
	return s.isDown(id) && !s.isForgotten(id) && !s.restart.Restarts(id)
}

// mayForget reports whether `forget-broker` accepts a broker that no rolling restart is about to start.
func (s *scan) mayForget(id int32) bool {
	return s.load[id] != nil && s.load[id].State == Away && !s.restart.Restarts(id)
}

func (s *scan) allForgotten(ids []int32) bool {
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id int32) bool { return !s.isForgotten(id) })
}

// needsOtherReplica reports whether the in-sync replicas of a partition are forgotten, and others are offline but may return. The
// operator has accepted no election for such a partition, so `forget-broker` has to be repeated when they are online.
func (s *scan) needsOtherReplica(p *snapshot.Partition) bool {
	return s.allForgotten(p.ISR) && !s.allForgotten(p.Replicas) && !s.candidates(p)
}

// awaits counts the offline brokers for which a partition without a leader waits.
func (s *scan) awaits(dm *damage, p *snapshot.Partition, h partition.Health) {
	brokers := s.helpers(p, h)
	if p.LostRecords || !s.candidates(p) && !slices.ContainsFunc(brokers, s.mayStart) {
		brokers = p.Replicas
	}
	// To forget a broker again helps only if there is a replica to elect, and no in-sync one waits in a failed directory or is silent.
	again := (s.candidates(p) || s.anyInSync(p)) && !slices.ContainsFunc(p.ISR, isr.Set(p.FailedDirs).Has) && !s.d.AwaitsInSyncLog(p)
	for _, id := range brokers {
		if s.mayForget(id) && (!s.isForgotten(id) || again) {
			dm.awaited[id]++
		}
	}
}

// awaitedBroker returns the offline broker that `forget-broker` should name for a cause: the one for which most partitions wait, one that
// delays a deletion, or one without replicas.
func (s *scan) awaitedBroker(o origin, dm *damage) (id int32, ok bool) {
	if len(dm.awaited) > 0 {
		ids := slices.Sorted(maps.Keys(dm.awaited))
		if slices.ContainsFunc(ids, s.mayStart) {
			ids = slices.DeleteFunc(ids, s.isForgotten)
		}
		return slices.MaxFunc(ids, func(a, b int32) int { return cmp.Compare(dm.awaited[a], dm.awaited[b]) }), true
	}
	for _, id := range s.down {
		if o.kind == brokersOffline && s.mayForget(id) && (s.load[id].Replicas == 0 || s.delaysDeletion(id)) {
			return id, true
		}
	}
	return 0, false
}

func (s *scan) delaysDeletion(id int32) bool {
	return slices.ContainsFunc(s.d.Topics, func(t snapshot.Topic) bool {
		return t.Deleting && slices.ContainsFunc(t.Partitions, func(p snapshot.Partition) bool { return slices.Contains(p.Replicas, id) })
	})
}

// forgetStep is the step that ends the waits for a broker.
func (s *scan) forgetStep(id int32, offlinePartitions bool) explain.Action {
	a := explain.Forget(s.d, id)
	if a.Do = upper(a.Do); !offlinePartitions && !s.replaceable[id] {
		a.Then, a.Loses = "then topic deletions do not wait for it, and Baton stops asking you to start it", false
	}
	return a
}

// forgottenBroker describes the partitions that still have a replica on a forgotten broker.
func (s *scan) forgottenBroker(c *Cause, id int32, dm *damage) {
	c.Title, c.Since = fmt.Sprintf("Broker %d is forgotten, and still has replicas", id), s.load[id].Since
	if dm.electable > dm.withSilent { // otherwise the election waits for a silent replica, and not for this broker
		c.Steps = []explain.Action{s.forgetStep(id, true)}
	}
	c.Steps = append(c.Steps, asSteps("", s.outageOf(origin{kind: brokerForgotten, broker: id}).StartEmpty())...)
}
