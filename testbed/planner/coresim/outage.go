package coresim

import (
	"slices"
	"strings"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
	"baton/partition/unclean"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
)

// Some runs end with an outage of all brokers that lasts longer than the waits of a log comparison. It checks both ends of each wait, also
// when other Batons take over in between: no partition waits longer than package judge allows, and no wait is cut short.

// outage is how all brokers stop and start again. Broker ids are 0 where there is none.
type outage struct {
	clean        bool       // they shut down one after the other, instead of crashing together
	late         int32      // this broker starts after lateBy
	lateBy       api.Millis // after the others
	shortened    bool       // the others have lost a record that the late broker has, and the active Baton has sampled
	emptied      bool       // they have lost their disks instead, and only the states have samples
	slow         []int32    // these brokers need slowBy for their first LeaderAndIsr
	slowBy       api.Millis
	unmeasurable []int32      // these brokers refuse to have their logs read
	failovers    []api.Millis // after the brokers have started
	newBatons    bool         // all Batons crash after the brokers, so only the states have samples
	powerless    bool         // all Batons crash with the brokers, so nothing has samples
	olderDisks   bool         // the shortened logs are longer instead, with uncommitted records of an earlier leader epoch
	brokerElects api.Millis   // so long after the start, a broker is the controller for a moment, and elects as Kafka does
	crashing     int32        // this broker keeps crashing until the late one starts, so only the bound of class B limits the waits
	crashEvery   api.Millis
	short, long  api.Millis // log.comparison.min.wait.ms and log.comparison.wait.ms

	startedAt    api.Millis
	acknowledged map[bounce]api.Millis
	offline      map[partition.ID]partition.State
	cut          bool                   // a log was shortened
	shown        map[partition.ID][]int // the records that Kafka's election has lost below the late broker's own high watermark
	done         map[partition.ID]bool  // it has a leader again, or its wait is not judged
}

const (
	// outageEvery: one of this many runs has an outage.
	outageEvery = 5
	// outageSlack is what requests, writes and the checks of processes may add to a wait.
	outageSlack api.Millis = 4_000
	watchEvery  api.Millis = 250
	// refusal is why the logs of some brokers cannot be measured.
	refusal = "TOPIC_AUTHORIZATION_FAILED"
)

// chooseOutage returns nil for most seeds. Its chance is its own.
func (s *sim) chooseOutage() *outage {
	r := rng{s.seed * 0xa0761d6478bd642f}
	if r.n(outageEvery) > 0 {
		return nil
	}
	o := &outage{clean: r.chance(30), short: pick(&r, []api.Millis{20_000, 60_000}), long: 130_000}
	if r.chance(70) {
		o.late, o.lateBy = pick(&r, s.brokers).id, r.between(5_000, 160_000)
	}
	o.shortened = o.late != 0 && !o.clean && r.chance(40)
	o.newBatons, o.slowBy = !o.shortened && r.chance(50), r.between(10_000, 150_000)
	slow, unmeasurable := some(&r, 100), some(&r, 100)
	for _, b := range s.brokers {
		if !o.shortened && r.chance(slow) {
			o.slow = append(o.slow, b.id)
		}
		if !o.shortened && r.chance(unmeasurable) {
			o.unmeasurable = append(o.unmeasurable, b.id)
		}
	}
	for range r.n(3) {
		o.failovers = append(o.failovers, r.between(10_000, 120_000))
	}
	if o.shortened && r.chance(40) {
		o.emptied, o.newBatons = true, true
	}
	if b := pick(&r, s.brokers).id; o.late != 0 && b != o.late && !o.shortened && o.slow == nil && r.chance(25) {
		o.crashing, o.crashEvery, o.lateBy = b, r.between(8_000, 50_000), 400_000
	}
	o.powerless = !o.clean && !o.emptied && r.chance(30)
	if o.shortened && !o.emptied {
		if o.olderDisks = r.chance(40); r.chance(40) {
			o.brokerElects = r.between(1_000, 4_000)
			o.lateBy = max(o.lateBy, slices.Max(append(o.failovers, o.brokerElects))+15_000) // a Baton is active when that broker returns
		}
	}
	return o
}

// runOutage begins with a healthy cluster, and ends with one.
func (s *sim) runOutage(o *outage) {
	s.trace("outage: %+v", *o)
	s.mark("outage")
	o.acknowledged, o.done = map[bounce]api.Millis{}, map[partition.ID]bool{}
	o.offline, o.shown = map[partition.ID]partition.State{}, map[partition.ID][]int{}
	s.p.settings.MinComparisonWait, s.p.settings.LogComparisonWait = o.short, o.long
	s.watchers(func(b *baton) { b.step(api.SettingsChanged{Settings: s.p.settings}) })
	for _, b := range s.brokers {
		if o.clean {
			b.shutdown(3)
			s.runUntil(s.now + 500)
		}
		b.stop(o.clean)
		b.staysOffline = true
	}
	if o.powerless {
		s.mark("outage-without-samples")
		s.crashBatons()
	}
	s.runUntil(s.now + s.p.session + 1_000)
	if o.newBatons {
		s.crashBatons()
	}
	s.runUntil(s.now + 10_000)
	o.startedAt = s.now
	for _, b := range s.brokers {
		start := func() { b.staysOffline = false; b.boot() }
		if b.id == o.late {
			s.after(o.lateBy, start)
			continue
		}
		if o.emptied {
			s.empty(b)
		}
		s.shorten(b)
		start()
	}
	for _, at := range o.failovers {
		s.after(at, s.crashBatons)
	}
	if o.brokerElects > 0 {
		s.after(o.brokerElects, s.electAsKafka)
	}
	s.keepCrashing()
	for end := s.now + o.lateBy + o.slowBy + 2*s.leaderlessBound(); !s.ended && !s.watchWaits(); {
		if s.runUntil(s.now + watchEvery); s.now > end {
			s.failf(judge.B, "the outage has no end")
		}
	}
	o.unmeasurable = nil
	s.runUntil(max(s.now, o.startedAt+max(o.lateBy, o.slowBy, slices.Max(append(o.failovers, 0)))) + 30_000)
	for _, id := range ordered.KeysFunc(o.shown, partition.Compare) {
		for _, record := range o.shown[id] {
			s.fateOf(id).evidence[record] = lossEvidence{isProven: true}
		}
		s.checkReport(id)
	}
}

// markAlarms counts the alarms at the end of a wait. That about logs which cannot be measured needs the brokers' reason.
func (s *sim) markAlarms(notes []api.Note) {
	for _, n := range notes {
		switch {
		case n.Kind != api.NoteAlarm:
		case n.GaveUp == api.GaveUpMeasuring && strings.Contains(n.Text, refusal):
			s.mark("alarm-unmeasured")
		case n.GaveUp == api.GaveUpWaiting:
			s.mark("alarm-stopped-waiting")
		}
	}
}

// passOver returns the row that lets an election go on without offline replicas now, nil if it has to wait. Before an outage, no wait ends.
func (s *sim) passOver(id partition.ID) *exemption.Row {
	o := s.outage
	if o == nil || o.startedAt == 0 {
		o = &outage{}
	}
	truth := judge.Outage{Unclean: s.waitsForNobody(id), MayHaveMore: true, ClusterHasLoss: o.cut, LossIsVisible: true}
	return o.limits().PassOver(truth, durationOf(s.now-o.startedAt))
}

func (o *outage) limits() judge.Limits {
	return judge.Limits{Short: durationOf(o.short), Long: durationOf(o.long)}
}

// deniesReads reports whether a broker refuses to have its logs measured.
func (b *broker) deniesReads() bool {
	o := b.s.outage
	return o != nil && o.startedAt > 0 && slices.Contains(o.unmeasurable, b.id)
}

// waitsForNobody reports whether a partition's settings accept a loss.
func (s *sim) waitsForNobody(id partition.ID) bool {
	return s.mayBeUnclean(id) || s.recovers(id.Topic) != unclean.None
}

// startsIn returns how long a broker needs before it processes a request.
func (s *sim) startsIn(r api.Request) api.Millis {
	if o := s.outage; o != nil && o.startedAt > 0 && r.Kind == api.LeaderAndISR && slices.Contains(o.slow, r.Broker) {
		return max(0, o.startedAt+o.slowBy-s.now)
	}
	return 0
}

// watchWaits judges the waits of all partitions, and reports whether each has a leader.
func (s *sim) watchWaits() (over bool) {
	o, over := s.outage, true
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		st, offline := s.zk.states[id].state, o.offline[id]
		if st.Leader == isr.NoLeader && (offline.ISR == nil || !o.cut) { // its ISR before damaged replicas are removed
			o.offline[id], offline = st, st
		}
		for _, b := range s.zk.replicas(id) {
			if _, seen := o.acknowledged[bounce{id, b}]; !seen && s.broker(b).proc != nil && s.broker(b).proc.parts[id] != nil {
				o.acknowledged[bounce{id, b}] = s.now
			}
		}
		earliest, latest, begun := s.waitOf(id, offline)
		begun = begun && o.crashing == 0
		switch {
		case o.done[id]:
		case st.Leader != isr.NoLeader:
			if o.done[id] = true; begun && s.now < earliest-2*watchEvery {
				s.failf(judge.C, "%v has a leader %d ms before the end of its wait: %v", id, earliest-s.now, st)
			}
		case exemption.OperatorDecides.If(s.operatorDecides(id)):
			o.done[id] = true
		case begun && s.zk.holder != nil && s.now > max(latest, s.claimedAt)+outageSlack && !slices.ContainsFunc(s.batons, s.hasFailed):
			s.failf(judge.C, "%v has no leader after the end of its wait: %v", id, st)
			over = false
		default:
			over = false
		}
	}
	return over
}

// hasOnlyEmptyDisks reports whether a stored high watermark proves that all online replicas have lost their disks. The late broker would
// delete its whole log.
func (s *sim) hasOnlyEmptyDisks(id partition.ID, st partition.State) bool {
	o := s.outage
	return o != nil && o.startedAt > 0 && o.emptied && st.Committed != nil && st.Committed.End > 0 &&
		slices.Contains(s.zk.replicas(id), o.late) && s.broker(o.late).proc == nil && s.now >= o.startedAt+o.long
}

// hasFailed reports whether a Baton has /controller, but is not the active controller.
func (s *sim) hasFailed(b *baton) bool { return s.zk.holder.id == b.id && !b.leading }

// waitOf returns between which times a partition has to get its leader. begun is false until an in-sync replica is acknowledged.
func (s *sim) waitOf(id partition.ID, st partition.State) (earliest, latest api.Millis, begun bool) {
	o := s.outage
	first, known, lastBlind := s.now, s.now, api.Millis(0)
	absent, starting, blind, measured := false, false, false, false
	for _, b := range s.zk.replicas(id) {
		at, acknowledged := o.acknowledged[bounce{id, b}]
		switch {
		case !acknowledged:
			absent, starting = true, starting || s.broker(b).proc != nil
			continue
		case slices.Contains(o.unmeasurable, b):
			blind, lastBlind = true, max(lastBlind, at)
		case st.ISR.Has(b):
			measured, known = true, min(known, at)
		}
		if latest = max(latest, at); st.ISR.Has(b) {
			first, begun = min(first, at), true
		}
	}
	if blind {
		latest = max(latest, max(lastBlind, first)+waits.UnmeasuredLogMS)
	}
	acknowledged := first
	if measured { // the wait for offline replicas counts from the first known log, if there is one
		first = known
	}
	wasEmpty := o.emptied && st.Committed != nil && st.Committed.End == 0
	truth := judge.Outage{Offline: absent || blind && measured, Starting: starting, Blank: len(s.acked[id]) == 0 && s.hasBlankBroker(id),
		ClusterHasLoss: s.lossSeen(), LossIsVisible: o.cut && !wasEmpty, Unclean: s.waitsForNobody(id)}
	truth.MayHaveMoved = o.emptied && len(st.ISR) > 1 && !st.ISR.Has(o.late)
	truth.MayHaveMore, truth.Unsampled = truth.Offline, measured && st.Committed == nil
	if longest, row := o.limits().Longest(truth); row != nil {
		latest = max(latest, first+millisOf(longest))
	}
	if starting && o.late != 0 && s.broker(o.late).proc != nil {
		latest = max(latest, o.startedAt+o.lateBy+waits.UnmeasuredLogMS)
	}
	switch truth.Unsampled = truth.Unsampled && o.powerless; { // otherwise a Baton may have a sample that the state lacks
	case o.clean || truth.Unclean || len(s.zk.replicas(id)) < 2: // a sample may show that an offline replica has nothing more
	case absent:
		earliest = first + millisOf(o.limits().Shortest(truth))
	case blind && !measured:
		earliest = first + waits.UnmeasuredLogMS
	}
	// The first known log begins the long wait anew only while the first in-sync replica could still be expected to answer.
	return min(earliest, acknowledged+waits.UnmeasuredLogMS+o.long), latest, begun
}

// hasBlankBroker reports whether a replica is on a broker without a record in the logs that are compared.
func (s *sim) hasBlankBroker(id partition.ID) bool {
	return slices.ContainsFunc(s.zk.replicas(id), func(b int32) bool {
		for other, l := range s.broker(b).logs {
			if replicas := s.zk.replicas(other); len(l.recs) > 0 && len(replicas) > 1 && slices.Contains(replicas, b) {
				return false
			}
		}
		return true
	})
}

// lossSeen reports whether a Baton has recorded a loss of records, and there has been one.
func (s *sim) lossSeen() bool {
	return s.outage.cut || s.zk.history != nil && s.zk.history.LossFor > 0 && len(s.lost)+len(s.excuses.used)+len(s.excuses.unclean) > 0
}
