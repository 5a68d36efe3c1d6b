package node

import (
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/zap"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/metrics"
	"baton/partition"
	"baton/planner"
	"baton/sample"
)

// `controller explain` shows remarks about logs only while they are true.
func TestOutdatedLogNotes(t *testing.T) {
	set, err := metrics.New(prometheus.NewRegistry(), nil, metrics.Build{})
	if err != nil {
		t.Fatal(err)
	}
	x := &term{logNotes: map[partition.ID][]logNote{}, samples: sample.New(sample.Options{})}
	o := &observer{node: &Node{losses: newLosses(), log: zap.NewNop(), metrics: set}, term: x}
	id := partition.ID{Topic: "t"}
	const former = "the log of the former leader 2 ended at 100"
	// shown returns the remarks while the partition has this leader. Broker 2 has this registration.
	shown := func(leader int32, online bool, registration epoch.Broker) []string {
		mem := planner.Memory{Image: cluster.NewImage(nil), Topics: []planner.TopicMemory{{Topic: cluster.Topic{Name: "t",
			Partitions: []cluster.Partition{{Known: true, State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: leader}}}}}}}}
		if online {
			mem.Image.PutBroker(cluster.Broker{ID: 2, Epoch: registration})
		} else {
			mem.Away = []planner.Away{{Broker: 2, Epoch: registration}}
		}
		return x.currentLogNotes(&mem)[id]
	}
	x.logNote(id, logNote{former, 2, 11})
	for _, c := range []struct {
		name   string
		leader int32
		online bool
		epoch  epoch.Broker
		want   bool
	}{
		{"offline", isr.NoLeader, false, 11, true},
		{"offline, and the log of 2 is compared with others", isr.NoLeader, true, 12, true},
		{"another leader", 1, false, 11, true},
		{"another leader, and the log directory of 2 has failed", 1, true, 11, true},
		{"2 leads again", 2, true, 12, false},
		{"2 follows", 1, true, 12, false},
		{"2 has followed, and is offline again", 1, false, 12, false},
	} {
		if got := slices.Contains(shown(c.leader, c.online, c.epoch), former); got != c.want {
			t.Errorf("%s: shown %v", c.name, got)
		}
	}

	state := func(leader int32, e epoch.Leader) partition.State {
		return partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: e, ISR: isr.Set{1}}}
	}
	x.logNote(id, logNoteNow("5 records are lost"))
	o.moved(epoch.Fence{}, planner.Note{Partition: id, From: state(isr.NoLeader, 4), To: state(1, 5)})
	if got := shown(1, true, 12); len(got) != 1 || !strings.HasSuffix(got[0], "Z: 5 records are lost") {
		t.Errorf("after the election of 1: %q", got)
	}
	o.moved(epoch.Fence{}, planner.Note{Partition: id, From: state(1, 5), To: state(isr.NoLeader, 6)})
	if got := shown(isr.NoLeader, true, 12); len(got) > 0 {
		t.Errorf("of an earlier failure: %q", got)
	}
	x.logNote(id, logNoteNow("5 records are lost"))
	o.moved(epoch.Fence{}, planner.Note{Partition: id, To: state(1, 0)})
	if got := shown(1, true, 12); len(got) > 0 {
		t.Errorf("of a deleted topic of the same name: %q", got)
	}
}
