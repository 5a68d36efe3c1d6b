package elections

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/departed"
	"baton/internal/ordered"
	"baton/internal/rate"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	// recheckDrained is how long after a check that has found nothing to move the next one follows. It finds replicas that are in sync again.
	recheckDrained api.Millis = 2_000
	// releasedFor is how long a partition that may move waits for its decision. Afterwards it is checked again.
	releasedFor api.Millis = 10_000
)

// Drains is the drained brokers, and the partitions that may leave them now. ZooKeeper has the list, so that the next controller continues.
type Drains struct {
	base
	work     *kernel.WorkTable[drainWork]
	released kernel.WorkIndex // partitions with a drainUntil
	brokers  map[int32]*drain
	lastTick api.Millis // the pace of a broker that was just drained counts from here
	token    uint64     // the call whose change is being written, 0 if there is none
}

// drainWork is a partition's turn: until drainUntil, its next decision moves the leadership away from a drained broker.
type drainWork struct{ drainUntil api.Millis }

func (w drainWork) Empty() bool { return w.drainUntil == 0 }

type drain struct {
	api.DrainedBroker
	pace    rate.Limiter[api.Millis] // limits the leaderships that move
	checkAt api.Millis               // when its partitions are checked again
	done    bool                     // the last check has found nothing to move
}

func (dr *Drains) Reset(env *Env) {
	*dr = Drains{base: base{env: env}, work: kernel.NewWorkTable[drainWork](&env.Work), brokers: map[int32]*drain{}, lastTick: env.Now}
}

// Load replaces the drained brokers with those in ZooKeeper. A claim and each acknowledged write of /baton/drained call it, so that the
// image never has a drain that the next Baton would not know. The turns that partitions had are withdrawn, because their broker may no
// longer be drained.
func (dr *Drains) Load(brokers []api.DrainedBroker) {
	before := dr.brokers
	for id := range before {
		dr.env.Image.SetDrained(id, false)
	}
	dr.brokers = map[int32]*drain{}
	for _, b := range brokers {
		dr.env.Image.SetDrained(b.ID, true)
		dr.brokers[b.ID] = &drain{DrainedBroker: b, pace: rate.New(dr.lastTick, 0)}
	}
	dr.withdraw(kernel.Never)
	dr.env.Stalls.DrainsChanged(brokers)
}

// withdraw ends the turn of the partitions whose turn would end by a time.
func (dr *Drains) withdraw(by api.Millis) {
	for _, w := range dr.work.Each(&dr.released, func(w *drainWork) bool { return w.drainUntil != 0 }) {
		if w.drainUntil <= by {
			w.drainUntil = 0
		}
	}
}

// InitialOrder returns the replicas of a new partition, those on drained brokers last. The first one that is online becomes the leader.
func (dr *Drains) InitialOrder(replicas []int32) []int32 {
	if drained := dr.env.Image.ElectedLast(); drained != nil {
		return partition.DrainedLast(replicas, drained)
	}
	return replicas
}

// Change drains and undrains brokers, and answers the call. Nothing changes before ZooKeeper has the new list. Only one change is written
// at a time, because each writes the whole list. An undrain also ends a demotion, and only then starts the auto leader rebalance, which
// would skip a demoted broker.
func (dr *Drains) Change(token uint64, c api.ChangeDrained) {
	if dr.token != 0 {
		dr.env.Reply(token,
			api.ChangeDrainedReply{Err: kerr.OperationNotAttempted, Message: "another change of the drained brokers is being written; try again"})
		return
	}
	list, refused := dr.listAfter(c)
	if refused != nil {
		dr.env.Reply(token, api.ChangeDrainedReply{Err: refused.Code, Message: refused.Text})
		return
	}
	dr.token = token
	dr.env.Write(api.SaveDrained{Brokers: list}, func(r api.Result) {
		dr.token = 0
		if r.Outcome != api.Applied {
			dr.env.Reply(token, api.ChangeDrainedReply{Err: kerr.UnknownServerError, Message: "cannot write /baton/drained: " + r.Reason})
			return
		}
		dr.noteChange(c)
		dr.Load(list)
		dr.env.Stalls.Advance()
		dr.env.Stalls.EndDemotion(c.Undrain, func(failure string) {
			if failure != "" {
				dr.env.Reply(token, api.ChangeDrainedReply{Err: kerr.UnknownServerError, Message: failure})
				return
			}
			if len(c.Undrain) > 0 {
				dr.env.LeaderElections.RebalanceAt(dr.env.Now) // the preferred leaders return
			}
			dr.env.Reply(token, api.ChangeDrainedReply{})
		})
	})
}

// listAfter returns the drained brokers after a change, sorted by id, or why the change is refused.
func (dr *Drains) listAfter(c api.ChangeDrained) ([]api.DrainedBroker, *kernel.Rejection) {
	next := map[int32]api.DrainedBroker{}
	for id, d := range dr.brokers {
		next[id] = d.DrainedBroker
	}
	for _, b := range c.Drain {
		if dr.env.Image.Broker(b.ID) == nil && (dr.env.Image.IsBaton(b.ID) || dr.env.Image.HostedBy(b.ID).Len() == 0) {
			return nil, kernel.Refuse(kerr.BrokerNotAvailable, "unknown broker %d: not registered, and without replicas", b.ID)
		}
		next[b.ID] = b
	}
	for _, id := range c.Undrain {
		delete(next, id)
	}
	// Operators rarely end the drain of a broker that they have removed.
	removed := slices.DeleteFunc(ordered.Keys(next), func(id int32) bool {
		return dr.env.Image.Broker(id) != nil || dr.env.Image.HostedBy(id).Len() > 0
	})
	for _, id := range departed.Excess(removed, func(id int32) int64 { return next[id].Since }) {
		delete(next, id)
	}
	list := make([]api.DrainedBroker, 0, len(next))
	for _, id := range ordered.Keys(next) {
		list = append(list, next[id])
	}
	return list, nil
}

// noteChange reports a change. It has to precede Load, because it asks which brokers were drained before.
func (dr *Drains) noteChange(c api.ChangeDrained) {
	for _, b := range c.Drain {
		dr.env.NoteBroker(b.ID, fmt.Sprintf("is drained: up to %d leaders a second move to other in-sync replicas", b.PerSecond))
	}
	for _, id := range c.Undrain {
		if dr.brokers[id] != nil {
			dr.env.NoteBroker(id, "is no longer drained, and can lead partitions again")
		}
	}
}

// Tick releases the partitions that may leave the drained brokers now.
func (dr *Drains) Tick() {
	dr.lastTick = dr.env.Now
	if len(dr.brokers) == 0 {
		return
	}
	dr.withdraw(dr.env.Now)
	for _, id := range ordered.Keys(dr.brokers) {
		dr.releaseFrom(dr.brokers[id])
	}
}

// releaseFrom gives partitions that a drained broker leads their turn to move, as many as its pace allows. Their next decision moves the
// leader (MoveLeader). When none is left, it reports that once, and looks again after recheckDrained.
func (dr *Drains) releaseFrom(d *drain) {
	if !d.pace.Allows(dr.env.Now, d.PerSecond) || dr.env.Now < d.checkAt || dr.env.Image.Broker(d.ID) == nil {
		return
	}
	found := false
	for slot := range dr.env.Image.HostedBy(d.ID).All() {
		t, p := dr.env.Image.At(slot)
		if !dr.movable(t, p, d.ID) {
			continue
		}
		found = true
		id := dr.env.Image.ID(slot)
		if dr.work.Of(id).drainUntil != 0 || dr.env.Scheduler.Busy(id, p) {
			continue
		}
		dr.work.Add(id).drainUntil = dr.env.Now + releasedFor
		dr.released.Add(id)
		dr.env.Scheduler.Recheck(id)
		d.pace.Take()
		if !d.pace.Allows(dr.env.Now, d.PerSecond) {
			break
		}
	}
	if !found {
		d.checkAt = dr.env.Now + recheckDrained
		if !d.done {
			// This is no reason for the decisions of the step, which are about other drained brokers.
			text := fmt.Sprintf("broker %d leads no partition any more that another in-sync replica can lead", d.ID)
			dr.env.Note(api.Note{Kind: api.NoteBroker, Broker: d.ID, Text: text})
		}
	}
	d.done = !found
}

// movable reports whether a broker leads a partition that another in-sync replica can lead. A successor has to be alive, have its oldest
// records, and be allowed to get leaders, because a drain is a choice, and must not harm the partition.
func (dr *Drains) movable(t *cluster.Topic, p *cluster.Partition, broker int32) bool {
	if !p.Known || p.State.Leader != broker || t.Held != "" || p.StateError() != "" || dr.env.TopicDeletions.Queued(t) {
		return false
	}
	return slices.ContainsFunc(p.VisibleAssignment().Replicas, func(id int32) bool {
		return id != broker && p.State.ISR.Has(id) && !p.Gaps().Has(id) && dr.env.Image.ReplicaStatus(p, id) == partition.Alive &&
			dr.env.Image.BrokerState(id).May(brokerstate.GetLeaders)
	})
}

// IsReleased reports whether it is a partition's turn to leave its drained broker.
func (dr *Drains) IsReleased(id partition.ID) bool { return dr.work.Of(id).drainUntil != 0 }

// MoveLeader moves the leadership of a released partition away from its drained broker. The partition keeps its turn while it waits for its
// successor or its portion.
func (dr *Drains) MoveLeader(id partition.ID, in partition.Input) (isr.LeaderAndISR, partition.Strategy) {
	if !dr.IsReleased(id) {
		return in.Current, partition.Keep
	}
	next, ok := partition.Drain(in)
	if p := dr.env.Image.Partition(id); ok && (!dr.env.Successors.MayLead(p, next.Leader) || dr.env.Pace.Delays(p, partition.Drained)) {
		dr.work.Of(id).drainUntil = dr.env.Now + waits.LogStartMS + releasedFor // it keeps its turn
		return in.Current, partition.Keep
	}
	dr.work.Of(id).drainUntil = 0 // if the write fails, the next check releases it again
	if ok {
		return next, partition.Drained
	}
	return in.Current, partition.Keep
}

// Asker describes who has drained a broker, for the journal.
func (dr *Drains) Asker(broker int32) *api.Asked {
	if d := dr.brokers[broker]; d != nil {
		return &api.Asked{Cause: "requested with baton drain", Who: d.Who, Why: d.Why}
	}
	return nil
}

// StallAsker describes why a stalled broker leaves an ISR or is replaced as its leader, for the journal.
func (dr *Drains) StallAsker(from, to isr.LeaderAndISR) *api.Asked {
	for _, id := range from.ISR {
		if (!to.ISR.Has(id) || id == from.Leader && id != to.Leader) && dr.env.Stalls.DrainedMeanwhile(id) {
			return dr.Asker(id)
		}
	}
	return &api.Asked{Cause: "broker.stall.replace.enable"}
}

// maxStaying limits DrainStatus.Staying.
const maxStaying = 5

// Status returns the drained brokers, sorted by id, with the partitions that each still leads. It asks movable, like the drain itself, so
// that Movable reaches 0 when the drain has nothing left to move.
func (dr *Drains) Status() (out []api.DrainStatus) {
	for _, id := range ordered.Keys(dr.brokers) {
		s := api.DrainStatus{DrainedBroker: dr.brokers[id].DrainedBroker}
		for slot := range dr.env.Image.HostedBy(id).All() {
			t, p := dr.env.Image.At(slot)
			if !p.Known || p.State.Leader != id || dr.env.TopicDeletions.Queued(t) {
				continue
			}
			s.Leads++
			if dr.movable(t, p, id) {
				s.Movable++
			} else if len(s.Staying) < maxStaying {
				s.Staying = append(s.Staying, dr.env.Image.ID(slot))
			}
		}
		out = append(out, s)
	}
	return out
}

func (dr *Drains) Verify(v *kernel.Violations) {
	for b := range dr.brokers {
		v.Require(dr.env.Image.Drained(b), "a drained broker is not drained in the image")
	}
}
