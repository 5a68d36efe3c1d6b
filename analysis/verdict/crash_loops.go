package verdict

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/crashloop"
)

// This file has what the past of a broker says, although it may work at the moment.

const brokerCrashes = "broker-crashes"

// CrashLoop is a series of crashes of a broker, of repeated stops, or of both. The one that it lacks is zero.
type CrashLoop struct {
	crashloop.Loop
	Repeated crashloop.Repetition
	Seen     time.Time // when this Baton has first seen its current registration; zero: it is offline
	Older    bool      // that registration has begun earlier
}

// crashing reports whether a broker is in a crash loop, and when that ends unless it crashes again. That is zero while it is offline.
func (f *Facts) crashing(id int32) (until time.Time, is bool) {
	l, ok := f.CrashLoops[id]
	b := f.Cluster.Broker(id)
	if !ok || b == nil || l.Seen.IsZero() {
		return time.Time{}, ok
	}
	if l.Older && !b.Since.IsZero() && b.Since.Before(l.Seen) { // otherwise the clock of ZooKeeper is not needed
		l.Seen = b.Since
	}
	until = l.Seen.Add(crashloop.Steady)
	return until, f.Now.Before(until)
}

// withCrashLoops adds a cause for each broker in a crash loop. It comes before replicas that catch up, which it explains.
func (f *Facts) withCrashLoops(known []Cause) []Cause {
	var loops []Cause
	for _, id := range slices.Sorted(maps.Keys(f.CrashLoops)) {
		needed := f.Cluster.Broker(id) != nil || f.Cluster.BrokerState(id).May(brokerstate.Return) &&
			slices.ContainsFunc(f.Cluster.OfflineBrokers(), func(a snapshot.Away) bool { return a.ID == id })
		if until, is := f.crashing(id); needed && f.CrashLoops[id].Repeated.Stops > 0 {
			loops = append(loops, f.repeatedStops(id, until))
		} else if needed && is {
			loops = append(loops, f.crashLoop(id, until))
		}
	}
	if i := slices.IndexFunc(known, func(c Cause) bool { return c.Kind == catchingUp }); i >= 0 {
		return slices.Insert(known, i, loops...)
	}
	return append(known, loops...)
}

func (f *Facts) crashLoop(id int32, until time.Time) Cause {
	l := f.CrashLoops[id]
	return Cause{Kind: brokerCrashes, Impact: Unnoticed, Title: fmt.Sprintf("Broker %d keeps crashing", id), Since: l.First,
		Brokers: []int32{id}, Until: until.UTC(), Details: []string{
			fmt.Sprintf("Its registration has ended %d times without a controlled shutdown, last at %s.", l.Crashes, clock(l.Last)),
			"This warning ends when it has run for a minute. Until then, `can-stop` does not count on it."},
		Steps: step("Read in the log of "+f.place(id)+" why it ends",
			"if its process has kept running, look for long pauses, and check its connection to ZooKeeper", "")}
}

// repeatedStops outlasts the minute for which `can-stop` does not count on the broker, which ends at a time.
func (f *Facts) repeatedStops(id int32, steady time.Time) Cause {
	r, c := f.CrashLoops[id].Repeated, f.crashLoop(id, steady)
	if c.Since = r.First; !steady.IsZero() && steady.Before(r.Until) {
		c.Until = r.Until
	}
	how := "without a controlled shutdown"
	if r.Crashes < r.Stops {
		c.Title, how = fmt.Sprintf("Broker %d keeps stopping", id), "without `baton restart` or a drain"
		c.Steps[0].Then = "if it shuts down in order, look for a supervisor that stops it, such as a failing liveness probe"
	}
	c.Details = []string{fmt.Sprintf("Its registration has ended %d times %s, last at %s.", r.Stops, how, clock(r.Last)),
		"This warning ends when it has run for a minute, and has not stopped until " + clock(r.Until) + "."}
	return c
}

// newRegistrations returns a note for a command without a Baton, which cannot tell a planned restart from a crash loop.
func (f *Facts) newRegistrations() []string {
	if f.Control == nil || !f.Control.FromAddress || f.Cluster == nil {
		return nil
	}
	var ids []int32
	for _, b := range f.Cluster.Brokers {
		if _, known := f.crashing(b.ID); !known && f.Now.Sub(b.Since).Abs() < crashloop.Steady {
			ids = append(ids, b.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []string{upper(someBrokers(ids)) + verb(len(ids), " has", " have") + " registered less than a minute ago."}
}
