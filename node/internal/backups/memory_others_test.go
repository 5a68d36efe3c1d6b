package backups

import (
	"testing"
	"time"

	"baton/admin"
	"baton/node/internal/process/processtest"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore"
)

type markedTree struct {
	session.Tree
	mark zkstore.Mark
}

func (t markedTree) Mark() zkstore.Mark { return t.mark }

func TestWhenAnotherBatonsWordCounts(t *testing.T) {
	for _, c := range []struct {
		tree   zkstore.Mark
		counts bool
	}{
		{zkstore.Mark{}, true},
		{zkstore.Mark{Brokers: []int32{1}}, true}, // a running broker has registered again
		{zkstore.Mark{ClusterID: "new", Brokers: []int32{1}}, false},
		{zkstore.Mark{ClusterID: "new", Topics: 1}, false},
	} {
		m := NewMemory(processtest.New(t).Env, record.Journal{}, "")
		m.remember(markedTree{mark: c.tree})
		m.HearOfLoss(admin.LostCluster{ID: "lost", Seen: time.Now(), Topics: 3})
		if _, heard := m.content(); heard != c.counts || (m.ClusterID() == "lost") != c.counts {
			t.Errorf("%+v: the cluster is %q", c, m.ClusterID())
		}
	}
}
