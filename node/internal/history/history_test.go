package history

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"baton/controller/journal/entry"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// An answer has the entries of all Batons, and says whose are missing.
func TestHistoryOfAllBatons(t *testing.T) {
	own, dir := newBaton(t, 2000001, t.TempDir()), t.TempDir()
	own.write(t, "ann")
	newBaton(t, 2000002, dir).write(t, "kim")
	other := newBaton(t, 2000002, dir) // it has restarted, so the stream of that journal ends
	host, _ := os.Hostname()
	running, silent := znode.Member{ID: 2000002, Host: host, Admin: other.serve(t)}, znode.Member{ID: 2000003}
	expect := func(when string, local bool, want string) {
		t.Helper()
		a, err := own.History(t.Context(), entry.Filter{}, local)
		if got := fmt.Sprint(len(a.Entries), len(a.Unreached), len(a.Gone)); got != want || err != nil {
			t.Errorf("%s: entries, unreached and offline Batons: %s, want %s; %q, %q, %v", when, got, want, a.Unreached, a.Gone, err)
		}
		if l, err := own.Events(t.Context(), entry.Filter{}, local); len(l.Unreached) != len(a.Unreached) || len(l.Gone) != len(a.Gone) || err != nil {
			t.Errorf("%s: the events lack %q and %q; %v", when, l.Unreached, l.Gone, err)
		}
	}
	run := func(members ...znode.Member) {
		own.process.Publish(session.Standing{Seen: true, View: znode.RoleView{Members: members}})
	}
	expect("without ZooKeeper", false, "1 1 0")
	expect("only this Baton is asked", true, "1 0 0")
	run(running, silent)
	for range 2 {
		own.history.setUncopied(silent, errors.New("no admin.listener"))
	}
	expect("one of two answers", false, "2 1 0")
	if own.process.Logged("cannot copy") != 1 || own.process.Metric("baton_journal_uncopied_members") != 1 {
		t.Error("the failed copy is not reported once")
	}
	peer, err := own.history.Batons.Peer(running)
	if err != nil {
		t.Fatal(err)
	}
	infos, _ := other.Journals()
	for range 2 {
		if err := own.history.copyOne(t.Context(), peer, infos[0]); err != nil || other.streams.Load() != 1 {
			t.Fatalf("%d streams, %v", other.streams.Load(), err)
		}
	}
	run(running)
	expect("its journal is copied", false, "2 0 0")
	run()
	expect("it has stopped", false, "2 0 1")

	run(silent, running)
	own.history.Journal = nil
	if a, err := own.History(t.Context(), entry.Filter{}, false); len(a.Entries) != 1 || len(a.Unreached) != 2 || err != nil {
		t.Errorf("without a journal of its own: %+v, %v", a, err)
	}
	if _, err := own.Events(t.Context(), entry.Filter{}, false); err != nil {
		t.Errorf("the events without a journal of its own: %v", err)
	}
}

// A Baton that is copied from has one process at one address.
func TestWhenAJournalIsAnotherOne(t *testing.T) {
	for _, m := range []znode.Member{{Owner: 1}, {Host: "h"}, {PID: 1}, {Admin: "h:1"}, {AdminProtocol: "https"}} {
		if sameJournal(m, znode.Member{}) || !sameJournal(m, m) {
			t.Errorf("%+v", m)
		}
	}
}
