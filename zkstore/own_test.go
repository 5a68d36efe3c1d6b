package zkstore

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/cluster/crashloop"
	"baton/cluster/restart"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/partition/loss"
	"baton/zkstore/backup"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// ownUse is how Baton uses a znode of the table that has content.
type ownUse struct {
	child string // of a directory
	// write does everything that can change the znode. It returns the errors of the writes that have to fail if that is unreadable.
	write func(t *testing.T, s *Session, st *Store) []error
}

// saving is ownUse.write for the writes of the planner.
func saving(writes ...api.WriteBody) func(*testing.T, *Session, *Store) []error {
	return func(t *testing.T, _ *Session, st *Store) (errs []error) {
		for _, w := range writes {
			got, err := commitAll(t, st, w)
			if err != nil {
				t.Fatal(err)
			}
			if got[0].Outcome == api.Failed {
				err = errors.New(got[0].Reason)
			}
			errs = append(errs, err)
		}
		return errs
	}
}

// succeeding is ownUse.write for a write that needs no more than that the znode exists.
func succeeding(write func(*testing.T, *Session) error) func(*testing.T, *Session, *Store) []error {
	return func(t *testing.T, s *Session, _ *Store) []error {
		if err := write(t, s); err != nil {
			t.Error(err)
		}
		return nil
	}
}

var ownUses = map[string]ownUse{
	znode.PathHold: {"", succeeding(func(t *testing.T, s *Session) error { return s.Role.PutHold(t.Context(), znode.Hold{Who: "ann"}) })},
	znode.PathHandover: {"", func(t *testing.T, s *Session, st *Store) []error {
		h := znode.Handover{From: 1, To: 2}
		return []error{s.Role.PutHandover(t.Context(), h), s.Role.OfferHandover(t.Context(), st.fence, h), s.Role.ClearHandover(t.Context())}
	}},
	znode.PathBatonMembers: {"/2000001", func(t *testing.T, s *Session, _ *Store) []error { return []error{enroll(t, s, member("one"))} }},
	znode.PathBatonIDs:     {"/2000001", succeeding(func(t *testing.T, s *Session) error { return enroll(t, s, member("one")) })},
	znode.PathTakeover: {"", succeeding(func(t *testing.T, s *Session) error {
		if taken, err := s.Records.TakenOver(t.Context()); !taken || err != nil {
			t.Errorf("taken over: %t, %v", taken, err)
		}
		return s.Records.RecordTakeover(t.Context(), znode.Takeover{Who: "ann"})
	})},
	znode.PathReturns: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Records.PutReturns(t.Context(), znode.Returns{Count: 1})}
	}},
	znode.PathInterrupted: {"", func(t *testing.T, s *Session, st *Store) []error {
		return []error{s.Records.AddInterruption(t.Context(), cluster.Broker{ID: 1}, st.fence, nil), s.Records.DropInterruption(t.Context(), 1)}
	}},
	znode.PathDemoted: {"", saving(api.SaveDemoted{Brokers: []api.DemotedBroker{{ID: 4, Epoch: 1}}}, api.SaveDemoted{})},
	znode.PathDrained: {"", saving(api.SaveDrained{Brokers: []api.DrainedBroker{{ID: 4, PerSecond: 1}}}, api.SaveDrained{})},
	znode.PathForgotten: {"/3", saving(api.SaveForgotten{ForgottenBroker: api.ForgottenBroker{ID: 3}},
		api.SaveForgotten{ForgottenBroker: api.ForgottenBroker{ID: 3, Returned: true}})},
	znode.PathBrokers:       {"", saving(api.SaveBrokerHistory{})},
	znode.PathRegistrations: {"", saving(api.SaveRegistrations{})},
	znode.PathRemoved: {"/orders",
		saving(api.SaveRemovedTopic{RemovedTopic: api.RemovedTopic{Name: "orders", SupersededBy: znode.FreshTopicID()}},
			api.SaveRemovedTopic{RemovedTopic: api.RemovedTopic{Name: "orders"}})},
	znode.PathRestored: {"", func(t *testing.T, s *Session, _ *Store) []error {
		_, err := s.Restores.ReadRestored(t.Context())
		return []error{err}
	}},
	znode.PathLosses: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Records.ChangeLosses(t.Context(), func(l *loss.Record) { l.Incomplete = true })}
	}},
	znode.PathJob: {"", func(t *testing.T, s *Session, _ *Store) []error {
		_, err := s.Jobs.ChangeJob(t.Context(), pauseJob)
		return []error{err, s.Jobs.StartJob(t.Context(), jobOf("a", 1))}
	}},
	znode.PathJobs: {"/a", func(t *testing.T, s *Session, _ *Store) []error {
		err := s.Jobs.StartJob(t.Context(), jobOf("a", 1))
		startJob(t, s, jobOf("b", 1)) // it deletes the steps of other jobs
		return []error{err}
	}},
	znode.PathLogStarts: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Records.PutLogStarts(t.Context(), []znode.LogStart{{Topic: "t", Offset: 5}})}
	}},
	znode.PathLastRestore: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Restores.RecordRestore(t.Context(), backup.Mark{})}
	}},
	znode.PathKeptRunning: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Restores.DropKeptRunning(t.Context(), 1)}
	}},
	znode.PathRestart: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Records.SaveRestart(t.Context(), restart.Record{Owner: "a", Sequence: 1})}
	}},
	znode.PathCrashes: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Records.AddCrashes(t.Context(), crashloop.Log{{Broker: 1, At: time.Now()}})}
	}},
	znode.PathHosts: {"", func(t *testing.T, s *Session, _ *Store) []error {
		return []error{s.Records.AddHosts(t.Context(), map[int32]znode.Host{1: {Name: "h"}})}
	}},
}

// forbidReading leaves all other permissions, so that only Baton's own rules keep it from overwriting the znode.
func forbidReading(t *testing.T, s *Session, path string) {
	t.Helper()
	if _, err := s.conn.SetACL(s.tree.Abs(path), zk.WorldACL(zk.PermAll&^jute.PermRead), -1); err != nil {
		t.Fatal(err)
	}
}

// The same rules hold for every row of the table, and for every way in which a znode can be unreadable.
func TestUnreadableOwnZnodes(t *testing.T) {
	for _, z := range znode.OwnZnodes {
		use, known := ownUses[z.Path]
		if known != (z.HasContent()) {
			t.Fatalf("%s needs an entry in ownUses if and only if it has content", z.Path)
		}
		if !known {
			continue
		}
		for how, c := range map[string]struct{ data, cause string }{
			"invalid":       {`{"oops`, "expected"},
			"later version": {`{"version":2,"who":"ann","from":1,"to":2,"name":"one"}`, "version"},
			"forbidden":     {`{"version":1}`, "not authenticated"},
		} {
			t.Run(z.Path+" "+how, func(t *testing.T) {
				a, b := pair(t)
				path, fence := z.Path+use.child, claim(t, a, 2000001)
				if write(t, b, path, c.data); how == "forbidden" {
					forbidReading(t, b, path)
				}
				f := follow(t, a, fence)
				checkReported(t, f, z, path, c.cause)
				for i, err := range use.write(t, a, f.Store) {
					if err == nil || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), c.cause) {
						t.Errorf("write %d: %v", i, err)
					}
				}
				if _, err := b.conn.SetACL(b.tree.Abs(path), zk.WorldACL(zk.PermAll), -1); err != nil {
					t.Fatal(err)
				}
				if n, err := b.get(t.Context(), path); err != nil || string(n.data) != c.data || n.stat.Version != 0 {
					t.Errorf("the znode has become %q, version %d: %v", n.data, n.stat.Version, err)
				}
			})
		}
	}
}

// checkReported checks that the active Baton and a standby name an unreadable znode with its effect, and that only one about the role
// forbids claiming.
func checkReported(t *testing.T, f *following, z znode.OwnZnode, path, cause string) {
	t.Helper()
	names := func(bad []api.Bad) bool {
		return len(bad) == 1 && bad[0].Path == path && strings.Contains(bad[0].Reason, cause) && strings.HasSuffix(bad[0].Reason, z.Effect)
	}
	v, err := f.s.Role.ReadRole(t.Context())
	if err != nil || names([]api.Bad{{Path: path, Reason: v.Bad[path]}}) != z.Role || !z.Role && len(v.Bad) > 0 {
		t.Errorf("the role has %q, %v", v.Bad, err)
	}
	c, err := f.s.ReadCluster(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, bad := planner.Watched(c); names(bad) == z.Role {
		t.Errorf("a standby reports %q", bad)
	}
	if !z.Role {
		until(t, f, "the report of the active Baton", func(e api.BatonsChanged) bool { return names(e.Bad) })
	}
}

// A directory that may not be listed is reported like a znode. Without /baton/ids, no Baton can tell Batons from brokers.
func TestForbiddenOwnDirectories(t *testing.T) {
	for _, z := range znode.OwnZnodes {
		if z.Directory && z.Path != znode.PathBatonIDs {
			a, b := pair(t)
			fence := claim(t, a, 2000001)
			write(t, b, z.Path, "")
			forbidReading(t, b, z.Path)
			checkReported(t, follow(t, a, fence), z, z.Path, "not authenticated")
		}
	}
}

// The active Baton notices that a znode has become unreadable, and each correction, without losing the ids of the Batons.
func TestOwnZnodesAreWatched(t *testing.T) {
	a, b := pair(t)
	write(t, b, znode.PathBatonIDs+"/2000001", "")
	f := follow(t, a, claim(t, a, 2000001))
	expect := func(paths ...string) {
		t.Helper()
		until(t, f, "the report of "+strings.Join(paths, " and "), func(e api.BatonsChanged) bool {
			return slices.Equal(e.IDs, []int32{2000001}) && slices.Equal(convert.All(e.Bad, func(b api.Bad) string { return b.Path }), paths)
		})
	}
	write(t, b, znode.PathDrained, "{")
	expect(znode.PathDrained)
	write(t, b, znode.PathHosts, "{")
	expect(znode.PathDrained, znode.PathHosts)
	write(t, b, znode.PathDrained, `{"version":1}`)
	expect(znode.PathHosts)
	erase(t, b, znode.PathHosts)
	expect()
}
