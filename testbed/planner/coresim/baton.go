package coresim

import (
	"cmp"
	"maps"
	"reflect"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/judge"
)

// baton is one process: a session, a machine, and a model of the shell around it.
type baton struct {
	s         *sim
	id        int32
	active    bool // controller.mode
	up        bool
	session   int64
	mach      *planner.Machine
	life      int // grows with every crash
	gen       int // grows with every change of role
	leading   bool
	loading   bool
	fence     epoch.Fence
	chans     map[int32]*channel
	writing   map[partition.ID]uint64
	restoring map[uint64]bool // the writes that restore a state
	brokers   watcher
	topics    watcher
	bounced   map[bounce]bool
	configs   map[string]bool // topics whose configuration is watched
	idle      bool            // the last step had no effects
	evidence  map[bounce]evidence
	// committed is the last high watermark that was seen of each partition.
	committed map[partition.ID]election.HighWatermark
	sampledAt map[partition.ID]api.Millis // when it was read
	sampledIn map[partition.ID]*topicNode // a topic of the same name has no sample
	handovers handovers
	bodies    map[uint64]api.Request // the first request of the term with each shared body
	// followsJob is the id of the job for which it reads the throttles.
	followsJob string
	notifiedAt api.Millis          // when it gets the last change of a configuration
	defaults   api.DefaultsChanged // as they were delivered last
	sawStalls  bool                // its last report has had a stalled broker
}

// watcher keeps at most one reader under way; news during a read starts another one.
type watcher struct{ busy, again bool }

func (b *baton) boot() {
	b.up, b.mach, b.session = true, planner.New(), b.s.zk.open()
	b.committed, b.sampledAt = map[partition.ID]election.HighWatermark{}, map[partition.ID]api.Millis{}
	b.sampledIn = map[partition.ID]*topicNode{}
	b.drop()
	b.campaign()
	b.tick()
}

func (b *baton) tick() {
	life := b.life
	b.s.after(500, func() {
		if b.up && b.life == life {
			b.step(api.Tick{})
			if b.leading {
				b.sample()
				b.reportFenced()
				b.reportStalls()
				b.reportDoubts()
				b.watchStarts()
			}
			b.campaign()
			b.tick()
		}
	})
}

// crash is kill -9; the session lives on for a while.
func (b *baton) crash() {
	s, session := b.s, b.session
	s.trace("baton %d crashes", b.id)
	b.drop()
	b.up, b.leading, b.loading = false, false, false
	b.life++
	for _, t := range ordered.Keys(s.calls) {
		if c := s.calls[t]; c.baton == b {
			delete(s.calls, t)
			s.after(s.p.net(s), func() { c.answer(nil) })
		}
	}
	s.after(s.p.session, func() { s.zk.expire(session) })
	s.after(s.r.between(100, 4000), func() { b.boot() })
}

// sessionEnds: the ensemble expires the session; the process hears of it later, as a zombie.
func (b *baton) sessionEnds(heardAfter api.Millis) {
	s, life, session := b.s, b.life, b.session
	s.trace("baton %d: session expires, it hears of it in %d ms", b.id, heardAfter)
	s.zk.expire(session)
	s.after(heardAfter, func() {
		if b.life == life && b.session == session {
			b.lose("session expired")
			b.session = s.zk.open()
		}
	})
}

// step runs the machine and carries out its plan.
func (b *baton) step(ev api.Event) {
	s := b.s
	if s.tracing {
		s.trace("baton %d <- %s", b.id, describeEvent(ev))
	}
	if s.bugs.IgnoreLapse {
		b.ignoreLapse()
	}
	before := b.incarnations()
	plan := b.mach.Step(s.now, ev)
	if err := b.mach.Verify(); err != nil {
		s.failf(judge.A, "baton %d, after %s: %v", b.id, api.EventName(ev), err)
	}
	b.noteBounces(ev, before)
	b.recordNotes(plan.Notes)
	s.markAlarms(plan.Notes)
	s.markSuspicions(plan.Notes)
	s.markGaps(plan.Notes)
	b.checkStalledLeft(plan.Decisions)
	b.checkDoubtedLeft(plan.Decisions)
	b.checkGapsAvoided(plan.Decisions)
	image := b.mach.View().Image
	maps.DeleteFunc(b.writing, func(id partition.ID, _ uint64) bool { return image.Partition(id) == nil }) // as the machine does
	writes := slices.DeleteFunc(slices.Clone(plan.Writes), func(w api.Write) bool {
		_, late := w.Body.(api.SaveBrokerHistory) // it follows a minute after the last change
		return late
	})
	b.idle = len(writes)+len(plan.Reads)+len(plan.Requests)+len(plan.Measures)+len(plan.Replies)+len(plan.Channels) == 0
	slices.SortFunc(plan.Replies, func(a, b api.Reply) int { return cmp.Compare(a.Token, b.Token) }) // their order has no meaning
	if s.actions != nil {
		s.actions.plan(s.now, b.id, plan)
		s.reports.report(b.mach, ev, plan)
	}
	if s.tracing {
		s.tracePlan(b, plan)
	}
	for _, r := range plan.Replies {
		s.deliver(b, r)
	}
	if plan.Resign != "" {
		s.failf(judge.A, "baton %d resigns: %s", b.id, plan.Resign)
		b.lose(plan.Resign)
		return
	}
	if !b.mach.Active() {
		return
	}
	for _, c := range plan.Channels {
		b.channel(c)
	}
	for _, w := range plan.Writes {
		b.write(w)
	}
	for _, r := range plan.Reads {
		b.read(r)
	}
	if c, ok := ev.(api.Claimed); ok {
		b.handovers, b.bodies = newHandovers(c), map[uint64]api.Request{}
	}
	b.checkSuccessors(plan.Requests)
	for _, r := range plan.Requests {
		b.checkBody(r)
		b.send(r)
	}
	for _, q := range plan.Measures {
		b.measure(q)
	}
	for _, q := range plan.LogDirs {
		b.askLogDirs(q)
	}
	if plan.ReadStarts {
		b.later(b.readAwaitedStarts)
	}
	if plan.Again {
		b.later(func() { b.step(api.Continue{}) })
	}
	if plan.RereadBrokers {
		b.kickBrokers()
	}
	if plan.Reclaim {
		s.mark("reclaim")
		b.reclaim()
	}
}

// checkBody follows the channels, which send the bytes of the first request with a body for all later ones.
func (b *baton) checkBody(r api.Request) {
	switch first, known := b.bodies[r.Body]; {
	case r.Body == 0:
	case !known:
		b.bodies[r.Body] = r
	case !reflect.DeepEqual(first.Topics, r.Topics) || !reflect.DeepEqual(first.Live, r.Live):
		b.s.failf(judge.A, "request %d shares its body with request %d, which has another content", r.Seq, first.Seq)
	}
}

// incarnations is what the machine knows of registrations.
func (b *baton) incarnations() map[int32]epoch.Broker {
	out := map[int32]epoch.Broker{}
	for _, br := range b.mach.View().Image.Brokers() {
		out[br.ID] = br.Epoch
	}
	return out
}

// noteBounces remembers members that restarted before this machine's eyes: none may be
// in an ISR that it decides from now on, unless alone or with nobody left to lead.
func (b *baton) noteBounces(ev api.Event, before map[int32]epoch.Broker) {
	if _, ok := ev.(api.BrokersChanged); !ok || !b.mach.Active() {
		return
	}
	im := b.mach.View().Image
	for _, br := range im.Brokers() {
		if old, ok := before[br.ID]; !ok || old == br.Epoch {
			continue
		}
		b.s.mark("bounce-seen")
		for _, id := range im.PartitionsOn(br.ID) {
			n := b.s.zk.states[id] // a removal may be on its way to the image
			if p := im.Partition(id); p.Known && p.State.ISR.Has(br.ID) && n != nil && n.state.ISR.Has(br.ID) {
				b.bounced[bounce{id, br.ID}] = true
			}
		}
	}
}

// checkBounced judges a decision against the restarts seen before it.
func (b *baton) checkBounced(st api.SetState) {
	for _, m := range b.s.zk.hosts(st.ID) {
		key := bounce{st.ID, m}
		if b.bounced[key] && st.State.Leader != isr.NoLeader && st.State.ISR.Has(m) && len(st.State.ISR) > 1 && !b.mayStayInSync(st, m) {
			b.s.failf(judge.A, "baton %d decides %v although %d has restarted", b.id, st.State, m)
		}
		delete(b.bounced, key)
	}
}

// mayStayInSync reports whether a replica was measured under its current registration, and had the same records as the new leader. If
// it has only lost its session, it may have been measured before the last records arrived, but it has all acknowledged ones.
func (b *baton) mayStayInSync(st api.SetState, member int32) bool {
	e, measured := b.evidence[bounce{st.ID, member}]
	registered := b.mach.View().Image.Broker(member)
	return measured && registered != nil && e.epoch == registered.Epoch &&
		(slices.Equal(e.recs, b.evidence[bounce{st.ID, st.State.Leader}].recs) || e.hasRun && b.s.hasAllNeeded(member, st.ID))
}

type bounce struct {
	id     partition.ID
	broker int32
}

// ignoreLapse plants a bug: every decision looks as if it had known all registrations.
func (b *baton) ignoreLapse() {
	b.mach.View().Image.Each(func(_ *cluster.Topic, p *cluster.Partition) { forgetSeen(p) })
}

// lose ends the role: nothing is sent any more, and /controller is given back if it is ours.
func (b *baton) lose(reason string) {
	if !b.leading && !b.loading {
		return
	}
	s := b.s
	s.trace("baton %d loses the role: %s", b.id, reason)
	b.drop()
	s.zk.release(b.session, b.fence.Version)
	if b.leading {
		b.leading = false
		b.step(api.RoleLost{Reason: reason})
	}
	b.loading = false
}

// drop closes what belongs to the role.
func (b *baton) drop() {
	b.gen++
	for _, id := range ordered.Keys(b.chans) {
		b.chans[id].closed = true
	}
	b.chans, b.writing = map[int32]*channel{}, map[partition.ID]uint64{}
	b.restoring = map[uint64]bool{}
	b.brokers, b.topics, b.bounced = watcher{}, watcher{}, map[bounce]bool{}
	b.configs, b.evidence = map[string]bool{}, map[bounce]evidence{}
}

// reclaim verifies the fence; if it holds although a broker knows a higher epoch, it
// claims again.
func (b *baton) reclaim() {
	gen := b.gen
	b.s.after(b.s.p.zk(b.s), func() {
		if b.gen == gen {
			b.lose("a broker knows a higher controller epoch")
		}
	})
}

// campaign claims when nobody holds, or when a broker holds and this Baton is active.
func (b *baton) campaign() {
	s, z := b.s, b.s.zk
	if !b.up || b.leading || b.loading {
		return
	}
	h := z.holder
	if h != nil && (h.baton || !b.active) {
		return
	}
	var saw int64
	if h != nil {
		saw = h.czxid
	}
	version, life, gen := z.epochVer, b.life, b.gen
	s.after(s.p.zk(s), func() {
		if b.life != life || b.gen != gen || b.leading || b.loading {
			return
		}
		fence, ok := z.claim(b.id, b.session, true, version, saw)
		if !ok {
			return
		}
		s.checkClaim(b, fence)
		b.gen++
		b.fence, b.loading = fence, true
		b.load()
	})
}

// load reads everything under the claim, not at one moment, and starts the role.
func (b *baton) load() {
	s, z := b.s, b.s.zk
	c := api.Claimed{
		ID: b.id, Fence: b.fence, Settings: s.p.settings,
		Self: cluster.Broker{ID: b.id}, Batons: s.batonIDs(), Deleting: ordered.Keys(z.deleting), Reassigning: z.readLegacy(),
	}
	b.brokers.busy, b.topics.busy = true, true
	b.listBrokers(func(good []cluster.Broker, bad []api.Bad, badIDs []int32) {
		c.Brokers, c.BadBrokers, c.BadIDs = good, bad, badIDs
		b.later(func() {
			for _, name := range ordered.Keys(z.topics) {
				t, states := z.topicRead(name)
				c.Topics, c.States = append(c.Topics, t), append(c.States, states...)
			}
			b.later(func() {
				b.loading, b.leading = false, true
				s.mark("claimed")
				s.claimedAt = s.now
				b.defaults = z.defaults()
				c.Defaults, c.Drained, c.Demoted = b.defaults, z.drained, z.demoted
				for _, id := range ordered.Keys(z.forgotten) {
					c.Forgotten = append(c.Forgotten, z.forgotten[id])
				}
				if z.history != nil {
					h := *z.history
					h.Age = s.now - z.historyAt
					c.History = &h
				}
				c.JobThrottles, b.followsJob = z.jobNeedsController(), ""
				b.renewRegistrations(&c)
				b.loadLosses(&c)
				b.step(c)
				b.reportJob()
				b.reportPreferred()
				b.brokers.busy, b.topics.busy = false, false
				if b.leading && b.brokers.again {
					b.kickBrokers()
				}
				if b.leading && b.topics.again {
					b.kickTopics()
				}
				if b.leading {
					b.kickISR()
				}
			})
		})
	})
}

// later continues in this role after a ZooKeeper round trip.
func (b *baton) later(do func()) {
	gen := b.gen
	b.s.after(b.s.p.zk(b.s), func() {
		if b.gen == gen {
			do()
		}
	})
}

// listBrokers reads the list, then each registration; brokers restart in between.
func (b *baton) listBrokers(then func([]cluster.Broker, []api.Bad, []int32)) {
	ids := ordered.Keys(b.s.zk.brokers)
	var good []cluster.Broker
	var bad []api.Bad
	var badIDs []int32
	var next func(i int)
	next = func(i int) {
		if i == len(ids) {
			for _, br := range good {
				if n := b.s.zk.brokers[br.ID]; n != nil && n.czxid == int64(br.Epoch) && n.listedAt == 0 {
					n.listedAt = b.s.zk.zxid
				}
			}
			then(good, bad, badIDs)
			return
		}
		b.later(func() {
			if n := b.s.zk.brokers[ids[i]]; n != nil && n.bad {
				bad, badIDs = append(bad, api.Bad{Path: "/brokers/ids", Reason: "garbage"}), append(badIDs, ids[i])
			} else if n != nil {
				good = append(good, cluster.Broker{ID: ids[i], Epoch: epoch.Broker(n.czxid), Endpoints: []cluster.Endpoint{{Listener: "A", Port: n.port}}})
			}
			next(i + 1)
		})
	}
	b.later(func() { next(0) })
}

func (b *baton) kickBrokers() {
	if b.brokers.busy {
		b.brokers.again = true
		return
	}
	b.brokers = watcher{busy: true}
	b.listBrokers(func(good []cluster.Broker, bad []api.Bad, ids []int32) {
		b.brokers.busy = false
		if b.s.bugs.HideBounce {
			b.hideBounces(good)
		}
		b.step(api.BrokersChanged{Brokers: good, Bad: bad, BadIDs: ids})
		if b.leading && b.brokers.again {
			b.kickBrokers()
		}
	})
}

// hideBounces plants a bug: the czxid of the first look is reported for ever.
func (b *baton) hideBounces(list []cluster.Broker) {
	for i := range list {
		if old := b.mach.View().Image.Broker(list[i].ID); old != nil {
			list[i].Epoch = old.Epoch
		}
	}
}

func (b *baton) kickTopics() {
	if b.topics.busy {
		b.topics.again = true
		return
	}
	b.topics = watcher{busy: true}
	b.later(func() {
		var ev api.TopicsChanged
		for _, name := range ordered.Keys(b.s.zk.topics) {
			t, states := b.s.zk.topicRead(name)
			ev.Topics, ev.States = append(ev.Topics, t), append(ev.States, states...)
		}
		for _, t := range b.mach.View().Image.Topics() {
			if b.s.zk.topics[t.Name] == nil {
				ev.Gone = append(ev.Gone, t.Name)
			}
		}
		b.later(func() {
			b.topics.busy = false
			b.step(ev)
			if b.leading && b.topics.again {
				b.kickTopics()
			}
		})
	})
}
