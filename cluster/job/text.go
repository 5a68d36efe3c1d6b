package job

import (
	"fmt"
	"strconv"

	"baton/internal/phrase"
	"baton/internal/units"
)

// This file has the words in which the commands, the verdict and the web page describe a job.

// maxName is how many characters of a command a sentence has room for.
const maxName = 60

// Name is the job as part of a sentence: the job "empty-broker 3". It has no control characters, whatever the command is.
func (h *Head) Name() string {
	command := []rune(h.Command)
	if len(command) > maxName {
		command = append(command[:maxName-1], '…')
	}
	return "the job " + strconv.Quote(string(command))
}

// Percent is how far the job is, by its bytes, or by its steps if it copies nothing. It is 100 only if no step is left.
func (p *Progress) Percent() int {
	part, all := p.CopiedBytes, p.Bytes
	if all <= 0 {
		part, all = int64(p.Done+p.Skipped), int64(p.Steps)
	}
	if p.Done+p.Skipped >= p.Steps {
		return 100
	}
	return min(max(int(100*float64(part)/float64(all)), 0), 99)
}

// Summary says how far the job is, or how it has ended, without a full stop.
func (p *Progress) Summary() string {
	if r := p.Result; r != nil {
		return r.summary(p.Steps) + p.storedClause()
	}
	text := stepsDone(p.Done, p.Skipped, p.Steps)
	if p.Bytes > 0 {
		text += fmt.Sprintf(", %s of %s copied", units.Size(p.CopiedBytes), units.Size(p.Bytes))
	}
	if p.SecondsLeft != nil && p.State == Running {
		text += ", " + timeLeft(*p.SecondsLeft)
	}
	return text
}

func (r *Result) summary(steps int) string {
	text := stepsDone(r.Done, r.Skipped, steps) + r.HalfDone.clause()
	if r.Cancelled {
		text = "cancelled with " + text
	}
	if r.Remaining > 0 {
		text += "; " + phrase.Many(r.Remaining, "replica") + " could not be moved"
	}
	return text + r.OtherFactor.Clause()
}

func stepsDone(done, skipped, steps int) string {
	text := phrase.Thousands(done) + " of " + phrase.Many(steps, "step") + " done"
	if skipped > 0 {
		text += ", " + phrase.Thousands(skipped) + " skipped"
	}
	return text
}

func timeLeft(seconds int64) string {
	const minute, hour, day = 60, 3600, 86400
	about := func(unit int64, name string) string {
		return "about " + phrase.Many(int((seconds+unit/2)/unit), name) + " left"
	}
	switch {
	case seconds < 2*minute:
		return about(1, "second")
	case seconds < 2*hour:
		return about(minute, "minute")
	case seconds < 3*day:
		return about(hour, "hour")
	}
	return about(day, "day")
}

// PausedCopies says what a pause means for the copies that run, as a clause.
func (h *Head) PausedCopies() string {
	switch {
	case h.KeepThrottles:
		return "running copies keep the rate of the operator's throttles, which Baton does not change"
	case h.FinishCopies:
		return "running copies end at up to " + units.Rate(h.Rate)
	}
	return "running copies get the lowest rate"
}
