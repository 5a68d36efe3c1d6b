package snapshot

import (
	"fmt"
	"testing"
)

func TestConditionOf(t *testing.T) {
	d := &Document{Brokers: []Broker{{ID: 1}, {ID: 2, Leaving: true}, {ID: 3}}}
	all := []int32{1, 2, 3, 4}
	for leader, want := range map[int32]string{2: "2 [1 2] [3 4] 2", 3: "-1 [1 2] [3 4] 2"} {
		c := d.ConditionOf(&Topic{MinISR: Setting[int32]{Value: 2}},
			&Partition{Replicas: all, ISR: all, Leader: leader, Offline: all[1:], FailedDirs: []int32{3}})
		if got := fmt.Sprint(c.Leader, []int32(c.InSync), []int32(c.Offline), c.MinISR); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
