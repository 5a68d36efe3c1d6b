package restart

import (
	"fmt"
	"slices"
	"time"

	"baton/cluster/news"
	"baton/internal/phrase"
)

// This file has what others are told of a run.

// SilentAfter is how long the record may stay the same before readers take the process for ended. It writes every few seconds.
const SilentAfter = 30 * time.Second

// Resume has the arguments that continue a run. Only its operator knows the command.
const Resume = "restart --resume --command COMMAND"

// Stop has the arguments that stop a run from any host.
const Stop = "restart --stop"

// RegistersWithin is how long after its stop a broker is in time without a new registration. That is enough for a reboot.
const RegistersWithin = 5 * time.Minute

// MaxText limits the characters of a text in the record.
const MaxText = 400

// Activity is what the process says of its work.
type Activity struct {
	Text string `json:"text,omitempty"` // what it does, or why it has stopped
	// Late: the step has failed, its broker has not registered in time, or it has taken longer than --wait and --pause together.
	Late  bool      `json:"late,omitempty"`
	Since time.Time `json:"since,omitzero"` // when the commands of the step began, by the operator's clock
	// The operator has accepted that partitions with one replica are offline.
	SingleReplica bool `json:"acceptSingleReplica,omitempty"`
	// The topics that may be unavailable, as names and patterns with commas between them.
	Offline string `json:"acceptOffline,omitempty"`
}

// State says whether a process works on an unfinished run.
type State string

// The states.
const (
	Running State = "running"
	Stopped State = "stopped"
)

// Progress is an unfinished rolling restart.
type Progress struct {
	State        State     `json:"state"`                  // running or stopped
	Who          string    `json:"who"`                    // the operator
	Since        time.Time `json:"since,omitzero"`         // when the run began
	StepSince    time.Time `json:"stepSince,omitzero"`     // when the commands of its step began
	Updated      time.Time `json:"updated,omitzero"`       // the last sign of life of its process
	Done         []int32   `json:"done"`                   // the brokers that have restarted and proved themselves
	Restarting   []int32   `json:"restarting"`             // those that have had their command
	Waiting      []int32   `json:"waiting"`                // the others
	Total        int       `json:"total"`                  // all brokers, also those that were left out
	InTime       bool      `json:"inTime"`                 // it runs, and its step is neither late nor has it failed
	Activity     string    `json:"activity,omitempty"`     // what it does, or why it has stopped
	Text         string    `json:"text"`                   // all this in one line
	ContinueWith string    `json:"continueWith,omitempty"` // the command that continues a stopped run
	// Those of the restarting brokers whose command an earlier process has run. The run only waits for them, so it excuses no failure.
	Inherited []int32 `json:"inherited,omitempty"`
	// The partitions that this step has taken offline with the operator's consent.
	AcceptedOffline int `json:"acceptedOffline,omitempty"`
	// Those that it has taken below min.insync.replicas.
	AcceptedUnderMinISR int `json:"acceptedUnderMinIsr,omitempty"`
}

// Progress returns nil unless the run is unfinished.
func (r Record) Progress(now time.Time) *Progress {
	if len(r.Remaining()) == 0 {
		return nil
	}
	in := func(phases ...Phase) []int32 { return append([]int32{}, r.In(phases...)...) }
	p := &Progress{State: Running, Who: shown(r.Who), Since: r.Since, Updated: now.Add(-r.Age).UTC().Round(time.Second), Done: in(Done),
		Restarting: in(Started), Waiting: in(Waiting, Failed), Total: len(r.Brokers), InTime: !r.Activity.Late,
		StepSince: r.Activity.Since, Activity: shown(r.Activity.Text),
		Inherited: r.Where(func(t Target) bool { return t.Phase == Started && t.Inherited })}
	p.Text = fmt.Sprintf("rolling restart by %s, %s done", p.Who, r.count())
	if !r.Runs() {
		p.State, p.InTime, p.Activity, p.ContinueWith = Stopped, false, r.whyStopped(), phrase.Program+" "+Resume
		p.Text += ", stopped"
	} else if p.Activity != "" {
		p.Text += "; " + p.Activity
	}
	return p
}

// Runs reports whether a process works on the run.
func (r Record) Runs() bool { return len(r.Remaining()) > 0 && !r.Stopped && r.Age < SilentAfter }

// Restarts reports whether a step that is in time explains why a broker is offline or not in sync. p may be nil.
func (p *Progress) Restarts(id int32) bool {
	return p != nil && p.InTime && slices.Contains(p.Restarting, id) && !slices.Contains(p.Inherited, id)
}

// Step returns the brokers for which Restarts holds.
func (p *Progress) Step() []int32 {
	return slices.DeleteFunc(slices.Clone(p.Restarting), func(id int32) bool { return !p.Restarts(id) })
}

// CommandMayRun reports whether the command for a broker may have outlived its process, and may still start that broker.
func (r Record) CommandMayRun(id int32) bool {
	t := r.Target(id)
	return t != nil && t.Phase == Started && !t.Ended && t.Returned == 0 && (t.Inherited || !r.Runs())
}

// shown is for texts that any client of ZooKeeper may have written.
func shown(text string) string { return phrase.Printable(phrase.Shorten(text, MaxText)) }

func (r Record) count() string {
	return fmt.Sprintf("%d of %s", len(r.In(Done)), phrase.Count(len(r.Brokers), "broker"))
}

func (r Record) whyStopped() string {
	switch {
	case !r.Stopped:
		return "its process has ended, or cannot reach the cluster"
	case r.Activity.Text == "":
		return "its own output says why"
	}
	return shown(r.Activity.Text)
}

// News is something that has happened to a run.
type News struct {
	What news.Kind // empty: it has begun, continues or has ended
	Text string
}

// NewsSince returns what has happened since an earlier record, for the journal.
func (r Record) NewsSince(old Record) (all []News) {
	if r.Sequence == 0 {
		return nil
	}
	say := func(what news.Kind, format string, args ...any) {
		all = append(all, News{what, "the rolling restart " + fmt.Sprintf(format, args...)})
	}
	isNew := old.Sequence == 0 || !r.Since.Equal(old.Since)
	if isNew {
		old = Record{}
		say("", "of %s by %s has begun", phrase.Count(len(r.Brokers), "broker"), shown(r.Who))
	} else if r.Runs() && (!old.Runs() || r.Owner != old.Owner) {
		say("", "continues after %s", r.count())
	}
	entered := func(phase Phase, past ...Phase) []int32 {
		return slices.DeleteFunc(r.In(phase), func(id int32) bool {
			t := old.Target(id)
			return t != nil && (t.Phase == phase || slices.Contains(past, t.Phase))
		})
	}
	if ids := entered(Done); len(ids) > 0 {
		say(news.RestartStep, "is done with %s", phrase.Brokers(ids))
	}
	if ids := entered(Started, Done); len(ids) > 0 {
		say(news.RestartStep, "is restarting %s", phrase.Brokers(ids))
	}
	switch unfinished := len(r.Remaining()) > 0; {
	case unfinished && !r.Runs() && (isNew || old.Runs()):
		say(news.RestartStopped, "has stopped after %s: %s. `baton restart --resume` continues it", r.count(), r.whyStopped())
	case !unfinished && (isNew || len(old.Remaining()) > 0):
		say("", "has ended after %s", r.count())
	}
	return all
}
