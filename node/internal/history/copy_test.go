package history

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/admin"
	"baton/admin/admintest"
	"baton/controller/journal"
	"baton/controller/journal/entry"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/process"
	"baton/node/internal/process/processtest"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// baton is the history of a Baton, and the part of its admin endpoints that serves the journal.
type baton struct {
	admintest.Node
	history *History
	process *processtest.Process
	journal *journal.Journal
	streams atomic.Int32 // how many copies of its journal have begun
}

func newBaton(t *testing.T, id int32, dir string) *baton {
	p := processtest.New(t, fmt.Sprint("node.id=", id))
	p.Network = process.TCP{}
	j := journal.New(journal.Options{Dir: filepath.Join(dir, "journal"), MaxBytes: 1 << 20, Baton: id, Log: p.Log,
		Metrics: p.Metrics.Journal()})
	return &baton{history: New(Options{Env: p.Env, Role: p, Journal: j, Batons: batons.New(p.Env, nil)}), process: p, journal: j}
}

func (b *baton) Journals() ([]entry.Info, error) { return b.journal.Journals() }

func (b *baton) History(ctx context.Context, f entry.Filter, local bool) (entry.Answer, error) {
	return b.history.Entries(ctx, f, local)
}

func (b *baton) Events(ctx context.Context, f entry.Filter, local bool) (entry.EventList, error) {
	return b.history.Events(ctx, f, local)
}

func (b *baton) StreamJournal(ctx context.Context, w io.Writer, flush func() error, origin string, from uint64) error {
	b.streams.Add(1)
	return b.journal.Stream(ctx, w, flush, origin, from)
}

// serve runs the admin endpoints until the test ends, and returns their address.
func (b *baton) serve(t *testing.T) string {
	srv := admin.NewServer(b, admin.Options{Listener: "127.0.0.1:0"})
	if err := srv.Listen(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- srv.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return srv.Addr()
}

// write adds a command to the journal and ends it.
func (b *baton) write(t *testing.T, who string) {
	b.journal.Add(1, entry.Entry{Kind: entry.Command, Who: who})
	written, cancel := context.WithCancel(t.Context())
	cancel()
	b.journal.Run(written)
	time.Sleep(time.Millisecond) // a journal is named after the millisecond of its start, and the next one needs another name
}

// A standby that was not active since it started has nothing more to copy. This must not cause a warning.
func TestNothingToCopyYet(t *testing.T) {
	for name, earlier := range map[string]bool{"never active": false, "active before a restart": true} {
		dir := t.TempDir()
		if earlier {
			newBaton(t, 2000001, dir).write(t, "kim")
		}
		standby, copier, well := newBaton(t, 2000001, dir), newBaton(t, 2000002, t.TempDir()), false
		peer := admin.NewPeer(standby.serve(t), process.TCP{}.Dial, time.Minute)
		err := copier.history.copyFrom(t.Context(), peer, znode.Member{ID: 2000001}, 1<<20, func() { well = true })
		if !errors.Is(err, errNothingWritten) || !well {
			t.Errorf("%s: %v, well %v", name, err, well)
		}
		if copied, err := copier.Journals(); err != nil || (len(copied) > 0) != earlier {
			t.Errorf("%s: copied %+v, %v", name, copied, err)
		}
	}
}

// A Baton's registration changes whenever a broker is lost. The copy of its journal goes on, and begins again only for another process.
func TestCopyOutlastsChangedRegistration(t *testing.T) {
	active, copier := newBaton(t, 2000002, t.TempDir()), newBaton(t, 2000001, t.TempDir())
	addr := active.serve(t)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	wg.Go(func() { active.journal.Run(ctx) })
	wg.Go(func() { copier.history.CopyJournals(ctx) })
	await := func(n *baton, last uint64) {
		t.Helper()
		for infos, _ := n.Journals(); len(infos) == 0 || infos[0].Last < last; infos, _ = n.Journals() {
			if !sleep.For(ctx, time.Millisecond) {
				t.Fatalf("entry %d is missing", last)
			}
		}
	}
	host, _ := os.Hostname()
	for seq := range uint64(10) {
		active.journal.Add(1, entry.Entry{Kind: entry.Command})
		await(active, seq+1)
		members := []znode.Member{{ID: 2000002, Host: host, Admin: addr, Owner: int64(seq / 5), Reach: &znode.Reach{}}}
		copier.process.Publish(session.Standing{Seen: true, View: znode.RoleView{Members: members}})
		await(copier, seq+1)
	}
	for active.streams.Load() < 2 && sleep.For(ctx, time.Millisecond) {
	}
	if n := active.streams.Load(); n != 2 {
		t.Errorf("the copy began %d times for two processes", n)
	}
}

// A journal is reported as missing only until it is copied again.
func TestUncopiedJournals(t *testing.T) {
	a, errTest := newBaton(t, 2000001, t.TempDir()).history, errors.New("no connection")
	others := []znode.Member{{ID: 2000002}}
	a.setUncopied(others[0], errTest)
	if got := a.uncopied(others); len(got) != 1 || !strings.Contains(got[0], errTest.Error()) {
		t.Errorf("after an error: %q", got)
	}
	a.setUncopied(others[0], nil)
	if got := a.uncopied(others); len(got) > 0 {
		t.Errorf("after a copy: %q", got)
	}
}

// Baton 2000001 returns with an empty disk. The other one has its earlier journal, and that of a Baton which no longer runs.
func TestANewDiskGetsTheJournalsBack(t *testing.T) {
	dir := t.TempDir()
	for _, id := range []int32{2000001, 2000003} {
		newBaton(t, id, dir).write(t, fmt.Sprint("of ", id))
	}
	time.Sleep(2 * time.Millisecond) // a journal is named after the millisecond of its start
	other, returned := newBaton(t, 2000002, dir), newBaton(t, 2000001, t.TempDir())
	host, _ := os.Hostname()
	members := []znode.Member{{ID: 2000002, Host: host, Admin: other.serve(t), Reach: &znode.Reach{JournalFails: 1}}}
	returned.process.Publish(session.Standing{Seen: true, View: znode.RoleView{Members: members}})
	returned.history.asksOthers.Store(true)
	list, err := returned.Events(t.Context(), entry.Filter{}, false)
	if err != nil || len(list.Missing) != 2 || !strings.Contains(list.Missing[0], "earlier journals") {
		t.Errorf("before it has asked: %+v, %v", list, err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	wg.Go(func() { returned.history.CopyJournals(ctx) })
	for len(list.Missing) > 1 && ctx.Err() == nil {
		list, err = returned.Events(ctx, entry.Filter{}, false)
	}
	if err != nil || len(list.Events) != 2 || !strings.Contains(fmt.Sprint(list.Missing), "cannot write its journal") {
		t.Errorf("afterwards: %+v, %v", list, err)
	}
}
