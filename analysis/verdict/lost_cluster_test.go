package verdict

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/explain"
)

func TestLostClusterStopsTheBrokersLast(t *testing.T) {
	one := []Backup{{Path: "/b/new.backup", Topics: 1, Partitions: 1}}
	quorum := []ZooKeeperServer{{Address: "zk1:2181", Role: "leader"}, {Address: "zk2:2181", Role: "follower"}}
	for name, c := range map[string]struct {
		lost  LostCluster
		third ZooKeeperServer
		want  []string // a part of each step but the last one
	}{
		"a backup":        {lost: LostCluster{Backups: one}, want: []string{"new.backup --dry-run", "stop all brokers, keep systemd"}},
		"no backup":       {want: []string{"dataDir", "FILE --dry-run", "adopt-logs"}},
		"another cluster": {lost: LostCluster{Backups: one, FoundID: "x", FoundTopics: 2}, want: []string{"--dry-run", "empty ZooKeeper"}},
		"another cluster, and no backup": {lost: LostCluster{FoundID: "x", FoundTopics: 2},
			want: []string{"zookeeper.connect", "--dry-run", "adopt-logs"}},
		"a server outside of the quorum": {LostCluster{Backups: one}, ZooKeeperServer{Address: "zk3:2181", NotServing: true},
			[]string{"zk3:2181", "--dry-run", "stop all brokers"}},
		"an offline server": {third: ZooKeeperServer{Address: "zk3:2181", Offline: true},
			want: []string{"zk3:2181", "dataDir", "--dry-run", "adopt-logs"}},
	} {
		c.lost.ID = "abc"
		r := Judge(&Facts{Now: time.Unix(1e9, 0), Control: &Control{Lost: &c.lost, NoSession: "waiting",
			ZooKeeper: append(slices.Clone(quorum), c.third)}}, 0)
		steps := r.Causes[0].Steps
		if len(steps) != len(c.want)+1 || !strings.HasPrefix(r.Step.Do, "Keep the brokers running") {
			t.Errorf("%s: %+v", name, steps)
			continue
		}
		text := func(a explain.Action) string { return a.Do + " " + a.Command + " " + a.Then }
		for i, want := range c.want {
			got := text(steps[i])
			if !strings.Contains(got, want) || strings.Contains(got, "stop") && (i == 0 || len(c.lost.Backups) == 0) {
				t.Errorf("%s: step %d should have %q, and stop no broker before a backup is checked: %s", name, i+1, want, got)
			}
		}
	}
}
