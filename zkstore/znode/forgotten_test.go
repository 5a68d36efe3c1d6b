package znode

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/partition"
)

func TestForgottenBrokerIsReadAsWritten(t *testing.T) {
	old, recreated := api.TopicIdentity{ID: FreshTopicID(), Created: 7}, api.TopicIdentity{Created: 9}
	id := func(topic string, n int32) partition.ID { return partition.ID{Topic: topic, Number: n} }
	want := api.ForgottenBroker{Who: "ann", Why: "burnt", Since: 1_700_000_000_123, ControllerEpoch: 5, Returned: true,
		Logs: []api.HostedLog{{Partition: id("a", 0), Of: recreated}, {Partition: id("t", 0), Of: old},
			{Partition: id("t", 1), Of: old, MayBeReplaced: true, MayBeOlder: true}},
		Stakes: []api.PartitionAtRisk{
			{Partition: id("t", 0), Of: recreated, LeaderEpoch: 4, Risk: api.OnlyInSync, Online: []int32{1, 2}, NewestBroker: 31},
			{Partition: id("t", 1), Of: old, LeaderEpoch: -1, Risk: api.LastRecords},
		}}
	data, leftOut := EncodeForgotten(want)
	if got, err := DecodeForgotten(data); err != nil || leftOut > 0 || !reflect.DeepEqual(*got, want) {
		t.Errorf("%s is read as %+v, %v", data, got, err)
	}
	for text, why := range map[string]string{
		`{"version":1,"topics":[{"logs":[0]}]}`:                               "expected a name",
		`{"version":1,"topics":[{"name":"t","at_stake":{"0":{"risk":"x"}}}]}`: "partition 0: expected a risk",
	} {
		if _, err := DecodeForgotten([]byte(text)); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %s", text, err, why)
		}
	}
}

// A broker with very many topics can be forgotten too. What elections depend on is left out last.
func TestForgottenBrokerWithTooManyTopics(t *testing.T) {
	b := api.ForgottenBroker{Stakes: []api.PartitionAtRisk{{Partition: partition.ID{Topic: "z"}, Risk: api.OnlyInSync}}}
	for i := range 5_000 {
		b.Logs = append(b.Logs, api.HostedLog{Partition: partition.ID{Topic: fmt.Sprintf("%0240d", i)}})
	}
	data, leftOut := EncodeForgotten(b)
	got, err := DecodeForgotten(data)
	if err != nil || len(data) > MaxSize || leftOut == 0 || len(got.Logs)+leftOut != len(b.Logs) || len(got.Stakes) != 1 {
		t.Errorf("%d bytes, %d topics left out, %v", len(data), leftOut, err)
	}
}
