// Package leaders has the one rule for whether a partition works by the word of its leader. ZooKeeper and the brokers' metadata only say
// which broker should lead. That broker may not have been sent the state, or may reject it, for example because its log has another
// topic id.
//
// There are two questions: a ListOffsets without a leader epoch, which a broker refuses when it would refuse a producer, and a consumer's
// Fetch (consumers.go). A single refusal proves nothing, because each move of a leader causes some: the old leader has resigned, or the new
// one has not been sent the state yet. So a leader refuses only if it has done so twice, Patience apart and in one leader epoch, and the
// source still names it afterwards.
//
// A running Baton fills a Watch with its samples, and a single look at the cluster with a few requests of its own.
//
// kafka/leaderends/leaders.go asks for a running Baton, and admin/facts/leaders.go for one look. kafka/consumer asks as a consumer for
// both.
package leaders

import (
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/epoch"
	"baton/partition"
)

const (
	// Patience is how long a broker may take to learn that it leads, or to answer at all.
	Patience = 3 * time.Second
	// LongOutage is after how long without a working leader a partition needs the word of its next one to count as working.
	LongOutage = 30 * time.Second
)

// Named is a leader as ZooKeeper or the metadata names it.
type Named struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode, which tells a recreated topic from the earlier one
	Leader  int32
	Epoch   int32
}

// Leads reports whether the error code of ListOffsets confirms a leader. A new one withholds its offsets until its followers have fetched.
func Leads(code int16) bool { return code == 0 || code == kerr.OffsetNotAvailable.Code }

// doubt is a partition that no leader has confirmed since the last sign of trouble.
type doubt struct {
	Named
	since time.Time
	// The first and the last refusal by this leader in this epoch, and the last error code.
	first, last time.Time
	code        int16
}

// Silence is a broker that has not answered the question.
type Silence struct {
	Registration epoch.Broker
	Why          string
	since        time.Time
	lasts        bool
}

// Watch collects the answers of leaders. It keeps nothing for a partition that works.
type Watch struct {
	doubts map[partition.ID]doubt
	silent map[int32]Silence
	denied map[string]bool // the topics that may not be asked for
}

// NewWatch returns a Watch without answers.
func NewWatch() *Watch {
	return &Watch{doubts: map[partition.ID]doubt{}, silent: map[int32]Silence{}, denied: map[string]bool{}}
}

// Empty reports whether a confirmation would change nothing.
func (w *Watch) Empty() bool { return len(w.doubts)+len(w.silent)+len(w.denied) == 0 }

// Open reports whether a partition or a broker has to be asked again.
func (w *Watch) Open() bool { return len(w.doubts)+len(w.silent) > 0 }

// Answered notes a leader's error code for a partition.
func (w *Watch) Answered(n Named, code int16, now time.Time) {
	switch {
	case code == kerr.TopicAuthorizationFailed.Code:
		w.denied[n.ID.Topic] = true
		w.Forget(n.ID)
		return
	case Leads(code):
		w.Forget(n.ID)
	default:
		d := w.current(n, now)
		if d.first.IsZero() {
			d.first = now
		}
		d.last, d.code = now, code
		w.doubts[n.ID] = d
	}
	delete(w.denied, n.ID.Topic)
}

// Doubt notes that a partition has to be asked for again: it has no leader, or its leader has given no clear answer.
func (w *Watch) Doubt(n Named, now time.Time) { w.doubts[n.ID] = w.current(n, now) }

// current returns the doubt about a partition without the refusals of other leaders and epochs.
func (w *Watch) current(n Named, now time.Time) doubt {
	d, ok := w.doubts[n.ID]
	switch {
	case !ok || d.Created != n.Created:
		return doubt{Named: n, since: now}
	case d.Named != n:
		return doubt{Named: n, since: d.since}
	}
	return d
}

// Backdate lets all doubts count as long outages. A Baton that has just started cannot know how long they have lasted.
func (w *Watch) Backdate() {
	for id, d := range w.doubts {
		d.since = d.since.Add(-LongOutage)
		w.doubts[id] = d
	}
}

// Doubts reports whether a partition has to be asked for again.
func (w *Watch) Doubts(id partition.ID) bool {
	_, ok := w.doubts[id]
	return ok
}

// Forget ends the doubt about a partition.
func (w *Watch) Forget(id partition.ID) { delete(w.doubts, id) }

// Doubted returns at most limit partitions that have to be asked for again. If there are more, each call returns other ones.
func (w *Watch) Doubted(limit int) (out []Named) {
	for _, d := range w.doubts {
		if len(out) == limit {
			break
		}
		out = append(out, d.Named)
	}
	return out
}

// Failed notes that a broker has not answered a request that was begun at asked.
func (w *Watch) Failed(broker int32, registration epoch.Broker, why string, asked, now time.Time) {
	s, ok := w.silent[broker]
	if !ok || s.Registration != registration {
		s = Silence{Registration: registration, since: asked}
	}
	s.Why, s.lasts = why, now.Sub(s.since) >= Patience
	w.silent[broker] = s
}

// GiveUp notes that a broker has not answered, and will not be asked again.
func (w *Watch) GiveUp(broker int32, registration epoch.Broker, why string) {
	w.silent[broker] = Silence{Registration: registration, Why: why, lasts: true}
}

// EndSilence notes that a broker has answered, or is offline.
func (w *Watch) EndSilence(broker int32) { delete(w.silent, broker) }

// Failing returns the brokers whose last request has failed.
func (w *Watch) Failing() (ids []int32) {
	for id := range w.silent {
		ids = append(ids, id)
	}
	return ids
}

// DropDeleted forgets the denials for topics that do not exist.
func (w *Watch) DropDeleted(exists func(topic string) bool) {
	maps.DeleteFunc(w.denied, func(topic string, _ bool) bool { return !exists(topic) })
}

// Findings is what speaks against leaders. The zero value has nothing.
type Findings struct {
	Silent       map[int32]Silence
	DeniedTopics int  // how many may not be asked for
	UnreadTopics int  // for how many a consumer's question is denied
	Withheld     bool // a broker that runs gives no answer to that question

	objections, ofConsumers objections
	hanging                 map[partition.ID]transaction
}

type objections map[partition.ID]objection

type objection struct {
	Named
	refusal int16 // 0: it has not refused twice
	long    bool
}

// Findings returns a copy of what has lasted long enough to count.
func (w *Watch) Findings(now time.Time) Findings {
	f := Findings{Silent: maps.Clone(w.silent), DeniedTopics: len(w.denied), objections: objections{}}
	maps.DeleteFunc(f.Silent, func(_ int32, s Silence) bool { return !s.lasts })
	for id, d := range w.doubts {
		o := objection{Named: d.Named, long: now.Sub(d.since) >= LongOutage}
		if d.last.Sub(d.first) >= Patience {
			o.refusal = d.code
		}
		if o.long || o.refusal != 0 {
			f.objections[id] = o
		}
	}
	return f
}

// Word is what is known of a leader. The zero value means that nothing speaks against it.
type Word struct {
	Refusal         string // Kafka's name of the error with which it refuses all clients
	ConsumerRefusal string // the same, if it serves producers
	Unconfirmed     bool   // the partition has not worked for long, and this leader has not answered yet
	// Hangs: a transaction that began at the offset Stable will not end by itself.
	Hangs  bool
	Stable int64
}

// Of judges the leader that the source names now.
func (f *Findings) Of(n Named) (w Word) {
	refusal, long := f.objections.of(n)
	ofConsumer, longForConsumers := f.ofConsumers.of(n)
	if refusal == 0 && ofConsumer == kerr.UnknownTopicOrPartition.Code {
		refusal = ofConsumer // ListOffsets does not look into the metadata cache, but Produce does
	}
	switch {
	case refusal != 0:
		return Word{Refusal: kerr.TypedErrorForCode(refusal).Message}
	case ofConsumer != 0 && !long:
		w.ConsumerRefusal = kerr.TypedErrorForCode(ofConsumer).Message
	default:
		w.Unconfirmed = long || longForConsumers
	}
	if t, ok := f.hanging[n.ID]; ok && t.Created == n.Created {
		w.Hangs, w.Stable = true, t.start
	}
	return w
}

// of returns the code with which a leader has refused twice, or else whether the partition has been in doubt for long.
func (all objections) of(n Named) (refusal int16, long bool) {
	switch o, ok := all[n.ID]; {
	case !ok || o.Created != n.Created:
		return 0, false
	case o.Named == n && o.refusal != 0:
		return o.refusal, false
	default:
		return 0, o.long
	}
}
