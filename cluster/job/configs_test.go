package job

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster/topicsettings"
	"baton/partition"
)

func TestRemoveCommandQuotesTheName(t *testing.T) {
	if got := RemoveCommand(TopicEntity("a b;c"), ReplicasKey); !strings.Contains(got, "topics --entity-name 'a b;c' --delete-config") {
		t.Error(got)
	}
}

func TestDefaultRatesApplyOnlyInTheLastRelease(t *testing.T) {
	for protocol, want := range map[string]bool{"2.4-IV1": false, "3.8-IV0": false, "3.9-IV0": true} {
		if release, err := topicsettings.ReleaseOf(protocol); err != nil || DefaultsApplyIn(release) != want {
			t.Errorf("%s: want %v, %v", protocol, want, err)
		}
	}
}

// Kafka accepts all these lists.
func TestBrokersCannotParseSpacesInAList(t *testing.T) {
	for _, c := range []struct {
		leaders, followers string
		throttled          []int32
	}{
		{"", " 0:1,0:2, ", []int32{1, 2}},
		{"", "0:1, 0:2", []int32{1}},
		{"", "0:2,0:1, 7:2", []int32{1}},
		{"", "0:1 ,0:2", nil},
		{"", "0:1,,0:2", nil},
		{"0:1, 0:2", "*", []int32{1}},
		{"0:3 ,0:4", "0:1,0:2", nil},
	} {
		var configs Configs
		configs.Set(TopicEntity("t"), map[string]string{Leader.ListKey(): c.leaders, Follower.ListKey(): c.followers})
		for _, b := range []int32{1, 2} {
			configs.Set(BrokerEntity(b), map[string]string{RateKey: "1000"})
			id, want := partition.ID{Topic: "t"}, slices.Contains(c.throttled, b)
			if why := configs.WhyUnthrottled(id, b); configs.Rate(Follower, id, b) > 0 != want || strings.Contains(why, "cannot parse") == want {
				t.Errorf("%+v: broker %d has the rate %d: %s", c, b, configs.Rate(Follower, id, b), why)
			}
		}
	}
}
