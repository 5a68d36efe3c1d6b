package partition

import (
	"fmt"
	"testing"

	"baton/isr"
)

// TestDrained decides about a partition with replicas 1, 2 and 3, of which 1 is drained unless the case says otherwise.
func TestDrained(t *testing.T) {
	const alive, restarted, offline, stopping = Alive, Restarted, Offline, ShuttingDown
	for _, c := range []struct {
		name    string
		leader  int32
		isr     isr.Set
		status  [4]ReplicaStatus // by broker id
		drained []int32
		elected string // by Elect
		moved   string // by Drain
	}{
		{"leads", 1, isr.Set{1, 2, 3}, [4]ReplicaStatus{}, []int32{1}, "1 [1 2 3]", "2 [1 2 3]"},
		{"leads alone", 1, isr.Set{1}, [4]ReplicaStatus{}, []int32{1}, "1 [1]", "no"},
		{"others are not in sync", 1, isr.Set{1, 2}, [4]ReplicaStatus{2: offline}, []int32{1}, "1 [1]", "no"},
		{"other has restarted", 1, isr.Set{1, 2}, [4]ReplicaStatus{2: restarted}, []int32{1}, "1 [1]", "no"},
		{"all are drained", 1, isr.Set{1, 2, 3}, [4]ReplicaStatus{}, []int32{1, 2, 3}, "1 [1 2 3]", "no"},
		{"another leads", 2, isr.Set{1, 2, 3}, [4]ReplicaStatus{}, []int32{1}, "2 [1 2 3]", "no"},
		{"leader dies", 2, isr.Set{1, 2, 3}, [4]ReplicaStatus{2: offline}, []int32{1}, "3 [1 3]", "no"},
		{"leader shuts down", 2, isr.Set{1, 2, 3}, [4]ReplicaStatus{2: stopping}, []int32{1}, "3 [1 3]", "no"},
		{"only the drained one is left", 2, isr.Set{1, 2}, [4]ReplicaStatus{2: offline}, []int32{1}, "1 [1]", "no"},
		{"offline, only the drained one is alive", isr.NoLeader, isr.Set{1, 2, 3}, [4]ReplicaStatus{2: offline, 3: offline}, []int32{1}, "1 [1]", "no"},
		{"two are drained", 3, isr.Set{1, 2, 3}, [4]ReplicaStatus{3: offline}, []int32{1, 3}, "2 [1 2]", "2 [1 2]"},
	} {
		in := Input{Replicas: []int32{1, 2, 3}, Current: isr.LeaderAndISR{Leader: c.leader, ISR: c.isr}, Standing: func(id int32) ReplicaStatus { return c.status[id] },
			Drained: func(id int32) bool { return isr.Set(c.drained).Has(id) }}
		next, _ := Elect(in)
		if got := fmt.Sprint(next.Leader, " ", next.ISR); got != c.elected {
			t.Errorf("%s: elected %s, want %s", c.name, got, c.elected)
		}
		got := "no"
		if next, ok := Drain(in); ok {
			got = fmt.Sprint(next.Leader, " ", next.ISR)
		}
		if got != c.moved {
			t.Errorf("%s: moved to %s, want %s", c.name, got, c.moved)
		}
		if next, ok := ElectPreferred(in); ok && isr.Set(c.drained).Has(next.Leader) {
			t.Errorf("%s: a preferred election elects the drained broker %d", c.name, next.Leader)
		}
	}
}
