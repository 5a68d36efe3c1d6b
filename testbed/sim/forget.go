package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/analysis/whatif"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
)

// An operator forgets a broker, which returns all the same. A partition may then lose the records that only this broker has, in
// the election that follows a plan which has named it. The broker has to delete its obsolete logs like any other (checkLogs).

// forgetting is what the operator has accepted.
type forgetting struct {
	mu      sync.Mutex
	brokers map[int32]bool // until they register again
	// announced has the leader epochs in the plan, until the partition gets a leader.
	announced map[partition.ID]int32
	// named has the brokers whose plans have announced a partition, until they are in its ISR again.
	named   map[partition.ID][]int32
	unclean map[partition.ID]bool // only a plan allows its unclean election
	ever    []int32               // the brokers for which the command was sent
}

func (f *forgetting) wasForgotten(broker int32) (was bool) {
	f.locked(func() { was = slices.Contains(f.ever, broker) })
	return was
}

func newForgetting() *forgetting {
	return &forgetting{brokers: map[int32]bool{}, announced: map[partition.ID]int32{}, named: map[partition.ID][]int32{},
		unclean: map[partition.ID]bool{}}
}

// onState reports whether a state has the leader that a plan has announced.
func (f *forgetting) onState(id partition.ID, s zkhistory.State) (elected bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if epoch, ok := f.announced[id]; ok && s.Leader != zkhistory.NoLeader && s.LeaderEpoch > epoch {
		delete(f.announced, id)
		elected = true
	}
	if s.Leader != zkhistory.NoLeader {
		f.named[id] = slices.DeleteFunc(f.named[id], func(b int32) bool { return slices.Contains(s.ISR, b) })
	}
	return elected
}

func (f *forgetting) onEvent(e zkhistory.Event) {
	if e.Kind == zkhistory.Registered {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.brokers, e.Broker)
	}
}

// hasWrittenOff reports whether the operator has accepted the loss of the records that only a broker has of a partition. A plan
// that lets the best online replica lead does so for the brokers that were forgotten earlier, too.
func (f *forgetting) hasWrittenOff(broker int32, id partition.ID) (yes bool) {
	f.locked(func() { yes = slices.Contains(f.named[id], broker) || f.unclean[id] && f.brokers[broker] })
	return yes
}

// hasAllowedUnclean reports whether only a plan lets a replica outside of the ISR lead. That accepts no loss on other brokers.
func (f *forgetting) hasAllowedUnclean(id partition.ID) (yes bool) {
	f.locked(func() { yes = f.unclean[id] })
	return yes
}

// isNoCopy reports whether a broker does not count as a copy of a partition when others lose records: it is forgotten, and the operator was
// not told that it might be needed.
func (f *forgetting) isNoCopy(broker int32, id partition.ID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, announced := f.announced[id]
	return f.brokers[broker] && !announced
}

func (f *forgetting) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

// brokerIsForgotten: a broker fails alone, with all others, or as the last in-sync replica. A topic deletion waits for it, and the operator
// forgets it. The topic may be created again with a replica on it, and Batons may fail, before it returns.
func (w *world) brokerIsForgotten(ctx context.Context, r *rand.Rand) {
	const topic = "f"
	lost := w.pick(r)
	id := lost.b.ID()
	others := slices.DeleteFunc(slices.Clone(w.brokers), func(m *machine) bool { return m == lost })
	other := others[r.IntN(len(others))].b.ID()
	w.create(ctx, topic, [][]int32{{id, other}, {other, id}})
	time.Sleep(2 * decideTime)
	w.lose(ctx, r, lost, others)
	w.delete(ctx, topic)
	var plan *whatif.ForgetPlan
	for try := 0; plan == nil && try < 6; try++ {
		time.Sleep(time.Duration(r.IntN(8000)) * time.Millisecond)
		plan = w.forget(ctx, r, id)
	}
	w.failOver(ctx, r)
	time.Sleep(sessionTime + reaction)
	if plan != nil && w.chosen.healthy {
		w.checkForgotten(ctx, plan)
	}
	if r.IntN(2) == 0 && w.history.Topic(topic) == 0 {
		w.create(ctx, topic, [][]int32{{other, id}})
		time.Sleep(decideTime)
	}
	w.failOver(ctx, r)
	time.Sleep(time.Duration(r.IntN(2)) * sessionTime)
}

// lose ends a broker for good. The others may fail with it or before it, and return.
func (w *world) lose(ctx context.Context, r *rand.Rand, lost *machine, others []*machine) {
	how := r.IntN(4)
	if how == 0 {
		w.crash(lost, noLoss)
		return
	}
	for _, m := range others {
		if w.mix.losesRecords() {
			w.crash(m, loss(r.IntN(int(wholeDisk)+1)))
		} else {
			w.crash(m, noLoss)
		}
	}
	if how == 1 {
		time.Sleep(sessionTime + 2*decideTime) // it is the only in-sync replica, and may accept writes
	}
	w.crash(lost, noLoss)
	time.Sleep(time.Duration(r.IntN(2)) * sessionTime)
	for _, m := range others {
		w.restart(ctx, m)
	}
}

// failOver replaces the active Baton in every other call.
func (w *world) failOver(ctx context.Context, r *rand.Rand) {
	switch b, how := w.active(), r.IntN(4); {
	case b == nil:
	case how == 0:
		w.killBaton(b)
		time.Sleep(time.Second)
		w.restartBaton(b)
	case how == 1:
		w.handOver(ctx, b)
	}
}

// forget reads the plan, and sends the command a moment later. It returns the plan if it was carried out.
func (w *world) forget(ctx context.Context, r *rand.Rand, broker int32) *whatif.ForgetPlan {
	plan := w.forgetPlan(ctx, broker)
	time.Sleep(time.Duration(r.IntN(2)*r.IntN(5000)) * time.Millisecond)
	b, f := w.active(), w.forgetting
	if plan == nil || b == nil {
		return nil
	}
	w.trace.add("step: forget broker %d: %+v", broker, plan.AtStake)
	var unclean []partition.ID
	f.locked(func() {
		f.brokers[broker] = true
		for _, s := range plan.AtStake {
			f.announced[s.ID()], f.named[s.ID()] = s.LeaderEpoch, append(f.named[s.ID()], broker)
		}
	})
	for _, s := range plan.AtStake {
		if s.Risk != "last-records" && len(s.Online) > 0 && !w.history.Unclean(s.ID()) {
			unclean = append(unclean, s.ID())
			f.locked(func() { f.unclean[s.ID()] = true })
			w.history.AllowUnclean(s.ID(), true)
		}
	}
	f.locked(func() { f.ever = append(f.ever, broker) })
	err := b.node.ForgetBroker(ctx, broker, plan.AtStake, admin.Request{Who: "sim"})
	w.trace.add("forget broker %d: %s", broker, errText(err))
	if err != nil && admin.KindOf(err) == admin.KindRefused {
		for _, id := range unclean {
			w.history.AllowUnclean(id, false)
		}
		f.locked(func() { clear(f.announced) })
		w.count("outdated plan to forget", 1)
		return nil
	}
	if err != nil {
		return nil
	}
	w.count("forgotten broker", 1)
	return plan
}

// forgetPlan returns nil if there is no active Baton, or if the broker is registered.
func (w *world) forgetPlan(ctx context.Context, broker int32) *whatif.ForgetPlan {
	b := w.active()
	if b == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, sessionTime)
	defer cancel()
	plan, _ := b.node.ForgetPlan(ctx, broker)
	return plan
}

// checkForgotten checks that a plan was carried out, also by the next Baton. A partition may still wait if more is at stake by now.
func (w *world) checkForgotten(ctx context.Context, plan *whatif.ForgetPlan) {
	now := w.forgetPlan(ctx, plan.Broker)
	if now == nil {
		return
	}
	if !now.Forgotten {
		w.violate(judge.C, "broker %d is not forgotten any more, although it has stayed offline", plan.Broker)
	}
	for _, s := range now.AtStake {
		same := func(was whatif.Stake) bool {
			return was.ID() == s.ID() && (s.Then == whatif.CleanElection || was.Then == s.Then && was.NewestBroker == s.NewestBroker)
		}
		if s.Elects() && slices.ContainsFunc(plan.AtStake, same) && w.allStarted(plan.Broker) {
			w.violate(judge.C, "%v still waits for the forgotten broker %d: %+v", s.ID(), plan.Broker, s)
		}
	}
	if len(now.Deletions) > 0 && w.allStarted(plan.Broker) {
		w.violate(judge.B, "the deletion of %v still waits for the forgotten broker %d", now.Deletions, plan.Broker)
	}
}

// acceptAgain does what the alarm says if the logs prove that all in-sync replicas have lost records.
func (w *world) acceptAgain(ctx context.Context) {
	for _, p := range w.history.Partitions() {
		last, _ := w.records.newest(p.ID)
		if w.records.hasLost(p.ID) || p.State.LostRecords &&
			!slices.ContainsFunc(p.State.ISR, func(b int32) bool { return w.has(b, p.ID, last) }) {
			w.acceptLoss(ctx, p)
		}
	}
}

// acceptLoss requests an unclean election if a partition waits for the operator. The best online log still has to lead.
func (w *world) acceptLoss(ctx context.Context, p zkhistory.Partition) {
	if exemption.OperatorDecides.If(p.State.LostRecords) {
		w.forgetting.locked(func() { delete(w.forgetting.unclean, p.ID) })
		w.records.noteRequest(p.ID)
		w.history.AllowUnclean(p.ID, true)
		w.elect(ctx, p.ID, 1)
	}
}

// allStarted reports whether all brokers but one have been working for a while.
func (w *world) allStarted(except int32) bool {
	return !slices.ContainsFunc(w.brokers, func(m *machine) bool {
		return m.id != except && !w.conditions.CouldAnswer(m.id, time.Now().Add(-reaction), time.Now())
	})
}
