package planner_test

import (
	"testing"

	"baton/controller/api"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestASuccessComesWellBeforeTheTimeOut(t *testing.T) {
	for name, tc := range map[string]struct {
		timeout api.Millis
		call    api.CallBody
	}{
		"CreateTopics": {20_000, api.CreateTopics{Timeout: 20_000, Topics: []api.NewTopic{{Name: "new", Partitions: 500, Factor: 3}}}},
		"CreatePartitions": {20_000,
			api.CreatePartitions{Timeout: 20_000, Topics: []api.CreatePartitionsTopic{{Name: "busy", Count: slowPartitions + 500}}}},
		"DeleteTopics":     {1500, api.DeleteTopics{Timeout: 1500, Topics: []api.TopicToDelete{{Name: "busy"}}}},
		"a small election": {1500, api.ElectLeaders{Timeout: 1500, Partitions: []partition.ID{{Topic: "busy", Number: 2}}}},
		"a large election": {8000, api.ElectLeaders{Timeout: 8000, All: true}},
	} {
		c := newSlowCluster(t, 3, func(claim *api.Claimed) { claim.Settings.DeleteTopics = true })
		c.slowDown(2, 1600, 1800)
		c.after(0, api.Call{Token: 1, Body: tc.call})
		c.run(tc.timeout * 3 / 4)
		var err *kerr.Error
		switch r := c.reply.(type) {
		case api.CreateTopicsReply:
			err = r.Topics[0].Err
		case api.CreatePartitionsReply:
			err = r.Topics[0].Err
		case api.DeleteTopicsReply:
			err = r.Topics[0].Err
		case api.ElectLeadersReply:
			err = r.Results[len(r.Results)-1].Err
		default:
			t.Errorf("%s has no answer", name)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
