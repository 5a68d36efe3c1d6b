package jobs

import (
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
)

// This file collects why a job waits. A report stops nothing: the caller does that, and has to report again in each round. Yet others
// decide by the waits of the last round. Most kinds hide the time left (advances), and WaitSpace lets steps overtake (lanes.endRound).
// Automatic repair replaces a job by their kinds, brokers and ages. NeedsOperator makes a wait a problem in the verdict, and lets `repair`
// replace a job that would do the same. A kind is shown only if job.WaitKinds has it.

// stepWaitSettles is how long a wait of single steps has to last, or to be over, before the journal gets a note. These waits come and go as
// other steps are looked at.
const stepWaitSettles api.Millis = 5_000

// jobWait is one kind of wait. Each round finds the waits again.
type jobWait struct {
	job.Wait
	cause         string // Text without the advice
	since, seenAt api.Millis
	round         int // the last one that has found it
	noted         bool
}

// advice is the part of a wait's text that says how it ends. As an argument of reportWait, it is left out of the note about that end.
type advice string

// advise returns an advice that follows the cause directly, so the format needs a bare %s for it.
func advise(format string, args ...any) advice { return advice("; " + fmt.Sprintf(format, args...)) }

// withoutAdvice returns a copy of the arguments of a wait's text in which each advice is empty.
func withoutAdvice(args []any) []any {
	args = slices.Clone(args)
	for i, arg := range args {
		if _, ok := arg.(advice); ok {
			args[i] = ""
		}
	}
	return args
}

// hasReported reports whether this round has found a kind of wait so far. Between rounds, it answers for the last one.
func (r *jobRun) hasReported(kind job.WaitKind) bool {
	w := r.waits[kind]
	return w != nil && w.round == r.round
}

// reportWait reports a wait. The first call of a round gives the text, and the others add their brokers. It may only be called in a round
// of a job that has not ended. Later calls must not replace the text, because reportOrSkip passes none then.
func (js *Jobs) reportWait(kind job.WaitKind, needsOperator bool, brokers []int32, format string, args ...any) {
	r := js.run
	if r.waits[kind] == nil {
		r.waits[kind] = &jobWait{since: js.env.Now}
	}
	w := r.waits[kind]
	if w.round != r.round {
		w.Wait, w.round, w.seenAt = job.Wait{Kind: kind, Text: fmt.Sprintf(format, args...)}, r.round, js.env.Now
		w.cause = fmt.Sprintf(format, withoutAdvice(args)...)
	}
	w.NeedsOperator = w.NeedsOperator || needsOperator || kind == job.WaitReceiver && js.env.Now-w.since >= giveUpAfter
	for _, b := range brokers {
		if !slices.Contains(w.Brokers, b) {
			w.Brokers = append(w.Brokers, b)
		}
	}
}

// noteWaits gives the journal the beginning and the end of each wait. It is the last part of a round. Progress shows a wait at once, with
// an age that begins again only when this function has deleted it. So the settling time also keeps the age of a wait whose step is not
// tried in each round, by which it comes to need an operator.
func (js *Jobs) noteWaits() {
	r, now := js.run, js.env.Now
	for _, kind := range job.WaitKinds {
		w, settles := r.waits[kind], api.Millis(0)
		if kind.ConcernsSteps() {
			settles = stepWaitSettles
		}
		switch {
		case w == nil:
		case w.round != r.round && now-w.seenAt >= settles:
			delete(r.waits, kind)
			if w.noted {
				js.note("job %s: a wait has ended after %d s. Its reason was: %s", js.job.Command, (w.seenAt-w.since)/1000, w.cause)
			}
		case w.round == r.round && !w.noted && now-w.since >= settles:
			w.noted = true
			js.note("job %s waits: %s", js.job.Command, w.Text)
		}
	}
}
