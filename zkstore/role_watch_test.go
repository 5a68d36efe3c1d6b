package zkstore

import (
	"errors"
	"testing"

	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// The callback may hear of the deletion of /controller before the next read, but not before an earlier change: a hand-back writes
// the hold and then deletes /controller.
func TestTheDeletionDoesNotOvertakeTheHold(t *testing.T) {
	deleted := client.Event{Type: jute.EventDeleted, Path: znode.PathController}
	for name, c := range map[string]struct {
		before   []client.Event
		shortcut bool
	}{
		"nothing else":      {nil, true},
		"something foreign": {[]client.Event{{Type: jute.EventDataChanged, Path: "/brokers/topics/t"}}, true},
		"a hold":            {[]client.Event{{Type: jute.EventCreated, Path: znode.PathHold}}, false},
		"a migration":       {[]client.Event{{Type: jute.EventDataChanged, Path: znode.PathMigration}}, false},
		"a reconnect":       {[]client.Event{{Type: client.Reconnected}}, false},
	} {
		w := &roleWatch{reread: make(chan struct{}, 1), undelivered: make(chan struct{}, 1),
			view: &znode.RoleView{Controller: &znode.Registration{BrokerID: 1}, Bad: map[string]string{}}}
		for _, ev := range c.before {
			w.event(ev)
		}
		w.event(deleted)
		if got := w.view.Controller == nil; got != c.shortcut {
			t.Errorf("after %s: acted on at once: %v", name, got)
		}
		if len(w.reread) != 1 {
			t.Errorf("after %s: not read again", name)
		}
	}
}

// The view that is passed on at once has no trace of the deleted controller. Other events of /controller wait for the read.
func TestViewAfterTheDeletion(t *testing.T) {
	before := &znode.RoleView{Controller: &znode.Registration{KRaftEpoch: 1}, KRaft: &znode.Migration{Offset: 1}, Migration: "active",
		Bad: map[string]string{znode.PathController: "invalid"}}
	w := &roleWatch{reread: make(chan struct{}, 1), undelivered: make(chan struct{}, 1), view: before}
	w.event(client.Event{Type: jute.EventDataChanged, Path: znode.PathController})
	w.event(client.Event{Type: jute.EventDeleted, Path: znode.PathBatonMembers + "/1"})
	if len(w.undelivered) > 0 {
		t.Fatal("a view is delivered without a read")
	}
	w.event(client.Event{Type: jute.EventDeleted, Path: znode.PathController})
	if v := w.view; len(w.undelivered) == 0 || v.Controller != nil || v.Migration != "" || len(v.Bad) > 0 || len(before.Bad) != 1 {
		t.Errorf("%+v after %+v", v, before)
	}
}

// A view is dropped if /controller has changed while it was read, and if its read has failed.
func TestStaleViewsAreNotDelivered(t *testing.T) {
	for _, failure := range []error{nil, zk.ErrNoAuth} {
		tr, st := smallCluster(t)
		w := &roleWatch{role: st.s.Role, reread: make(chan struct{}, 1), undelivered: make(chan struct{}, 1)}
		tr.fail = func(_ jute.Op, path string) error {
			if path == znode.PathController && failure == nil {
				w.event(client.Event{Type: jute.EventDeleted, Path: znode.PathController})
			}
			return failure
		}
		if err := w.read(t.Context(), false); !errors.Is(err, failure) || w.view != nil {
			t.Errorf("%+v, %v", w.view, err)
		}
		tr.fail = nil
		if err := w.read(t.Context(), true); err != nil || w.view == nil {
			t.Errorf("the next read: %+v, %v", w.view, err)
		}
	}
}
