package planner

import (
	"reflect"
	"testing"

	"baton/cluster"
)

func TestAvoidFullDisks(t *testing.T) {
	type lists = [][]int32
	for name, c := range map[string]struct {
		racks        string // of the brokers from 1 on
		full         []int32
		placed, want lists
	}{
		"evenly":            {"aaaa", []int32{1}, lists{{1}, {1}, {1}}, lists{{2}, {3}, {4}}},
		"too few others":    {"aaaa", []int32{1, 2}, lists{{1, 2, 3}, {3, 4, 1}}, lists{{4, 2, 3}, {3, 4, 1}}},
		"most are full":     {"aaa", []int32{1, 2}, lists{{1}, {2}}, lists{{1}, {2}}},
		"most of its rack":  {"aaabbb", []int32{1, 2}, lists{{1, 4}, {2, 5}}, lists{{1, 4}, {2, 5}}},
		"all are full":      {"aa", []int32{1, 2}, lists{{1}, {2}}, lists{{1}, {2}}},
		"within its rack":   {"abba", []int32{1}, lists{{1, 2}}, lists{{4, 2}}},
		"alone in its rack": {"abb", []int32{1}, lists{{1, 2}}, lists{{1, 2}}},
		"a third rack":      {"abbc", []int32{1}, lists{{2, 1}}, lists{{2, 4}}},
	} {
		claim, m := Claimed{ID: 1000}, New()
		for i, rack := range c.racks {
			claim.Brokers = append(claim.Brokers, cluster.Broker{ID: int32(i + 1), Epoch: 1, Rack: string(rack), HasRack: true})
		}
		m.Step(0, claim)
		m.Step(0, DisksMeasured{Full: []int32{3, 4}})
		m.Step(0, DisksMeasured{Full: c.full})
		if avoidFullDisks(m.image, c.placed); !reflect.DeepEqual(c.placed, c.want) {
			t.Errorf("%s: %v, want %v", name, c.placed, c.want)
		}
	}
}
