package sim

import (
	"context"
	"slices"
	"time"

	"baton/cluster/brokerstate"
	"baton/internal/sleep"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/zkhistory"
)

// If a complete in-sync replica works, and Baton has replaced the stalled ones, a partition has a leader that works. It accepts writes if
// enough of its replicas work. A copy that has never been in sync does not count, because it may need minutes. Only a partition that gets
// a record every few seconds shows this.

const (
	// stallIsNoticed is from when on Baton knows that a stall began before a drain: the next sample has been sent, and has timed out.
	stallIsNoticed = 15 * time.Second
	// writesResume is enough for an election, for a follower to join the ISR, and for the producer's time-out.
	writesResume = 25 * time.Second
)

// writes judges how long partitions accept no writes.
type writes struct {
	*world
	epoch     int32 // the controller epoch
	writable  map[partition.ID]time.Time
	wasInSync map[replicaOn]bool // since the replica was assigned
}

func newWrites(w *world) *writes {
	return &writes{world: w, writable: map[partition.ID]time.Time{}, wasInSync: map[replicaOn]bool{}}
}

func (w *writes) run(ctx context.Context) {
	for w.clients == steadyWriters && sleep.For(ctx, time.Second) {
		replaced := w.replacedBrokers(ctx)
		if role := w.history.Role(); role.Epoch != w.epoch || w.activeNode() == nil {
			w.epoch = role.Epoch
			clear(w.writable)
		}
		for id := range w.created {
			if !w.hasWriter(id) {
				continue
			}
			p, _ := w.history.Partition(id)
			w.judge(p, replaced)
			// Drains and stalls request an election as soon as another replica is in sync.
			if slices.ContainsFunc(p.Replicas, func(b int32) bool { return w.machine(b).drainedAt.Load() != 0 || w.isStalled(w.machine(b)) }) {
				w.history.ElectionsAreDue()
			}
		}
	}
}

// replacedBrokers returns the brokers that the active Baton calls stalled, and has demoted. Package stall has the tests of that proof.
func (w *writes) replacedBrokers(ctx context.Context) (ids []int32) {
	n := w.activeNode()
	if n == nil || !slices.ContainsFunc(w.machines, w.isStalled) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	d, err := n.Snapshot(ctx, []string{topicName})
	if err != nil {
		return nil
	}
	for _, m := range w.machines {
		state := d.BrokerState(m.id)
		drainedMeanwhile := m.drainedAt.Load() > judge.Last(w.conditions.Began(m.id, judge.Stalled)).Add(stallIsNoticed).UnixNano()
		if w.isStalled(m) && state.Is(brokerstate.Stalled) && (state.Is(brokerstate.Demoted) || drainedMeanwhile) {
			ids = append(ids, m.id)
		}
	}
	return ids
}

func (w *writes) judge(p zkhistory.Partition, replaced []int32) {
	w.logs.Lock()
	defer w.logs.Unlock()
	for _, m := range w.machines {
		r := replicaOn{p.ID, m.id}
		w.wasInSync[r] = slices.Contains(p.State.ISR, m.id) || w.wasInSync[r] && slices.Contains(p.Replicas, m.id)
	}
	gaps, working, successor, excused := w.withGaps(p), 0, false, !p.Led()
	for _, b := range p.Replicas {
		switch inSync := slices.Contains(p.State.ISR, b); {
		case !w.works(w.machine(b)):
			excused = excused || !w.conditions.Is(b, judge.Unregistered) && !slices.Contains(replaced, b)
		case !inSync && w.cannotCatchUp(b, p.ID):
		case inSync || !slices.Contains(p.Adding, b) && !slices.Contains(p.Removing, b) && w.wasInSync[replicaOn{p.ID, b}]:
			// An unclean election can bring back oldest records that the judge has counted as lost.
			lacksOldest := slices.Contains(gaps, b) ||
				p.Led() && w.records.truncated.Load() && w.logStart(b, p.ID) > w.logStart(p.State.Leader, p.ID)
			working, successor = working+1, successor || inSync && !lacksOldest
		}
	}
	since := w.writable[p.ID]
	switch slowness, busy := w.conditions.Slowness(p.Replicas, since); {
	case excused || !successor || working < w.mix.minISR && w.works(w.machine(p.State.Leader)):
		delete(w.writable, p.ID)
	case since.IsZero() || w.records.lastWrite(p.ID).After(since):
		w.writable[p.ID] = time.Now()
	case time.Since(since) > writesResume+slowness:
		delete(w.writable, p.ID)
		w.violate(judge.C, "%v has accepted no write for %v%s and %d replicas work: leader %d, ISR %v of %v, stalled and replaced: %v, "+
			"since %v", p.ID, time.Since(since), besideSlow(time.Since(since), slowness, busy), working, p.State.Leader, p.State.ISR,
			p.Replicas, replaced, since.Sub(w.trace.start).Round(time.Second))
	}
}

// cannotCatchUp reports whether a replica on a broker that works is in a failed directory, or has to be copied again.
func (w *world) cannotCatchUp(broker int32, id partition.ID) bool {
	hosted, _ := w.machine(broker).b.Replicas()
	return hosted[id].Failed || hosted[id].Copies
}
