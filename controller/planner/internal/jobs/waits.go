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

// jobWaits collects why the job waits, anew in each round.
type jobWaits struct {
	env *Env
	job *storedJob

	byKind map[job.WaitKind]*jobWait
	round  int // counts the calls of beginRound
}

// beginRound ends the waits that are not reported again.
func (ws *jobWaits) beginRound() { ws.round++ }

// drop forgets the waits without a note. No round may follow.
func (ws *jobWaits) drop() { ws.byKind = nil }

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
func (ws *jobWaits) hasReported(kind job.WaitKind) bool {
	w := ws.byKind[kind]
	return w != nil && w.round == ws.round
}

// reportWait reports a wait. The first call of a round gives the text, and the others add their brokers. It may only be called in a round
// of a job that has not ended. Later calls must not replace the text, because reportOrSkip passes none then.
func (ws *jobWaits) reportWait(kind job.WaitKind, needsOperator bool, brokers []int32, format string, args ...any) {
	if ws.byKind[kind] == nil {
		ws.byKind[kind] = &jobWait{since: ws.env.Now}
	}
	w := ws.byKind[kind]
	if w.round != ws.round {
		w.Wait, w.round, w.seenAt = job.Wait{Kind: kind, Text: fmt.Sprintf(format, args...)}, ws.round, ws.env.Now
		w.cause = fmt.Sprintf(format, withoutAdvice(args)...)
	}
	w.NeedsOperator = w.NeedsOperator || needsOperator || kind == job.WaitReceiver && ws.env.Now-w.since >= giveUpAfter
	for _, b := range brokers {
		if !slices.Contains(w.Brokers, b) {
			w.Brokers = append(w.Brokers, b)
		}
	}
}

// noteWaits gives the journal the beginning and the end of each wait. It is the last part of a round. Progress shows a wait at once, with
// an age that begins again only when this function has deleted it. So the settling time also keeps the age of a wait whose step is not
// tried in each round, by which it comes to need an operator.
func (ws *jobWaits) noteWaits() {
	now := ws.env.Now
	for _, kind := range job.WaitKinds {
		w, settles := ws.byKind[kind], api.Millis(0)
		if kind.ConcernsSteps() {
			settles = stepWaitSettles
		}
		switch {
		case w == nil:
		case w.round != ws.round && now-w.seenAt >= settles:
			delete(ws.byKind, kind)
			if w.noted {
				ws.env.note("job %s: a wait has ended after %d s. Its reason was: %s", ws.job.Command, (w.seenAt-w.since)/1000, w.cause)
			}
		case w.round == ws.round && !w.noted && now-w.since >= settles:
			w.noted = true
			ws.env.note("job %s waits: %s", ws.job.Command, w.Text)
		}
	}
}
