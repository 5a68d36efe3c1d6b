package backup_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"baton/zkstore"
	"baton/zkstore/backup"
	"baton/zkstore/internal/access"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

var (
	readByAll  = jute.ACL{Perms: jute.PermRead, Scheme: "world", ID: "anyone"}
	byBilling  = jute.ACL{Perms: jute.PermAll, Scheme: "sasl", ID: "billing"}
	byPassword = jute.ACL{Perms: jute.PermAll, Scheme: "digest", ID: "admin:hash"}
)

func setACL(t *testing.T, s *session, path string, acl ...jute.ACL) {
	t.Helper()
	succeed(t, s.conn.WriteACL(t.Context(), path, acl))
}

// throughFile returns a backup as a restore gets it.
func throughFile(t *testing.T, b *backup.Backup) *backup.Backup {
	t.Helper()
	file := filepath.Join(t.TempDir(), "copy")
	succeed(t, b.WriteFile(file))
	b, err := backup.Read(file)
	succeed(t, err)
	return b
}

func TestBackupNamesWhatItCannotSave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z := newSite(t)
		z.maxBuffer = 8 << 20
		z.restart(nil, 0)
		s := z.shop()
		if b := backupOf(t, s); len(b.Gaps.Describe()) > 0 || b.Foreign.String() != "/hbase" {
			t.Errorf("a healthy tree has the gaps %v, and the foreign znodes %v", b.Gaps.Describe(), b.Foreign)
		}
		write(t, s, "/consumers/billing/offsets", "7")
		setACL(t, s, "/consumers/billing", byBilling)
		setACL(t, s, znode.PathDeleteTopics, byBilling)
		setACL(t, s, "/config/topics/orders", byPassword, readByAll)
		write(t, s, "/consumers/g", strings.Repeat("x", 3_500_000))
		write(t, s, "/consumers/fits", strings.Repeat("x", 3<<20-200))
		write(t, s, "/brokers/topics/huge", strings.Repeat("x", 3_500_000))
		b := throughFile(t, backupOf(t, s))
		const want = "{/admin/delete_topics, /consumers/billing /brokers/topics/huge, /consumers/g /config/topics/orders}"
		if got := fmt.Sprint(b.Gaps); got != want || len(b.Gaps.Describe()) != 3 || b.Gaps.LacksTopicSettings() {
			t.Errorf("the gaps are %s", got)
		}
		if b.Mark.Topics != 2 || b.Users() != 1 || string(b.Find("/consumers/g/offsets").Data) != "7" {
			t.Errorf("the rest has %d topics and %d users, or lacks the child of a large znode", b.Mark.Topics, b.Users())
		}
	})
}

func TestBackupWithoutALogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		z := newSite(t)
		s, anonymous := z.shop(), z.connect(false)
		if b := backupOf(t, anonymous); !slices.Contains(b.Gaps.Unreadable.Paths, znode.PathUserConfigs) || b.Mark.Topics != 2 {
			t.Errorf("the backup has %d topics, and the gaps %v", b.Mark.Topics, b.Gaps)
		}
		for _, path := range []string{"/brokers", znode.PathTopics} {
			setACL(t, s, path, access.SecretACL...)
			if _, err := anonymous.Saver.Backup(t.Context(), nil); !zkstore.NeedsLogin(err) || !strings.Contains(err.Error(), path) {
				t.Errorf("a backup that cannot read %s: %v", path, err)
			}
		}
	})
}
