package libraries

// This file reads what an application has done. Among the log lines of its library, it prints "EVENT KIND NUMBER MILLISECONDS TEXT".

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Kind is what an application has done.
type Kind string

const (
	Write      Kind = "write"       // a record was acknowledged
	Read       Kind = "read"        // a record has arrived; its wait counts from the start of its write
	Admin      Kind = "admin"       // a topic was created, grown or deleted, in turn; the wait includes failed attempts
	AdminError Kind = "admin-error" // such a call has failed, and the application repeats it with a new admin client
)

// Event is one line of an application.
type Event struct {
	Kind   Kind
	Number int // of the record or the call
	Wait   time.Duration
	Text   string
}

// Activity has events in their order.
type Activity []Event

var eventLine = regexp.MustCompile(`EVENT (\S+) (\d+) (\d+) (.*)\n`)

// Activity returns all that the application has done so far.
func (a Application) Activity() (Activity, error) {
	log, err := os.ReadFile(a.LogPath())
	return parse(string(log)), err
}

func parse(log string) (all Activity) {
	for _, m := range eventLine.FindAllStringSubmatch(log, -1) {
		number, _ := strconv.Atoi(m[2])
		millis, _ := strconv.Atoi(m[3])
		all = append(all, Event{Kind(m[1]), number, time.Duration(millis) * time.Millisecond, m[4]})
	}
	return all
}

// Of returns the events of one kind.
func (a Activity) Of(kind Kind) Activity {
	return slices.DeleteFunc(slices.Clone(a), func(e Event) bool { return e.Kind != kind })
}

// LongestWait is 0 without events.
func (a Activity) LongestWait() (longest time.Duration) {
	for _, e := range a {
		longest = max(longest, e.Wait)
	}
	return longest
}

// ReadWithoutGap counts the records before the first one that has not arrived. A producer without idempotence may write one twice.
func (a Activity) ReadWithoutGap() (n int) {
	read := map[int]bool{}
	for _, e := range a.Of(Read) {
		read[e.Number] = true
	}
	for read[n] {
		n++
	}
	return n
}
