package entry

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
)

// An incident is one event, from its beginning to its end. This file has those of a single broker, a Baton and ZooKeeper, and
// events_outage.go those in which partitions have no leader.

// incidents is what a grouper knows of them.
type incidents struct {
	brokers    map[int32]bool     // all known ones; empty: the entries have no claim that names them
	failed     map[int32]*failure // the last end of each broker
	emptied    map[int32]*event   // the brokers that run with a disk that was empty
	crashes    []batonCrash       // of the Batons that have not run again by the last claim, or have crashed since
	claim      *Entry             // that one; nil: there is none
	blind      *blindTime         // the last time without any Baton
	zooKeeper  *event             // the last loss or restore
	returned   bool               // that event has its end
	outages    []*outageStory
	partitions map[string]*outageStory // the last outage of each one
}

func newIncidents() incidents {
	return incidents{brokers: map[int32]bool{}, failed: map[int32]*failure{}, emptied: map[int32]*event{},
		partitions: map[string]*outageStory{}}
}

// failure is the end of a broker's process or session.
type failure struct {
	at, back time.Time
	inOrder  bool
	event    *event
	claim    *Entry // of the term that has reported it
}

func (f *failure) lasts() bool { return f.back.IsZero() }

type batonCrash struct {
	baton   int32
	event   *event
	restart time.Time
}

// blindTime is from the crash of a Baton to its own claim after that.
type blindTime struct {
	from, until time.Time
	crashes     []batonCrash
}

func (g *grouper) registered(e *Entry, id int32) {
	if len(g.brokers) > 0 {
		g.brokers[id] = true
	}
	if f := g.failed[id]; f != nil && f.back.IsZero() {
		f.back = e.At
	}
}

// claimed joins a claim and the crash that has made it necessary.
func (g *grouper) claimed(e *Entry, ev *event) {
	failed := e.about().Baton
	if failed != 0 {
		ev.raise(crash)
	}
	wasActive := func(c batonCrash) bool { return g.claim == nil || isOf(g.claim, c.baton) }
	noneRan := failed == 0 && slices.ContainsFunc(g.crashes, wasActive)
	for _, c := range g.crashes {
		switch {
		case c.baton == failed && e.At.Sub(c.event.Time) <= eventGap:
			c.event.hidden, ev.sequel = true, []string{c.event.head}
		case noneRan && isOf(e, c.baton) && !c.restart.After(e.At) && e.At.Sub(c.restart) <= eventLength:
			g.blind = &blindTime{from: g.crashes[len(g.crashes)-1].event.Time, until: e.At, crashes: g.crashes}
		}
	}
	// A standby may get the role in the last moment of its life, which is after its last sign of life.
	g.crashes, g.claim = slices.DeleteFunc(slices.Clone(g.crashes), func(c batonCrash) bool { return !c.restart.After(e.At) }), e
}

// isOf reports whether a Baton has written an entry.
func isOf(e *Entry, baton int32) bool { return strings.HasPrefix(e.Origin, fmt.Sprint(baton, "-")) }

// noteOfIncident adds a note to the incidents, and reports whether it needs no other event.
func (g *grouper) noteOfIncident(e *Entry, n *Note, a news.About) bool {
	switch kind := api.NoteKind(n.Kind); {
	case kind == news.BatonCrash:
		ev := g.event(e, e.id(), n.Kind, eventGap)
		ev.head, ev.always, ev.Importance = n.Text, true, crash
		g.crashes = append(g.crashes, batonCrash{a.Baton, ev, e.At.Add(time.Duration(a.MS) * time.Millisecond)})
	case kind == news.ZooKeeperData:
		g.noteOfZooKeeper(e, n, a)
	case kind == news.EmptyDisk && len(a.Brokers) == 1:
		ev := g.event(e, fmt.Sprint(n.Kind, a.Brokers, a.Epoch), n.Kind, eventGap) // each Baton has recorded it
		ev.head, ev.always, ev.Importance, ev.Broker = n.Text, true, crash, &a.Brokers[0]
		g.emptied[a.Brokers[0]] = ev
		if o := g.currentOutage(e); o != nil && !slices.Contains(o.emptied, a.Brokers[0]) {
			o.emptied = append(o.emptied, a.Brokers[0])
		}
	case kind == api.NoteRescue && n.Partition == "":
		o := g.joinOutage(e, true)
		o.waited, o.awaited = true, append(o.awaited, a.Brokers...)
	case kind == api.NoteBroker && a.What == news.Claim:
		clear(g.brokers)
		for _, id := range a.Brokers {
			g.brokers[id] = true
			for verb := range verbs { // the broker may have come and gone between the terms, so its next news is no repetition
				delete(g.open, newsKey(verb, id))
			}
		}
		return false
	default:
		g.noteOfOutage(e, n, a)
		return false
	}
	return true
}

// noteOfZooKeeper makes one event of the loss and the return, which each Baton records.
func (g *grouper) noteOfZooKeeper(e *Entry, n *Note, a news.About) {
	ev := g.zooKeeper
	if ev == nil || g.returned && (a.What == news.Lost || e.At.Sub(ev.Until) > eventLength) {
		ev = g.event(e, e.id(), n.Kind, eventGap)
		ev.head, ev.always, ev.Importance = n.Text, true, outage
		g.zooKeeper, g.returned = ev, a.What == news.Returned
	} else if a.What == news.Returned && !g.returned {
		ev.sequel, g.returned = []string{fmt.Sprintf("At %s, %s", clockAfter(ev.Time, e.At), n.Text)}, true
	}
	ev.Until, ev.Last, ev.rows = e.At, e.id(), ev.rows+1
}

// laterNews returns the sentences about the end of an event.
func (e *event) laterNews() []string {
	switch {
	case e.copies != nil:
		return []string{"It has copied its logs again, the last one so far at " + clockAfter(e.Time, e.copies.Until)}
	case e.Kind == string(api.NoteRescue) && e.outage != nil && e.outage.open == 0:
		return []string{"The wait ended at " + clockAfter(e.Time, e.outage.lastLeader)}
	case len(e.failures) > 0 && e.Kind == EventBrokerOffline && !slices.ContainsFunc(e.failures, (*failure).lasts):
		who, last := "It", slices.MaxFunc(e.failures, func(a, b *failure) int { return a.back.Compare(b.back) })
		if len(e.failures) > 1 {
			who = "The last one"
		}
		return []string{who + " registered again at " + clockAfter(e.Time, last.back)}
	}
	return e.sequel
}

// clockAfter is clock, with the date if that differs from the one of an earlier time.
func clockAfter(earlier, t time.Time) string {
	if t.UTC().Format(time.DateOnly) != earlier.UTC().Format(time.DateOnly) {
		return t.UTC().Format(time.DateOnly) + " " + clock(t)
	}
	return clock(t)
}
