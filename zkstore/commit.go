package zkstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

const (
	// After splitAfter unknown outcomes in a row, a batch is halved: the server may drop the connection because of its size.
	splitAfter = 3
	// A write fails after it was repeated maxAttempts times: a server with a smaller jute.maxbuffer drops the connection each time.
	maxAttempts = 10
	// parentRounds bounds how often the parents of new state znodes are looked for.
	parentRounds = 5
)

// Commit applies writes of one class, in any order and several at once. Each is conditional on the controller epoch of the claim. It calls
// done, from any goroutine, with the results as they are known. A write whose outcome is unknown is read back over the same session. An
// error (epoch.ErrFenced, ErrSession or ctx's) means that some writes get no result. After epoch.ErrFenced without
// api.ErrUnanswered, these were not applied.
func (st *Store) Commit(ctx context.Context, writes []api.Write, done func([]api.Result)) error {
	if len(writes) > 0 && writes[0].Class == api.Offline {
		defer st.elections.begin()()
	}
	st.recordLosses(ctx, writes)
	c := &commit{st: st, s: st.s, done: done, reads: st.s.tree.NewBulkReader(2)}
	tasks := c.plan(writes)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer c.reads.Close()
	var wg sync.WaitGroup
	for _, t := range tasks {
		release, err := st.takeSlot(ctx, t)
		if err != nil {
			cancel(err)
			break
		}
		wg.Go(func() {
			defer release()
			if err := t.run(ctx); err != nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	switch err := context.Cause(ctx); {
	case err != nil && c.unanswered.Load():
		return fmt.Errorf("committing: %w; %w", err, api.ErrUnanswered)
	case err != nil:
		return fmt.Errorf("committing: %w", err)
	}
	return nil
}

// commit is one call of Commit.
type commit struct {
	st   *Store
	s    *Session
	done func([]api.Result) // gets at most one result for each write, and exactly one unless Commit returns an error
	// reads reads the znodes of batches with conflicts or unknown outcomes, over one connection for the whole commit. So a batch with conflicts costs
	// one more multi, sync and read, however many conflicts it has.
	reads *access.BulkReader
	// unanswered: a multi has failed, and ZooKeeper has not said that it rejects it.
	unanswered atomic.Bool
}

// plan groups writes of one class into tasks.
func (c *commit) plan(writes []api.Write) []task {
	sets, creates := make([]*stateItem, 0, len(writes)), []*stateItem(nil)
	items := make([]stateItem, 0, len(writes)) // allocated once; tasks keep pointers to its elements
	item := func(seq uint64, id partition.ID, state partition.State) *stateItem {
		if state.Leader == isr.NoLeader && c.s.cfg.LastCommitted != nil {
			state = state.WithCommitted(c.s.cfg.LastCommitted(id))
		}
		items = append(items, stateItem{seq: seq, id: id, state: state, parent: true})
		return &items[len(items)-1]
	}
	var tasks []task
	var guesses []guess
	add := func(ops int, run func(context.Context) error) {
		tasks = append(tasks, task{run, writes[0].Class == api.Topics && c.st.isMany(ops)})
	}
	for _, w := range writes {
		switch b := w.Body.(type) {
		case api.SetState:
			sets = append(sets, item(w.Seq, b.ID, b.State))
		case api.CreateState:
			creates = append(creates, item(w.Seq, b.ID, b.State))
		default:
			if g, ok := c.guessOf(w); ok {
				guesses = append(guesses, g)
			} else {
				deletion, _ := b.(api.DeleteTopic)
				add(2*deletion.Partitions, func(ctx context.Context) error { return c.writeAndReport(ctx, w) })
			}
		}
	}
	slices.SortStableFunc(creates, func(a, b *stateItem) int { return partition.Compare(a.id, b.id) })
	for _, batch := range pack(sets, c.s.cfg.MaxBatch, opsOfSet) {
		add(len(batch), func(ctx context.Context) error { return c.setStates(ctx, batch) })
	}
	for _, batch := range pack(creates, 2*c.s.cfg.MaxBatch, opsOfCreate) { // about as many states as are set at once
		add(len(batch), func(ctx context.Context) error { return c.createStates(ctx, batch) })
	}
	for batch, ops := range c.packGuesses(guesses) {
		add(ops, func(ctx context.Context) error { return c.writeGuesses(ctx, batch) })
	}
	return tasks
}

// pack cuts items into batches of bounded operations and bytes; opsOf says how many
// operations an item takes after another one in the same batch, nil for the first.
func pack(items []*stateItem, maxOps int, opsOf func(before, it *stateItem) int) [][]*stateItem {
	var out [][]*stateItem
	begin, ops, size := 0, 0, 0
	var before *stateItem
	for i, it := range items {
		n := opsOf(before, it)
		if i > begin && (ops+n > maxOps || size+n*it.size() > znode.MaxRequest) {
			out = append(out, items[begin:i])
			begin, ops, size, n = i, 0, 0, opsOf(nil, it)
		}
		ops += n
		size += n * it.size()
		before = it
	}
	if begin < len(items) {
		out = append(out, items[begin:])
	}
	return out
}

func opsOfSet(_, _ *stateItem) int { return 1 }

// opsOfCreate counts the state, its parent, and the topic's partitions znode.
func opsOfCreate(before, it *stateItem) int {
	if before != nil && before.id.Topic == it.id.Topic {
		return 2
	}
	return 3
}

// writeAndReport applies a write that is not batched.
func (c *commit) writeAndReport(ctx context.Context, w api.Write) error {
	defer c.st.ownChanges.note(w.Body)()
	r, err := c.write(ctx, w.Body)
	if err != nil {
		return err
	}
	r.Seq = w.Seq
	if c.done([]api.Result{r}); r.Outcome == api.Applied {
		c.afterResult(w.Body)
	}
	return nil
}

// afterResult follows the result of a write that was applied.
func (c *commit) afterResult(w api.WriteBody) {
	if topic, ok := w.(api.CreateTopic); ok {
		c.st.topicCreated(topic.Name)
	}
}

// write returns the result of a write, without its Seq. As in all functions that it calls, an error ends the whole commit. A write that
// ZooKeeper refuses is no error, but has the outcome Failed.
func (c *commit) write(ctx context.Context, body api.WriteBody) (api.Result, error) {
	switch w := body.(type) {
	case api.SaveRemovedTopic:
		return c.saveRemoved(ctx, w)
	case api.SaveRestore:
		return c.saveRestore(ctx, w)
	case api.SetTopicConfig:
		return c.setTopicConfig(ctx, w)
	case api.SaveDemoted:
		return c.saveDemoted(ctx, w)
	case api.SaveDrained:
		return c.saveDrained(ctx, w)
	case api.SaveForgotten:
		return c.saveForgotten(ctx, w)
	case api.SaveBrokerHistory:
		return c.saveOwn(ctx, znode.PathBrokers, znode.EncodeBrokerHistory(w.BrokerHistory))
	case api.SaveRegistrations:
		return c.saveOwn(ctx, znode.PathRegistrations, znode.EncodeRegistrations(w.Registrations))
	case api.RestoreState:
		return c.rewriteState(ctx, w)
	case api.SetTopic:
		return c.setTopic(ctx, w)
	case api.CreateTopic:
		return c.createTopic(ctx, w)
	case api.NextProducerIDs:
		return c.nextProducerIDs(ctx, w)
	case api.SetLegacyReassignments:
		return c.setReassign(ctx, w)
	case api.DeleteNotifications:
		return c.deleteAll(ctx, w.Paths)
	case api.ConfirmMarker:
		return c.marker(ctx, w.Topic, c.s.tree.OpCheck(znode.MarkerPath(w.Topic), -1))
	case api.MarkTopic:
		return c.marker(ctx, w.Topic, c.s.tree.OpCreate(znode.MarkerPath(w.Topic), nil, 0))
	case api.DropMarker:
		return c.dropMarker(ctx, w)
	case api.DeleteTopic:
		return c.deleteTopic(ctx, w)
	case api.EnableFeatures:
		return c.enableFeatures(ctx, w)
	case api.AlterUser:
		return c.alterUser(ctx, w)
	case api.SaveJob:
		return c.saveJob(ctx, w)
	case api.SetThrottle:
		return c.setThrottle(ctx, w)
	}
	return api.Result{}, fmt.Errorf("unknown write %T", body)
}

// applied is the result of a write. version is that of the znode, where the planner needs it.
func applied(version int32) api.Result {
	return api.Result{Outcome: api.Applied, Version: version}
}

func conflict(reason string) api.Result {
	return api.Result{Outcome: api.Conflict, Reason: reason}
}

func failed(path string, err error) api.Result {
	return api.Result{Outcome: api.Failed, Reason: path + ": " + err.Error(), Gone: errors.Is(err, errNoTopic)}
}

func tooLarge(path string, size int) api.Result {
	return failed(path, fmt.Errorf("%w: %d bytes", errTooLarge, size))
}

// attempt is the result of a multi that checks the controller epoch.
type attempt struct {
	ok      bool
	results []client.Result // one for each operation, the check not counted
	failed  int             // index of the operation that failed, the check not counted; -1: none
	class   client.Class    // why it failed
	err     error           // the error of that class
	unknown bool            // the outcome is unknown; the session is connected again
}

// transact sends one multi with the check of the controller epoch. An error ends the commit: another controller has claimed, the
// session has ended, or ctx is done. After an unknown outcome it returns when a server is connected and has caught up, so that the
// next read shows whether the multi was applied.
func (c *commit) transact(ctx context.Context, what string, ops []jute.MultiOp) (attempt, error) {
	all := append([]jute.MultiOp{c.s.tree.OpCheck(znode.PathControllerEpoch, c.st.fence.Version)}, ops...)
	for {
		res, err := c.s.conn.Transact(ctx, what, all)
		if err == nil {
			return attempt{ok: true, failed: -1, results: res[1:]}, nil
		}
		at, opErr := client.FailedOp(res)
		if at < 0 {
			c.unanswered.Store(true)
		}
		if ctx.Err() != nil {
			return attempt{}, context.Cause(ctx)
		}
		switch {
		case at == 0 && (client.Classify(opErr) == client.BadVersion || client.Classify(opErr) == client.NoNode):
			return attempt{}, fmt.Errorf("%s: %w", what, epoch.ErrFenced)
		case at > 0:
			return attempt{failed: at - 1, class: client.Classify(opErr), err: opErr}, nil
		}
		switch client.Classify(err) {
		case client.Ended:
			return attempt{}, err
		case client.NotSent:
			if err := c.s.conn.WaitConnected(ctx); err != nil {
				return attempt{}, fmt.Errorf("%s: %w", what, err)
			}
		case client.Unknown:
			if err := c.s.conn.CatchUp(ctx); err != nil {
				return attempt{}, fmt.Errorf("%s: after a lost reply: %w", what, err)
			}
			return attempt{unknown: true, failed: -1, class: client.Unknown, err: err}, nil
		default:
			return attempt{failed: -1, class: client.Classify(err), err: err}, nil
		}
	}
}

// conflicted: a znode was not as expected, or the outcome is unknown. The caller has to read it.
func (a attempt) conflicted() bool { return a.unknown || a.class.Changed() }

// result returns success if the multi was applied, and errAgain if the znode has to be read again.
func (a attempt) result(path string, success api.Result) (api.Result, error) {
	switch {
	case a.ok:
		return success, nil
	case a.conflicted():
		return api.Result{}, errAgain
	}
	return failed(path, a.err), nil
}

// repeat is the loop of writes that are not batched. It calls try again as long as that returns errAgain, but not for ever.
func repeat(path string, try func() (api.Result, error)) (api.Result, error) {
	for range maxAttempts + 1 {
		if r, err := try(); !errors.Is(err, errAgain) {
			return r, err
		}
	}
	return failed(path, errUnstable), nil
}

// update is repeat for a write that depends on what a znode contains. It reads the znode before each call of change.
func (c *commit) update(ctx context.Context, path string, change func(jute.Znode) (api.Result, error)) (api.Result, error) {
	return repeat(path, func() (api.Result, error) {
		switch n, err := client.OrRefused(c.s.conn.Read(ctx, path)); {
		case err != nil:
			return api.Result{}, err
		case n.Refused != nil:
			return api.Result{Outcome: api.Failed, Reason: n.Refused.Error()}, nil
		default:
			return change(n)
		}
	})
}

// send sends the operations of an update once. See attempt.result.
func (c *commit) send(ctx context.Context, path string, success api.Result, ops ...jute.MultiOp) (api.Result, error) {
	a, err := c.attempt(ctx, "writing "+path, ops...)
	if err != nil {
		return api.Result{}, err
	}
	return a.result(path, success)
}

// rewrite is repeat for an operation that the planner has decided on a version of a znode. If the znode has another one, isOurs decides whether
// this write has made it. lost: the reply to an attempt was lost.
func (c *commit) rewrite(ctx context.Context, path string, version int32, op jute.MultiOp,
	isOurs func(n jute.Znode, lost bool) bool) (api.Result, error) {
	lost := false
	return repeat(path, func() (api.Result, error) {
		a, err := c.attempt(ctx, "rewriting "+path, op)
		if err != nil {
			return api.Result{}, err
		}
		if !a.conflicted() {
			return a.result(path, applied(version+1))
		}
		lost = lost || a.unknown
		switch n, err := c.s.conn.Read(ctx, path); {
		case err != nil:
			return api.Result{}, err
		case a.unknown && n.Exists && n.Stat.Version == version:
			return api.Result{}, errAgain // not applied
		case isOurs(n, lost):
			return applied(version + 1), nil
		}
		return conflict(path + ": found another version"), nil
	})
}

var (
	errAgain    = errors.New("the write has to be repeated") // never leaves repeat
	errTooLarge = errors.New("too large for a znode")
	errUnstable = errors.New("the connection was lost on every attempt")
	errNoTopic  = errors.New("the topic's znode does not exist")
)
