package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
)

// legacyNode is /admin/reassign_partitions.
type legacyNode struct {
	version int32
	mzxid   int64
	items   []api.Reassignment
}

func (z *zookeeper) readLegacy() api.LegacyReassignments {
	n := z.legacy
	if n == nil {
		return api.LegacyReassignments{}
	}
	return api.LegacyReassignments{Exists: true, Version: n.version, Zxid: n.mzxid, Items: slices.Clone(n.items)}
}

// shrinkLegacy is a Baton's write of the znode.
func (z *zookeeper) shrinkLegacy(w api.SetLegacyReassignments) (version int32, ok bool) {
	if z.legacy == nil || z.legacy.version != w.Version {
		return 0, false
	}
	if len(w.Left) == 0 {
		z.tick()
		z.legacy = nil
		z.s.mark("legacy-done")
	} else {
		z.legacy = &legacyNode{version: w.Version + 1, mzxid: z.tick(), items: w.Left}
	}
	z.s.watchWork()
	return w.Version + 1, true
}

// somePartition picks one of a topic that exists, for a reassignment that is no job's.
func (s *sim) somePartition() (partition.ID, partition.Assignment) {
	name := pick(&s.r, ordered.Keys(s.zk.topics))
	n := s.r.n(len(s.zk.topics[name].parts))
	id := partition.ID{Topic: name, Number: int32(n)}
	if s.jobs != nil {
		s.jobs.foreign[id] = true
	}
	return id, s.zk.topics[name].parts[n]
}

// someTarget is a list of brokers, now and then with a Baton among them.
func (s *sim) someTarget() []int32 {
	var list []int32
	for _, i := range s.r.shuffled(len(s.brokers))[:1+s.r.n(min(3, len(s.brokers)))] {
		list = append(list, s.brokers[i].id)
	}
	if s.r.chance(5) {
		list = append(list, firstBaton)
	}
	return list
}

// asked remembers what a partition may end as.
func (s *sim) asked(id partition.ID, target []int32) {
	s.ends[id] = append(s.ends[id], target)
}

// askedToCancel allows what Kafka's cancellation leaves: all replicas that are not being added, and so also the spares of a job.
func (s *sim) askedToCancel(id partition.ID, a partition.Assignment) {
	if s.jobs != nil && a.Reassigning() {
		s.asked(id, a.Cancel().Replicas)
	}
}

// reassignCall asks a Baton for reassignments, new ones, others or none.
func (s *sim) reassignCall() {
	b := pick(&s.r, s.batons)
	if !b.up {
		return
	}
	body := api.AlterReassignments{Timeout: s.r.between(0, 5000)}
	seen := map[partition.ID]bool{}
	for range 1 + s.r.n(3) {
		id, a := s.somePartition()
		if seen[id] {
			continue
		}
		seen[id] = true
		it := api.Reassignment{ID: id}
		if s.r.chance(75) {
			it.Replicas = s.someTarget()
			s.asked(id, it.Replicas)
		} else {
			s.askedToCancel(id, a)
		}
		s.jobs.noteRequest(it)
		body.Items = append(body.Items, it)
	}
	s.callBaton(b, body, func(r api.ReplyBody) {
		a, ok := r.(api.AlterReassignmentsReply)
		if !ok || a.Err != nil {
			return
		}
		for i, it := range a.Items {
			switch {
			case it.Err != nil:
				s.mark("reassign-refused")
			case body.Items[i].Replicas == nil:
				s.mark("reassign-cancelled")
			case slices.ContainsFunc(body.Items[i].Replicas, func(b int32) bool { return b >= firstBaton }):
				s.failf(judge.C, "%v: accepted onto a Baton: %v", it.ID, body.Items[i].Replicas)
			default:
				s.mark("reassign-accepted")
			}
		}
	})
}

// reassignLegacy is the old tools' way.
func (s *sim) reassignLegacy() {
	if s.zk.legacy != nil {
		return
	}
	n := &legacyNode{mzxid: s.zk.tick()}
	id, _ := s.somePartition()
	n.items = append(n.items, api.Reassignment{ID: id, Replicas: s.someTarget()})
	s.asked(id, n.items[0].Replicas)
	s.jobs.noteRequest(n.items[0])
	if s.r.chance(20) {
		n.items = append(n.items, api.Reassignment{ID: partition.ID{Topic: "unknown"}, Replicas: []int32{1}})
	}
	s.zk.legacy = n
	s.trace("zk: /admin/reassign_partitions %v", n.items)
	s.watchWork()
}

// rivalReassigns is a broker's controller that starts, cancels or finishes a reassignment
// and is stopped after any of its writes (06.2).
func (s *sim) rivalReassigns(f epoch.Fence) {
	id, a := s.somePartition()
	for range 5 { // rather one that is under way
		if !a.Reassigning() {
			id, a = s.somePartition()
		}
	}
	n := s.zk.states[id]
	if n == nil || n.bad != "" || s.zk.deleting[id.Topic] || slices.ContainsFunc(a.Replicas, func(b int32) bool { return b >= firstBaton }) {
		return
	}
	s.mark("rival-reassigns")
	set := func(next partition.Assignment) {
		t := s.zk.topics[id.Topic]
		t.parts = slices.Clone(t.parts)
		t.parts[id.Number] = next
		t.version++
		t.mzxid = s.zk.tick()
		s.trace("zk: %v assigned by a rival: %v", id, next)
		s.giveUpRecordsWithoutCopy(id) // Kafka's controller also cancels the reassignment of an offline partition
		s.watchTopics()
	}
	put := func(change func(*partition.State)) {
		st := n.state
		st.LeaderEpoch++
		st.ControllerEpoch = f.Epoch
		change(&st)
		s.hidesRestart(id, st.ISR...)
		s.zk.put(id, st)
	}
	if !a.Reassigning() || s.r.chance(30) {
		var alive []int32
		for _, b := range s.someTarget() {
			if s.zk.brokers[b] != nil {
				alive = append(alive, b)
			}
		}
		next := a.Cancel()
		if len(alive) > 0 && s.r.chance(70) {
			next = a.ReassignTo(alive)
			s.asked(id, alive)
		} else {
			s.askedToCancel(id, a)
		}
		if n.state.ISR.Any(func(b int32) bool { return slices.Contains(next.Replicas, b) }) {
			set(next)
		}
		if s.r.chance(50) {
			put(func(*partition.State) {})
		}
		return
	}
	target := a.TargetReplicas()
	if !isr.Set(target).SubsetOf(n.state.ISR) || slices.ContainsFunc(target, func(b int32) bool { return s.zk.brokers[b] == nil }) {
		return
	}
	s.mark("rival-finishes")
	if !slices.Contains(target, n.state.Leader) {
		put(func(st *partition.State) { st.Leader = target[0] })
	}
	for _, b := range a.Removing {
		if s.r.chance(15) {
			return // stopped here
		}
		if n.state.ISR.Has(b) && len(n.state.ISR) > 1 {
			put(func(st *partition.State) { st.ISR = st.ISR.Filter(func(m int32) bool { return m != b }) })
		}
	}
	for _, b := range a.Removing {
		if p := s.broker(b).proc; p != nil && s.r.chance(70) {
			p.maxEpoch = max(p.maxEpoch, f.Epoch) // its StopReplica fences late requests of earlier controllers
			delete(p.parts, id)
			delete(s.broker(b).logs, id)
		}
	}
	if s.r.chance(70) {
		set(partition.Assignment{Replicas: target})
		if slices.ContainsFunc(a.Removing, func(b int32) bool { return s.broker(b).logs[id] != nil }) {
			s.zk.removed[id.Topic] = true // nothing says any more that it has a log there
		}
	}
}

// checkEnd judges a rewrite that ends reassignments: the target is the ISR, and brokers
// that the Baton knows to be alive have no log of it any more.
func (s *sim) checkEnd(b *baton, w api.SetTopic) {
	t := s.zk.topics[w.Name]
	im := b.mach.View().Image
	if t == nil || t.version != w.Version || int32(b.fence.Epoch) != s.zk.epoch {
		return // it will not be applied
	}
	for i, p := range w.Partitions[:min(len(w.Partitions), len(t.parts))] { // others are new
		id, before := partition.ID{Topic: w.Name, Number: p.Number}, t.parts[i]
		if !before.Reassigning() || !slices.Equal(p.Assignment.Replicas, before.TargetReplicas()) || p.Assignment.Reassigning() || len(before.Removing) == 0 {
			continue
		}
		if s.jobs.endsEarly(id) {
			continue // the end of the job is checked instead
		}
		s.mark("reassigned")
		if n := s.zk.states[id]; n != nil && n.bad == "" && !n.state.ISR.SubsetOf(p.Assignment.Replicas) {
			s.failf(judge.A, "%v: ends as %v, the ISR is %v", id, p.Assignment.Replicas, n.state.ISR)
		}
		if s.jobs.endsEarlyInMarkedTopic(id, p.Assignment.Replicas) {
			continue // the removed logs may be deleted later. checkRemoved does not see them, because the znode no longer names them
		}
		for _, r := range before.Removing {
			if r >= firstBaton {
				continue
			}
			proc, known := s.broker(r).proc, im.Broker(r)
			if proc == nil || known == nil || proc.epoch != known.Epoch {
				continue
			}
			if h := proc.parts[id]; s.broker(r).logs[id] != nil && h != nil && !h.offline {
				s.failf(judge.C, "%v: ends as %v while %d has its log", id, p.Assignment.Replicas, r)
			}
		}
	}
}

// checkEnds: nothing is being reassigned any more, and every partition of the first topics
// has replicas that somebody asked for.
func (s *sim) checkEnds() {
	if s.zk.legacy != nil && !slices.ContainsFunc(s.zk.legacy.items, func(r api.Reassignment) bool { return s.mayRefuse(r.ID) }) {
		s.failf(judge.B, "/admin/reassign_partitions is still there: %v", s.zk.legacy.items)
	}
	for _, name := range ordered.Keys(s.zk.topics) {
		for i, a := range s.zk.topics[name].parts {
			id := partition.ID{Topic: name, Number: int32(i)}
			if a.Reassigning() && !s.mayRefuse(id) {
				s.failf(judge.B, "%v is still being reassigned: %v", id, a)
			}
			ends := s.ends[id]
			if len(ends) > 0 && name[0] == 't' && !s.mayRefuse(id) && !slices.ContainsFunc(ends, func(e []int32) bool {
				return isr.Set(e).SubsetOf(a.Replicas) && isr.Set(a.Replicas).SubsetOf(e)
			}) {
				s.failf(judge.C, "%v ends as %v, asked for were %v", id, a.Replicas, ends)
			}
		}
	}
}
