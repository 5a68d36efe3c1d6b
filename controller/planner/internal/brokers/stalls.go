package brokers

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/cluster/stall"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// replaceEvery is the least time between the replacements of two stalled brokers.
const replaceEvery api.Millis = 60_000

// Stalls is the brokers that are registered, but replicate nothing. Such a broker leaves the ISRs if an operator drains it meanwhile, or
// with broker.stall.replace.enable. Until then, it keeps its successors.
type Stalls struct {
	base
	current   map[int32]*stalled
	provenAt  api.Millis
	demoted   []api.DemotedBroker // as in ZooKeeper, so some of the registrations may have ended
	drained   []api.DrainedBroker
	saving    bool
	replaceAt api.Millis // no broker is demoted before this time
}

type stalled struct {
	stall.Broker
	// leaves has the partitions whose ISR it has yet to leave, nil if it stays. It leaves each one once: old leaders write their ISRs
	// themselves, and Baton must not fight with them. That includes an ISR that its copy joins later, because a broker whose request
	// handlers hang still fetches until the next leader epoch.
	leaves *cluster.Slots
}

func (st *Stalls) Reset(env *Env) { *st = Stalls{base: base{env: env}, current: map[int32]*stalled{}} }

// Load replaces the demoted brokers with those in ZooKeeper. The last of them may have been demoted just now.
func (st *Stalls) Load(demoted []api.DemotedBroker) {
	for _, id := range st.env.Image.Marked(brokerstate.Demoted) {
		st.env.Image.Mark(id, brokerstate.Demoted, false)
	}
	st.demoted = demoted
	for _, d := range demoted {
		d.Mark(st.env.Image)
		st.replaceAt = st.env.Now + replaceEvery
	}
}

func (st *Stalls) isDemoted(id int32) bool {
	return st.env.Image.BrokerState(id).Is(brokerstate.Demoted)
}

// BrokersStalled replaces the list of stalled brokers with a new proof. An entry about an earlier registration stalls no broker.
func (st *Stalls) BrokersStalled(e api.BrokersStalled) {
	st.provenAt = st.env.Now
	for _, id := range ordered.Keys(st.current) {
		if !slices.ContainsFunc(e.Brokers, func(b stall.Broker) bool { return b.ID == id }) {
			delete(st.current, id)
			st.env.Image.Mark(id, brokerstate.Stalled, false)
			st.env.NoteBroker(id, "no longer counts as stalled")
			if len(st.current) > 0 { // it can replace another stalled broker now
				st.env.Scheduler.RecheckAllOn(id)
			}
		}
	}
	for _, b := range e.Brokers {
		if now := st.env.Image.Broker(b.ID); now == nil || now.Epoch != b.Epoch {
			continue
		}
		if st.current[b.ID] == nil {
			st.current[b.ID] = &stalled{}
			st.env.Image.Mark(b.ID, brokerstate.Stalled, true)
			st.env.NoteBroker(b.ID, "is stalled: it has replicated no record for its session time-out, while two brokers have waited for it")
		}
		st.current[b.ID].Broker = b
	}
	st.Advance()
}

func (st *Stalls) RegistrationEnded(id int32) {
	delete(st.current, id)
	st.env.Image.Mark(id, brokerstate.Stalled|brokerstate.Demoted, false)
}

// Tick ends all stalls whose proof has not been renewed in time, because Baton must not act on an old one.
func (st *Stalls) Tick() {
	if len(st.current) > 0 && st.env.Now-st.provenAt >= waits.StallProofMS {
		st.BrokersStalled(api.BrokersStalled{})
	}
}

// Advance starts or ends the removal of each stalled broker from its ISRs. A broker leaves them only if an operator has drained it, or
// ZooKeeper has its demotion. Otherwise it is first demoted, at most one in each replaceEvery.
func (st *Stalls) Advance() {
	for _, id := range ordered.Keys(st.current) {
		s := st.current[id]
		if st.DrainedMeanwhile(id) || st.replaceable(s) && st.isDemoted(id) {
			st.remove(s)
			continue
		}
		s.leaves = nil
		if st.replaceable(s) && st.env.Now >= st.replaceAt {
			st.demote(s)
		}
	}
}

func (st *Stalls) DrainsChanged(all []api.DrainedBroker) { st.drained = all }

// DrainedMeanwhile reports whether a broker is stalled, and an operator has drained it since.
func (st *Stalls) DrainedMeanwhile(id int32) bool {
	s := st.current[id]
	return s != nil && slices.ContainsFunc(st.drained, func(d api.DrainedBroker) bool { return d.ID == id && s.RemovedByDrain(d.Since) })
}

// replaceable reports whether Baton may replace a stalled broker by itself. The limits of a suspicion apply.
func (st *Stalls) replaceable(s *stalled) bool {
	im, set := st.env.Image, &st.env.Settings
	return set.ReplaceStalled && !s.MayAccept && im.SuspectCount() == 0 && !im.ShuttingDown(s.ID) &&
		len(st.current)*100 <= im.BrokerCount()*set.MaxSuspectsPercent
}

// demote writes to ZooKeeper that a stalled broker may not lead. It leaves its ISRs only after that write, so that no later controller
// gives the leaderships back.
func (st *Stalls) demote(s *stalled) {
	st.replaceAt = st.env.Now + replaceEvery
	st.save(append(slices.Clone(st.demoted), api.DemotedBroker{ID: s.ID, Epoch: s.Epoch}), func(failure string) {
		if failure != "" {
			st.env.Note(api.Note{Kind: api.NoteAlarm, Broker: s.ID, Text: fmt.Sprintf("stalled broker %d is not replaced: %s", s.ID, failure)})
		}
		st.Advance()
	})
}

// EndDemotion lets demoted brokers lead again, once ZooKeeper has the change. done gets the reason of a failure, or "". It is called at
// once if none of the brokers is demoted.
func (st *Stalls) EndDemotion(ids []int32, done func(failure string)) {
	if !slices.ContainsFunc(ids, st.isDemoted) {
		done("")
		return
	}
	st.save(slices.DeleteFunc(slices.Clone(st.demoted), func(d api.DemotedBroker) bool { return slices.Contains(ids, d.ID) }), done)
}

// save writes the list of demoted brokers, without ended registrations, and changes the image only after ZooKeeper has it. It refuses a
// second write meanwhile, which would undo the first.
func (st *Stalls) save(demoted []api.DemotedBroker, done func(failure string)) {
	if st.saving {
		done("another change of /baton/demoted is being written")
		return
	}
	demoted = slices.DeleteFunc(demoted, func(d api.DemotedBroker) bool { return !api.IsStillRegistered(d, st.env.Image) })
	st.saving = true
	st.env.Write(api.SaveDemoted{Brokers: demoted}, func(r api.Result) {
		st.saving = false
		if r.Outcome != api.Applied {
			done("cannot write /baton/demoted: " + r.Reason)
			return
		}
		st.Load(demoted)
		done("")
	})
}

// remove has the partitions of a broker decided, and later drops those whose ISR it has left.
func (st *Stalls) remove(s *stalled) {
	if s.leaves == nil {
		s.leaves = &cluster.Slots{}
		s.leaves.AddAll(st.env.Image.HostedBy(s.ID))
		st.env.NoteBroker(s.ID, "is stalled, and leaves the ISRs that have enough other replicas")
		st.env.Scheduler.RecheckAllOn(s.ID)
	}
	var left cluster.Slots
	for slot := range s.leaves.All() {
		if _, p := st.env.Image.At(slot); !p.State.ISR.Has(s.ID) && !slices.Contains(p.Assignment.Adding, s.ID) {
			left.Add(slot)
		}
	}
	s.leaves.RemoveAll(&left)
}

// StateApplied notes at once that a broker has left an ISR, because it may catch up and return before the next proof.
func (st *Stalls) StateApplied(p *cluster.Partition, was isr.Set) {
	for id, s := range st.current {
		if s.leaves != nil && was.Has(id) && !p.State.ISR.Has(id) {
			s.leaves.Remove(p.Slot())
		}
	}
}

func (st *Stalls) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, s := range st.current {
		if s.leaves != nil {
			s.leaves.Remove(p.Slot())
		}
	}
}

func (st *Stalls) leaves(p *cluster.Partition, broker int32) bool {
	s := st.current[broker]
	return s != nil && s.leaves != nil && s.leaves.Has(p.Slot())
}

// Involve reports whether a stalled broker should leave the ISR of a partition.
func (st *Stalls) Involve(p *cluster.Partition) bool {
	return len(st.current) > 0 && p.State.ISR.Any(func(b int32) bool { return st.leaves(p, b) })
}

// Without returns the state of a partition without its stalled brokers. hasMinISR is false while min.insync.replicas is being read.
func (st *Stalls) Without(id partition.ID, p *cluster.Partition, in partition.Input) (out kernel.NextState, hasMinISR bool) {
	in.MinISR, hasMinISR = st.env.TopicConfigs.KeptMinISR(id.Topic, p)
	if hasMinISR {
		out.Next, out.Why = partition.RemoveStalled(in, func(b int32) bool { return st.leaves(p, b) })
	}
	return out, hasMinISR
}

// KeepsISR reports whether a stalled leader asks to shrink an ISR below min.insync.replicas. That would allow no write with acks=all, and
// leave no successor. hasMinISR is false while the setting is being read. Leaders before version 2 of the request do not bear a refusal.
func (st *Stalls) KeepsISR(id partition.ID, p *cluster.Partition, r isr.AlterRequest, version int16) (keeps, hasMinISR bool) {
	if st.current[r.Sender] == nil || version < 2 || len(r.ISR) >= len(p.State.ISR) {
		return false, true
	}
	n, hasMinISR := st.env.TopicConfigs.KeptMinISR(id.Topic, p)
	return len(r.ISR) < n, hasMinISR
}
