package entry

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/internal/phrase"
)

// An outage lasts from the first partition without a leader until the last one has a leader again. Its event says what has failed and
// when, what Baton has waited for, and what that has saved or cost.

// sessionsEnd is how long after a claim the registrations of brokers may still be from before a power failure.
const sessionsEnd = 30 * time.Second

type outageStory struct {
	event        *event
	partitions   map[string]*offlinePartition
	topics       map[string][]*offlinePartition
	begin        time.Time // zero: unknown
	open         int       // of them, without a leader
	lastLeader   time.Time // when the last one got a leader
	failed       map[int32]failure
	blind        *blindTime // in which it has begun
	unseen       bool       // it had begun before its first entry
	endedByOther bool       // a partition has got a leader, and no entry says when
	waited       bool
	awaited      []int32
	emptied      []int32
	saved        map[int32]int64 // by how many records the logs of each broker were shorter than those of the leaders
	shortLog     bool            // a log has lost acknowledged records
}

type offlinePartition struct {
	open, compared, mayHaveLost bool
	lost                        int64
}

// currentOutage returns the outage to which an entry belongs by its time, nil if there is none.
func (g *grouper) currentOutage(e *Entry) *outageStory {
	if len(g.outages) == 0 {
		return nil
	}
	o := g.outages[len(g.outages)-1]
	if age := e.At.Sub(o.event.Until); age <= burstGap || age <= eventLength && (o.open > 0 || len(o.partitions) == 0) {
		return o
	}
	return nil
}

// outageOf returns the outage of a partition, unless that has long ended.
func (g *grouper) outageOf(e *Entry, partition string) *outageStory {
	if o := g.partitions[partition]; o != nil && (o.open > 0 || e.At.Sub(o.event.Until) <= eventLength) {
		return o
	}
	return nil
}

// joinOutage returns the current outage, or begins one. unseen says that the entry is not about its beginning.
func (g *grouper) joinOutage(e *Entry, unseen bool) *outageStory {
	o := g.currentOutage(e)
	if o == nil {
		o = &outageStory{event: g.event(e, "outage "+e.id(), EventOutage, 0), partitions: map[string]*offlinePartition{},
			topics: map[string][]*offlinePartition{}, failed: map[int32]failure{}, saved: map[int32]int64{},
			unseen: unseen || e.Trigger == "Claimed"}
		if b := g.blind; b != nil && (e.At.Sub(b.until) <= sessionsEnd || unseen && e.At.Sub(b.until) <= eventLength) {
			o.blind, g.blind = b, nil
		}
		g.outages = append(g.outages, o)
	}
	o.event.Until, o.event.Last = e.At, e.id()
	return o
}

// followLeader adds a decision about a partition, which belongs to the event cause.
func (g *grouper) followLeader(e *Entry, d *Decision, partition string, cause *event) {
	o, hasLeader, isElection := g.partitions[partition], d.To.Leader >= 0, len(d.Measured) > 0 || d.Lost != nil
	wasOpen := o != nil && o.partitions[partition].open
	if !wasOpen && (d.New || hasLeader && !isElection || !hasLeader && d.From.Leader < 0) {
		return
	}
	if !wasOpen {
		o = g.joinOutage(e, hasLeader)
		if topic := topicOf(&Note{Partition: partition}); o.partitions[partition] == nil {
			o.partitions[partition] = &offlinePartition{}
			o.topics[topic] = append(o.topics[topic], o.partitions[partition])
		}
		o.partitions[partition].open, g.partitions[partition] = true, o
		o.open++
		g.blame(o, e, d)
	}
	isOwn := cause.Kind == EventController && cause.Importance >= crash // the crash of a Baton is an incident of its own
	if !isOwn && (!wasOpen || d.From.Leader < 0) {
		cause.outage = o
	}
	if !hasLeader {
		return
	}
	p := o.partitions[partition]
	o.close(e, p)
	o.endedByOther = o.endedByOther || wasOpen && d.From.Leader >= 0
	if d.Lost != nil || d.Strategy == uncleanly && len(d.Measured) == 0 {
		p.mayHaveLost, p.lost = true, max(p.lost, *cmp.Or(d.Lost, new(int64)))
	}
	leader := slices.IndexFunc(d.Measured, func(m Measured) bool { return m.ID == d.To.Leader })
	if p.compared || leader < 0 { // a write that has failed is decided again
		return
	}
	p.compared = true
	for _, m := range d.Measured {
		if lacks := d.Measured[leader].End - m.End; lacks > 0 && slices.Contains(d.From.ISR, m.ID) {
			o.saved[m.ID] += lacks
		}
	}
}

func (o *outageStory) close(e *Entry, p *offlinePartition) {
	p.open, o.open = false, o.open-1
	o.lastLeader, o.event.Until, o.event.Last = e.At, e.At, e.id()
}

// blame notes the in-sync replicas of a partition as failed, and the brokers that have failed just before.
func (g *grouper) blame(o *outageStory, e *Entry, d *Decision) {
	add := func(id int32, f failure) {
		if _, known := o.failed[id]; !known {
			o.failed[id] = f
		}
	}
	for id, f := range g.failed {
		if f.back.IsZero() && e.At.Sub(f.at) <= eventGap {
			add(id, *f)
			f.event.outage = o
		}
	}
	for _, id := range d.From.ISR {
		switch f := g.failed[id]; {
		case f != nil && (f.back.IsZero() || e.At.Sub(f.back) <= eventGap):
			add(id, *f)
		case o.unseen || o.blind != nil:
			add(id, failure{at: e.At})
		case g.stopping[id]:
			add(id, failure{at: e.At, inOrder: true})
		}
	}
}

// noteOfOutage adds the losses, which may be found after the elections, and the deletions of topics.
func (g *grouper) noteOfOutage(e *Entry, n *Note, a news.About) {
	if a.What == news.Deleted {
		for _, o := range g.outages {
			o.dropTopic(e, topicOf(n))
		}
		return
	}
	o := g.outageOf(e, n.Partition)
	if api.NoteKind(n.Kind) == api.NoteShortLog {
		if o == nil {
			o = g.joinOutage(e, true)
		}
		o.shortLog = true
	} else if o != nil && a.What == news.Loss {
		p := o.partitions[n.Partition]
		p.mayHaveLost, p.lost = true, max(p.lost, int64(a.Count))
	}
}

func (o *outageStory) dropTopic(e *Entry, topic string) {
	for _, p := range o.topics[topic] {
		if p.open {
			o.close(e, p)
		}
	}
}

// finishOutages gives the outages their texts.
func (g *grouper) finishOutages(whole []Event) {
	for _, o := range g.outages {
		ev, cost := o.event, o.cost()
		isPlanned := len(o.failed) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(o.failed)), func(f failure) bool { return !f.inOrder })
		ev.always, ev.rows, ev.Importance = true, len(o.partitions), outage
		if ev.hidden = isPlanned && !o.waited && cost == noLoss; ev.hidden { // an operator who stops the only replica expects that
			continue
		}
		ev.cause = o.cause(g.brokers)
		if i := slices.IndexFunc(whole, ev.isWithin); i >= 0 {
			ev.cause, o.begin = whole[i].cause, whole[i].begin
		}
		ev.head, ev.begin, ev.unseen = ev.cause+": "+o.effect(), o.begin, o.unseen
		if len(o.emptied) > 0 {
			ev.sequel = append(ev.sequel, upper(brokerList(o.emptied))+" returned with an empty disk")
		}
		ev.sequel = slices.DeleteFunc(append(ev.sequel, o.wait(), o.end(), o.savings()), func(text string) bool { return text == "" })
		if o.open == 0 && len(o.partitions) > 0 && !o.endedByOther || cost != noLoss {
			ev.sequel = append(ev.sequel, cost)
		}
	}
}

// CompleteOutages tells the whole story of each outage whose beginning a filter's Since has cut off. earlier returns the events of the same
// filter with an earlier Since, and is only called if there may be such an outage.
func CompleteOutages(events []Event, earlier func() ([]Event, error)) ([]Event, error) {
	if !slices.ContainsFunc(events, func(e Event) bool { return e.unseen }) {
		return events, nil
	}
	whole, err := earlier()
	told := map[int]bool{} // without their beginning, the elections of one outage can look like several outages
	for i, e := range slices.Backward(events) {
		switch j := slices.IndexFunc(whole, e.isWithin); {
		case e.Kind != EventOutage || j < 0:
		case told[j]:
			events = slices.Delete(events, i, i+1)
		case e.unseen:
			told[j], events[i].Until, events[i].Last = true, whole[j].Until, whole[j].Last
			events[i].Text, events[i].Entries = whole[j].Text, whole[j].Entries
		}
	}
	return events, err
}

func (e *Event) isWithin(other Event) bool {
	return other.Kind == EventOutage && !e.Time.Before(other.Time) && !e.Time.After(other.Until)
}

func (o *outageStory) cause(known map[int32]bool) string {
	ids := slices.Sorted(maps.Keys(o.failed))
	who, verb := brokerList(ids), " stopped"
	if len(ids) > 1 && slices.Equal(ids, slices.Sorted(maps.Keys(known))) {
		who = fmt.Sprintf("all %d brokers", len(ids))
	}
	first, last := o.event.Time, time.Time{}
	for _, f := range o.failed {
		if !f.inOrder {
			verb = " failed"
		}
		if f.at.Before(first) {
			first = f.at
		}
		if f.at.After(last) {
			last = f.at
		}
	}
	switch {
	case o.blind != nil:
		for _, c := range o.blind.crashes {
			c.event.outage = o
		}
		o.begin = o.blind.from
		return fmt.Sprintf("%s failed, probably at %s, when Baton crashed or lost power, too", who, clockAfter(o.event.Time, o.begin))
	case o.unseen:
		return fmt.Sprintf("%s had failed before %s, and no Baton has seen when", who, clock(o.event.Time))
	case len(ids) == 0:
		o.begin = first
		return "the last in-sync replicas became unusable at " + clock(first)
	case last.Sub(first) > burstGap:
		o.begin = first
		return fmt.Sprintf("%s%s between %s and %s", who, verb, clock(first), clock(last))
	}
	o.begin = first
	return who + verb + " at " + clock(first)
}

func (o *outageStory) effect() string {
	if len(o.topics) == 0 {
		return "partitions had no leader"
	}
	return number(len(o.partitions), "partition", "partitions") + " of " + listOf(phrase.Topics(maps.Keys(o.topics))) + " had no leader"
}

func (o *outageStory) wait() string {
	if !o.waited {
		return ""
	}
	whose := "other replicas"
	if len(o.awaited) > 0 {
		whose = brokerList(slices.Compact(slices.Sorted(slices.Values(o.awaited))))
	}
	if o.open > 0 || len(o.partitions) == 0 {
		return "Baton has begun to wait for the logs of " + whose + ", which may have more records"
	}
	return "Baton waited for the logs of " + whose + ", which might have had more records"
}

func (o *outageStory) end() string {
	switch {
	case len(o.partitions) == 0:
		return ""
	case o.open == len(o.partitions):
		return "Baton has elected none since"
	case o.open > 0:
		return "Baton has elected none since for " + phrase.Thousands(o.open) + " of them"
	case o.endedByOther:
		return "Another controller has ended that, at an unknown time"
	case o.begin.IsZero():
		return "That ended at " + clockAfter(o.event.Time, o.lastLeader)
	}
	return fmt.Sprintf("That ended at %s, after %s", clockAfter(o.event.Time, o.lastLeader),
		phrase.Duration(int64(o.lastLeader.Sub(o.begin).Round(time.Second).Seconds())))
}

func (o *outageStory) savings() string {
	if len(o.saved) == 0 {
		return ""
	}
	worst := slices.MaxFunc(slices.Sorted(maps.Keys(o.saved)), func(a, b int32) int { return cmp.Compare(o.saved[a], o.saved[b]) })
	return fmt.Sprintf("Broker %d lacked %s, which Baton saved by electing longer logs", worst,
		number(int(o.saved[worst]), "record", "records"))
}

const noLoss = "Nothing points to a loss of records"

func (o *outageStory) cost() string {
	var records int64
	var certain, possible int
	for _, p := range o.partitions {
		if records += p.lost; p.lost > 0 {
			certain++
		} else if p.mayHaveLost {
			possible++
		}
	}
	switch {
	case certain > 0:
		return fmt.Sprintf("At least %s lost, in %s", number(int(records), "acknowledged record was", "acknowledged records were"),
			number(certain, "partition", "partitions"))
	case possible > 0:
		return "Records may have been lost in " + number(possible, "partition", "partitions")
	case o.shortLog:
		return "No loss is proven, but the newest records may be lost if no replica had flushed them"
	}
	return noLoss
}

func upper(text string) string { return strings.ToUpper(text[:1]) + text[1:] }
