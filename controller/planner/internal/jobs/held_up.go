package jobs

import (
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
)

// This file says which steps do not advance. Automatic repair proposes others in their place, and proposals for a repair avoid their
// receivers. Both get that from the snapshot, and have their own thresholds for how long a step may be held up.

// heldUpSteps remembers which waiting steps are blocked, and which copies must not start again yet.
type heldUpSteps struct {
	env *Env

	blocked map[int]blockedStep
	idle    map[stepCopy]idleCopy
}

// blockedStep is a waiting step that something other than the limits has blocked when it was last tried.
type blockedStep struct {
	receiver int32 // -1 if the cause is not one of them
	since    api.Millis
}

// stepCopy is the copy of one step to one receiver.
type stepCopy struct {
	step   int
	broker int32
}

// idleCopy is a copy that was taken back because it did not grow. It starts again when its broker registers again, or after giveUpAfter.
type idleCopy struct {
	epoch epoch.Broker // 0 if the broker was offline
	until api.Millis
}

// epochOf returns a broker's epoch, or 0 if it is offline, so that its return ends a postponement, too.
func (env *Env) epochOf(broker int32) epoch.Broker {
	if b := env.Image.Broker(broker); b != nil {
		return b.Epoch
	}
	return 0
}

// isHeldUp reports whether the copies of a change have stopped growing. endIfIdle takes back no other change, so postponeIdleCopies keeps a
// repair from choosing the same receiver again.
func (a *activeChange) isHeldUp(now api.Millis) bool { return now-a.grownAt >= heldUpAfter }

// postponeIdleCopies is called for a change that the job has taken back, unless it ends all its steps. If the copy had stopped growing, the
// step does not repeat it at once, and stays held up since then.
func (hs *heldUpSteps) postponeIdleCopies(a *activeChange) {
	for _, c := range a.copies {
		if !c.inSync && a.isHeldUp(hs.env.Now) {
			hs.idle[stepCopy{a.index, c.broker}] = idleCopy{hs.env.epochOf(c.broker), hs.env.Now + giveUpAfter}
			hs.blocked[a.index] = blockedStep{c.broker, a.grownAt}
		}
	}
}

// isPostponed reports whether a step's copy to a receiver was taken back for not growing, and may not start again yet. blockedByReceiver
// then blocks it, so that the step turns to its other receivers. The advice of that blocker names both ways in which this ends.
func (hs *heldUpSteps) isPostponed(i int, receiver int32) bool {
	c, found := hs.idle[stepCopy{i, receiver}]
	return found && hs.env.Now < c.until && c.epoch == hs.env.epochOf(receiver)
}

// noteBlocker keeps the result of trying a step. A round tries only some steps, so an entry stays until the next try, or until the step is
// final. wantMoveRates reads it, too: a broker keeps no rate for a blocked move.
func (hs *heldUpSteps) noteBlocker(i int, s *job.Step, block blocker) {
	if !block.blocks() || block.kind == notYet {
		delete(hs.blocked, i)
		return
	}
	blocked := blockedStep{receiver: -1, since: hs.env.Now}
	if last, found := hs.blocked[i]; found {
		blocked.since = last.since
	}
	if slices.Contains(s.Copiers(), block.broker) {
		blocked.receiver = block.broker
	}
	hs.blocked[i] = blocked
}

// forget is called for a step that has become final.
func (hs *heldUpSteps) forget(i int) { delete(hs.blocked, i) }

// HeldUpSteps returns the steps that do not advance, by their indexes in Stored().Steps. The snapshot uses only those that reassign.
func (js *Jobs) HeldUpSteps() map[int]job.HeldUp {
	if !js.carriesOut() {
		return nil
	}
	out := map[int]job.HeldUp{}
	seconds := func(since api.Millis) int64 { return int64((js.env.Now - since) / 1000) }
	for i, blocked := range js.run.heldUp.blocked {
		if js.run.active.waiting(i) {
			out[i] = job.HeldUp{Receiver: blocked.receiver, Seconds: seconds(blocked.since)}
		}
	}
	for _, a := range js.run.active.changes {
		if !js.run.steps.isApproved(a.index) || !a.isHeldUp(js.env.Now) {
			continue
		}
		heldUp := job.HeldUp{Receiver: -1, Seconds: seconds(a.grownAt)}
		if i := slices.IndexFunc(a.copies, func(c *activeCopy) bool { return !c.inSync }); i >= 0 {
			heldUp.Receiver = a.copies[i].broker
		}
		out[a.index] = heldUp
	}
	return out
}
