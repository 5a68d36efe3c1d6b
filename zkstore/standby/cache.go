// Package standby keeps a cache of topics and partition states while a Baton is not the controller, so that its claim need not read them.
//
// A claim verifies the cache before it uses it, with a sync that is answered after all changes up to the claim. During a large change, the
// cache reads the write log of the active Baton instead of watching (log.go, zkstore/write_log.go).
package standby

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"baton/cluster/observed"
	"baton/internal/backoff"
	"baton/internal/sleep"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

const (
	// coalesce is how long changes are collected before they are read together.
	coalesce = 20 * time.Millisecond
	// verifyWithin limits the verification. Reading everything takes no longer.
	verifyWithin = 2 * time.Second
	// noWatchPause is the time until the next attempt if the servers cannot add the watches of the cache.
	noWatchPause = 5 * time.Minute
)

// reconnectPauses follow the loss of the cache's connection.
var reconnectPauses = backoff.Doubling[time.Duration]{First: time.Second, Max: 30 * time.Second}

var (
	errNoAddWatch = errors.New("the server does not support addWatch, which needs ZooKeeper 3.6")
	// The server reports an exception as MARSHALLINGERROR, and that watch manager throws one for each persistent watch.
	errWatchManager = errors.New("the server cannot add persistent watches, as with zookeeper.watchManagerName=WatchManagerOptimized")
)

// isUnsupported reports whether the reason why there is no image lasts until the servers are changed.
func isUnsupported(reason string) bool {
	return reason == errNoAddWatch.Error() || reason == errWatchManager.Error()
}

// ImageStatus is the state of the standby cache.
type ImageStatus struct {
	Warm               bool // the cache is complete, so a claim can use it after a verification
	Topics, Partitions int
	Dirty              int           // changed znodes that have to be read again
	Age                time.Duration // time since it last matched its server
	Why                string        // why it is not warm
	Unsupported        bool          // the reason is that the servers are older than 3.6, or have no persistent watches
}

// Metrics counts the work of the cache: a request for a number of znodes, a received frame, and a discarded cache. It must not block.
type Metrics interface {
	ImageRequest(znodes int)
	ImageReceived(bytes int, event bool)
	ImageLost()
}

// Keeper has the standby cache of one session, from StartCache until a claim takes it, and what the cache has seen. Its methods may be
// called from any goroutine.
type Keeper struct {
	tree    *access.Tree
	metrics Metrics
	observe bool
	saw     func(path string, stat jute.Stat)

	cacheMu sync.Mutex
	cache   *standbyCache // nil if this session has none
	changes changeQueue
	ended   endedTopics
}

// NewKeeper returns a Keeper without a cache. observe: it collects changes for TakeChanges. saw gets each topic and state that it reads.
func NewKeeper(tree *access.Tree, metrics Metrics, observe bool, saw func(path string, stat jute.Stat)) *Keeper {
	return &Keeper{tree: tree, metrics: metrics, observe: observe, saw: saw}
}

// standbyCache maintains an image of topics and states while this process is a standby. It uses a connection and session of its own
// with a recursive watch (ZooKeeper 3.6), which pauses during large changes (log.go). After a disconnect it starts again, because
// such a watch does not report the changes made meanwhile.
//
// ZooKeeper reports a change before it sends an answer that includes the change or a later one. So when a sync is answered with the
// claim's zxid or a later one, all changes up to the claim are marked. Once these have been read, the image equals what a load would
// read.
type standbyCache struct {
	k    *Keeper
	rate int // how many znodes it reads per second at most
	stop context.CancelFunc
	wake chan struct{}
	mu   sync.Mutex
	// img has only data of the current connection, and is dropped with it. It is also nil after verify has taken it.
	img          *image
	inFlight     []request     // the requests in the order of their answers, without pings
	verification *verification // nil unless a claim waits; it is set to nil when its done is sent to, so that happens once
	verified     bool          // a verification has succeeded; nothing is requested any more
	currentAt    time.Time     // when img last matched its server
	reason       string        // why there is no complete image
}

// request is a request in progress.
type request struct {
	xid     int32
	op      jute.Op
	ids     []partition.ID // the entries of the image that a multiRead reads
	paths   []string       // the znodes that are read for the reporter
	resumes bool           // the request lists the topics at the end of a pause
}

// verification is a claim that waits for the image.
type verification struct {
	zxid   int64
	tries  int
	sync   bool // a sync has to be sent
	synced bool // the server has reached the claim; the changes reported by then have to be read
	done   chan error
}

// StartCache starts to maintain an image for the next claim, unless there is one. rate limits how many znodes it reads per second.
func (k *Keeper) StartCache(rate int) {
	k.cacheMu.Lock()
	defer k.cacheMu.Unlock()
	if k.cache != nil || k.tree.Conn.Ended() {
		return
	}
	ctx, cancel := context.WithCancel(k.tree.Conn.Life())
	sc := &standbyCache{k: k, rate: rate, stop: cancel, wake: make(chan struct{}, 1), reason: "reading topics and states"}
	k.cache = sc
	go sc.run(ctx)
}

func (k *Keeper) currentCache() *standbyCache {
	k.cacheMu.Lock()
	defer k.cacheMu.Unlock()
	return k.cache
}

// withCache calls use with sc.mu held, if there is a standby cache with an image.
func (k *Keeper) withCache(use func(sc *standbyCache)) {
	if sc := k.currentCache(); sc != nil {
		sc.mu.Lock()
		defer sc.mu.Unlock()
		if sc.img != nil {
			use(sc)
		}
	}
}

// Image returns the state of the standby cache.
func (k *Keeper) Image() ImageStatus {
	sc := k.currentCache()
	if sc == nil {
		return ImageStatus{Why: "no standby cache"}
	}
	return sc.status()
}

// TakeImage stops the standby cache and returns its image, which includes all changes up to a zxid.
func (k *Keeper) TakeImage(ctx context.Context, zxid int64) (*image, error) {
	k.cacheMu.Lock()
	sc := k.cache
	k.cache = nil
	k.cacheMu.Unlock()
	if sc == nil {
		return nil, errors.New("no standby cache")
	}
	defer sc.stop()
	sc.endWatch(observed.Takeover)
	return sc.verify(ctx, zxid)
}

// endWatch ends the reports of changes over this connection.
func (sc *standbyCache) endWatch(why string) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	if sc.img != nil {
		sc.img.reporter.end(why)
		sc.img.reporter = nil
	}
}

func (sc *standbyCache) status() ImageStatus {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	status := ImageStatus{Why: sc.reason, Unsupported: isUnsupported(sc.reason)}
	if sc.img != nil {
		status.Topics, status.Partitions, status.Dirty = len(sc.img.topics), sc.img.partitions, len(sc.img.waiting)+sc.img.uncheckedStates()
		if status.Warm = sc.img.complete; status.Warm {
			status.Age, status.Why = time.Since(sc.currentAt), ""
		}
	}
	return status
}

// verify brings the image up to a zxid and takes it from the standby cache.
func (sc *standbyCache) verify(ctx context.Context, zxid int64) (*image, error) {
	sc.mu.Lock()
	if sc.img == nil || !sc.img.complete {
		defer sc.mu.Unlock()
		return nil, errors.New(sc.reason)
	}
	v := &verification{zxid: zxid, sync: true, done: make(chan error, 1)}
	sc.verification = v
	sc.mu.Unlock()
	client.Signal(sc.wake)
	ctx, cancel := context.WithTimeout(ctx, verifyWithin)
	defer cancel()
	var err error
	select {
	case err = <-v.done:
	case <-ctx.Done():
		err = fmt.Errorf("verifying the standby cache: %w", ctx.Err())
	}
	sc.mu.Lock()
	defer sc.mu.Unlock()
	img := sc.img
	sc.img, sc.verification = nil, nil
	if err == nil && img == nil {
		err = errors.New(sc.reason)
	}
	return img, err
}

// run maintains an image until ctx is done.
func (sc *standbyCache) run(ctx context.Context) {
	pause := reconnectPauses.First
	for ctx.Err() == nil {
		err := sc.maintain(ctx)
		sc.endWatch(observed.Disconnected)
		if ctx.Err() != nil {
			return
		}
		if sc.discard(err) {
			pause = reconnectPauses.First
		}
		sc.k.metrics.ImageLost()
		sc.k.tree.Log.Warn("standby cache unavailable; a takeover will read all topics", zap.Error(err))
		if isUnsupported(err.Error()) {
			pause = noWatchPause
		}
		sleep.For(ctx, pause)
		pause = reconnectPauses.Next(pause)
	}
}

// discard drops the image and reports whether it was complete.
func (sc *standbyCache) discard(why error) (complete bool) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	complete = sc.img != nil && sc.img.complete
	sc.img, sc.inFlight, sc.reason = nil, nil, why.Error()
	if sc.verification != nil {
		sc.verification.done <- why
		sc.verification = nil
	}
	return complete
}

// maintain keeps an image up to date over one connection, until that fails.
func (sc *standbyCache) maintain(ctx context.Context) error {
	c, err := sc.k.tree.Conn.DialSide(ctx)
	if err != nil {
		return err
	}
	sc.mu.Lock()
	sc.img, sc.inFlight, sc.reason = newImage(), nil, "reading topics and states"
	sc.img.rate = sc.rate
	if sc.k.observe {
		sc.img.reporter = newReporter(&sc.k.changes)
	}
	sc.mu.Unlock()
	received := make(chan error, 1)
	defer func() {
		c.Close()
		for range received { // waits until receive has returned
		}
	}()
	go func() {
		defer close(received)
		received <- sc.receive(c)
	}()
	if err := sc.startWatching(c); err != nil {
		return err
	}
	ping := time.NewTicker(c.Timeout() / 3)
	defer ping.Stop()
	var due time.Time
	for {
		again, err := sc.sendDue(c, &due)
		if err != nil {
			return err
		}
		var timer <-chan time.Time
		if !again.IsZero() {
			timer = time.After(time.Until(again))
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case err := <-received:
			return err
		case <-ping.C:
			sc.k.metrics.ImageRequest(0)
			if err := c.Ping(); err != nil {
				return err
			}
		case <-sc.wake:
		case <-timer:
		}
	}
}

// sendDue sends the requests that are due. Reads wait until due, unless a claim waits for the image, and each read sets the next due.
// again is when more will be due, zero if that depends on the server.
func (sc *standbyCache) sendDue(c *client.SideConn, due *time.Time) (again time.Time, err error) {
	for err == nil {
		var send func() error
		sc.mu.Lock()
		send, again = sc.nextRequest(c, due)
		sc.mu.Unlock()
		if send == nil {
			break
		}
		err = send()
	}
	return again, err
}

// nextRequest returns what sends the next request, nil if none is due; sc.mu is held.
func (sc *standbyCache) nextRequest(c *client.SideConn, due *time.Time) (send func() error, again time.Time) {
	if sc.img == nil || sc.verified {
		return nil, again // a claim has taken the image, or is about to
	}
	one := func(q request, r jute.Record) func() error { return func() error { return sc.send(c, q, r) } }
	v, now := sc.verification, time.Now()
	watch, changes, again := sc.img.nextWatch(v != nil, now)
	switch {
	case changes && watch == paused:
		*due = now.Add(readLogEvery)
		return func() error { return sc.pauseWatches(c) }, again
	case changes:
		*due = now
		return func() error { return sc.resumeWatches(c) }, again
	case v != nil && v.sync:
		v.sync = false
		return one(request{op: jute.OpSync}, &jute.PathRequest{Path: sc.k.tree.Abs("/")}), again
	}
	if len(sc.inFlight) == 0 {
		list, next := sc.img.nextList(now)
		if again = earliest(again, next); list {
			return func() error { return sc.listEntries(c) }, again
		}
	}
	if op, paths := sc.img.reporter.take(); len(paths) > 0 {
		return one(request{op: op, paths: paths}, sc.k.requestFor(op, paths)), again
	}
	window := client.BatchesAhead
	if v == nil {
		window = 1
		if sc.img.watch == watching {
			again = earliest(again, sc.img.markUnchecked(now))
		}
	}
	if len(sc.inFlight) >= window || !sc.img.hasReads() {
		return nil, again
	}
	if v == nil && now.Before(*due) {
		return nil, earliest(again, *due)
	}
	return sc.nextRead(c, due, now), again
}

// earliest returns the earlier of two times. Zero is never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// nextRead returns what reads some marked znodes, and sets when the next read is due; sc.mu is held.
func (sc *standbyCache) nextRead(c *client.SideConn, due *time.Time, now time.Time) (send func() error) {
	ids, full := sc.img.take()
	wait := coalesce
	if sc.img.reporter.reports() {
		wait = observedCoalesce
	}
	if paced := time.Duration(len(ids)) * time.Second / time.Duration(sc.rate); full || wait < coalesce && paced > wait {
		wait = paced
	}
	if sc.img.watch == paused && !full {
		wait = readLogEvery
	}
	*due = now.Add(wait)
	return func() error {
		return sc.send(c, request{op: jute.OpMultiRead, ids: ids}, sc.k.requestFor(jute.OpMultiRead, convert.All(ids, imagePath)))
	}
}

// requestFor returns a request for the children of one znode, or for the contents of several.
func (k *Keeper) requestFor(op jute.Op, paths []string) jute.Record {
	if op == jute.OpGetChildren {
		return &jute.PathWatchRequest{Path: k.tree.Abs(paths[0])}
	}
	return k.tree.Conn.MultiRead(paths)
}

// send sends a request. Only the goroutine of maintain calls it.
func (sc *standbyCache) send(c *client.SideConn, q request, r jute.Record) error {
	q.xid = c.NextXid()
	sc.mu.Lock()
	sc.inFlight = append(sc.inFlight, q)
	sc.mu.Unlock()
	sc.k.metrics.ImageRequest(len(q.ids) + len(q.paths))
	return c.Send(q.op, r)
}

// receive handles the server's frames in their order.
func (sc *standbyCache) receive(c *client.SideConn) error {
	for {
		h, d, err := c.Receive()
		if err != nil {
			return err
		}
		sc.k.metrics.ImageReceived(c.LastSize(), h.Xid == jute.XidNotification)
		sc.mu.Lock()
		err = sc.handle(h, d)
		sc.mu.Unlock()
		if err != nil {
			return err
		}
		client.Signal(sc.wake)
	}
}

// handle handles one frame; sc.mu is held.
func (sc *standbyCache) handle(h jute.ReplyHeader, d *jute.Decoder) error {
	if sc.img == nil {
		return nil // a claim has taken the image; the connection is about to be closed
	}
	switch h.Xid {
	case jute.XidNotification:
		var ev jute.WatcherEvent
		if ev.Decode(d); d.Err() != nil {
			return d.Err()
		}
		path := sc.k.tree.Relative(ev.Path)
		if strings.HasPrefix(path, znode.PathTopics) {
			if ev.Type == jute.EventDeleted && znode.ParentOf(path) == znode.PathTopics {
				sc.k.ended.add(sc.img.endOf(znode.LastElement(path)))
			}
			sc.img.event(path)
			return nil
		}
		if r := sc.img.reporter; r != nil {
			r.event(ev.Type, path)
		}
		sc.img.logEvent(path, ev.Type == jute.EventDeleted, sc.verification == nil && !sc.verified, time.Now())
		return nil
	case jute.XidPing:
	default:
		if len(sc.inFlight) == 0 || sc.inFlight[0].xid != h.Xid {
			return fmt.Errorf("unexpected answer to request %d", h.Xid)
		}
		q := sc.inFlight[0]
		sc.inFlight = sc.inFlight[1:]
		if err := sc.answer(q, h, d); err != nil {
			return err
		}
	}
	if r := sc.img.reporter; r != nil {
		r.zxid = max(r.zxid, h.Zxid)
		r.begin(sc.img)
	}
	if sc.img.upToDate() && len(sc.inFlight) == 0 {
		sc.currentAt = time.Now()
	}
	return nil
}

// answer merges the answer to a request, and ends the verification if that has all it needs; sc.mu is held. An error ends the connection.
func (sc *standbyCache) answer(q request, h jute.ReplyHeader, d *jute.Decoder) error {
	switch {
	case h.Err == jute.Throttled: // it must not count as a missing znode, and a repeated request would be out of order
		return fmt.Errorf("the server is overloaded, and has throttled %v", q.op)
	case q.paths != nil:
		if r := sc.img.reporter; r != nil {
			return r.answer(q, h, d)
		}
		return nil
	case h.Err == jute.Unimplemented && q.op == jute.OpAddWatch:
		return errNoAddWatch
	case h.Err == jute.MarshallingError && q.op == jute.OpAddWatch:
		return errWatchManager
	case q.op == jute.OpRemoveWatches: // a watch that remains does no harm
	case q.op == jute.OpGetChildren2:
		var r jute.ChildrenResponse
		if h.Err == jute.OK {
			if r.Decode(d); d.Err() != nil {
				return d.Err()
			}
		}
		sc.img.logListed(&logList{r.Children, r.Stat}, time.Now())
	case h.Err != jute.OK:
		return fmt.Errorf("server error %v for %v", h.Err, q.op)
	case q.op == jute.OpGetChildren:
		var r jute.StringsResponse
		if r.Decode(d); d.Err() != nil {
			return d.Err()
		}
		if q.resumes {
			sc.img.resume(sc.verification != nil)
		}
		sc.img.list(r.Strings)
	case q.op == jute.OpMultiRead:
		paths := convert.All(q.ids, imagePath)
		if err := client.ReadAnswers(d, paths, func(i int, n jute.Znode) {
			sc.img.merge(q.ids[i], n)
			sc.k.saw(paths[i], n.Stat)
		}); err != nil {
			return err
		}
	case q.op == jute.OpSync && sc.verification != nil:
		sc.synced(h.Zxid)
	}
	if v := sc.verification; v != nil && v.synced && sc.img.goalReached() {
		v.done <- nil
		sc.verification, sc.verified = nil, true
	}
	return nil
}

// synced handles the answer to a sync, which has the server's zxid.
func (sc *standbyCache) synced(zxid int64) {
	v := sc.verification
	v.tries++
	switch err := client.CheckLag(zxid, v.zxid); {
	case err == nil:
		v.synced = true
		sc.img.setGoal()
	case v.tries < client.SyncTries:
		v.sync = true
	default:
		v.done <- err
		sc.verification = nil
	}
}
