package check

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

func TestOffline(t *testing.T) {
	bad := stateRead("a", 3, 0)
	bad.Bad = "cut short"
	got := offline(&api.Claimed{ID: 9, Brokers: []cluster.Broker{{ID: 1}}, BadIDs: []int32{3}, Deleting: []string{"doomed"},
		Topics: []api.TopicRead{topicRead("b", []int32{2, 5}, []int32{1, 3}),
			topicRead("a", []int32{1, 2}, []int32{2, 1}, []int32{1, 9}, []int32{1}), topicRead("doomed", []int32{2})},
		States: []api.StateRead{stateRead("a", 0, 1, 1), stateRead("a", 1, 2, 2), stateRead("a", 2, isr.NoLeader, 1), bad,
			stateRead("b", 0, 2, 2), stateRead("doomed", 0, isr.NoLeader, 2)},
		Settings: api.Settings{DeleteTopics: true}})
	const want = "[{2 NEVER 4 false} {5 NEVER 1 false}] [a-1 a-2 a-3 b-0 b-1]"
	if fmt.Sprint(got.Brokers, got.Partitions) != strings.ReplaceAll(want, "NEVER", fmt.Sprint(time.Time{})) {
		t.Errorf("%v, want %s", got, want)
	}
}

// What does not work before a takeover is a warning with the names, not a number in a line that says OK.
func TestOfflineIsAWarning(t *testing.T) {
	evaluateEach(t, map[string]spoiled{
		"two brokers": {func(f *Facts) { f.Offline.Brokers = []admin.OfflineBroker{{ID: 1, Replicas: 20}, {ID: 2, Replicas: 1}} },
			[]string{"warn offline brokers: not registered: 1 (20 replicas), 2 (1 replica)"}},
		"partitions": {func(f *Facts) {
			for n := range int32(12) {
				f.Offline.Partitions = append(f.Offline.Partitions, partition.ID{Topic: "t", Number: n})
			}
		}, []string{"warn topics: 2 topics, 6 partitions; 12 offline: t-0, t-1, t-2, t-3, t-4, t-5, t-6, t-7, t-8, t-9 and 2 more"}},
	})
}
