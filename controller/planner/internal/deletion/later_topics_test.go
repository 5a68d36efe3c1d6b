package deletion_test

import (
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// createdAgain has no topic ids. Broker 2 has the log of a deleted topic in a failed directory, and a replica of a later one of that name.
func createdAgain(t *testing.T, replicas ...int32) (_ *plannertest.JobWorld, old *job.Log) {
	w := plannertest.NewJobWorld(t, 2)
	w.Topic("orders", 1, plannertest.MB, 1, 2)
	w.Claim()
	w.Brokers[2].Failed, w.Brokers[2].Frozen = true, true
	w.DeleteTopic("orders")
	later := api.TopicRead{Name: "orders", Created: w.Next(), Zxid: w.Next(),
		Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: replicas}}}}
	w.Topics["orders"] = &later
	w.Step(api.TopicsChanged{Topics: []api.TopicRead{later}, States: []api.StateRead{{ID: plannertest.Orders0}}})
	w.Wait(10 * plannertest.Second)
	w.StopBroker(2)
	w.Brokers[2].Failed = false
	return w, logOn2(w)
}

func logOn2(w *plannertest.JobWorld) *job.Log { return w.Brokers[2].Logs[plannertest.Orders0] }

func untilReplaced(w *plannertest.JobWorld, old *job.Log) {
	w.Until("the log of the later topic", func() bool { return logOn2(w) != nil && logOn2(w) != old })
}

func TestStoredDeletionSparesALaterLogWithoutTopicIDs(t *testing.T) {
	for _, failover := range []bool{false, true} {
		w, old := createdAgain(t, 1, 2)
		w.StartBroker(2)
		untilReplaced(w, old)
		later := logOn2(w)
		if w.Brokers[2].Epoch = 0; failover {
			w.Claim()
		}
		w.StartBroker(2)
		if w.Wait(10 * plannertest.Second); logOn2(w) != later {
			t.Errorf("failover %t: the log of the later topic was deleted", failover)
		}
	}
}

func TestRepairedDiskDoesNotContinueADeletedLog(t *testing.T) {
	for name, story := range map[string]struct {
		replicas []int32
		returns  func(*plannertest.JobWorld)
	}{
		"the only replica": {[]int32{2}, func(w *plannertest.JobWorld) { w.StartBroker(2) }},
		"after a failover": {[]int32{2}, func(w *plannertest.JobWorld) { w.Claim(); w.StartBroker(2) }},
		"during a failover": {[]int32{1, 2}, func(w *plannertest.JobWorld) {
			w.Brokers[2].Epoch = epoch.Broker(w.Next())
			w.Claim()
		}},
		"without DescribeLogDirs": {[]int32{1, 2}, func(w *plannertest.JobWorld) { w.Brokers[2].Silent = true; w.StartBroker(2) }},
	} {
		t.Run(name, func(t *testing.T) {
			w, old := createdAgain(t, story.replicas...)
			story.returns(w)
			untilReplaced(w, old)
		})
	}
}

// The other controller may have sent the broker the later topic.
func TestLogOfEitherTopicStaysAfterAnotherController(t *testing.T) {
	w, log := createdAgain(t, 1, 2)
	w.Fence.Epoch++
	w.Claim()
	w.StartBroker(2)
	if w.Wait(20 * plannertest.Minute); logOn2(w) != log {
		t.Error("the log was deleted")
	}
}

func TestLaterLogWaitsWhileAClaimWouldTrustTheStoredDeletion(t *testing.T) {
	w, old := createdAgain(t, 1, 2)
	w.Refuses = "/baton/brokers"
	w.StartBroker(2)
	if untilReplaced(w, old); !kernel.MayBeFromBackup(&api.BrokerHistory{Age: w.Now - plannertest.Minute}) {
		t.Errorf("broker 2 has the later log after %d ms", w.Now)
	}
}

func TestDeletionWaitsAMinuteForItsOrderToBeStored(t *testing.T) {
	w := plannertest.NewJobWorld(t, 2)
	w.Topic("orders", 1, plannertest.MB, 1, 2)
	w.Claim()
	w.Brokers[2].Failed, w.Refuses = true, "/baton/brokers"
	w.Step(api.WorkChanged{Deleting: []string{"orders"}})
	if took := w.Until("the deletion", func() bool { return w.Topics["orders"] == nil }); took/plannertest.Minute != 1 {
		t.Errorf("the znodes were deleted after %d ms", took)
	}
}

// The broker may have led the later partition under that controller.
func TestStoredDeletionIsInDoubtAfterAnotherController(t *testing.T) {
	w, log := createdAgain(t, 2)
	w.Fence.Epoch++
	for range 2 {
		w.Claim()
		w.Wait(10 * plannertest.Second)
	}
	w.StartBroker(2)
	if w.Wait(10 * plannertest.Second); logOn2(w) != log {
		t.Error("the only log was deleted")
	}
}
