package rolling

import (
	"cmp"
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/cluster/restart"
)

// A plan tries each step on the cluster as the earlier steps leave it. What stands in the way there is tried again on the best that
// waiting can bring: offline brokers return, and reassignments end. What is left needs a flag, or the operator.

// addForecast adds what the steps would wait for, and the flags that accept it.
func (p *Plan) addForecast(r restart.Record, d *snapshot.Document, steps [][]int32, accept whatif.Accept) error {
	var restarted []int32
	var all, lasting []obstacle
	for i, ids := range steps {
		ids = slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return isGivenUp(d, id, accept) })
		if len(ids) > 0 && r.Target(ids[0]).Phase != restart.Started {
			found, left, err := p.tryStep(i+1, afterRestarts(d, ids, restarted), ids, accept)
			if err != nil {
				return err
			}
			all, lasting = slices.Concat(all, found, left), append(lasting, left...)
		}
		restarted = append(restarted, ids...)
	}
	for _, id := range slices.Concat(r.In(restart.Done, restart.Waiting, restart.Failed), without(r.Baseline.Brokers, r.In(restart.Started))) {
		if d.Broker(id) == nil && !isGivenUp(d, id, accept) {
			all = append(all, obstacle{needs: whatif.Accept{OfflineBrokers: []int32{id}}})
		}
	}
	given := accept.Known(d)
	needed, atOnce := with(given, lasting).Flags(), with(given, all)
	if needed != given.Flags() {
		p.Flags = needed
	}
	if atOnce.Flags() != needed {
		p.FlagsNotToWait = atOnce.Flags()
	}
	p.awaited = slices.Compact(slices.Sorted(slices.Values(atOnce.OfflineBrokers)))
	return nil
}

// tryStep returns the obstacles of a step, and those that no wait removes. It changes d.
func (p *Plan) tryStep(step int, d *snapshot.Document, ids []int32, accept whatif.Accept) (found, left []obstacle, err error) {
	if found, err = obstaclesOf(d, ids, accept); len(found) == 0 {
		return nil, nil, err
	}
	cause := rootCause(d, ids)
	afterWaiting(d, accept)
	if left, err = obstaclesOf(d, ids, accept); err != nil {
		return nil, nil, err
	}
	left = slices.DeleteFunc(left, func(o obstacle) bool { return !o.lasting })
	for _, o := range left {
		p.Obstacles = append(p.Obstacles, fmt.Sprintf("step %d would wait in vain: %s%s", step, rootCause(d, ids), o.text))
	}
	for _, o := range found {
		if !slices.ContainsFunc(left, func(l obstacle) bool { return l.text == o.text }) {
			p.Notes = append(p.Notes, fmt.Sprintf("as the cluster is now, step %d would wait: %s%s", step, cause, o.text))
		}
	}
	return found, left, nil
}

// afterRestarts returns the partitions of some brokers as they are when others have restarted, and all replicas have caught up.
func afterRestarts(d *snapshot.Document, ids, restarted []int32) *snapshot.Document {
	d = only(d, func(_ *snapshot.Topic, p *snapshot.Partition) bool {
		return hasAny(p.Replicas, ids) || hasAny(p.ISR, ids)
	})
	d.Brokers, d.Away = slices.Clone(d.Brokers), slices.Clone(d.Away)
	for _, p := range d.AllPartitions() {
		if p.FailedDirs = without(p.FailedDirs, restarted); slices.Contains(restarted, p.Leader) {
			p.Refusal = ""
		}
	}
	offline := slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return d.BrokerState(id).May(brokerstate.Work) })
	revive(d, slices.Concat(restarted, offline))
	return d
}

// afterWaiting changes the result of afterRestarts.
func afterWaiting(d *snapshot.Document, accept whatif.Accept) {
	var returning []int32
	for _, b := range d.Brokers {
		if !b.State().Is(brokerstate.Stalled) {
			returning = append(returning, b.ID)
		}
	}
	for _, a := range d.Away {
		if !isGivenUp(d, a.ID, accept) {
			returning = append(returning, a.ID)
		}
	}
	for _, p := range d.AllPartitions() {
		if target := without(p.Replicas, p.Removing); p.Reassigning() && len(target) > 0 {
			*p = snapshot.Partition{Number: p.Number, Replicas: target, ISR: target, Leader: target[0]}
		}
	}
	revive(d, returning)
}

// revive lets brokers work, and then all replicas catch up that can.
func revive(d *snapshot.Document, ids []int32) {
	d.Away = slices.DeleteFunc(d.Away, func(a snapshot.Away) bool { return slices.Contains(ids, a.ID) })
	for _, id := range ids {
		if b := d.Broker(id); b != nil {
			*b = snapshot.Broker{ID: id, Epoch: b.Epoch, LenientMinISR: b.LenientMinISR}
		} else {
			d.Brokers = append(d.Brokers, snapshot.Broker{ID: id, Epoch: 1})
		}
	}
	slices.SortFunc(d.Brokers, func(a, b snapshot.Broker) int { return cmp.Compare(a.ID, b.ID) })
	for _, p := range d.AllPartitions() {
		available := func(id int32) bool { return isAvailable(d, p, id) }
		p.Offline, p.Lapsed = slices.DeleteFunc(slices.Clone(p.Offline), available), nil
		if i := slices.IndexFunc(p.ISR, available); i >= 0 && !d.LeaderOnline(p) && !p.LostRecords {
			p.Leader, p.Rescue, p.Forecast = p.ISR[i], nil, nil
		}
		for _, id := range p.Replicas {
			if lags(p, id) && canCatchUp(d, p, id) {
				p.ISR = append(slices.Clip(p.ISR), id)
			}
		}
	}
}

func without(all, ids []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(all), func(id int32) bool { return slices.Contains(ids, id) })
}
