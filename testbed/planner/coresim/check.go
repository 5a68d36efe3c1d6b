package coresim

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
)

// checkClaim: epochs only grow, which the model ensures; a claim must leave one holder.
func (s *sim) checkClaim(b *baton, f epoch.Fence) {
	if h := s.zk.holder; h == nil || h.owner != b.session || int32(f.Epoch) != s.zk.epoch {
		s.failf(judge.A, "baton %d claimed %v and does not hold", b.id, f)
	}
}

// checkWrite judges a state about to be replaced by a Baton.
func (s *sim) checkWrite(f epoch.Fence, id partition.ID, prev, next partition.State) {
	s.checkState(f, id, next)
	if s.isDrained(prev.Leader) && prev.ISR.Equal(next.ISR) && next.Leader != prev.Leader {
		s.mark("leader-drained")
	}
	s.judgeElection(id, prev, next)
	s.noteElection(f, id, prev, next)
	n, announced := s.zk.states[id], s.acceptAnnounced(id, prev, next)
	switch {
	case n.bad != "":
		s.failf(judge.A, "%v: garbage overwritten", id)
	case next.LeaderEpoch < prev.LeaderEpoch:
		s.failf(judge.A, "%v: leader epoch goes back: %v over %v", id, next, prev)
	case next.Leader != prev.Leader && next.LeaderEpoch == prev.LeaderEpoch:
		s.failf(judge.A, "%v: two leaders in one epoch: %v over %v", id, next, prev)
	case next.Leader != isr.NoLeader && !prev.ISR.Has(next.Leader) && prev.Leader == isr.NoLeader && !s.mayBeUnclean(id) &&
		(!announced || next.Recovery != isr.Recovering && s.p.settings.LeaderRecovery) &&
		(s.choseComplete[bounce{id, next.Leader}] || s.hasAllNeeded(next.Leader, id)):
		s.mark("elected-by-its-log") // by a comparison, or by chance
	case next.Leader != isr.NoLeader && !prev.ISR.Has(next.Leader):
		s.mark("unclean")
		if !s.mayBeUnclean(id) && !announced {
			s.failf(judge.A, "%v: leader from outside the ISR: %v over %v", id, next, prev)
		}
		if len(next.ISR) != 1 || s.p.settings.LeaderRecovery && next.Recovery != isr.Recovering {
			s.failf(judge.A, "%v: unclean leader must be alone and recovering: %v", id, next)
		}
	case next.Leader != isr.NoLeader && next.LeaderEpoch > prev.LeaderEpoch && !next.ISR.SubsetOf(prev.ISR):
		s.failf(judge.A, "%v: a clean election adds to the ISR: %v over %v", id, next, prev)
	}
}

func (s *sim) checkCreate(f epoch.Fence, id partition.ID, next partition.State) {
	s.checkState(f, id, next)
	for _, r := range s.zk.replicas(id) {
		if r >= firstBaton {
			s.failf(judge.C, "%v: initialised with a replica on Baton %d", id, r)
		}
	}
}

func (s *sim) checkState(f epoch.Fence, id partition.ID, next partition.State) {
	replicas := s.zk.replicas(id)
	switch {
	case int32(f.Epoch) != s.zk.epoch || int32(next.ControllerEpoch) != s.zk.epoch:
		s.failf(judge.A, "%v: written under %v, the epoch is %d", id, f, s.zk.epoch)
	case len(next.ISR) == 0 || !next.ISR.Distinct():
		s.failf(judge.A, "%v: ISR %v", id, next.ISR)
	case next.Leader != isr.NoLeader && !next.ISR.Has(next.Leader):
		s.failf(judge.A, "%v: the leader is not in the ISR: %v", id, next)
	case next.Leader != isr.NoLeader && !slices.Contains(replicas, next.Leader) && !s.was(id).ISR.Has(next.Leader):
		s.failf(judge.A, "%v: the leader is no replica: %v of %v", id, next, replicas)
	}
}

// was is the state that is about to be replaced.
func (s *sim) was(id partition.ID) partition.State {
	if n := s.zk.states[id]; n != nil {
		return n.state
	}
	return partition.State{}
}

// checkRequest: what brokers are told is what ZooKeeper has acknowledged.
func (s *sim) checkRequest(b *baton, r api.Request) {
	if r.Delete {
		s.checkRemoval(b, r)
		return
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: p.Number}
			if p.State.Leader == isr.LeaderDuringDelete {
				s.checkGone(b, id)
				continue
			}
			unfenced := r.Kind == api.StopReplica && p.State.LeaderEpoch == epoch.UnknownLeader
			if unfenced && !b.mach.View().Image.ShuttingDown(r.Broker) {
				s.failf(judge.A, "baton %d stops %v on %d without a leader epoch, although it is not shutting down", b.id, id, r.Broker)
			}
			switch {
			case unfenced || s.zk.had(id, p.State) || s.opens(r, id, p.State) || s.repeatsRemovedState(r, id, p.State):
			case b.restoring[b.writing[id]] || s.restore != nil && s.zk.hadWithLowerEpoch(id, p.State):
				s.failf(judge.A, "baton %d tells %d of %v: %v, before ZooKeeper has the restored state", b.id, r.Broker, id, p.State)
			default:
				s.failf(judge.A, "baton %d tells %d of %v: %v, which ZooKeeper never had", b.id, r.Broker, id, p.State)
			}
			if r.Kind != api.UpdateMetadata && !slices.Contains(p.Assignment.Replicas, r.Broker) {
				s.failf(judge.C, "baton %d names %v to %d, which is no replica", b.id, id, r.Broker)
			}
		}
	}
	if r.Kind == api.UpdateMetadata && !slices.ContainsFunc(r.Live, func(l cluster.Broker) bool { return l.ID == b.id }) {
		s.failf(judge.C, "baton %d is missing in the live list for %d", b.id, r.Broker)
	}
}

// opens: what names no leader although there is one only has a log opened; the rest is as ZooKeeper had it.
func (s *sim) opens(r api.Request, id partition.ID, told partition.State) bool {
	if r.Kind != api.LeaderAndISR || told.Leader != isr.NoLeader {
		return false
	}
	s.mark("log-opened")
	return slices.ContainsFunc(told.ISR, func(leader int32) bool {
		told.Leader = leader
		return s.zk.had(id, told)
	})
}

// repeatsRemovedState reports whether a request has the last state of a znode that was removed by hand. Its version is -1 until it is
// written again. Brokers use the version only in a LeaderAndIsr that names a leader.
func (s *sim) repeatsRemovedState(r api.Request, id partition.ID, told partition.State) bool {
	opens := r.Kind == api.LeaderAndISR && told.Leader == isr.NoLeader
	if r.Kind == api.LeaderAndISR && !opens || told.PartitionEpoch != -1 {
		return false
	}
	return slices.ContainsFunc(s.zk.graves[id], func(n *stateNode) bool {
		if n != nil && opens {
			told.Leader = n.state.Leader
		}
		return n != nil && n.state.SameContent(told.LeaderAndISR)
	})
}

// checkRemoval: a log is only deleted where its partition has no replica any more, or where
// its topic's deletion was confirmed. A Baton that has lost the role may not know what has
// come after it; brokers refuse it. A log of a topic that was deleted may go when there is another of that name.
func (s *sim) checkRemoval(b *baton, r api.Request) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: p.Number}
			if s.zk.doomed[t.Name] || s.zk.replicas(id) == nil || int32(b.fence.Epoch) != s.zk.epoch {
				continue
			}
			if l := s.broker(r.Broker).logs[id]; p.State.LeaderEpoch == epoch.LeaderDuringDelete && (l == nil || l.czxid != s.zk.topics[t.Name].czxid) {
				s.mark("leftover-removed")
				continue
			}
			if p.State.LeaderEpoch == epoch.LeaderDuringDelete && s.mayCopyAgain(r.Broker, id) {
				continue
			}
			if a := s.zk.topics[t.Name].parts[p.Number]; slices.Contains(a.TargetReplicas(), r.Broker) || s.was(id).ISR.Has(r.Broker) {
				s.failf(judge.A, "baton %d has %d delete %v, which it is to keep: %v, %v", b.id, r.Broker, id, a, s.was(id))
			}
			s.checkAnswered(r.Broker, id, p.State.LeaderEpoch)
		}
	}
}

// had reports whether a state was there at some time, be it of a topic that is gone.
func (z *zookeeper) had(id partition.ID, st partition.State) bool {
	return slices.ContainsFunc(append([]*stateNode{z.states[id]}, z.graves[id]...), func(n *stateNode) bool {
		if n == nil {
			return false
		}
		was, ok := n.history[int32(st.PartitionEpoch)]
		return ok && was.SameContent(st.LeaderAndISR) && was.ControllerEpoch == st.ControllerEpoch
	})
}

func (z *zookeeper) hadWithLowerEpoch(id partition.ID, st partition.State) bool {
	n := z.states[id]
	if n == nil {
		return false
	}
	was, ok := n.history[int32(st.PartitionEpoch)]
	return ok && was.LeaderEpoch < st.LeaderEpoch
}

// checkLeft: a broker that was told it may go leads nothing that others could lead.
func (s *sim) checkLeft(p *process) {
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		n := s.zk.states[id]
		if n.bad != "" || n.state.Leader != p.b.id || len(s.zk.replicas(id)) < 2 || len(n.state.ISR) < 2 || s.zk.deleting[id.Topic] {
			continue
		}
		s.mark("left-while-leading")
	}
}

func (s *sim) checkBlock(r api.ReplyBody) {
	if a, ok := r.(api.AllocateProducerIDsReply); ok && a.Err == nil && (a.Length != 1000 || a.Start%1000 != 0) {
		s.failf(judge.A, "producer id block %d+%d", a.Start, a.Length)
	}
}

func (s *sim) checkCreated(name string) {
	if t := s.zk.topics[name]; t == nil && !s.zk.buried(name) && s.marks["deleted"] == 0 {
		s.failf(judge.C, "topic %s was said to be created and is not there", name)
	}
}

// checkWell is the end of the liveness phase.
func (s *sim) checkWell() {
	if s.awaitLeaders(); s.ended {
		return
	}
	h := s.zk.holder
	if h == nil || !h.baton {
		s.failf(judge.B, "no Baton holds /controller")
		return
	}
	for _, b := range s.batons {
		holds := h.owner == b.session
		if b.leading != holds || b.mach.Active() != holds {
			s.failf(judge.A, "baton %d: leading %v, machine active %v, holds %v", b.id, b.leading, b.mach.Active(), holds)
		}
		if holds && (!b.idle || len(b.writing) > 0) {
			s.failf(judge.C, "baton %d is not idle", b.id)
		}
	}
	for _, token := range ordered.Keys(s.calls) {
		s.failf(judge.A, "call %d of %d ms was never answered", token, s.calls[token].since)
	}
	s.checkElections()
	s.checkDrained()
	s.checkForgotten()
	s.checkTrusted()
	s.checkRegistrations()
	if len(s.zk.isrs) > 0 {
		s.failf(judge.C, "ISR notifications are left: %v", s.zk.isrs)
	}
	for _, name := range ordered.Keys(s.zk.deleting) {
		s.failf(judge.B, "topic %s was never deleted", name)
	}
	if len(s.zk.dirs) > 0 {
		s.mark("notifications-left")
	}
	s.checkEnds()
	for _, name := range ordered.Keys(s.zk.topics) {
		t := s.zk.topics[name]
		if t.id.IsZero() && s.p.settings.TopicIDs {
			s.failf(judge.C, "topic %s has no id", name)
		}
		for i, l := range t.parts {
			id := partition.ID{Topic: name, Number: int32(i)}
			if class, why := s.checkPartition(id, l.Replicas); why != "" {
				s.failf(class, "%v %v: %s", id, l, why)
			}
			s.checkReport(id)
		}
	}
}

func (s *sim) checkPartition(id partition.ID, replicas []int32) (_ judge.Class, why string) {
	n := s.zk.states[id]
	if n == nil {
		return judge.B, "has no state"
	}
	st := n.state
	if st.Leader == isr.NoLeader {
		if exemption.OperatorDecides.If(s.mayRefuse(id)) {
			s.mark("refused")
			return "", ""
		}
		return judge.B, fmt.Sprintf("nobody leads: %v", st)
	}
	if !s.leads(st.Leader, id, st.LeaderEpoch) {
		return judge.B, fmt.Sprintf("its leader does not lead: %v", st)
	}
	s.checkLog(s.broker(st.Leader), id)
	if len(st.ISR) != len(replicas) {
		return judge.C, fmt.Sprintf("the ISR is not full: %v", st)
	}
	for _, r := range replicas {
		if r >= firstBaton {
			return judge.C, "a replica is on a Baton"
		}
		h := s.broker(r).proc.parts[id]
		switch {
		case h == nil || h.epoch != st.LeaderEpoch:
			return judge.C, fmt.Sprintf("replica %d was not told %v", r, st)
		case h.leader != st.Leader || h.leading != (r == st.Leader) || h.following == (r == st.Leader):
			return judge.C, fmt.Sprintf("replica %d: leader %d leading %v following %v, should be %v", r, h.leader, h.leading, h.following, st)
		}
	}
	for _, b := range s.brokers {
		c, ok := b.proc.cache[id]
		switch {
		case !ok:
			return judge.C, fmt.Sprintf("broker %d does not know it", b.id)
		case !c.State.SameContent(st.LeaderAndISR) || !slices.Equal(c.Assignment.Replicas, replicas):
			return judge.C, fmt.Sprintf("broker %d knows %v of %v, should be %v", b.id, c.State, c.Assignment.Replicas, st)
		case len(c.Offline) > 0:
			return judge.C, fmt.Sprintf("broker %d thinks %v are offline", b.id, c.Offline)
		case b.proc.controller != s.zk.holder.id || len(b.proc.live) != len(s.brokers)+1:
			return judge.C, fmt.Sprintf("broker %d knows controller %d and live %v", b.id, b.proc.controller, b.proc.live)
		}
	}
	return "", ""
}

// leads reports whether a broker takes itself for the leader of a partition in an epoch.
func (s *sim) leads(broker int32, id partition.ID, e epoch.Leader) bool {
	if broker >= firstBaton || s.broker(broker).proc == nil {
		return false
	}
	h := s.broker(broker).proc.parts[id]
	return h != nil && h.leading && h.epoch == e
}
