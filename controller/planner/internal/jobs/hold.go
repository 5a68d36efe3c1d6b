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
	calls []holdCall
	until api.Millis
}

type holdCall struct {
	token    uint64
	deadline api.Millis
}

// Hold begins a HoldJob, with or without a job. AnswerCalls replies. Nothing releases a hold: it expires, or replace ends it for the next
// job.
func (js *Jobs) Hold(token uint64) {
	js.hold.calls = append(js.hold.calls, holdCall{token, js.env.Now + holdWait})
}

// isHeld reports whether a repair is about to replace the job. No step is chosen then, and those that are being prepared are released.
// Running steps go on, and may end.
func (js *Jobs) isHeld() bool { return len(js.hold.calls) > 0 || js.env.Now < js.hold.until }

// AnswerCalls answers each HoldJob as soon as all that the job has begun is known. It is called at the end of each step of the planner, and
// not only in rounds.
func (js *Jobs) AnswerCalls() {
	if len(js.hold.calls) == 0 {
		return
	}
	inherited, complete := js.begun()
	js.hold.calls = slices.DeleteFunc(js.hold.calls, func(c holdCall) bool {
		switch {
		case complete:
			js.hold.until = js.env.Now + api.HoldJobFor
			js.env.Reply(c.token, api.HoldJobReply{Inherited: inherited})
		case js.env.Now >= c.deadline:
			js.env.Reply(c.token, api.HoldJobReply{Err: kerr.RequestTimedOut,
				Message: "the running steps and the throttles of the job are not known yet, or are too many to take over"})
		default:
			return false
		}
		return true
	})
}

// begun returns the running changes and the entries in throttle lists that a job inherits if it replaces the current one, or nil without a
// current job. The next job finishes the changes, and removes the entries that it does not need, so an incomplete list would leave a
// throttle behind. complete is false until /baton/job, its steps and the throttles are read, while a start is being written, and if the
// job has begun more than job.MaxInherited. Moves between disks are left out, because the caller takes them from Steps (job.Job.KeepMoves).
func (js *Jobs) begun() (_ *job.Inherited, complete bool) {
	switch {
	case js.job == nil || !js.job.NeedsController():
		return nil, js.watched || !js.expected
	case js.run == nil: // nothing more will be known about a job whose steps are unreadable
		return &job.Inherited{}, js.unreadable.Reason != ""
	case js.throttles.found.reading || len(js.throttles.queue) > 0: // queued throttles are not in open yet
		return nil, false
	}
	in, entries := &job.Inherited{Listed: map[string][]job.Replica{}}, 0
	list := func(topic string, r job.Replica) {
		if !slices.Contains(in.Listed[topic], r) {
			in.Listed[topic], entries = append(in.Listed[topic], r), entries+1
		}
	}
	for _, t := range js.throttles.open {
		for _, r := range t.Own {
			list(t.Topic, r)
		}
	}
	for _, a := range js.run.changes {
		if a.phase == starting {
			return nil, false
		}
		if p := js.env.Image.Partition(a.ID()); !a.hasStarted() || p == nil || js.asRunning(a, p).hasOnlySpares() {
			continue // nothing runs, or only the removal of replicas is left, which any controller finishes
		}
		in.Changes = append(in.Changes, job.Step{Topic: a.Topic, Created: a.Created, Partition: a.Partition, Before: a.Before, After: a.After,
			Size: a.size, AcceptWriteStop: a.AcceptWriteStop, Cancelled: a.Cancelled || js.job.State == job.Cancelling})
		for _, c := range a.copies {
			if !js.job.KeepThrottles { // a small copy gets an entry if it grows
				list(a.Topic, a.entry(c))
			}
		}
	}
	return in, len(in.Changes)+entries <= job.MaxInherited
}
