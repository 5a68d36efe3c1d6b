package partition

import (
	"testing"

	"baton/isr"
)

func TestReplicaWithAGapIsElectedLast(t *testing.T) {
	second := Gap{Broker: 2, To: 9}
	for name, c := range map[string]struct {
		gaps          Gaps
		first, third  ReplicaStatus
		drained, want int32
	}{
		"after a failure":                 {Gaps{second}, Offline, Alive, 0, 3},
		"in a controlled shutdown":        {Gaps{second}, ShuttingDown, Alive, 0, 3},
		"after a drained broker":          {Gaps{second}, Offline, Alive, 3, 3},
		"after a smaller gap":             {Gaps{second, {Broker: 3, To: 4}}, Offline, Alive, 0, 3},
		"at once if it is alone":          {Gaps{second}, Offline, Offline, 0, 2},
		"before a replica that restarted": {Gaps{second}, Offline, Restarted, 0, 2},
	} {
		out, _ := Elect(Input{Replicas: []int32{1, 2, 3}, Current: isr.LeaderAndISR{Leader: 1, ISR: isr.Set{1, 2, 3}}, Gaps: c.gaps,
			Standing: func(id int32) ReplicaStatus { return []ReplicaStatus{c.first, Alive, c.third}[id-1] },
			Drained:  func(id int32) bool { return id == c.drained }})
		if out.Leader != c.want {
			t.Errorf("%s: leader %d, want %d", name, out.Leader, c.want)
		}
	}
}
