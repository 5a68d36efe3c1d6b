package zkstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"baton/epoch"
	"baton/internal/sleep"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// A watch on partition states costs ZooKeeper as much as the writes themselves. So during a large change, each transaction of the active Baton also
// creates an ephemeral znode below /baton/writes that lists its states, and standbys read these entries instead of watching
// (standby/log.go). An entry exists if and only if its transaction was applied, and has the same zxid.

const (
	// A change is large after largeBatches full transactions, or as many operations in smaller ones, with no pause of burstPause. Transactions of less
	// than a smallPart of a full one do not count.
	largeBatches = 4
	smallPart    = 5
	burstPause   = 250 * time.Millisecond
	// logLinger is how long a promise lasts after a large change. Standbys watch again after watchAgainAfter.
	logLinger = 2 * time.Second
	// entryAge is how long standbys have to read an entry.
	entryAge = 5 * time.Second
	// maxEntries limits the entries in ZooKeeper. The end of a session lists all of them in one transaction, which must stay below a megabyte.
	maxEntries = 4000
	// logPause is how long no promise is given after an entry could not be written.
	logPause = time.Minute
)

// writeLog writes the entries of one claim. Its methods may be called from any goroutine.
type writeLog struct {
	s *Session

	mu      sync.Mutex
	allowed bool // see Store.LogWrites
	// on: each transaction that begins gets an entry. It is true from before the first promise until that is known to have ended.
	on        bool
	promised  bool // a promise may have reached ZooKeeper since on was set
	ending    int  // calls of end in progress; no promise is given meanwhile
	unlogged  int  // transactions without an entry that may still be applied; no promise is given meanwhile
	logging   int  // transactions with an entry that have not returned
	promising int  // transactions with a promise that have not returned
	// burst counts operations since the last burstPause. burstAt is the time of the last of them, largeAt that of the last one of a large change.
	burst            int
	burstAt, largeAt time.Time
	pausedUntil      time.Time
	last             int            // number of the last entry
	written          []writtenEntry // the entries that may exist, oldest first
	keeping          bool           // keep runs; it does while there are entries, or will be
}

type writtenEntry struct {
	name string
	at   time.Time
}

// logged is what the log knows of a transaction that changes states.
type logged struct {
	name    string // the name of its entry; empty if it has none
	promise bool
}

// LogWrites says whether only the controller writes partition states, as it does from inter-broker protocol 2.7-IV2 on. Only then do standbys stop
// watching them during a large change.
func (st *Store) LogWrites(onlyController bool) {
	st.log.mu.Lock()
	defer st.log.mu.Unlock()
	st.log.allowed = onlyController
}

// Announce gives a promise at once if a large change begins. Otherwise standbys would get the events of the first eight transactions, and new leaders
// would wait for them.
func (st *Store) Announce(writes, undecided int) {
	if !st.log.expect(writes, undecided, time.Now()) {
		return
	}
	t := st.log.begin(st.fence.Epoch, st.s.cfg.MaxBatch, time.Now())
	go func() {
		c := &commit{st: st, s: st.s}
		_, _ = c.transactLogged(st.s.conn.Life(), "announcing a large change", t, nil) // the writes that follow have the same errors
	}()
}

// expect reports whether a large change begins, and counts it as one from now on.
func (l *writeLog) expect(writes, undecided int, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	batch := l.s.cfg.MaxBatch
	if writes*smallPart < batch || writes+undecided < largeBatches*batch || now.Sub(l.largeAt) <= burstPause || !l.mayPromise(now) {
		return false
	}
	l.burst, l.burstAt = largeBatches*batch, now
	return true
}

// mayPromise needs l.mu.
func (l *writeLog) mayPromise(now time.Time) bool {
	return l.allowed && l.ending == 0 && !now.Before(l.pausedUntil)
}

// attempt is transact, with an entry in the write log if one is due. The log never keeps a write from succeeding.
func (c *commit) attempt(ctx context.Context, what string, ops ...jute.MultiOp) (attempt, error) {
	l := &c.st.log
	if !slices.ContainsFunc(ops, c.s.changesState) {
		return c.transact(ctx, what, ops)
	}
	if l.isFull() {
		if err := l.giveUp(ctx, fmt.Errorf("there are %d entries", maxEntries)); err != nil {
			return attempt{}, err
		}
	}
	a, err := c.transactLogged(ctx, what, l.begin(c.st.fence.Epoch, len(ops), time.Now()), ops)
	if err != nil || a.failed != len(ops) {
		return a, err
	}
	if err := l.giveUp(ctx, a.err); err != nil {
		return attempt{}, err
	}
	return c.attempt(ctx, what, ops...)
}

// transactLogged sends a transaction that has begun in the log. Its entry is the last operation.
func (c *commit) transactLogged(ctx context.Context, what string, t logged, ops []jute.MultiOp) (attempt, error) {
	if t.name != "" {
		ops = append(slices.Clip(ops), c.s.tree.OpCreate(znode.ChildPath(znode.PathWrites, t.name), c.s.encodeEntry(ops), jute.FlagEphemeral))
	}
	a, err := c.transact(ctx, what, ops)
	c.st.log.finish(t, a.ok || a.unknown || err != nil, err == nil, time.Now())
	return a, err
}

// begin decides about the entry of a transaction with a number of operations. transactLogged must follow.
func (l *writeLog) begin(e epoch.Controller, ops int, now time.Time) (t logged) {
	l.mu.Lock()
	defer l.mu.Unlock()
	large := false
	if batch := l.s.cfg.MaxBatch; ops*smallPart >= batch {
		if now.Sub(l.burstAt) > burstPause {
			l.burst = 0
		}
		l.burst, l.burstAt = l.burst+ops, now
		large = l.burst >= largeBatches*batch && l.mayPromise(now)
	}
	if large {
		l.on, l.largeAt = true, now
		if !l.keeping {
			l.keeping = true
			go l.keep()
		}
	}
	if !l.on {
		l.unlogged++
		return t
	}
	l.last++
	l.logging++
	t.name = strconv.Itoa(int(e)) + "-" + strconv.Itoa(l.last)
	if t.promise = large && l.unlogged == 0; t.promise {
		t.name += znode.PromiseSuffix
		l.promising++
	}
	return t
}

// finish records that a transaction has returned. settled: it cannot be applied later.
func (l *writeLog) finish(t logged, mayBeApplied, settled bool, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t.name == "" {
		if settled {
			l.unlogged--
		}
		return
	}
	l.logging--
	if t.promise {
		l.promising--
		l.promised = l.promised || mayBeApplied
	}
	if mayBeApplied {
		l.written = append(l.written, writtenEntry{t.name, now})
	}
}

func (l *writeLog) isFull() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.on && len(l.written) >= maxEntries
}

// giveUp ends the log for a while. After an error no state may be written, because standbys would not learn of it.
func (l *writeLog) giveUp(ctx context.Context, why error) error {
	l.mu.Lock()
	first := !time.Now().Before(l.pausedUntil)
	l.pausedUntil = time.Now().Add(logPause)
	l.mu.Unlock()
	if first {
		l.s.log.Warn("cannot write to "+znode.PathWrites+"; large changes take longer, because standbys watch each partition state",
			zap.Error(why))
	}
	return l.end(ctx)
}

// end ends the promise, and then the entries.
func (l *writeLog) end(ctx context.Context) (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ending++
	defer func() { l.ending-- }()
	for l.promising > 0 && err == nil { // their promises would come after the end
		l.mu.Unlock()
		if !sleep.For(ctx, 5*time.Millisecond) {
			err = context.Cause(ctx)
		}
		l.mu.Lock()
	}
	if l.promised && err == nil {
		l.mu.Unlock()
		// If the znode was deleted, standbys have seen that.
		err = client.Unless(client.NoNode, l.s.conn.Write(ctx, "set", znode.PathWrites, l.s.tree.OpSet(znode.PathWrites, nil, -1)))
		l.mu.Lock()
	}
	if err != nil {
		return fmt.Errorf("telling standbys to watch partition states again: %w", err)
	}
	l.on, l.promised = false, false
	return nil
}

// keep ends the log after a large change, and deletes its entries. It outlasts the claim, because the entries last as long as the session. What fails
// is repeated.
func (l *writeLog) keep() {
	ctx := l.s.conn.Life()
	for sleep.For(ctx, time.Second) {
		l.mu.Lock()
		over := l.on && time.Since(l.largeAt) >= logLinger
		old := 0
		for old < len(l.written) && time.Since(l.written[old].at) >= entryAge {
			old++
		}
		expired := slices.Clone(l.written[:old])
		l.mu.Unlock()
		if over {
			_ = l.end(ctx)
		}
		if old > 0 && l.delete(ctx, expired) != nil {
			old = 0
		}
		l.mu.Lock()
		l.written = slices.Delete(l.written, 0, old)
		l.keeping = l.on || len(l.written) > 0 || l.logging > 0
		done := !l.keeping
		l.mu.Unlock()
		if done {
			return
		}
	}
}

// delete deletes those of the entries that exist.
func (l *writeLog) delete(ctx context.Context, entries []writtenEntry) error {
	names, err := l.s.conn.List(ctx, znode.PathWrites)
	if err != nil {
		return err
	}
	slices.Sort(names)
	var ops []jute.MultiOp
	for _, e := range entries {
		if _, exists := slices.BinarySearch(names, e.name); exists {
			ops = append(ops, l.s.tree.OpDelete(znode.ChildPath(znode.PathWrites, e.name), -1))
		}
	}
	for batch := range slices.Chunk(ops, l.s.cfg.MaxBatch) {
		if _, err := l.s.conn.Transact(ctx, "deleting entries of "+znode.PathWrites, batch); err != nil {
			return err
		}
	}
	return nil
}

// stateOf returns the partition whose state an operation changes.
func (s *Session) stateOf(op jute.MultiOp) (id partition.ID, ok bool) {
	var path string
	switch r := op.Request.(type) {
	case *setState:
		return r.id, true
	case *jute.CreateRequest:
		path = r.Path
	case *jute.SetDataRequest:
		path = r.Path
	case *jute.PathVersionRequest:
		path = r.Path
	}
	id, ok = znode.ParseTopicPath(s.tree.Relative(path))
	return id, ok && id.Number != znode.TopicItself
}

func (s *Session) changesState(op jute.MultiOp) bool {
	_, ok := s.stateOf(op)
	return ok
}

// encodeEntry returns the entry for the operations of a transaction.
func (s *Session) encodeEntry(ops []jute.MultiOp) []byte {
	e := znode.NewEntry(len(ops))
	for _, op := range ops {
		if set, ok := op.Request.(*setState); ok {
			e.Add(set.id, &set.state)
		} else if id, ok := s.stateOf(op); ok {
			e.Add(id, nil)
		}
	}
	return e.Data
}
