// Package record keeps what operators have to know later: alarms, commands, changes of the role, and lost records.
package record

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/controller/api"
	"baton/node/internal/process"
	"baton/partition"
)

// maxAlarms is how many different alarms `baton status` shows.
const maxAlarms = 100

// Alarm is something that an operator should look at.
type Alarm struct {
	Text  string
	Cause Cause
	// Failure is verdict.Alarm.Failure.
	Failure string
	// Offline is the partition whose lack of a leader the alarm is about. The alarm ends with that. It is nil for other alarms.
	Offline *partition.ID
	// Kind is the label in baton_alarms_total. The default is api.NoteAlarm.
	Kind api.NoteKind
	// Message and Fields are the line in the log. By default, that has the kind and the text.
	Message string
	Fields  []zap.Field
}

// Cause says when an alarm ends, and whether the verdict shows it.
type Cause int

// The causes of alarms.
const (
	Lasting     Cause = iota // Baton does not notice its end, so the alarm is kept
	Denied                   // brokers deny Baton's requests
	Connections              // Baton and the brokers cannot work with each other
	Received                 // Baton has taken over from one that was worse connected; the alarm is kept unless that is disproved
	Abstained                // Baton does not take over from a broker
	Refused                  // Baton could not claim the role; the alarm is kept
	Kerberos                 // there is a problem with tickets or keytabs
	Reported                 // the verdict has this loss, invalid znode, removed topic or stuck replica while it lasts; the alarm is kept
	OtherID                  // a broker rejects a topic id, which the verdict finds by itself
	ReaderFiles              // admin.users.file cannot be used
)

// OfNote returns the alarm for a note of the planner.
func OfNote(n api.Note) Alarm {
	a := Alarm{Text: n.Text, Kind: n.Kind}
	if n.Offline {
		a.Offline = &n.Partition
	}
	if n.Kind == api.NoteBad || n.Stuck || n.Removed || n.GaveUp == api.GaveUpWaiting {
		a.Cause = Reported
	}
	if n.OtherID {
		a.Cause = OtherID
	}
	return a
}

// Alarms keeps the newest alarms.
type Alarms struct {
	env process.Env

	mu  sync.Mutex
	all []raised // at most maxAlarms, in the order in which each was last raised
}

// raised is an alarm with its repetitions.
type raised struct {
	Alarm
	first, last time.Time
	count       int
}

// NewAlarms returns an empty list.
func NewAlarms(env process.Env) *Alarms { return &Alarms{env: env} }

// Raise logs an alarm, counts it in baton_alarms_total, and keeps it for the status. There is no other way to raise one. An alarm that
// repeats is kept once, with its count.
func (as *Alarms) Raise(a Alarm) {
	kind := string(cmp.Or(a.Kind, api.NoteAlarm))
	as.env.Metrics.Alarm(kind)
	if a.Message == "" {
		a.Message, a.Fields = kind, []zap.Field{zap.String("text", a.Text)}
	}
	as.env.Log.Error(a.Message, a.Fields...)
	now := time.Now()
	one := raised{Alarm: a, first: now, last: now, count: 1}
	as.mu.Lock()
	defer as.mu.Unlock()
	if i := slices.IndexFunc(as.all, func(r raised) bool { return r.Text == a.Text && r.Cause == a.Cause }); i >= 0 {
		one.first, one.count = as.all[i].first, as.all[i].count+1
		as.all = slices.Delete(as.all, i, i+1)
	}
	as.all = append(as.all[max(0, len(as.all)+1-maxAlarms):], one)
}

// End removes the alarms with a cause, but for those with the given texts.
func (as *Alarms) End(c Cause, butFor ...string) {
	as.remove(func(r raised) bool { return r.Cause == c && !slices.Contains(butFor, r.Text) })
}

// EndOffline removes the alarms about the offline partitions that over selects.
func (as *Alarms) EndOffline(over func(partition.ID) bool) {
	as.remove(func(r raised) bool { return r.Offline != nil && over(*r.Offline) })
}

func (as *Alarms) remove(ended func(raised) bool) {
	as.mu.Lock()
	defer as.mu.Unlock()
	as.all = slices.DeleteFunc(as.all, ended)
}

// List returns the alarms for the status, the newest last.
func (as *Alarms) List() []admin.Alarm {
	as.mu.Lock()
	defer as.mu.Unlock()
	out := make([]admin.Alarm, len(as.all))
	for i, r := range as.all {
		if out[i] = (admin.Alarm{When: r.last, Text: r.Text}); r.count > 1 {
			out[i].Count, out[i].First = r.count, r.first
		}
	}
	return out
}

// ForVerdict returns the alarms whose cause the verdict does not find by itself.
func (as *Alarms) ForVerdict(active bool) (out []verdict.Alarm) {
	as.mu.Lock()
	defer as.mu.Unlock()
	for _, r := range as.all {
		switch {
		case r.Cause == Denied, r.Cause == Kerberos, r.Cause == ReaderFiles:
			out = append(out, verdict.Alarm{Text: r.Text, Failure: r.Failure})
		case r.Cause == Lasting && r.Offline == nil, r.Cause == Received, !active && (r.Cause == Refused || r.Cause == Abstained):
			out = append(out, verdict.Alarm{When: r.last, Text: r.Text, Count: r.count})
		}
	}
	return out
}
