package loss

import (
	"maps"
	"slices"
	"strings"
	"time"

	"baton/partition"
)

// Kafka does not flush, so a power failure costs each replica of a busy partition the end of its log, and no comparison shows the records
// that all have lost. Once one log has provably lost records, the outage is therefore a possible loss for each partition of which no
// in-sync replica has kept running. Such a partition may get its leader before that log is measured, even under another Baton. So the
// record remembers these elections, and reports them when a short log is found.
//
// The report is an entry of its own, without an Election, so that no comparison ends it. It uses only keys that release 0.6.0 knows,
// because that drops all others when it writes the znode.

const (
	// MaxInOutage is how many partitions of an outage are named. The others must leave room for the proven losses.
	MaxInOutage = 1_000
	// maxRestarts is how many outages without a short log are remembered.
	maxRestarts = 4
	// sameCause is how much later a partition may lose its leader than another one, although their brokers have failed together.
	sameCause = time.Minute
	// Unflushed is how long before a failure a record may have been written that no disk has. Linux writes it within 35 s by default.
	Unflushed = 5 * time.Minute
)

// Outage is what the planner knows of an outage at one moment. Its times are in milliseconds before that.
type Outage struct {
	// Elected is a partition that gets a leader although no in-sync replica has kept running. It has no topic if there is none.
	Elected partition.ID
	// OfflineMS is since when it has had no leader. AliveMS is when its last leader was known to work, and negative if that is unknown.
	OfflineMS, AliveMS int64
	// Short: a log has lost records. Its partition has had no leader since ShortMS, and elections take the long wait for another WaitMS.
	Short           bool
	ShortMS, WaitMS int64
}

// At returns the update for that moment.
func (o Outage) At(now time.Time) Update { return outageAt{o, now} }

type outageAt struct {
	Outage
	now time.Time
}

// Restart is an outage in which partitions were elected although no in-sync replica had kept running, and no log was short so far.
type Restart struct {
	From       time.Time          `json:"from"`            // when its first partition has lost its leader
	Until      time.Time          `json:"until"`           // its last election
	Resend     time.Time          `json:"resend,omitzero"` // see Entry.Outage
	Partitions map[string][]int32 `json:"partitions"`      // sorted, by topic
	Count      int                `json:"count"`           // of these; above MaxInOutage if there were more
}

func (u outageAt) apply(ed *editor) {
	before := func(ms int64) time.Time { return u.now.Add(-time.Duration(ms) * time.Millisecond) }
	if u.Short {
		ed.shortLog(before(u.ShortMS), u.now, time.Duration(u.WaitMS)*time.Millisecond)
	}
	if u.Elected.Topic == "" {
		return
	}
	offline, resend := before(u.OfflineMS), time.Time{}
	if u.AliveMS >= 0 {
		resend = before(max(u.AliveMS, u.OfflineMS)).Add(-Unflushed).Truncate(time.Minute)
	}
	if offline.After(ed.ShortUntil) {
		ed.remember(u.Elected, offline, nextSecond(u.now), resend)
	} else {
		ed.report(u.Elected, offline.Add(-sameCause), u.now, resend)
	}
}

// nextSecond rounds a time up, so that the elections of a large cluster change the znode only once a second.
func nextSecond(t time.Time) time.Time { return t.Truncate(time.Second).Add(time.Second) }

// shortLog handles a short log whose partition has been offline since a time. It reports the remembered outages around that time and around
// now, and those that begin during the long wait. The partition may have waited for an operator for days, which says nothing about the
// restarts in between.
func (ed *editor) shortLog(offline, now time.Time, wait time.Duration) {
	ed.reportRestarts(nextSecond(now.Add(wait)), func(r *Restart) bool {
		return !r.Until.Before(offline.Add(-sameCause)) && (r.overlaps(offline, offline.Add(wait)) || r.overlaps(now.Add(-wait), now))
	})
}

// provedLater handles a loss that is proved only after its partition was elected among restarted replicas at about a time.
func (ed *editor) provedLater(id partition.ID, elected time.Time) {
	ed.reportRestarts(time.Time{}, func(r *Restart) bool {
		return r.overlaps(elected, elected) && (r.Count > MaxInOutage || slices.Contains(r.Partitions[id.Topic], id.Number))
	})
}

// overlaps reports whether the outage was between two times, or close to them.
func (r *Restart) overlaps(from, until time.Time) bool {
	return !r.Until.Before(from.Add(-sameCause)) && !r.From.After(until.Add(sameCause))
}

// reportRestarts reports some remembered outages. The partitions that have lost their leaders until their ends, or until a later time, are
// reported when they get one.
func (ed *editor) reportRestarts(until time.Time, hasShortLog func(*Restart) bool) {
	for i, r := range slices.Backward(ed.Restarts) {
		if !hasShortLog(&r) {
			continue
		}
		for _, topic := range slices.Sorted(maps.Keys(r.Partitions)) {
			for _, n := range r.Partitions[topic] {
				ed.report(partition.ID{Topic: topic, Number: n}, r.From.Add(-sameCause), r.Until, r.Resend)
			}
		}
		ed.Restarts, ed.Incomplete = slices.Delete(ed.Restarts, i, i+1), ed.Incomplete || r.Count > MaxInOutage
		until = later(until, r.Until)
	}
	ed.ShortUntil = later(ed.ShortUntil, until)
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// remember adds an election to the last outage, or begins another one if its partition went offline well after that.
func (ed *editor) remember(id partition.ID, offline, elected, resend time.Time) {
	if n := len(ed.Restarts); n == 0 || offline.Add(-sameCause).After(ed.Restarts[n-1].Until) {
		ed.Restarts = append(ed.Restarts[max(0, n+1-maxRestarts):], Restart{From: offline, Resend: resend})
	}
	r := &ed.Restarts[len(ed.Restarts)-1]
	if r.Until = later(r.Until, elected); offline.Before(r.From.Add(-time.Second)) { // rounding must not change the znode
		r.From = offline
	}
	if resend.Before(r.Resend) {
		r.Resend = resend
	}
	i, known := slices.BinarySearch(r.Partitions[id.Topic], id.Number)
	if known || r.Count > MaxInOutage {
		return
	}
	if r.Count++; r.Count <= MaxInOutage {
		if r.Partitions == nil {
			r.Partitions = map[string][]int32{}
		}
		r.Partitions[id.Topic] = slices.Insert(slices.Clip(r.Partitions[id.Topic]), i, id.Number)
	}
}

// report lists a partition, unless that has happened since a time. Without room, the last entry keeps the time to send again from.
func (ed *editor) report(id partition.ID, since, elected, resend time.Time) {
	if ed.newest(id, func(e *Entry) bool { return e.isOutage() && !e.When.Before(since) }) != nil {
		return
	}
	if len(ed.inOutage) < MaxInOutage {
		ed.add(Entry{Topic: id.Topic, Partition: id.Number, When: elected, Why: outageText(resend)})
		return
	}
	last := &ed.List[ed.inOutage[len(ed.inOutage)-1]]
	if listed, _ := last.Outage(); resend.Before(listed) {
		last.Why = outageText(resend)
	}
	ed.Incomplete = true
}

const (
	outageReason = "a log has lost records in this outage"
	resendReason = outageReason + "; send again from "
)

func outageText(resend time.Time) string {
	if resend.IsZero() {
		return outageReason
	}
	return resendReason + resend.UTC().Format(time.RFC3339)
}

func (e *Entry) isOutage() bool {
	return e.Election == nil && !e.Unclean && strings.HasPrefix(e.Why, outageReason)
}

// Outage reports whether the entry is the possible loss of an outage. Then applications should send again what they have written since
// resend. That is zero if no Baton knows when the last leader worked.
func (e Entry) Outage() (resend time.Time, is bool) {
	if !e.isOutage() {
		return time.Time{}, false
	}
	resend, _ = time.Parse(time.RFC3339, strings.TrimPrefix(e.Why, resendReason))
	return resend, true
}
