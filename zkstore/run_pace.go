package zkstore

import (
	"sync/atomic"
	"time"

	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

// ZooKeeper sends all names of a list after each change. While Baton itself creates or deletes thousands of topics, that would be
// quadratic, and tell it nothing. So a long list then gets a pause that grows with its length. Only what another client changes in it
// meanwhile is noticed later, and so is /admin/reassign_partitions, which is read with the markers.

const (
	pauseForName = 200 * time.Microsecond
	shortList    = 500 // names; it gets no pause
	// ownChangesLast is how long after Baton's last write its changes count as going on.
	ownChangesLast = 100 * time.Millisecond
)

// ownChanges says when Commit has last changed the list of topics or that of their markers, or has begun to.
type ownChanges struct{ last atomic.Pointer[time.Time] }

// note is called before a write, and its result after it.
func (o *ownChanges) note(w api.WriteBody) (after func()) {
	if !api.CreatesOrDeletesTopic(w) {
		return func() {}
	}
	now := func() { o.last.Store(new(time.Now())) }
	now()
	return now
}

func (o *ownChanges) goOn() bool {
	last := o.last.Load()
	return last != nil && time.Since(*last) < ownChangesLast
}

// pace has the next time at which one list is read although Baton's changes go on.
type pace struct {
	due   time.Time
	timer *time.Timer
}

func (p *pace) read(names int) {
	if p.due = (time.Time{}); names > shortList {
		p.due = time.Now().Add(time.Duration(names) * pauseForName)
	}
}

// postpones reports whether a list is left for later. It then repeats its event.
func (r *runner) postpones(p *pace, path string) bool {
	if r.reading.resync || r.reading.polled || !time.Now().Before(p.due) || !r.st.ownChanges.goOn() {
		return false
	}
	if p.timer != nil {
		p.timer.Stop()
	}
	st := r.st
	p.timer = time.AfterFunc(ownChangesLast, func() { st.event(client.Event{Type: jute.EventChildrenChanged, Path: path}) })
	return true
}
