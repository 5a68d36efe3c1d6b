package reassign

import (
	"slices"

	"baton/cluster"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/isr"
	"baton/partition"
)

// Reassignments is the reassignments that are requested or in progress, and the replicas that they remove.
type Reassignments struct {
	base
	work     *kernel.WorkTable[removalWork]
	requests map[string][]*reassignmentItem // requests that wait for their topic's znode
	calls    []*reassignmentCall
	legacy   legacy                           // the content of /admin/reassign_partitions
	pace     map[string]*topicPace            // how often the znode of each large topic may be written
	delayed  map[string]struct{}              // topics whose reassignments have to wait, and are checked at the next tick
	shrinks  map[partition.ID]*shrinkQuestion // the reassignments whose targets are being asked
	polls    isrPolls
	history  removalHistory
	dirs     map[int32]*dirWatch
	// unaccepted has the brokers whose logs may be another topic's (kept_logs.go).
	unaccepted map[partition.ID]isr.Set
	// withRemovals has the partitions with replicas to remove. Of these, timed has those that wait for time to pass, and unanswered those
	// that wait for the replicas that stay.
	withRemovals, timed, unanswered kernel.WorkIndex
}

type removalWork struct{ removals *replicaRemovals }

func (w removalWork) Empty() bool { return w.removals == nil }

func (rs *Reassignments) Reset(env *Env) {
	*rs = Reassignments{
		base:       base{env: env},
		work:       kernel.NewWorkTable[removalWork](&env.Work),
		requests:   map[string][]*reassignmentItem{},
		pace:       map[string]*topicPace{},
		delayed:    map[string]struct{}{},
		shrinks:    map[partition.ID]*shrinkQuestion{},
		dirs:       map[int32]*dirWatch{},
		history:    removalHistory{announced: map[deletion.Replica]bool{}},
		unaccepted: map[partition.ID]isr.Set{},
	}
}

func (rs *Reassignments) ForgetTopic(name string) { delete(rs.pace, name) }

// ForgetPartition frees memory. Otherwise only a broker's registration removes ids from withRemovals.
func (rs *Reassignments) ForgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(rs.withRemovals, id)
	delete(rs.unaccepted, id)
}

// HasRemovals reports whether a partition has replicas to remove.
func (rs *Reassignments) HasRemovals(id partition.ID) bool { return rs.work.Of(id).removals != nil }

// allRemovals iterates over the partitions that have replicas to remove.
func (rs *Reassignments) allRemovals(yield func(partition.ID, *replicaRemovals) bool) {
	for id, w := range rs.work.Each(&rs.withRemovals, func(w *removalWork) bool { return w.removals != nil }) {
		if !yield(id, w.removals) {
			return
		}
	}
}

// Removing returns the brokers that have yet to delete their replica of a partition, sorted.
func (rs *Reassignments) Removing(id partition.ID) (brokers []int32) {
	if d := rs.work.Of(id).removals; d != nil {
		for b, x := range d.brokers {
			if !x.isDone() {
				brokers = append(brokers, b)
			}
		}
	}
	slices.Sort(brokers)
	return brokers
}

// RemovingOn returns the partitions whose replicas a broker has yet to delete, in any order.
func (rs *Reassignments) RemovingOn(broker int32) (out []partition.ID) {
	for id, d := range rs.allRemovals {
		if x := d.brokers[broker]; x != nil && !x.isDone() {
			out = append(out, id)
		}
	}
	return out
}

// BrokerRegistered has partitions decided again that wait for a broker to delete its replica.
func (rs *Reassignments) BrokerRegistered(broker int32) {
	for id, d := range rs.allRemovals {
		if d.brokers[broker] != nil {
			rs.env.Scheduler.Recheck(id)
		}
	}
}

// DropBroker gives up the deletions that wait for the broker. If it returns after all, these logs stay as leftovers.
func (rs *Reassignments) DropBroker(broker int32) {
	delete(rs.dirs, broker)
	for id, d := range rs.allRemovals {
		if d.brokers[broker] != nil {
			delete(d.brokers, broker)
			rs.env.Scheduler.Recheck(id)
		}
	}
}
