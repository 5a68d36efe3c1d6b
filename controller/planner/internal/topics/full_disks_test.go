package topics

import (
	"reflect"
	"testing"

	"baton/cluster"
	"baton/cluster/brokerstate"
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
		im := cluster.NewImage(nil)
		for i, rack := range c.racks {
			im.PutBroker(cluster.Broker{ID: int32(i + 1), Epoch: 1, Rack: string(rack), HasRack: true})
		}
		im.MarkOnly([]int32{3, 4}, brokerstate.DiskFull)
		im.MarkOnly(c.full, brokerstate.DiskFull)
		if avoidFullDisks(im, c.placed); !reflect.DeepEqual(c.placed, c.want) {
			t.Errorf("%s: %v, want %v", name, c.placed, c.want)
		}
	}
}
