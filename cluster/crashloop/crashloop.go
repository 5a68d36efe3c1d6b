// Package crashloop decides whether a broker keeps crashing or stopping, from the ends of its registrations.
package crashloop

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// Within is the longest time between two crashes that are a loop.
	Within = 10 * time.Minute
	// Steady is how long a broker has to stay registered to end a loop.
	Steady = time.Minute

	// So many crashes, or so many stops of any kind, are repeated. Three stops can be three rolling restarts by another tool.
	repeatedCrashes, repeatedStops = 3, 4

	// A Log keeps at most maxEnds, each for keptFor.
	maxEnds = 1000
	keptFor = time.Hour
)

// End is the end of a registration. Its JSON is stored in ZooKeeper.
type End struct {
	Broker int32     `json:"broker"`
	Epoch  int64     `json:"epoch"` // broker epoch
	At     time.Time `json:"at"`
	// Controlled: the broker has begun a controlled shutdown. One Baton may know that while another one has set Abrupt, so it takes
	// precedence. With neither, it is unknown how the registration has ended.
	Controlled bool `json:"controlled,omitempty"`
	Abrupt     bool `json:"abrupt,omitempty"`
	// Lasted: the registration was at least as old as Steady.
	Lasted bool `json:"lasted,omitempty"`
	// Announced: `baton restart` has given the broker its command, or it was drained.
	Announced bool `json:"announced,omitempty"`
}

// Log has the recent ends, oldest first, and one for each registration.
type Log []End

// With returns a new log that also has other ends. What is known of the same registration is joined.
func (l Log) With(now time.Time, others ...End) (out Log) {
	type registration struct {
		broker int32
		epoch  int64
	}
	all, index := slices.Concat(l, others), map[registration]int{}
	slices.SortStableFunc(all, func(a, b End) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Broker, b.Broker)) })
	for _, e := range all {
		switch i, known := index[registration{e.Broker, e.Epoch}]; {
		case now.Sub(e.At).Abs() > keptFor:
		case known:
			o := &out[i]
			o.Controlled, o.Abrupt, o.Lasted = o.Controlled || e.Controlled, o.Abrupt || e.Abrupt, o.Lasted || e.Lasted
			o.Announced = o.Announced || e.Announced
		default:
			e.At = e.At.UTC()
			index[registration{e.Broker, e.Epoch}], out = len(out), append(out, e)
		}
	}
	return out[max(0, len(out)-maxEnds):]
}

// Loop is a series of crashes of one broker.
type Loop struct {
	Crashes     int
	First, Last time.Time
}

// Loops returns the brokers that have crashed twice in the time Within, and have had no registration since that has lasted and ended.
// The caller has to look at the age of the current one.
func (l Log) Loops() map[int32]Loop {
	series, loops := map[int32]Loop{}, map[int32]Loop{}
	for _, e := range l {
		if e.Lasted {
			delete(loops, e.Broker)
		}
		if !e.isCrash() {
			continue
		}
		s := series[e.Broker]
		if _, goesOn := loops[e.Broker]; !goesOn && e.At.Sub(s.Last) > Within {
			s = Loop{First: e.At}
		}
		s.Crashes, s.Last = s.Crashes+1, e.At
		if series[e.Broker] = s; s.Crashes > 1 {
			loops[e.Broker] = s
		}
	}
	return loops
}

func (e End) isCrash() bool { return e.Abrupt && !e.Controlled }

// Repetition is a series of stops of one broker that nobody has announced, each in the time Within after the last one.
type Repetition struct {
	Stops, Crashes int // the crashes are among the stops
	First, Last    time.Time
	// Until is when it is over without another stop: after twice the longest time between two stops, and at least after Steady.
	Until time.Time
}

// Repetitions returns the brokers that keep stopping, also if they work for minutes in between.
func (l Log) Repetitions(now time.Time) map[int32]Repetition {
	all := map[int32]Repetition{}
	for _, e := range l {
		if e.Announced && !e.isCrash() {
			continue
		}
		r := all[e.Broker]
		quiet := max(r.Until.Sub(r.Last), 2*e.At.Sub(r.Last))
		if r.Stops == 0 || e.At.Sub(r.Last) > Within {
			r, quiet = Repetition{First: e.At}, Steady
		}
		if r.Stops, r.Last, r.Until = r.Stops+1, e.At, e.At.Add(quiet); e.isCrash() {
			r.Crashes++
		}
		all[e.Broker] = r
	}
	maps.DeleteFunc(all, func(_ int32, r Repetition) bool {
		return r.Crashes < repeatedCrashes && r.Stops < repeatedStops || !now.Before(r.Until)
	})
	return all
}

// WasControlled reports whether a registration has ended in a controlled shutdown.
func (l Log) WasControlled(broker int32, epoch int64) bool {
	return slices.ContainsFunc(l, func(e End) bool { return e.Broker == broker && e.Epoch == epoch && e.Controlled })
}
