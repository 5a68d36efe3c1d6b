package backup_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"baton/testbed/simzk"
	"baton/zkstore/backup"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

const kafkaOwns = "sasl:kafka:cdrwa,world:anyone:r"

// wantACLs takes pairs of an absolute path and its ACL. "hidden" is one that the session may not read.
func wantACLs(t *testing.T, s *session, pairs ...string) {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		acl, err := s.conn.ReadACLAbs(t.Context(), pairs[i])
		got := access.FormatACL(acl)
		switch {
		case client.NeedsLogin(err):
			got = "hidden"
		case client.Classify(err) == client.NoNode:
			got = "missing"
		}
		if got != pairs[i+1] {
			t.Errorf("%s has the ACL %s, want %s", pairs[i], got, pairs[i+1])
		}
	}
}

func wantNotes(t *testing.T, s *session, b *backup.Backup, texts ...string) {
	t.Helper()
	notes := strings.Join(s.Restores.ACLNotes(b), "\n")
	for _, text := range texts {
		if !strings.Contains(notes, text) {
			t.Errorf("%q is missing in %q", text, notes)
		}
	}
}

// asCommand returns a session that creates open znodes, as that of a command does.
func (z *site) asCommand(login bool) *session {
	s := z.connect(login)
	s.tree.ProtectACLs = false
	return s
}

func TestRestoreProtectsTheRoots(t *testing.T) {
	for name, c := range map[string]struct {
		before []string // absolute paths that the new ZooKeeper has
		want   string   // the ACL of its root
	}{
		"empty":                   {nil, kafkaOwns},
		"with an open chroot":     {[]string{"/kafka"}, kafkaOwns},
		"with another app's tree": {[]string{"/solr"}, "world:anyone:cdrwa"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				z := newSite(t)
				s := z.shop()
				succeed(t, s.conn.WriteACLAbs(t.Context(), "/", access.OwnersACL))
				b := throughFile(t, backupOf(t, s))
				z.restart(nil, 0)
				s = z.asCommand(true)
				for _, path := range c.before {
					succeed(t, s.tree.Ensure(t.Context(), path))
				}
				succeed(t, s.Restores.Restore(t.Context(), b, nil))
				wantACLs(t, s, "/kafka", kafkaOwns, "/", c.want)
				wantNotes(t, s, b, "Above the chroot")
				if err := z.connect(false).tree.Remove(t.Context(), znode.PathControllerEpoch); !client.NeedsLogin(err) {
					t.Errorf("a deletion without a login: %v", err)
				}
			})
		})
	}
}

func TestRestoreLeavesAnOpenRootAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z := newSite(t)
		s := z.shop()
		setACL(t, s, "/", access.OpenACL...)
		b := backupOf(t, s)
		for _, want := range [][]jute.ACL{access.OpenACL, {byPassword, access.OpenACL[0]}} {
			z.restart(nil, 0)
			s = z.asCommand(true)
			succeed(t, s.conn.CreateAbs(t.Context(), "/kafka", nil, 0, want))
			succeed(t, s.Restores.Restore(t.Context(), b, nil))
			wantACLs(t, s, "/kafka", access.FormatACL(want))
		}
	})
}

// Release 0.6.0 has saved this file from a protected tree in which the ACL of /config/topics/orders was masked.
func TestRestoreOfABackupOfRelease060(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := backup.Read("testdata/release-0.6.0.backup")
		succeed(t, err)
		s := newSite(t).asCommand(true)
		succeed(t, s.Restores.Restore(t.Context(), b, nil))
		wantACLs(t, s, "/kafka", kafkaOwns, "/kafka/config/topics/orders", "world:anyone:r,sasl:kafka:cdrwa")
		wantNotes(t, s, b, "lacks the ACL of the tree's root", "/config/topics/orders")
		after := backupOf(t, s)
		for _, path := range []string{znode.PathClusterID, "/brokers/topics/orders", ordersState, "/config/topics/orders", "/config/users/ann"} {
			if got := after.Find(path).Data; len(got) == 0 || string(got) != string(b.Find(path).Data) {
				t.Errorf("%s has %q", path, got)
			}
		}
	})
}

func TestRestoreOpensNoZnodeOfAGap(t *testing.T) {
	for _, login := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			z := newSite(t)
			s := z.asCommand(true)
			for path, data := range keptZnodes {
				write(t, s, path, data)
			}
			write(t, s, "/brokers/topics/hidden", onBroker1)
			write(t, s, znode.PathControllerEpoch, "7")
			for _, path := range []string{"/brokers/topics/hidden", "/consumers/g", znode.PathControllerEpoch} {
				setACL(t, s, path, byBilling)
			}
			setACL(t, s, "/config/topics/orders", byPassword, readByAll)
			setACL(t, s, "/config/users/ann", byPassword, readByAll) // it has children
			b := throughFile(t, backupOf(t, s))
			z.restart(nil, 0)
			s = z.asCommand(login)
			succeed(t, s.Restores.Restore(t.Context(), b, nil))
			masked, unreadable, note := "digest:admin:cdrwa,world:anyone:r", "missing", "has no login"
			if login {
				masked, unreadable, note = "world:anyone:r,sasl:kafka:cdrwa", "sasl:kafka:cdrwa", "restoring login (sasl:kafka)"
				wantACLs(t, s, "/kafka/controller_epoch", unreadable)
			}
			wantACLs(t, s, "/kafka/config/topics/orders", masked, "/kafka/config/users/ann", masked, "/kafka/consumers/g", unreadable,
				"/kafka/brokers/topics/hidden", "missing", "/kafka/config/users/ann/clients/c", "world:anyone:cdrwa")
			wantNotes(t, s, b, note, "/config/topics/orders")
		})
	}
}

// The znodes of another login can be readable, so that the backup has them and their children.
func TestInterruptedRestoreOfForeignACLs(t *testing.T) {
	for _, op := range []jute.Op{jute.OpMulti, jute.OpSetACL} {
		for skip, hit := 0, true; hit; skip++ {
			hit = false
			synctest.Test(t, func(t *testing.T) {
				z := newSite(t)
				s := z.shop()
				for _, path := range []string{"/consumers/g/offsets", "/consumers/g", "/"} {
					setACL(t, s, path, byBilling, readByAll)
				}
				b := backupOf(t, s)
				z.restart(nil, 0)
				fault := z.server.Load().Inject(simzk.Fault{Op: op, Skip: skip, Times: 1, Do: simzk.Expire})
				err := z.asCommand(true).Restores.Restore(t.Context(), b, nil)
				if hit = fault.Hits() > 0; hit != (err != nil) {
					t.Errorf("fault at %v %d: %v", op, skip, err)
				}
				fault.Remove()
				s = z.asCommand(true)
				succeed(t, s.Restores.Restore(t.Context(), b, nil))
				checkRestored(t, s, b)
				wantACLs(t, s, "/kafka", "sasl:billing:cdrwa,world:anyone:r")
			})
		}
	}
}

func TestRestoreOfAZnodeAboveTheServersLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z, small := newSite(t), newSite(t)
		z.maxBuffer = 4 << 20
		z.restart(nil, 0)
		s := z.shop()
		write(t, s, "/consumers/large", strings.Repeat("x", 2_000_000))
		b := backupOf(t, s)
		const advice = "/consumers/large has 2000000 bytes, so each ZooKeeper server needs a jute.maxbuffer of at least 2065536"
		err := small.connect(true).Restores.Restore(t.Context(), b, nil)
		if err == nil || errors.Is(err, backup.ErrNotRestorable) || !strings.Contains(err.Error(), advice) || b.BufferAdvice() != advice {
			t.Errorf("got %v, and before that %q", err, b.BufferAdvice())
		}
		small.maxBuffer = 2065536
		small.restart(small.files(), 0)
		s = small.connect(true)
		succeed(t, s.Restores.Restore(t.Context(), b, nil))
		checkRestored(t, s, b)
	})
}
