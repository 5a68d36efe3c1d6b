package backups

import (
	"testing"
	"time"

	"baton/admin"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore/backup"
)

type markedTree struct {
	session.Tree
	mark backup.Mark
}

func (t markedTree) Mark() backup.Mark { return t.mark }

func TestWhenAnotherBatonsWordCounts(t *testing.T) {
	for _, c := range []struct {
		tree   backup.Mark
		counts bool
	}{
		{backup.Mark{}, true},
		{backup.Mark{Brokers: []int32{1}}, true}, // a running broker has registered again
		{backup.Mark{ClusterID: "new", Brokers: []int32{1}}, false},
		{backup.Mark{ClusterID: "new", Topics: 1}, false},
	} {
		m := NewMemory(processtest.New(t).Env, record.Journal{}, "")
		m.remember(markedTree{mark: c.tree})
		m.HearOfLoss(admin.LostCluster{ID: "lost", Seen: time.Now(), Topics: 3})
		if _, heard := m.content(); heard != c.counts || (m.ClusterID() == "lost") != c.counts {
			t.Errorf("%+v: the cluster is %q", c, m.ClusterID())
		}
	}
}
