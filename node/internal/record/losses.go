package record

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/admin/facts"
	"baton/analysis/verdict"
	"baton/controller/api"
	"baton/internal/sleep"
	"baton/node/internal/session"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
	"baton/partition/unclean"
)

const (
	// maxUnsaved limits the updates in memory. After a restart, each partition of a large cluster can have an election and a comparison that
	// leave no trace in the znode.
	maxUnsaved = 500_000
	// maxReason limits what is stored of an operator's name and reason, in bytes.
	maxReason = 200
	// saveAgain is the pause after a failed write.
	saveAgain = 5 * time.Second
)

// Losses keeps losses of records until an operator confirms them. They are in /baton/losses, and in memory until that is written.
type Losses struct {
	log    *zap.Logger
	count  func(records int64) // gets the number by which a write has raised the certainly lost records
	wake   chan struct{}       // one slot: wakes Keep
	saving chan struct{}       // one slot: held during a write
	// uncounted is the growth by the write that is being tried. saving guards it.
	uncounted int64

	mu sync.Mutex
	// unsaved are the updates that the znode may not have, oldest first. Only save removes some, from the start, after ZooKeeper has
	// acknowledged them. So each loss is in the znode or here, up to maxUnsaved.
	unsaved []loss.Update
	stored  loss.Record // the znode, as it was last read or written
	// latest is the loss by each partition's last election. What is found later belongs to it, unless it has other offsets.
	latest map[partition.ID]electionLoss
	// risks has the possible losses of oldest records. They are not in latest, because samples and comparisons are about other records.
	risks map[partition.ID]risk
}

// risk is the possible loss of the oldest records, below an offset.
type risk struct {
	loss.Entry
	end int64
}

// electionLoss is the loss by one election. With unreached, it has accepted the loss of the records below that.
type electionLoss struct {
	loss.Entry
	unreached *election.HighWatermark
}

// NewLosses returns a record without losses. Keep writes it.
func NewLosses(log *zap.Logger, count func(records int64)) *Losses {
	return &Losses{log: log, count: count, wake: make(chan struct{}, 1), saving: make(chan struct{}, 1),
		latest: map[partition.ID]electionLoss{}, risks: map[partition.ID]risk{}}
}

func now() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }

// Elected records an election that has lost records, or may have. sampled is the last sample of the high watermark, or nil. For an unclean
// election, it returns the high watermark that the new leader's first sample has to be compared with, nil if none is known. inOrder says
// that the new leader had shut down in order.
func (ls *Losses) Elected(d *api.Decision, sampled *election.HighWatermark, inOrder bool) (unreached *election.HighWatermark) {
	l := d.Loss.Entry()
	l.When, l.Flushed = now(), inOrder && l.Records > 0 && !l.Unclean
	if l.Unclean {
		unreached = election.Higher(d.Loss.Unreached, election.Higher(sampled, d.From.Committed))
	}
	i := slices.IndexFunc(d.Measured, func(c unclean.Candidate) bool { return c.ID == d.To.Leader })
	if i >= 0 && l.Unclean && d.Loss.Unreached == nil {
		switch n := unclean.CertainLoss(d.Measured[i], d.Measured, sampled); {
		case n <= l.Records:
		case d.Measured[i].Follows: // no comparison may end this possible loss, because the uncompared replicas may lack the same records
			l.Election.Unmeasured = slices.Concat(l.Election.Unmeasured, l.Election.Uncompared)
		default:
			if l.Records, l.Range = loss.Lacked(d.Measured[i].Log, sampled); n > l.Records { // another replica proves more
				l.Records, l.Range = n, loss.Range{}
			}
		}
	}
	if a := d.Asked; a != nil {
		cut := func(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxReason)], "") }
		l.Who, l.Why = cut(a.Who), cut(a.Why)
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if len(ls.latest) < maxUnsaved {
		ls.latest[d.ID] = electionLoss{l, unreached}
	}
	ls.add(loss.Elected(l))
	return unreached
}

// Outage records an election among restarted replicas, or that a log has lost records.
func (ls *Losses) Outage(o *loss.Outage) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.add(o.At(now()))
}

// Abandoned records the elections that Kafka's controller is about to make without waiting. They are written at once, so that a Baton
// which gets the role instead finds them, and removes them.
func (ls *Losses) Abandoned(ctx context.Context, s session.Records, elections []api.ElectionLoss) error {
	ls.mu.Lock()
	for i := range elections {
		l := elections[i].Entry()
		l.When = now()
		ls.add(loss.Elected(l))
	}
	ls.mu.Unlock()
	return ls.save(ctx, s)
}

// Unmade removes the election that was to replace the state with a leader epoch. Its write has failed.
func (ls *Losses) Unmade(id partition.ID, leaderEpoch int32) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.add(loss.Unmade{ID: id, LeaderEpoch: leaderEpoch})
}

// Compared records what the log of a replica has shown that an election had passed over.
func (ls *Losses) Compared(id partition.ID, broker int32, r *api.Returned) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l, known := ls.latestAbout(id, r.Range, r.Lost)
	u := r.Compared(id, broker)
	u.When, u.Known = now(), l.Records
	ls.add(u)
	if r.MayLead && l.Election != nil && slices.Contains(l.Election.Uncompared, broker) {
		l.Records = 0 // a later proof has to be reported again
	}
	if l.Records = max(l.Records, r.Lost); known {
		ls.latest[id] = l
	}
}

// latestAbout returns the loss that some missing records belong to, or else a new one without records; ls.mu is held.
func (ls *Losses) latestAbout(id partition.ID, r loss.Range, records int64) (_ electionLoss, known bool) {
	if l, ok := ls.latest[id]; ok && !l.IsApartFrom(r, records) {
		return l, true
	}
	return electionLoss{Entry: loss.Entry{Topic: id.Topic, Partition: id.Number, When: now()}}, false
}

// AllCompared records that no log of a broker awaits a comparison any more.
func (ls *Losses) AllCompared(broker int32) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.add(loss.AllCompared{Broker: broker})
}

// Measured records that a leader lacks at least some records from an offset on. It returns how many of them its election has neither
// reported nor accepted.
func (ls *Losses) Measured(id partition.ID, offset, records int64) (more int64) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	r := loss.Range{End: offset + records}
	l, known := ls.latestAbout(id, r, records)
	isAccepted := l.unreached != nil && l.unreached.End == r.End
	if isAccepted {
		r = loss.RangeBelow(l.unreached, records)
	}
	if more = max(0, records-l.Records); more > 0 {
		if l.Records, l.Range = records, r; known {
			ls.latest[id] = electionLoss{Entry: l.Entry}
		}
		ls.add(loss.Found{Entry: l.Entry})
	}
	if isAccepted {
		return 0
	}
	return more
}

// Found records that a partition has lost at least some records from an offset on under another controller, after a time.
func (ls *Losses) Found(id partition.ID, offset, records int64, after time.Time) loss.Entry {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	e := loss.Entry{Topic: id.Topic, Partition: id.Number, When: now(), Records: records, Range: loss.Range{End: offset + records}}
	ls.add(loss.Found{Entry: e, After: after})
	return e
}

// Inherited is Found for the active Baton. Like the loss by an election of its own, a replica that returns does not report it again.
func (ls *Losses) Inherited(id partition.ID, offset, records int64, after time.Time) {
	e := ls.Found(id, offset, records, after)
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if _, known := ls.latest[id]; !known && len(ls.latest) < maxUnsaved {
		ls.latest[id] = electionLoss{Entry: e}
	}
}

// Risked records that a partition may have lost its oldest records, from an offset on. Until it goes offline, a further risk for some of
// these records is the same loss, and LostOldest makes that one certain.
func (ls *Losses) Risked(id partition.ID, offset, records int64) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	e := ls.lossOfOldest(id, offset)
	if len(ls.risks) < maxUnsaved {
		ls.risks[id] = risk{e, offset + records}
	}
	ls.add(loss.Found{Entry: e})
}

// LostOldest records that a leader lacks its oldest records, from an offset on. Their loss takes the place of their risk.
func (ls *Losses) LostOldest(id partition.ID, offset, records int64) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	e := ls.lossOfOldest(id, offset)
	delete(ls.risks, id)
	e.Records, e.Range = records, loss.Range{End: offset + records}
	ls.add(loss.Found{Entry: e})
}

// lossOfOldest returns the entry for a partition's oldest records from an offset on; ls.mu is held. It never has the time of the election's
// entry. Both would be one loss, in which the larger number hides the other.
func (ls *Losses) lossOfOldest(id partition.ID, offset int64) loss.Entry {
	if r, known := ls.risks[id]; known && offset < r.end {
		return r.Entry
	}
	e := loss.Entry{Topic: id.Topic, Partition: id.Number, When: now()}
	if e.When.Equal(ls.latest[id].When) {
		e.When = e.When.Add(time.Millisecond)
	}
	return e
}

// WentOffline notes that what a partition loses from now on is another loss.
func (ls *Losses) WentOffline(id partition.ID) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.latest, id)
	delete(ls.risks, id)
}

// EndTerm is WentOffline for all partitions, because this Baton does not see what happens to them next.
func (ls *Losses) EndTerm() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	clear(ls.latest)
	clear(ls.risks)
}

// add queues an update; ls.mu is held.
func (ls *Losses) add(u loss.Update) {
	if len(ls.unsaved) < maxUnsaved {
		ls.unsaved = append(ls.unsaved, u)
	} else if len(ls.unsaved) == maxUnsaved {
		ls.unsaved = append(ls.unsaved, loss.Overflow{})
	}
	sleep.Wake(ls.wake)
}

// save writes the updates to ZooKeeper.
func (ls *Losses) save(ctx context.Context, s session.Records) error {
	select {
	case ls.saving <- struct{}{}:
		defer func() { <-ls.saving }()
	case <-ctx.Done():
		return ctx.Err()
	}
	ls.mu.Lock()
	updates := ls.unsaved
	ls.mu.Unlock()
	if len(updates) == 0 {
		return nil
	}
	var written *loss.Record
	err := s.ChangeLosses(ctx, func(l *loss.Record) {
		before, _ := loss.Certain(l.List)
		*l, written = l.With(updates...), l
		after, _ := loss.Certain(l.List)
		ls.uncounted = max(ls.uncounted, after-before) // after a lost reply, the next attempt finds no growth
	})
	if err != nil {
		return err
	}
	ls.count(ls.uncounted)
	ls.uncounted = 0
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.unsaved, ls.stored = slices.Clone(ls.unsaved[len(updates):]), *written
	return nil
}

// Read returns the losses that are not confirmed. With an error, it returns what it knew before. s may be nil.
func (ls *Losses) Read(ctx context.Context, s session.Records) (out admin.Losses, err error) {
	ls.mu.Lock()
	updates, stored := ls.unsaved, ls.stored // before the read, which a write may overtake
	ls.mu.Unlock()
	if s == nil {
		err = facts.ErrNoSession
	} else if read, failed := s.ReadLosses(ctx); failed != nil {
		err = failed
	} else {
		ls.mu.Lock()
		ls.stored, stored = read, read
		ls.mu.Unlock()
	}
	stored = stored.With(updates...)
	out = admin.Losses{Losses: []verdict.Loss{}, Incomplete: stored.HasMore()}
	for _, l := range stored.List {
		out.Losses = append(out.Losses, verdict.Loss(l))
	}
	return out, err
}

// Keep writes each loss at once, and again after a failure, until ctx ends.
func (ls *Losses) Keep(ctx context.Context, s session.Session) {
	again := time.NewTicker(saveAgain)
	defer again.Stop()
	for failed := false; ctx.Err() == nil; {
		select {
		case <-ctx.Done(): // the losses of the last moment are still written
		case <-ls.wake:
		case <-again.C:
		}
		try, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		err := ls.save(try, s)
		cancel()
		if err != nil && !failed {
			ls.log.Warn("cannot write a znode of Baton, retrying", zap.Error(err))
		}
		failed = err != nil
	}
}

// Confirm removes the losses that an operator was shown. It keeps those that have grown since, and returns their number.
func (ls *Losses) Confirm(ctx context.Context, s session.Records, shown admin.Losses) (larger int, _ error) {
	seen := loss.Record{Incomplete: shown.Incomplete}
	for _, l := range shown.Losses {
		seen.List = append(seen.List, loss.Entry(l))
	}
	if err := ls.save(ctx, s); err != nil {
		return 0, err
	}
	err := s.ChangeLosses(ctx, func(stored *loss.Record) { *stored, larger = stored.Confirmed(seen) })
	return larger, err
}
