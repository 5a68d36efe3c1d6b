package entry

import (
	"hash/maphash"
	"slices"
	"time"

	"baton/controller/api"
)

// An event stands at the time of its first entry. So an entry joins an earlier event only if no later event has the same subject.
// Otherwise "drained, no longer drained, drained" would end with "no longer drained".

// subject is something whose state events report.
type subject struct {
	kind   string
	name   uint64 // a hash of the name of a partition or a topic
	broker int32
}

// liveBrokers is the set of registered brokers. An election or a command after a change of that set is not a part of an earlier one.
var liveBrokers = subject{kind: "live brokers"}

func brokerSubjects(ids []int32) (out []subject) {
	for _, id := range ids {
		out = append(out, subject{kind: EventBroker, broker: id})
	}
	return out
}

func topicSubject(partition string) subject {
	return subject{kind: EventTopic, name: maphash.String(nameSeed, topicOf(&Note{Partition: partition}))}
}

// stateless are the kinds of notes that report an attempt or its result. Retries make them alternate, and none ends another one.
var stateless = []api.NoteKind{api.NoteTold, api.NoteConflict, api.NoteWriteFailed, api.NoteNoElection,
	api.NoteReturned, api.NoteBad}

// subjectsOf returns what a note reports the state of.
func subjectsOf(n *Note) []subject {
	switch kind, brokers := api.NoteKind(n.Kind), n.about().Brokers; {
	case slices.Contains(stateless, kind):
		return nil
	case kind == api.NoteTopic && n.Partition != "":
		return []subject{topicSubject(n.Partition)}
	case n.Partition != "":
		return []subject{{kind: n.Kind, name: maphash.String(nameSeed, n.Partition)}}
	case len(brokers) > 0 && kind != api.NoteJob:
		return brokerSubjects(brokers)
	}
	return []subject{{kind: n.Kind}}
}

// eventAbout is grouper.event for an entry that reports the state of some subjects.
func (g *grouper) eventAbout(e *Entry, key, kind string, gap time.Duration, about ...subject) *event {
	g.closeOutdated(key, about...)
	ev := g.event(e, key, kind, gap)
	g.markLatest(ev, about...)
	return ev
}

// isOutdated reports whether a later event is about one of some subjects.
func (g *grouper) isOutdated(ev *event, about ...subject) bool {
	return slices.ContainsFunc(about, func(s subject) bool { return g.latest[s] > ev.position })
}

// closeOutdated makes the next entry with a key begin a new event, if a later event is about one of some subjects.
func (g *grouper) closeOutdated(key string, about ...subject) {
	if ev := g.open[key]; ev != nil && g.isOutdated(ev, about...) {
		delete(g.open, key)
	}
}

// leaderSubject is the leader of a partition, as elections on request change it. partition is the hash of its name.
func leaderSubject(partition uint64) subject { return subject{kind: EventElection, name: partition} }

// closeForDecisions is closeOutdated for the creation of topics and for elections on request, whose subjects are in an entry's rows.
func (g *grouper) closeForDecisions(e *Entry) {
	var check func(partition string)
	switch key := "cause " + requestText(e); {
	case e.Cause != "" && g.open[key] != nil:
		g.closeOutdated(key, liveBrokers)
		check = func(partition string) { g.closeOutdated(key, leaderSubject(maphash.String(nameSeed, partition))) }
	case g.open["created"] != nil && slices.ContainsFunc(e.Decisions, func(d Decision) bool { return d.New }):
		check = func(partition string) { g.closeOutdated("created", topicSubject(partition)) }
	default:
		return
	}
	for i := range e.Decisions {
		check(e.Decisions[i].Partition)
	}
	for i := range e.Alike { // rows after a damaged one are not counted
		_ = e.Alike[i].each(func(partition string, _ uint64, _ int) error { check(partition); return nil })
	}
}

func (g *grouper) markLatest(ev *event, about ...subject) {
	for _, s := range about {
		at, known := g.latest[s]
		if known && at < ev.position && s != liveBrokers && g.all[at].Kind != EventCommand {
			g.all[at].endedBy = ev
		}
		g.latest[s] = max(at, ev.position)
	}
}
