package jobs

import (
	"slices"

	"baton/cluster/job"
	"baton/controller/api"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A repair replaces a job in one transaction, and has to name all that the job has begun (job.Inherited). So the job is held before that:
// it starts nothing more, and the reply has its running changes and its throttles. The caller is node/internal/repair.

// holdWait is how long a HoldJob waits for the steps and throttles to be read, and for the starts that are being written.
const holdWait api.Millis = 10_000

// jobHold is the calls that wait for their reply, and how long the job starts nothing.
type jobHold struct {
	env   *Env
	calls []holdCall
	until api.Millis
}

type holdCall struct {
	token    uint64
	deadline api.Millis
}

// Hold begins a HoldJob, with or without a job. AnswerCalls replies. Nothing releases a hold: it expires, or replace ends it for the next
// job.
func (js *Jobs) Hold(token uint64) { js.hold.begin(token) }

func (h *jobHold) begin(token uint64) {
	h.calls = append(h.calls, holdCall{token, h.env.Now + holdWait})
}

// end lets the next job start its steps. The calls still wait for their reply.
func (h *jobHold) end() { h.until = 0 }

// isHeld reports whether a repair is about to replace the job. No step is chosen then, and those that are being prepared are released.
// Running steps go on, and may end.
func (h *jobHold) isHeld() bool { return len(h.calls) > 0 || h.env.Now < h.until }

// AnswerCalls answers each HoldJob as soon as all that the job has begun is known. It is called at the end of each step of the planner, and
// not only in rounds.
func (js *Jobs) AnswerCalls() {
	switch {
	case len(js.hold.calls) == 0:
	case js.job.Job == nil || !js.job.NeedsController():
		js.hold.answer(nil, js.job.watched || !js.expected)
	case js.run == nil: // nothing more will be known about a job whose steps are unreadable
		js.hold.answer(&job.Inherited{}, js.job.unreadable.Reason != "")
	default:
		js.hold.answer(js.run.end.begun())
	}
}

// answer replies to all calls if inherited is complete, and otherwise to those whose time is over. inherited is nil without an open job.
func (h *jobHold) answer(inherited *job.Inherited, complete bool) {
	h.calls = slices.DeleteFunc(h.calls, func(c holdCall) bool {
		switch {
		case complete:
			h.until = h.env.Now + api.HoldJobFor
			h.env.Reply(c.token, api.HoldJobReply{Inherited: inherited})
		case h.env.Now >= c.deadline:
			h.env.Reply(c.token, api.HoldJobReply{Err: kerr.RequestTimedOut,
				Message: "the running steps and the throttles of the job are not known yet, or are too many to take over"})
		default:
			return false
		}
		return true
	})
}

// begun returns the running changes and the entries in throttle lists that a job inherits if it replaces this one. The next job finishes
// the changes, and removes the entries that it does not need, so an incomplete list would leave a throttle behind. complete is false until
// the throttles are read, while a start is being written, and if the job has begun more than job.MaxInherited. Moves between disks are left
// out, because the caller takes them from Steps (job.Job.KeepMoves).
func (je *jobEnd) begun() (_ *job.Inherited, complete bool) {
	if je.throttles.found.reading || len(je.throttles.queue) > 0 { // queued throttles are not in open yet
		return nil, false
	}
	in, entries := &job.Inherited{Listed: map[string][]job.Replica{}}, 0
	list := func(topic string, r job.Replica) {
		if !slices.Contains(in.Listed[topic], r) {
			in.Listed[topic], entries = append(in.Listed[topic], r), entries+1
		}
	}
	for _, t := range je.throttles.open {
		for _, r := range t.Own {
			list(t.Topic, r)
		}
	}
	for _, a := range je.active.changes {
		if a.phase == starting {
			return nil, false
		}
		if p := je.env.Image.Partition(a.ID()); !a.hasStarted() || p == nil || je.reasons.asRunning(a, p).hasOnlySpares() {
			continue // nothing runs, or only the removal of replicas is left, which any controller finishes
		}
		in.Changes = append(in.Changes, job.Step{Topic: a.Topic, Created: a.Created, Partition: a.Partition, Before: a.Before, After: a.After,
			Size: a.size, AcceptWriteStop: a.AcceptWriteStop, Cancelled: a.Cancelled || je.job.State == job.Cancelling})
		for _, c := range a.copies {
			if !je.job.KeepThrottles { // a small copy gets an entry if it grows
				list(a.Topic, a.entry(c))
			}
		}
	}
	return in, len(in.Changes)+entries <= job.MaxInherited
}
