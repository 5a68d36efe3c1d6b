package record

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/explain/problems"
	"baton/internal/base/sleep"
	"baton/node/internal/session"
	"baton/partition"
	"baton/planner"
	"baton/recovery"
	"baton/zkstore"
)

const (
	// maxUnsaved limits the losses in memory. The znode has room for fewer.
	maxUnsaved = 50_000
	// maxReason limits what is stored of an operator's name and reason, in bytes.
	maxReason = 200
	// saveAgain is the pause after a failed write.
	saveAgain = 5 * time.Second
)

// Losses keeps losses of records until an operator confirms them. They are in /baton/losses, and in memory until that is written.
type Losses struct {
	log    *zap.Logger
	wake   chan struct{} // one slot: wakes Keep
	saving chan struct{} // one slot: held during a write

	mu sync.Mutex
	// unsaved are the updates that the znode may not have, oldest first. Only save removes some, from the start, after ZooKeeper has
	// acknowledged them. So each loss is in the znode or here, up to maxUnsaved.
	unsaved []lossUpdate
	stored  zkstore.Losses // the znode, as it was last read or written
	// latest is the loss by each partition's last unclean election. Replicas that return show its real size.
	latest map[partition.ID]zkstore.Loss
}

// NewLosses returns a record without losses. Keep writes it.
func NewLosses(log *zap.Logger) *Losses {
	return &Losses{log: log, wake: make(chan struct{}, 1), saving: make(chan struct{}, 1), latest: map[partition.ID]zkstore.Loss{}}
}

// lossUpdate is a new loss, or better knowledge about one.
type lossUpdate struct {
	zkstore.Loss
	noWorse bool // the loss is no larger than was known, so it stays confirmed if an operator has confirmed it
	// after is set for a loss that several Batons may find. An entry of the partition from after that time is the same loss.
	after time.Time
}

type lossKey struct {
	id   partition.ID
	when int64
}

func keyOf(l zkstore.Loss) lossKey { return lossKey{problems.Loss(l).ID(), l.When.UnixMilli()} }

// withUpdates returns the losses after the updates. The same updates again change nothing.
func withUpdates(list []zkstore.Loss, updates []lossUpdate) []zkstore.Loss {
	list = slices.Clone(list)
	at := make(map[lossKey]int, len(list))
	newest := make(map[partition.ID]int, len(list))
	for i, l := range list {
		at[keyOf(l)], newest[keyOf(l).id] = i, i
	}
	for _, n := range updates {
		key := keyOf(n.Loss)
		if i, ok := newest[key.id]; ok && !n.after.IsZero() && list[i].When.After(n.after) {
			if n.Records > list[i].Records {
				list[i].Records, list[i].Exact = n.Records, false
			}
		} else if i, ok := at[key]; ok {
			list[i] = n.Loss
		} else if !n.noWorse {
			at[key], newest[key.id], list = len(list), len(list), append(list, n.Loss)
		}
	}
	return slices.DeleteFunc(list, func(l zkstore.Loss) bool { return l.Exact && l.Records == 0 })
}

func newLoss(id partition.ID) zkstore.Loss {
	return zkstore.Loss{Topic: id.Topic, Partition: id.Number, When: time.Now().UTC().Truncate(time.Millisecond)}
}

// Elected records an unclean election. leader is the last sample of the former leader's log, nil if there is none.
func (ls *Losses) Elected(d *planner.Decision, leader *recovery.Sample) {
	l := newLoss(d.ID)
	l.Unclean = true
	if i := slices.IndexFunc(d.Measured, func(c recovery.Candidate) bool { return c.ID == d.To.Leader }); i >= 0 {
		l.Records = recovery.EstimateLoss(d.Measured[i], d.Measured, leader).Min
	}
	if a := d.Asked; a != nil {
		cut := func(text string) string { return strings.ToValidUTF8(text[:min(len(text), maxReason)], "") }
		l.Who, l.Why = cut(a.Who), cut(a.Why)
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if len(ls.latest) < maxUnsaved {
		ls.latest[d.ID] = l
	}
	ls.add(lossUpdate{Loss: l})
}

// Measured records what logs have shown. records is the number that is lost; it is a lower bound unless exact.
func (ls *Losses) Measured(id partition.ID, records int64, exact bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l, known := ls.latest[id]
	if !known {
		l = newLoss(id)
	}
	noWorse := records <= l.Records
	if records >= l.Records {
		l.Records, l.Exact = records, exact || noWorse && l.Exact
	}
	if known {
		ls.latest[id] = l
	}
	ls.add(lossUpdate{Loss: l, noWorse: noWorse})
}

// Found records that a partition has lost at least some records under another controller, after a time.
func (ls *Losses) Found(id partition.ID, records int64, after time.Time) {
	l := newLoss(id)
	l.Records = records
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.add(lossUpdate{Loss: l, after: after})
}

// WentOffline notes that what a partition loses from now on is another loss.
func (ls *Losses) WentOffline(id partition.ID) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	delete(ls.latest, id)
}

// EndTerm is WentOffline for all partitions, because this Baton does not see what happens to them next.
func (ls *Losses) EndTerm() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	clear(ls.latest)
}

// add queues an update; ls.mu is held.
func (ls *Losses) add(n lossUpdate) {
	if len(ls.unsaved) < maxUnsaved {
		ls.unsaved = append(ls.unsaved, n)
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
	var written *zkstore.Losses
	if err := s.ChangeLosses(ctx, func(l *zkstore.Losses) { l.List, written = withUpdates(l.List, updates), l }); err != nil {
		return err
	}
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
		err = session.ErrNone
	} else if now, failed := s.ReadLosses(ctx); failed != nil {
		err = failed
	} else {
		ls.mu.Lock()
		ls.stored, stored = now, now
		ls.mu.Unlock()
	}
	out = admin.Losses{Losses: []problems.Loss{}, Incomplete: stored.Incomplete}
	for _, l := range withUpdates(stored.List, updates) {
		out.Losses = append(out.Losses, problems.Loss(l))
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
	seen := map[lossKey]int64{}
	for _, l := range shown.Losses {
		seen[keyOf(zkstore.Loss(l))] = l.Records
	}
	if err := ls.save(ctx, s); err != nil {
		return 0, err
	}
	err := s.ChangeLosses(ctx, func(stored *zkstore.Losses) {
		larger, stored.Incomplete = 0, stored.Incomplete && !shown.Incomplete
		stored.List = slices.DeleteFunc(stored.List, func(l zkstore.Loss) bool {
			records, ok := seen[keyOf(l)]
			if ok && l.Records > records {
				larger++
			}
			return ok && l.Records <= records
		})
	})
	return larger, err
}
