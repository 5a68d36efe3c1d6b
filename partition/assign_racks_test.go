package partition

//tier:background The package has no goroutines and no clock.

import (
	"reflect"
	"slices"
	"testing"
)

// Added partitions continue the pattern of the first ones, in whatever order the brokers are listed.
func TestAddedPartitionsBeginAtTheFirstLeader(t *testing.T) {
	brokers := []UsableBroker{{ID: 30}, {ID: 10}, {ID: 20}}
	for leader, want := range map[int32][][]int32{
		10: {{20, 30}, {30, 10}}, 20: {{30, 20}, {10, 30}}, 15: {{30, 20}, {10, 30}}, 99: {{20, 30}, {30, 10}},
	} {
		if got, err := AssignAddedPartitions(brokers, 1, 2, 2, leader); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("leader %d: %v, %v, want %v", leader, got, err, want)
		}
	}
}

func TestMoreReplicasThanRacks(t *testing.T) {
	brokers := []UsableBroker{{ID: 1, Rack: "a"}, {ID: 2, Rack: "a"}, {ID: 3, Rack: "a"}, {ID: 4, Rack: "b"}}
	for i := range brokers {
		brokers[i].HasRack = true
	}
	lists, err := AssignReplicas(brokers, 12, 4, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range lists {
		if !slices.Equal(slices.Sorted(slices.Values(l)), []int32{1, 2, 3, 4}) || !slices.Contains(l[:2], 4) {
			t.Errorf("%v: want each broker once, and both racks among the first two", l)
		}
	}
	brokers[3].HasRack = false
	if got := WithoutMixedRacks(brokers); !slices.Equal(got, []UsableBroker{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}}) {
		t.Errorf("one broker has no rack: %v", got)
	}
}
