package leaders

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/partition"
)

// A leader that serves producers can still fail consumers. A current Java consumer sends the leader epoch and the topic id of the metadata,
// and one with read_committed gets nothing behind an open transaction.

const (
	// abortDelay is how long after its time-out a transaction may stay open. Coordinators of Kafka 2.4 look for such ones once a minute.
	abortDelay = 70 * time.Second
	// hangingEvery is how often it is asked whether a hanging transaction has ended. That needs all coordinators.
	hangingEvery = 5 * time.Second
)

// Read is a leader's answer to a consumer.
type Read struct {
	Named
	Code int16
	// Behind is how many offsets lie between the last stable offset, Stable, and the high watermark. If any do, a transaction is open.
	Stable, Behind int64
	// Finished: its coordinator will send no marker for that transaction. MayEnd: it has said that it will. With neither, that is unknown.
	Finished, MayEnd bool
}

// Refuses reports whether only a consumer's question shows an error. The question of a producer finds all others.
func Refuses(code int16) bool {
	return code == kerr.FencedLeaderEpoch.Code || code == kerr.UnknownLeaderEpoch.Code || code == kerr.InconsistentTopicID.Code ||
		code == kerr.UnknownTopicOrPartition.Code || code == kerr.UnknownServerError.Code
}

// Consumers collects such answers. It keeps nothing for a partition that works and has no open transaction.
type Consumers struct {
	*Watch
	open     map[partition.ID]transaction
	withheld map[int32]withheld // by broker
}

// withheld is since when, and when last, a broker has given no answer although it runs.
type withheld struct{ since, last time.Time }

// Withheld notes whether a broker has withheld its answer.
func (c *Consumers) Withheld(broker int32, has bool, now time.Time) {
	if has {
		c.withheld[broker] = withheld{cmp.Or(c.withheld[broker].since, now), now}
	} else {
		delete(c.withheld, broker)
	}
}

// Withholds reports whether a broker that was asked within the last minute has withheld its answers for some time.
func (c *Consumers) Withholds(long time.Duration, now time.Time) bool {
	maps.DeleteFunc(c.withheld, func(_ int32, w withheld) bool { return now.Sub(w.last) > time.Minute })
	return slices.ContainsFunc(slices.Collect(maps.Values(c.withheld)), func(w withheld) bool { return w.last.Sub(w.since) >= long })
}

// transaction is the oldest open one of a partition. It outlasts the leader, because the next one has the same log.
type transaction struct {
	Named
	start       int64
	since, last time.Time // when it was first and last seen
	finished    time.Time // since when each answer has said that its coordinator has finished it
}

func (t *transaction) hangs(longest time.Duration) bool {
	return !t.finished.IsZero() && t.last.Sub(t.finished) >= Patience || longest > 0 && t.last.Sub(t.since) > longest+abortDelay
}

// NewConsumers returns Consumers without answers.
func NewConsumers() *Consumers {
	return &Consumers{Watch: NewWatch(), open: map[partition.ID]transaction{}, withheld: map[int32]withheld{}}
}

// Note takes an answer. longest is the brokers' transaction.max.timeout.ms, 0 if it is unknown.
func (c *Consumers) Note(r Read, longest time.Duration, now time.Time) {
	if Refuses(r.Code) || r.Code == kerr.TopicAuthorizationFailed.Code {
		c.Answered(r.Named, r.Code, now)
		return
	}
	t, known := c.open[r.ID]
	switch {
	case r.Code != 0:
	case r.Behind <= 0:
		delete(c.open, r.ID)
	default:
		if !known || t.Created != r.Created || t.start != r.Stable {
			t = transaction{start: r.Stable, since: now}
		}
		if r.MayEnd && !r.Finished || !r.Finished && !t.hangs(0) { // a proof stays while the coordinator cannot be asked
			t.finished = time.Time{}
		} else if t.finished.IsZero() {
			t.finished = now
		}
		t.Named, t.last = r.Named, now
		if c.open[r.ID] = t; r.Finished && !t.hangs(longest) {
			c.Doubt(r.Named, now)
			return
		}
	}
	c.Answered(r.Named, 0, now)
}

// Due returns at most limit partitions that have to be asked for again soon.
func (c *Consumers) Due(limit int, longest time.Duration, now time.Time) []Named {
	out := c.Doubted(limit)
	for id, t := range c.open {
		if len(out) < limit && t.hangs(longest) && now.Sub(t.last) >= hangingEvery && !c.Doubts(id) {
			out = append(out, t.Named)
		}
	}
	return out
}

// Unanswered ends a doubt for which no leader has given a reason. The other question shows whether that leader is silent.
func (c *Consumers) Unanswered(id partition.ID) {
	if c.doubts[id].first.IsZero() {
		c.Forget(id)
	}
}

// Drop forgets a partition that is deleted, or has another leader than the one that has answered.
func (c *Consumers) Drop(id partition.ID) {
	c.Forget(id)
	delete(c.open, id)
}

// DropDeleted forgets the topics that do not exist.
func (c *Consumers) DropDeleted(exists func(topic string) bool) {
	c.Watch.DropDeleted(exists)
	maps.DeleteFunc(c.open, func(id partition.ID, _ transaction) bool { return !exists(id.Topic) })
}

// AddTo adds what has lasted long enough to count.
func (c *Consumers) AddTo(f *Findings, longest time.Duration, now time.Time) {
	own := c.Findings(now)
	f.UnreadTopics, f.ofConsumers, f.hanging = own.DeniedTopics, own.objections, maps.Clone(c.open)
	maps.DeleteFunc(f.hanging, func(_ partition.ID, t transaction) bool { return !t.hangs(longest) })
}
