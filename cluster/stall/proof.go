package stall

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/epoch"
	"baton/partition"
)

// evidence is what the readings say about one broker. Each wait has lasted for the limit.
type evidence struct {
	replicates bool // a partition that it leads has replicated a record within the limit
	silent     bool // it does not answer Baton
	unobserved bool // it has never answered, or it is silent and its followers have not been read for the limit
	proven     bool // it was stalled at the last judgement
	awaited    bool // a leader waits for it, and it copies nothing
	othersWait bool // one of two other brokers waits for the other
	// witnesses have waited for it, have answered Baton all the time, and have shown that they work.
	witnesses []int32
}

// proof says whether a broker is stalled. The first row that applies decides.
var proof = [...]struct {
	name    string
	applies func(evidence) bool
	stalled bool
}{
	{"it replicates records", func(e evidence) bool { return e.replicates }, false},
	// Producers give up and leaders shrink their ISRs, so witnesses get lost although nothing has improved.
	{"it has not recovered", func(e evidence) bool { return e.proven && (e.silent || e.awaited || len(e.witnesses) > 0) }, true},
	{"too little is known of it", func(e evidence) bool { return e.unobserved }, false},
	{"the fault is not its own", func(e evidence) bool { return e.othersWait }, false},
	{"two brokers wait for it", func(e evidence) bool { return len(e.witnesses) >= 2 }, true},
}

func (e evidence) stalled() bool {
	for _, row := range &proof {
		if row.applies(e) {
			return row.stalled
		}
	}
	return false
}

// Broker is a stalled broker.
type Broker struct {
	ID    int32
	Epoch epoch.Broker
	Since time.Time // at the latest
	// MayAccept: it may still acknowledge records with acks=1, which an election would lose.
	MayAccept bool
}

// RemovedByDrain reports whether a drain at some time removes the broker from the ISRs. An operator who has drained it before the stall has
// not accepted the loss of records with acks=1.
func (b *Broker) RemovedByDrain(unixMS int64) bool { return unixMS > b.Since.UnixMilli() }

// Findings say whether writes go on.
type Findings struct {
	Stalled []Broker // by id
	// Stopped counts the partitions whose high watermark stands still below the log's end, the first of them since Since.
	Stopped  int
	Since    time.Time
	Examples []partition.ID // some of them, sorted
	// Involved are the brokers at both ends of a replication that stands still, sorted.
	Involved []int32
	// Doubtful are leaders without a proof, sorted. They have stopped writing to any log, although another leader has records for them.
	Doubtful []int32
}

// Of returns a stalled broker, nil if it is not stalled.
func (f *Findings) Of(id int32) *Broker {
	if i := slices.IndexFunc(f.Stalled, func(b Broker) bool { return b.ID == id }); i >= 0 {
		return &f.Stalled[i]
	}
	return nil
}

// wait is a follower that has copied nothing from a leader for the limit.
type wait struct {
	leader, follower int32
	// lacks: the leader is known to have more records. Otherwise it has fallen silent while records flowed.
	lacks bool
	// served: another follower has got these records without a delay, so the leader works.
	served bool
}

// Judge applies the proof to each broker.
func (w *Watch) Judge(now time.Time) (f Findings) {
	w.findStopped(&f, now)
	if w.limit == 0 {
		return f
	}
	waits := w.waits(now)
	for _, id := range slices.Sorted(maps.Keys(w.brokers)) {
		b, e := w.brokers[id], w.evidence(id, waits, now)
		grows := now.Sub(b.grew) < w.limit
		if b.hangsSince = cmp.Or(b.hangsSince, now); !b.hangs || e.replicates {
			b.hangsSince = time.Time{}
		}
		if e.stalled() {
			b.stalled = cmp.Or(b.stalled, b.stallBegan(now.Add(-w.limit)))
			// Clients may reach a broker that Baton does not reach.
			f.Stalled = append(f.Stalled, Broker{ID: id, Epoch: b.epoch, Since: b.stalled, MayAccept: grows || e.silent && !b.hangs})
			continue
		}
		if b.stalled = (time.Time{}); e.awaited && !e.replicates && !grows && !b.grew.IsZero() {
			f.Doubtful = append(f.Doubtful, id)
		}
	}
	return f
}

// stallBegan returns when a stall has begun at the latest. Failures of the other brokers can delay its proof for long, and an operator
// who has drained a hung broker meanwhile must not have to do so again.
func (b *broker) stallBegan(provenFrom time.Time) time.Time {
	if !b.hangsSince.IsZero() && b.hangsSince.Before(provenFrom) {
		return b.hangsSince
	}
	return provenFrom
}

// findStopped counts only while a reading of the last seconds confirms a stop, because a round of samples can take long.
func (w *Watch) findStopped(f *Findings, now time.Time) {
	for k, l := range w.logs {
		if held := w.held[k]; held.still() < StoppedAfter || now.Sub(held.seen) >= Fresh {
			continue
		}
		f.Examples, f.Involved = append(f.Examples, k.ID), append(f.Involved, k.Leader)
		for id, r := range l.replicas {
			if r.inSync && now.Sub(r.lacked) < Fresh {
				f.Involved = append(f.Involved, id)
			}
		}
	}
	if len(f.Examples) == 0 {
		return
	}
	slices.SortFunc(f.Examples, partition.Compare)
	slices.Sort(f.Involved)
	f.Involved = slices.Compact(f.Involved)
	for _, held := range w.held {
		if held.still() < StoppedAfter {
			continue
		}
		if f.Stopped++; f.Since.IsZero() || held.since.Before(f.Since) {
			f.Since = held.since
		}
	}
}

func (w *Watch) waits(now time.Time) map[wait]bool {
	out := map[wait]bool{}
	for k, l := range w.logs {
		leader := w.broker(k.Leader)
		fellSilent := leader.late && now.Sub(leader.answered) >= w.limit && leader.answered.Sub(l.written) < w.limit
		for id, r := range l.replicas {
			switch {
			case id == k.Leader:
			case !r.lacks.IsZero() && r.lacked.Sub(r.lacks) >= w.limit && now.Sub(r.lacked) < Fresh:
				out[wait{leader: k.Leader, follower: id, lacks: true, served: w.served(k, r, now)}] = true
			case fellSilent && r.still() >= w.limit && now.Sub(r.seen) < Fresh:
				out[wait{leader: k.Leader, follower: id}] = true
			}
		}
	}
	return out
}

func (w *Watch) served(k Key, behind *replica, now time.Time) bool {
	for id, r := range w.logs[k].replicas {
		if id != k.Leader && r.offset > behind.offset && now.Sub(r.lacked) >= w.limit {
			return true
		}
	}
	return false
}

func (w *Watch) evidence(id int32, waits map[wait]bool, now time.Time) evidence {
	b := w.brokers[id]
	e := evidence{replicates: now.Sub(b.replicated) < w.limit, silent: b.silent(now), proven: !b.stalled.IsZero()}
	e.unobserved = b.answered.IsZero() || e.silent && now.Sub(w.began) < w.limit
	witness := func(other int32, served bool) {
		o := w.broker(other)
		answers := o.stalled.IsZero() && !o.answering.IsZero() && now.Sub(o.answering) >= w.limit && !o.silent(now)
		// A broker whose own disk has stalled, or has only just returned, seems to wait for a healthy one.
		writes := now.Sub(o.wrote) < w.limit/2 && o.wrote.Sub(o.writing) >= w.limit/2
		if answers && (served || writes) && !slices.Contains(e.witnesses, other) {
			e.witnesses = append(e.witnesses, other)
		}
	}
	for x := range waits {
		switch {
		case x.leader == id:
			witness(x.follower, false)
		case x.follower != id:
			// A broker that is known to be stalled must not hide the next one.
			e.othersWait = e.othersWait || x.lacks && w.broker(x.leader).stalled.IsZero() && w.broker(x.follower).stalled.IsZero()
		case x.lacks && now.Sub(b.copied) >= w.limit: // a follower that copies anything is only slow
			e.awaited = true
			witness(x.leader, x.served)
		}
	}
	return e
}
