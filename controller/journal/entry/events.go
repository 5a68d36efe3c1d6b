package entry

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
)

// Event combines the entries with the same cause, for example all elections because a broker is offline.
type Event struct {
	Time  time.Time `json:"time"`  // of the first entry
	Until time.Time `json:"until"` // of the last entry
	// Kind is one of the constants below, or the kind of the notes that the event combines.
	Kind   string `json:"kind"`
	Text   string `json:"text"`
	Broker *int32 `json:"broker,omitempty"` // if the event is about one broker
	// Entries is the number of partition changes and other rows that the event combines. First and Last are its first and last journal entry,
	// in the form JOURNAL/NUMBER.
	Entries int    `json:"entries"`
	First   string `json:"first"`
	Last    string `json:"last"`
	// ByClient: the command is the request of a Kafka client.
	ByClient bool `json:"byClient,omitempty"`
	// Importance is 4 if partitions have lost their leader in a failure, or records may be lost; 3 if a broker has ended without a
	// controlled shutdown; 2 for a warning; 1 for a change of the controller, a recovery, and the start and end of long work; absent: routine.
	Importance int `json:"importance,omitempty"`
	// OfflineTopics names the topics whose partitions have lost their leader, at most five.
	OfflineTopics string `json:"offlineTopics,omitempty"`
	// EndedBy is the Key of the later event that ends the trouble which this one reports. A shortened list has both or neither.
	EndedBy string `json:"endedBy,omitempty"`

	// What has failed in an outage, and when that has begun.
	cause  string
	begin  time.Time
	unseen bool // the entries do not have its beginning
}

// Key identifies an event: its first entry, followed by its kind.
func (e *Event) Key() string { return e.First + e.Kind }

// ClientWithID is the start of Entry.Who for the request of a Kafka client.
const ClientWithID = "a client with id "

// The kinds of events that combine more than notes of one kind.
const (
	EventBrokerOffline    = "broker-offline"
	EventBrokerRegistered = "broker-registered"
	EventBrokerShutdown   = "broker-shutdown"
	EventBrokerSuspected  = "broker-suspected"
	EventBroker           = "broker"     // other news of a broker
	EventElection         = "election"   // requested elections, and the auto leader rebalance
	EventISR              = "isr"        // replicas that were added to ISRs or removed from them at the request of the partitions' leaders
	EventTopic            = "topic"      // topics that were created, extended or deleted
	EventRejected         = "rejected"   // rejected ISR changes
	EventController       = "controller" // changes of the active controller
	EventCommand          = "command"
	EventOutage           = "outage" // partitions without a leader: the cause, the waits, the end and the cost
)

// An entry belongs to an earlier event with the same cause if it is at most eventGap later than the last one, and at most eventLength later than the
// first one. So what goes on for hours is reported again and again.
const (
	eventGap    = time.Minute
	eventLength = 10 * time.Minute
	// burstGap replaces eventGap for the same news of different brokers: after an outage of ZooKeeper, many sessions expire within some seconds.
	burstGap = 5 * time.Second
)

// Events combines entries, and returns the newest events first. The entries may have Alike rows, so Parse is not necessary. Requests to brokers
// and their responses are ignored.
func Events(entries []Entry) []Event { return EventsOfTopic(entries, nil) }

// EventsOfTopic is Events for entries that a topic has selected. These do not say what has failed in an outage, so it takes that from the
// events of the whole cluster.
func EventsOfTopic(entries []Entry, whole []Event) []Event {
	entries = slices.Clone(entries)
	slices.SortStableFunc(entries, byTime)
	g := grouper{open: map[string]*event{}, suspected: map[int32]*event{}, writes: map[string][]writeRef{},
		latest: map[subject]int{}, stopping: map[int32]bool{}, incidents: newIncidents()}
	for i := range entries {
		g.add(&entries[i])
	}
	g.finishOutages(whole)
	out := make([]Event, 0, len(g.all))
	for _, e := range slices.Backward(g.all) {
		if e.isShown() {
			out = append(out, e.finish())
		}
	}
	return out
}

// grouper has the events while entries are added in the order of time.
type grouper struct {
	all  []*event
	open map[string]*event // the latest event of each cause
	// suspected has the latest suspicion of each broker.
	suspected map[int32]*event
	writes    map[string][]writeRef // decisions by journal and controller epoch, in the order of their writes
	job       jobEvents
	latest    map[subject]int // the position of the last event about each subject
	stopping  map[int32]bool  // the last news of the broker is its controlled shutdown
	incidents
}

// change is what a decision does to a partition.
type change uint8

const (
	newLeader   change = iota // another leader
	leaderAgain               // a leader, after it had none
	noLeader                  // no leader any more
	smallerISR                // the same leader, with fewer in-sync replicas
	largerISR                 // the same leader, with more in-sync replicas
	created                   // the first state of a partition
	otherChange               // only a new leader epoch, for example
	changeCount
)

// event is an Event that can still grow.
type event struct {
	Event
	position int       // in grouper.all
	head     string    // the cause
	verb     news.Kind // a key of verbs: what has happened to all brokers
	brokers  []int32   // which verb applies to
	causes   []string  // texts of notes that say no more than the event
	rows     int
	decided  []partitionChange // in the order of time
	topics   map[string]*newPartitions
	offline  map[string]bool // the topics of the partitions that have lost their leader
	reason   string          // of rejections
	evidence string          // why a broker is suspected, until its registration has ended
	took     string          // from the end of a broker until its partitions had new leaders
	repeats  int             // notes that differ from the first one only in names and numbers
	always   bool            // show the event even without rows
	hidden   bool            // another event says enough
	sequel   []string        // sentences about what has followed
	endedBy  *event          // the last event that reports a later state of what this one is about
	failures []*failure      // the crashes that it reports
	copies   *event          // in which a broker with an empty disk joins the ISRs
	outage   *outageStory    // of which it is a part
}

func (e *event) isShown() bool { return (e.rows > 0 || e.always) && !e.hidden }

// newPartitions is the partitions of a topic that were created.
type newPartitions struct {
	count int
	first bool // partition 0 is among them, so the topic is new
}

// writeRef finds the event of a decision whose write failed. The decision is made again, and counts then.
type writeRef struct {
	write   uint64
	event   *event
	change  change
	unclean bool
	index   int // in event.decided
}

// partitionChange is one decision of an event.
type partitionChange struct {
	partition       uint64 // a hash of its name, because an event can have a million
	ms              int32  // since the first entry of the event
	change          change
	unclean, failed bool
}

func (e *Entry) id() string { return fmt.Sprintf("%s/%d", e.Origin, e.Seq) }

// event returns the event with a key, and creates it if there is none that the entry belongs to.
func (g *grouper) event(e *Entry, key, kind string, gap time.Duration) *event {
	if ev := g.open[key]; ev != nil && e.At.Sub(ev.Until) <= gap && e.At.Sub(ev.Time) <= eventLength {
		ev.Until, ev.Last = e.At, e.id()
		return ev
	}
	ev := &event{Event: Event{Time: e.At, Until: e.At, Kind: kind, First: e.id(), Last: e.id()}, position: len(g.all)}
	g.open[key], g.all = ev, append(g.all, ev)
	return ev
}

func (g *grouper) add(e *Entry) {
	switch e.Kind {
	case Sent, Answered:
	case Decided:
		g.decided(e)
	case Learned:
		g.learned(e)
	case Noted:
		for i := range e.Notes {
			g.noted(e, &e.Notes[i])
		}
	case Role:
		key := e.id()
		if e.about().What == news.Claim {
			key = claimKey(e)
		}
		ev := g.event(e, key, EventController, eventGap)
		ev.head, ev.always = e.Text, true
		if ev.rows++; e.about().What == news.Claim {
			g.claimed(e, ev)
		}
	case Command:
		text := fmt.Sprintf("%s by %s: %s", e.Text, e.Who, e.Result())
		if e.Why != "" {
			text = fmt.Sprintf("%s by %s (%s): %s", e.Text, e.Who, e.Why, e.Result())
		}
		var changed []subject
		if e.Error == "" { // the text does not show which commands undo each other
			changed = []subject{{kind: EventCommand}}
		}
		g.closeOutdated("command "+text, liveBrokers)
		g.repeated(e, "command "+text, EventCommand, text, changed...).ByClient = e.about().ByClient
		g.job.command(e)
	case Dropped:
		ev := g.event(e, e.id(), string(Dropped), eventGap)
		ev.head, ev.rows, ev.always = e.Text, e.Count, true
	default: // written by a later version
		g.repeated(e, string(e.Kind)+" "+shape(e.Text), string(e.Kind), e.Text)
	}
}

func claimKey(e *Entry) string { return fmt.Sprintf("claim %d", e.Epoch) }

// repeated adds a text to the event with a key. The event shows the first text, and how many followed.
func (g *grouper) repeated(e *Entry, key, kind, text string, about ...subject) *event {
	ev := g.eventAbout(e, key, kind, eventGap, about...)
	if ev.rows == 0 {
		ev.head = text
	} else {
		ev.repeats++
	}
	ev.rows++
	return ev
}

// decided adds the decisions of an entry. Those that a partition leader has requested are combined by the replica that joins or leaves the ISR, all
// others by their cause.
func (g *grouper) decided(e *Entry) {
	if len(e.Decisions) == 0 {
		return
	}
	g.closeForDecisions(e)
	refs := make([][]writeRef, len(e.Decisions))
	var causes [changeCount][2][]writeRef
	for i := range e.Decisions {
		d := &e.Decisions[i]
		if d.Strategy == isrChange {
			continue // its event depends on the partition
		}
		c := changeOf(d)
		if d.Strategy == reassign && c == otherChange && e.About != nil && e.About.What == news.Job {
			continue // the step has only begun, or it has only added a replica, which has joined the ISR
		}
		if d.Strategy == reassign { // the replicas that it removes leave the ISR
			head := "reassignments have ended"
			if e.about().What == news.Job {
				head = "steps of the " + e.Cause + " have ended"
			}
			ev := g.event(e, head, EventElection, eventGap)
			ev.head, ev.hidden, refs[i] = head, g.job.covers(e), []writeRef{{event: ev, change: c}}
			continue
		}
		cause := &causes[c][boolByte(d.Strategy == uncleanly)]
		if *cause == nil {
			*cause = []writeRef{{event: g.cause(e, c), change: c, unclean: d.Strategy == uncleanly}}
		}
		refs[i] = *cause
	}
	journal := writesOf(e)
	if w := g.writes[journal]; len(w) > 0 && e.At.Sub(w[len(w)-1].event.Until) > eventGap {
		g.writes[journal] = w[:0] // their results are known
	}
	before := len(g.writes[journal])
	add := func(name string, write uint64, index int) error {
		if index < 0 || index >= len(refs) {
			return nil // damaged
		}
		id := maphash.String(nameSeed, name)
		d := &e.Decisions[index]
		if g.job.decided(e, d, id); d.Strategy == isrChange {
			refs[index] = g.isrChanged(e, d, id)
		}
		for _, r := range refs[index] {
			if r.event.verb == joined && g.job.joins(id) {
				continue
			}
			r.write, r.index = write, len(r.event.decided)
			r.event.decided = append(r.event.decided, partitionChange{partition: id, change: r.change,
				unclean: r.unclean, ms: int32(e.At.Sub(r.event.Time).Milliseconds())})
			r.event.rows++
			if r.change == noLeader {
				r.event.lostLeader(name)
			}
			g.followLeader(e, d, name, r.event)
			if r.change == created {
				g.markLatest(r.event, topicSubject(name))
				r.event.created(name)
			} else if e.Cause != "" && r.change == newLeader {
				g.markLatest(r.event, leaderSubject(id))
			}
			g.writes[journal] = append(g.writes[journal], r)
		}
		return nil
	}
	for i := range e.Decisions {
		_ = add(e.Decisions[i].Partition, e.Decisions[i].Write, i)
	}
	for i := range e.Alike {
		_ = e.Alike[i].each(add) // rows after a damaged one are not counted
	}
	slices.SortStableFunc(g.writes[journal][before:], func(a, b writeRef) int { return cmp.Compare(a.write, b.write) })
}

var nameSeed = maphash.MakeSeed()

func writesOf(e *Entry) string { return fmt.Sprintf("%s %d", e.Origin, e.Epoch) }

// Strategies of decisions.
const (
	isrChange = "isr-change"
	uncleanly = "unclean"
	reassign  = "reassign"
)

func changeOf(d *Decision) change {
	switch from, to := d.From, d.To; {
	case d.New:
		return created
	case to.Leader < 0 && from.Leader >= 0:
		return noLeader
	case to.Leader >= 0 && from.Leader < 0:
		return leaderAgain
	case to.Leader != from.Leader:
		return newLeader
	case len(to.ISR) < len(from.ISR):
		return smallerISR
	case len(to.ISR) > len(from.ISR):
		return largerISR
	}
	return otherChange
}

// isrChanged returns the events for a change that a leader has requested: one for each replica.
func (g *grouper) isrChanged(e *Entry, d *Decision, partition uint64) (out []writeRef) {
	add := func(ids, without []int32, verb news.Kind, c change) {
		for _, id := range ids {
			if !slices.Contains(without, id) {
				ev := g.eventAbout(e, isrKey(e, verb, id), EventISR, eventGap, subject{kind: EventISR, name: partition, broker: id})
				ev.verb, ev.brokers = verb, []int32{id}
				if emptied := g.emptied[id]; emptied != nil && verb == joined {
					emptied.copies = ev
				}
				out = append(out, writeRef{event: ev, change: c})
			}
		}
	}
	add(d.To.ISR, d.From.ISR, joined, largerISR)
	add(d.From.ISR, d.To.ISR, removed, smallerISR)
	return out
}

// cause returns the event for decisions that the controller has made by itself, or that an operator has requested.
func (g *grouper) cause(e *Entry, c change) *event {
	if e.Cause != "" {
		text := requestText(e)
		ev := g.event(e, "cause "+text, EventElection, eventGap)
		ev.head, ev.hidden = text, g.job.covers(e)
		return ev
	}
	if c == created {
		return g.event(e, "created", EventTopic, burstGap)
	}
	if e.Trigger == "Claimed" {
		return g.event(e, claimKey(e), EventController, eventGap)
	}
	switch e.Trigger {
	case "TopicConfigRead", "DefaultsChanged", "BrokerReplied": // the election had only waited for that, and has another cause
		return g.news(e, "", news.About{})
	}
	return g.news(e, e.Detail, e.about())
}

// requestText says who has requested the decisions of an entry, and why.
func requestText(e *Entry) string {
	text := e.Cause
	if e.Who != "" {
		text += " by " + e.Who
	}
	if e.Why != "" {
		text += " (" + e.Why + ")"
	}
	return text
}

// news returns the event for news of brokers, such as "broker 2 is offline, broker 3 is offline", or for another cause.
// about has the subjects of a note. A decision has none, because its cause may be over by now.
func (g *grouper) news(e *Entry, text string, a news.About, about ...subject) *event {
	verb, ids := a.What, a.Brokers
	if _, known := verbs[verb]; !known || len(ids) == 0 {
		for _, ev := range slices.Backward(g.all) { // a detail can have several notes, which follow it
			if e.At.Sub(ev.Until) > burstGap {
				break
			}
			if text != "" && slices.Contains(ev.causes, text) && !g.isOutdated(ev, about...) {
				return ev
			}
		}
		g.closeOutdated("cause "+text, about...)
		ev := g.event(e, "cause "+text, EventBroker, eventGap)
		if ev.evidence != "" {
			return ev
		}
		ev.head, ev.causes = text, a.Notes
		if len(a.Notes) == 0 {
			ev.causes = []string{text}
		}
		ev.concerns(a)
		if len(ids) == 0 {
			ev.Kind = EventElection
		}
		return ev
	}
	if ev := g.confirmed(e, verb, ids); ev != nil {
		return ev
	}
	for _, id := range ids { // perhaps a later decision for an earlier cause
		if ev := g.open[newsKey(verb, id)]; ev != nil {
			return g.event(e, newsKey(verb, id), verbs[verb].kind, eventGap).with(verb, ids)
		}
	}
	ev := g.eventAbout(e, string(verb), verbs[verb].kind, burstGap, brokerSubjects(ids)...).with(verb, ids)
	for _, id := range ids {
		g.begin(e, ev, verb, id)
	}
	return ev
}

// begin makes an event the latest news of a broker. What happens to this broker from now on does not belong to earlier events.
func (g *grouper) begin(e *Entry, ev *event, verb news.Kind, id int32) {
	for other := range verbs {
		if old := g.open[newsKey(other, id)]; old != nil {
			delete(g.open, newsKey(other, id))
			if g.open[string(other)] == old {
				delete(g.open, string(other))
			}
		}
	}
	delete(g.open, isrKey(e, joined, id))
	delete(g.open, isrKey(e, removed, id))
	delete(g.suspected, id)
	if verb == news.Offline || verb == news.RegisteredAgain {
		g.ended(e, ev, id)
	}
	if verb == news.Registered || verb == news.RegisteredAgain {
		g.registered(e, id)
	}
	g.stopping[id] = verb == news.ShuttingDown
	g.open[newsKey(verb, id)] = ev
	g.markLatest(ev, liveBrokers)
}

// noteOfBrokers returns the event for a note that says in which state brokers are now.
func (g *grouper) noteOfBrokers(e *Entry, text string, a news.About) *event {
	about := brokerSubjects(a.Brokers)
	ev := g.news(e, text, a, about...)
	ev.always = true
	g.markLatest(ev, about...)
	return ev
}

// confirmed returns the event of a suspicion that the end of the broker's registration confirms, nil if there is none. So a crash is one
// event, with the time at which it happened.
func (g *grouper) confirmed(e *Entry, verb news.Kind, ids []int32) *event {
	ev := g.suspected[ids[0]]
	if verb != news.Offline || len(ids) > 1 || ev == nil || e.At.Sub(ev.Until) > eventGap {
		return nil
	}
	ev.Kind, ev.Until, ev.Last, ev.evidence = EventBrokerOffline, e.At, e.id(), ""
	ev.causes = nil // the next crash is another event
	maps.DeleteFunc(g.open, func(_ string, open *event) bool { return open == ev })
	g.begin(e, ev.with(verb, ids), verb, ids[0])
	return ev
}

func newsKey(verb news.Kind, broker int32) string { return fmt.Sprintf("%s %d", verb, broker) }

// isrKey has the controller epoch, because no controller sees the brokers fail when everything fails at once.
func isrKey(e *Entry, verb news.Kind, broker int32) string {
	return fmt.Sprintf("%s %d %d", verb, broker, e.Epoch)
}

// with adds brokers to an event.
func (e *event) with(verb news.Kind, ids []int32) *event {
	e.verb, e.always = verb, true
	for _, id := range ids {
		if !slices.Contains(e.brokers, id) {
			e.brokers = append(e.brokers, id)
		}
	}
	return e
}

// learned subtracts the decisions that were not written.
func (g *grouper) learned(e *Entry) {
	failed := make([]bool, len(e.Outcomes))
	for i, o := range e.Outcomes {
		failed[i] = o.Result != Applied
	}
	if !slices.Contains(failed, true) {
		return
	}
	refs := g.writes[writesOf(e)]
	subtract := func(_ string, write uint64, index int) error {
		if index < 0 || index >= len(failed) || !failed[index] {
			return nil
		}
		i, _ := slices.BinarySearchFunc(refs, write, func(r writeRef, write uint64) int { return cmp.Compare(r.write, write) })
		for ; i < len(refs) && refs[i].write == write; i++ {
			refs[i].event.decided[refs[i].index].failed = true
			refs[i].event.rows--
		}
		return nil
	}
	for i := range e.Outcomes {
		_ = subtract("", e.Outcomes[i].Write, i)
	}
	for i := range e.Alike {
		_ = e.Alike[i].each(subtract)
	}
}

// noted adds a line of the controller's log, unless an event has the same information.
func (g *grouper) noted(e *Entry, n *Note) {
	a, broker := n.about(), int32(-1)
	if len(a.Brokers) > 0 {
		broker = a.Brokers[0]
	}
	if g.noteOfIncident(e, n, a) {
		return
	}
	switch api.NoteKind(n.Kind) {
	case "timed":
	case api.NoteBroker:
		if a.What != news.Claim {
			g.noteOfBrokers(e, n.Text, a)
		} else if ev := g.open[claimKey(e)]; ev == nil || ev.rows == 0 {
			g.event(e, claimKey(e), EventController, eventGap).head = n.Text
		}
	case api.NoteSuspected:
		ev := g.noteOfBrokers(e, a.Cause, a)
		ev.Kind = EventBrokerSuspected
		ev.head, ev.evidence = fmt.Sprintf("broker %d is suspected to have ended", broker), a.Evidence
		g.suspected[broker] = ev
		g.ended(e, ev, broker)
	case api.NoteSuspicionWithdrawn:
		delete(g.suspected, broker)
		delete(g.failed, broker)
		g.noteOfBrokers(e, n.Text, a)
	case api.NoteSuspectReplaced:
		if ev := g.suspected[broker]; ev != nil {
			ev.took = fmt.Sprintf("%d ms", a.MS)
		}
	case ZooKeeper:
		// Each Baton has recorded it, and not all of them may know the name of the new leader.
		ev := g.event(e, fmt.Sprint(n.Kind, a.Epoch), n.Kind, eventGap)
		if ev.rows++; len(n.Text) > len(ev.head) {
			ev.head = n.Text
		}
	case news.Restart: // each Baton has recorded it
		ev := g.event(e, n.Kind+a.Cause+n.Text, n.Kind, eventGap)
		g.markLatest(ev, subject{kind: n.Kind})
		ev.head, ev.rows = n.Text, ev.rows+1
		ev.raise(importanceOfNote(n))
	case api.NoteJob:
		g.noteOfJob(e, n, a)
	case api.NoteRefused:
		g.rejected(e, a)
	case LeaderLog:
		if a.What == news.Loss { // the others are the lengths of logs, which `why` shows
			ev := g.repeated(e, "lost", n.Kind, n.Text)
			ev.raise(outage)
			ev.outage = g.outageOf(e, n.Partition)
		}
	case api.NoteElections:
		if a.Cause != "" && a.Cause == g.job.cause { // only a note without failures has a cause
			break
		}
		if ev := g.open["cause "+a.Cause]; a.Cause == "" || ev == nil || e.At.Sub(ev.Until) > eventGap {
			succeeded := a.Cause != "" // such a line must not stand for later elections that have failed
			g.repeated(e, fmt.Sprint(n.Kind, shape(n.Text), succeeded), EventElection, n.Text)
		}
	case api.NoteTopic:
		if a.What != news.Partitions {
			g.repeated(e, n.Kind+noteShape(n), EventTopic, n.Text, subjectsOf(n)...).concerns(a)
		} else if ev := g.open["created"]; ev == nil || e.At.Sub(ev.Until) > burstGap || ev.topics[topicOf(n)] == nil {
			g.closeOutdated(n.Kind+noteShape(n), subjectsOf(n)...) // this note agrees with the creation, so it does not outdate that event
			g.repeated(e, n.Kind+noteShape(n), EventTopic, n.Text).concerns(a)
		}
	case api.NoteISRChange, api.NoteReturned, api.NoteDirectory, api.NoteWriteFailed: // the broker is not their subject
		g.repeated(e, n.Kind+noteShape(n), n.Kind, n.Text, subjectsOf(n)...).raise(importanceOfNote(n))
	default:
		ev := g.repeated(e, n.Kind+noteShape(n), n.Kind, n.Text, subjectsOf(n)...)
		ev.concerns(a)
		ev.raise(importanceOfNote(n))
		if kind := api.NoteKind(n.Kind); kind == api.NoteRescue || kind == api.NoteShortLog {
			ev.outage = g.outageOf(e, n.Partition)
		}
	}
}

// concerns notes the broker of an event's first text.
func (e *event) concerns(a news.About) {
	if e.repeats == 0 && len(a.Brokers) > 0 {
		e.Broker = new(a.Brokers[0])
	}
}

// MaxEvents limits the events in an EventList.
const MaxEvents = 1000

// EventList has the events that a Filter selects, newest first. The other fields are those of Answer.
type EventList struct {
	Events    []Event   `json:"events"`
	Journals  []Holding `json:"journals"`
	Unreached []string  `json:"unreached"`
	Missing   []string  `json:"missing"`
	Gone      []string  `json:"gone"`
}
