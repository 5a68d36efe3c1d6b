package main

import (
	"strings"
	"testing"

	"baton/cluster/unknownlogs"
)

func TestPlanBeginsWithTheRecordsThatItMakesUnreadable(t *testing.T) {
	plan := unknownlogs.Plan{Logs: []unknownlogs.Log{{Topic: "orders", Broker: 3, Bytes: 10, Reason: unknownlogs.OtherID}}}
	adopt := unknownlogs.Request{Action: unknownlogs.Adopt}
	if text, _ := logsTexts(adopt, plan); !strings.HasPrefix(text, "Plan: adopt 1 log") {
		t.Errorf("a harmless plan is:\n%s", text)
	}
	plan.AtStake = []unknownlogs.Stake{{Topic: "orders", Bytes: 1024, Certain: true},
		{Topic: "orders", Partition: 1, Bytes: 1024, Certain: true}}
	if text, _ := logsTexts(adopt, plan); !strings.HasPrefix(text, "This plan makes 2") ||
		!strings.Contains(text, "of records unreadable, in orders-0, orders-1.\nPlan: adopt") {
		t.Errorf("the plan is:\n%s", text)
	}
}
