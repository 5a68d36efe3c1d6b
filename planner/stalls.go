package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/brokerstate"
	"baton/internal/ordered"
	"baton/internal/stall"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// BrokersStalled has all brokers for which the proof of a stall holds. It is repeated while there are any.
type BrokersStalled struct{ Brokers []stall.Broker }

// DemotedBroker is a registration that Baton has replaced because it was stalled. Being in sync does not prove that it can lead again.
type DemotedBroker struct {
	ID    int32
	Epoch epoch.Broker
}

// SaveDemoted writes /baton/demoted, or deletes it if no broker is demoted.
type SaveDemoted struct{ Brokers []DemotedBroker }

func (BrokersStalled) event() {}
func (SaveDemoted) write()    {}

// replaceEvery is the least time between the replacements of two stalled brokers.
const replaceEvery Millis = 60_000

// stalls is the brokers that are registered, but replicate nothing. Such a broker leaves the ISRs if an operator drains it meanwhile, or
// with broker.stall.replace.enable. Until then, it keeps its successors.
type stalls struct {
	base
	current   map[int32]*stalled
	provenAt  Millis
	demoted   []DemotedBroker // as in ZooKeeper, so some of the registrations may have ended
	drained   []DrainedBroker
	saving    bool
	replaceAt Millis // no broker is demoted before this time
}

type stalled struct {
	stall.Broker
	// leaves has the partitions whose ISR it has yet to leave, nil if it stays. It leaves each one once: old leaders write their ISRs
	// themselves, and Baton must not fight with them.
	leaves *cluster.Slots
}

func (st *stalls) reset(m *Machine) { *st = stalls{base: base{m}, current: map[int32]*stalled{}} }

// isStillRegistered reports whether a demoted broker has the registration under which it was demoted.
func isStillRegistered(d DemotedBroker, im *cluster.Image) bool {
	b := im.Broker(d.ID)
	return b != nil && b.Epoch == d.Epoch
}

// Mark marks the broker in an image, if it still has this registration.
func (d DemotedBroker) Mark(im *cluster.Image) {
	if isStillRegistered(d, im) {
		im.Mark(d.ID, brokerstate.Demoted, true)
	}
}

// load replaces the demoted brokers with those in ZooKeeper. The last of them may have been demoted just now.
func (st *stalls) load(demoted []DemotedBroker) {
	for _, id := range st.m.image.Marked(brokerstate.Demoted) {
		st.m.image.Mark(id, brokerstate.Demoted, false)
	}
	st.demoted = demoted
	for _, d := range demoted {
		d.Mark(st.m.image)
		st.replaceAt = st.m.now + replaceEvery
	}
}

func (st *stalls) isDemoted(id int32) bool { return st.m.image.BrokerState(id).Is(brokerstate.Demoted) }

func (st *stalls) brokersStalled(e BrokersStalled) {
	st.provenAt = st.m.now
	for _, id := range ordered.Keys(st.current) {
		if !slices.ContainsFunc(e.Brokers, func(b stall.Broker) bool { return b.ID == id }) {
			delete(st.current, id)
			st.m.image.Mark(id, brokerstate.Stalled, false)
			st.m.noteBroker(id, "no longer counts as stalled")
		}
	}
	for _, b := range e.Brokers {
		if now := st.m.image.Broker(b.ID); now == nil || now.Epoch != b.Epoch {
			continue
		}
		if st.current[b.ID] == nil {
			st.current[b.ID] = &stalled{}
			st.m.image.Mark(b.ID, brokerstate.Stalled, true)
			st.m.noteBroker(b.ID, "is stalled: it has replicated no record for its session time-out, while two brokers have waited for it")
		}
		st.current[b.ID].Broker = b
	}
	st.advance()
}

func (st *stalls) registrationEnded(id int32) {
	delete(st.current, id)
	st.m.image.Mark(id, brokerstate.Stalled|brokerstate.Demoted, false)
}

func (st *stalls) tick() {
	if len(st.current) > 0 && st.m.now-st.provenAt >= waits.StallProofMS {
		st.brokersStalled(BrokersStalled{})
	}
}

// advance starts or ends the removal of each stalled broker from its ISRs.
func (st *stalls) advance() {
	for _, id := range ordered.Keys(st.current) {
		s := st.current[id]
		if st.drainedMeanwhile(id) || st.replaceable(s) && st.isDemoted(id) {
			st.remove(s)
			continue
		}
		s.leaves = nil
		if st.replaceable(s) && st.m.now >= st.replaceAt {
			st.demote(s)
		}
	}
}

func (st *stalls) drainsChanged(all []DrainedBroker) { st.drained = all }

// drainedMeanwhile reports whether a broker is stalled, and an operator has drained it since.
func (st *stalls) drainedMeanwhile(id int32) bool {
	s := st.current[id]
	return s != nil && slices.ContainsFunc(st.drained, func(d DrainedBroker) bool { return d.ID == id && s.RemovedByDrain(d.Since) })
}

// replaceable reports whether Baton may replace a stalled broker by itself. The limits of a suspicion apply.
func (st *stalls) replaceable(s *stalled) bool {
	im, set := st.m.image, &st.m.settings
	return set.ReplaceStalled && !s.MayAccept && im.SuspectCount() == 0 && !im.ShuttingDown(s.ID) &&
		len(st.current)*100 <= im.BrokerCount()*set.MaxSuspectsPercent
}

// demote comes before the elections, so that no later controller gives the leaderships back.
func (st *stalls) demote(s *stalled) {
	st.replaceAt = st.m.now + replaceEvery
	st.save(append(slices.Clone(st.demoted), DemotedBroker{s.ID, s.Epoch}), func(failure string) {
		if failure != "" {
			st.m.note(Note{Kind: NoteAlarm, Broker: s.ID, Text: fmt.Sprintf("stalled broker %d is not replaced: %s", s.ID, failure)})
		}
		st.advance()
	})
}

// restore lets demoted brokers lead again. done gets why that has failed, "" if it has not.
func (st *stalls) restore(ids []int32, done func(failure string)) {
	if !slices.ContainsFunc(ids, st.isDemoted) {
		done("")
		return
	}
	st.save(slices.DeleteFunc(slices.Clone(st.demoted), func(d DemotedBroker) bool { return slices.Contains(ids, d.ID) }), done)
}

func (st *stalls) save(demoted []DemotedBroker, done func(failure string)) {
	if st.saving {
		done("another change of /baton/demoted is being written")
		return
	}
	demoted = slices.DeleteFunc(demoted, func(d DemotedBroker) bool { return !isStillRegistered(d, st.m.image) })
	st.saving = true
	st.m.write(SaveDemoted{demoted}, func(r Result) {
		st.saving = false
		if r.Outcome != Applied {
			done("cannot write /baton/demoted: " + r.Reason)
			return
		}
		st.load(demoted)
		done("")
	})
}

// remove has the partitions of a broker decided, and later drops those whose ISR it has left.
func (st *stalls) remove(s *stalled) {
	if s.leaves == nil {
		s.leaves = &cluster.Slots{}
		s.leaves.AddAll(st.m.image.HostedBy(s.ID))
		st.m.noteBroker(s.ID, "is stalled, and leaves the ISRs that have enough other replicas")
		st.m.scheduler.recheckAllOn(s.ID)
	}
	var left cluster.Slots
	for slot := range s.leaves.All() {
		if _, p := st.m.image.At(slot); !p.State.ISR.Has(s.ID) {
			left.Add(slot)
		}
	}
	s.leaves.RemoveAll(&left)
}

// stateApplied notes at once that a broker has left an ISR, because it may catch up and return before the next proof.
func (st *stalls) stateApplied(p *cluster.Partition) {
	for id, s := range st.current {
		if s.leaves != nil && !p.State.ISR.Has(id) {
			s.leaves.Remove(p.Slot())
		}
	}
}

func (st *stalls) forgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, s := range st.current {
		if s.leaves != nil {
			s.leaves.Remove(p.Slot())
		}
	}
}

func (st *stalls) leaves(p *cluster.Partition, broker int32) bool {
	s := st.current[broker]
	return s != nil && s.leaves != nil && s.leaves.Has(p.Slot())
}

// involve reports whether a stalled broker should leave the ISR of a partition.
func (st *stalls) involve(p *cluster.Partition) bool {
	return len(st.current) > 0 && p.State.ISR.Any(func(b int32) bool { return st.leaves(p, b) })
}

// without returns the state of a partition without its stalled brokers. known is false while min.insync.replicas is being read.
func (st *stalls) without(id partition.ID, p *cluster.Partition, in partition.Input) (out outcome, known bool) {
	in.MinISR, known = st.m.topicConfigs.keptMinISR(id.Topic, p)
	if known {
		out.next, out.why = partition.RemoveStalled(in, func(b int32) bool { return st.leaves(p, b) })
	}
	return out, known
}

// keepsISR reports whether a stalled leader asks to shrink an ISR below min.insync.replicas. That would allow no write with acks=all, and
// leave no successor. known is false while the setting is being read. Leaders before version 2 of the request do not bear a refusal.
func (st *stalls) keepsISR(id partition.ID, p *cluster.Partition, r isr.AlterRequest, version int16) (keeps, known bool) {
	if st.current[r.Sender] == nil || version < 2 || len(r.ISR) >= len(p.State.ISR) {
		return false, true
	}
	n, known := st.m.topicConfigs.keptMinISR(id.Topic, p)
	return len(r.ISR) < n, known
}
