package planner_test

import (
	"testing"

	"baton/partition"
	"baton/planner"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestASuccessComesWellBeforeTheTimeOut(t *testing.T) {
	for name, tc := range map[string]struct {
		timeout planner.Millis
		call    planner.CallBody
	}{
		"CreateTopics": {20_000, planner.CreateTopics{Timeout: 20_000, Topics: []planner.NewTopic{{Name: "new", Partitions: 500, Factor: 3}}}},
		"CreatePartitions": {20_000,
			planner.CreatePartitions{Timeout: 20_000, Topics: []planner.CreatePartitionsTopic{{Name: "busy", Count: slowPartitions + 500}}}},
		"DeleteTopics":     {1500, planner.DeleteTopics{Timeout: 1500, Topics: []planner.TopicToDelete{{Name: "busy"}}}},
		"a small election": {1500, planner.ElectLeaders{Timeout: 1500, Partitions: []partition.ID{{Topic: "busy", Number: 2}}}},
		"a large election": {8000, planner.ElectLeaders{Timeout: 8000, All: true}},
	} {
		c := newSlowCluster(t, 3, func(claim *planner.Claimed) { claim.Settings.DeleteTopics = true })
		c.slowDown(2, 1600, 1800)
		c.after(0, planner.Call{Token: 1, Body: tc.call})
		c.run(tc.timeout * 3 / 4)
		var err *kerr.Error
		switch r := c.reply.(type) {
		case planner.CreateTopicsReply:
			err = r.Topics[0].Err
		case planner.CreatePartitionsReply:
			err = r.Topics[0].Err
		case planner.DeleteTopicsReply:
			err = r.Topics[0].Err
		case planner.ElectLeadersReply:
			err = r.Results[len(r.Results)-1].Err
		default:
			t.Errorf("%s has no answer", name)
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
