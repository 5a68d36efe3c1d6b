package zkstore

import (
	"context"
	"maps"
	"reflect"
	"sync"
	"time"

	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

const roleReread = 30 * time.Second

// WatchRole calls callback with the current view and after every change, one call at a time and always with the newest view. It may
// skip views. It returns when ctx is done or the session has ended.
func (ro *Role) WatchRole(ctx context.Context, callback func(znode.RoleView)) error {
	w := &roleWatch{role: ro, reread: make(chan struct{}, 1), undelivered: make(chan struct{}, 1)}
	defer ro.tree.Conn.Subscribe(w.event)()
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { w.deliver(ctx, callback) })
	return ro.tree.Conn.WatchLoop(ctx, w.reread, roleReread, func(polled bool) error { return w.read(ctx, polled) })
}

// roleWatch has one goroutine that reads and one that calls back, so that the deletion of /controller reaches the callback during a
// read.
type roleWatch struct {
	role        *Role
	reread      chan struct{} // the view has to be read again
	undelivered chan struct{} // the callback has not had view yet

	mu               sync.Mutex
	view             *znode.RoleView // nil before the first read; replaced, never changed in place
	controllerEvents uint64          // counts events of /controller: a read that began before one is stale
	blockingEvents   uint64          // counts events of znodes that may forbid claiming
	blockingRead     uint64          // blockingEvents when the read of view began; if they are equal, view has every hold
}

// event counts an event and causes a read. It passes the deletion of /controller on at once if nothing else can forbid a claim.
func (w *roleWatch) event(ev client.Event) {
	if ev.Type != client.Reconnected && !znode.IsRolePath(ev.Path) {
		return
	}
	defer client.Signal(w.reread)
	w.mu.Lock()
	defer w.mu.Unlock()
	if ev.Type == client.Reconnected {
		w.blockingEvents++ // events missed during a disconnect arrive in any order
	}
	switch ev.Path {
	case znode.PathController:
		w.controllerEvents++
	case znode.PathControllerEpoch: // a claim with an outdated epoch fails
	case znode.PathHold, znode.PathHandover, znode.PathMigration:
		w.blockingEvents++
	}
	if ev.Path == znode.PathController && ev.Type == jute.EventDeleted && w.view != nil && w.blockingRead == w.blockingEvents {
		// A standby competes with the brokers, which have to read before they claim. It uses the cached epoch and version; if they are
		// outdated the claim fails. But a hold that was written just before the role was released must have been read.
		v := *w.view
		v.Controller = nil
		v.Migration = v.ActiveMigration()
		v.Bad = maps.Clone(v.Bad) // the callback may be using the old one
		delete(v.Bad, znode.PathController)
		w.view = &v
		client.Signal(w.undelivered)
	}
}

// read reads the view, and drops it if /controller has changed meanwhile: that event causes another read.
func (w *roleWatch) read(ctx context.Context, polled bool) error {
	w.mu.Lock()
	controllerEvents, blockingEvents := w.controllerEvents, w.blockingEvents
	w.mu.Unlock()
	v, err := w.role.readRole(ctx, w.role.tree.Conn.Watch, w.role.tree.WatchedChildren)
	w.mu.Lock()
	defer w.mu.Unlock()
	if err != nil || controllerEvents != w.controllerEvents {
		return err
	}
	if polled && w.view != nil && !reflect.DeepEqual(*w.view, v) {
		// A watch did not report the change, or is about to: set the watches again.
		w.role.tree.Conn.ForgetWatches(true, znode.RolePaths...)
		client.Signal(w.reread)
	}
	w.view, w.blockingRead = &v, blockingEvents
	client.Signal(w.undelivered)
	return nil
}

func (w *roleWatch) deliver(ctx context.Context, callback func(znode.RoleView)) {
	for {
		select {
		case <-w.undelivered:
		case <-ctx.Done():
			return
		}
		w.mu.Lock()
		v := *w.view
		w.mu.Unlock()
		callback(v)
	}
}
