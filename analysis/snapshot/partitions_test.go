package snapshot

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"testing"
)

func TestListPartitions(t *testing.T) {
	d := &Document{
		Static:  Static{MinISR: 2},
		Brokers: []Broker{{ID: 1}, {ID: 2}, {ID: 5, Suspected: true}}, Unreadable: []int32{4},
		Topics: []Topic{
			{Name: "a", MinISR: Setting[int32]{Value: 2}, Partitions: []Partition{
				{Number: 0, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1},                          // as it should be
				{Number: 1, Replicas: []int32{2, 1}, ISR: []int32{1}, Leader: 1},                             // thin, and not led by 2
				{Number: 2, Replicas: []int32{1, 2}, ISR: []int32{2, 1}, Leader: 2},                          // not preferred
				{Number: 3, Replicas: []int32{3, 1}, ISR: []int32{3}, Leader: -1},                            // offline and thin
				{Number: 4, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1, FailedDirs: []int32{1}},  // offline
				{Number: 5, Replicas: []int32{1, 2}, ISR: []int32{}, Leader: -1, New: true},                  // offline
				{Number: 6, Replicas: []int32{4, 2}, ISR: []int32{4, 2}, Leader: 4},                          // led by a broker with an invalid registration
				{Number: 7, Replicas: []int32{3, 2}, ISR: []int32{3, 2}, Leader: 3},                          // about to get another leader
				{Number: 8, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1},                                // acks=all needs only one
				{Number: 9, Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1, Unreadable: "invalid JSON"}, // thin
				{Number: 10, Replicas: []int32{5}, ISR: []int32{5}, Leader: 5},                               // offline: the leader refuses connections
			}},
			{Name: "deleted", Deleting: true, Partitions: []Partition{{Replicas: []int32{3}, Leader: -1}}},
		},
	}
	for _, c := range []struct {
		states []PartitionState
		limit  int
		want   string
	}{
		{PartitionStates, 0, "8: 3[offline under-min-isr not-preferred] 4[offline] 5[offline] 7[offline] 10[offline] 1[under-min-isr not-preferred] 9[under-min-isr] 2[not-preferred]"},
		{[]PartitionState{Offline}, 0, "5: 3[offline] 4[offline] 5[offline] 7[offline] 10[offline]"},
		{[]PartitionState{Offline}, 2, "5: 3[offline] 4[offline]"},
		{[]PartitionState{UnderMinISR}, 0, "3: 1[under-min-isr] 3[under-min-isr] 9[under-min-isr]"},
		{[]PartitionState{NotPreferred}, 5, "3: 1[not-preferred] 2[not-preferred] 3[not-preferred]"},
		{[]PartitionState{NotPreferred, Offline}, 5, "7: 3[offline not-preferred] 4[offline] 5[offline] 7[offline] 10[offline]"},
	} {
		l := d.ListPartitions(c.states, c.limit)
		var text bytes.Buffer
		var again PartitionList
		if err := l.Encode(&text); err != nil || json.Unmarshal(text.Bytes(), &again) != nil || !reflect.DeepEqual(&again, l) {
			t.Errorf("%v: %v, encoded as %s", c.states, err, &text)
		}
		got := fmt.Sprint(l.Total, ":")
		for _, p := range l.Partitions {
			got += fmt.Sprintf(" %d%v", p.Number, p.States)
		}
		if got != c.want {
			t.Errorf("%v, limit %d:\ngot  %s\nwant %s", c.states, c.limit, got, c.want)
		}
		if len(l.Counts) != len(c.states) {
			t.Errorf("%v: counts %v", c.states, l.Counts)
		}
	}
	for want, f := range map[string]PartitionFilter{
		"3: 1[under-replicated] 3[under-replicated] 9[under-replicated]": {States: []PartitionState{UnderReplicated}},
		"2: 3[offline] 7[offline]":                                       {States: []PartitionState{Offline}, Brokers: []int32{3, 4}},
		"2: 10[offline] 6[]":                                             {States: AllPartitionStates, Healthy: true, Brokers: []int32{4, 5}},
		"11: 0[] 1[]":                                                    {Healthy: true, Topics: []string{"a", "deleted"}, Limit: 2},
		"0:":                                                             {States: AllPartitionStates, Topics: []string{"deleted"}},
	} {
		l := d.FilterPartitions(f)
		got := fmt.Sprint(l.Total, ":")
		for _, p := range l.Partitions {
			got += fmt.Sprintf(" %d%v", p.Number, p.States)
		}
		if got != want {
			t.Errorf("%+v:\ngot  %s\nwant %s", f, got, want)
		}
	}
	for _, s := range AllPartitionStates {
		if got, err := ParsePartitionState(string(s)); got != s || err != nil {
			t.Error(s, got, err)
		}
	}
	if _, err := ParsePartitionState("online"); err == nil || err.Error() != `unknown partition state "online": expected one of offline, under-min-isr, under-replicated, not-preferred` {
		t.Error(err)
	}
}
