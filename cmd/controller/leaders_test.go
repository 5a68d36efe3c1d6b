package main

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/kit/testcluster"
)

// A partition works if its leader says so. Each test asks from an address, and the brokers alone.

// offsets answers ListOffsets with one error code for each topic. code may be nil.
func offsets(req *kmsg.ListOffsetsRequest, code func(topic string) int16) kmsg.Response {
	resp := &kmsg.ListOffsetsResponse{}
	for _, t := range req.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			answer := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
			if code != nil {
				answer.ErrorCode = code(t.Topic)
			}
			topic.Partitions = append(topic.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// forOrders returns a script in which the leader of orders answers with what a function returns.
func forOrders(answer func() *kerr.Error) script {
	s := healthyScript()
	s.leaderCode = func(topic string) int16 {
		if topic == "orders" {
			if err := answer(); err != nil {
				return err.Code
			}
		}
		return 0
	}
	return s
}

func TestOneLookFindsWhyWritesFail(t *testing.T) {
	t.Parallel()
	missing, tooFew := healthyScript(), healthyScript()
	missing.topics["orders"] = []scriptedPartition{{-1, []int32{3}, []int32{3}}}
	missing.online = []int32{1, 2}
	tooFew.stop(2)
	refusing := forOrders(func() *kerr.Error { return kerr.NotLeaderForPartition })
	for name, c := range map[string]struct {
		script
		summary, state string
	}{
		"the leader is missing": {missing, "orders-0 has no leader", "offline"},
		"the leader refuses":    {refusing, "Broker 1 refuses to lead orders-0", "offline"},
		"the ISR is too small":  {tooFew, "pair-0 rejects writes with acks=all", "under-min-isr"},
	} {
		for source, how := range []string{"from an address", "from the brokers alone"} {
			t.Run(name+" "+how, func(t *testing.T) {
				t.Parallel()
				ask := bothSources(t, startScript(t, c.script))[source]
				ask("status --exit-code").want(t, 7, "Clients get errors.", c.summary)
				ask("partitions --"+c.state).want(t, 0, ": 1\n", c.state)
				ask("topics").want(t, 0, c.state+" (1)")
			})
		}
	}
}

func TestANewLeaderMayRefuseOnce(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	c := startScript(t, forOrders(func() *kerr.Error {
		if asked.Add(1) == 1 {
			return kerr.NotLeaderForPartition
		}
		return nil
	}))
	for _, ask := range bothSources(t, c) {
		asked.Store(0)
		if ask("status --exit-code").want(t, 0, "All is well."); asked.Load() != 2 {
			t.Errorf("the leader was asked %d times", asked.Load())
		}
	}
}

func TestAReplacedLeaderMayRefuse(t *testing.T) {
	t.Parallel()
	var c atomic.Pointer[scriptedCluster]
	c.Store(startScript(t, forOrders(func() *kerr.Error {
		testcluster.Put(t, c.Load().znodes, "/brokers/topics/orders/partitions/0/state",
			`{"version":1,"controller_epoch":1,"leader_epoch":1,"leader":2,"isr":[1,2,3]}`)
		return kerr.NotLeaderForPartition
	})))
	asking(t, "--zookeeper", c.Load().zooKeeper)("status --exit-code").want(t, 0, "All is well.")
}

func TestASilentLeaderIsUnknown(t *testing.T) {
	t.Parallel()
	s := healthyScript()
	s.noOffsets = true
	for _, ask := range bothSources(t, startScript(t, s)) {
		ask("status --exit-code").want(t, 6, "Unknown. It is unknown whether broker 1 leads its 2 partitions")
		ask("partitions --all").without(t, " ok ").want(t, 0, "unknown")
	}
}

func TestLeadersThatTheUserMayNotAskCauseNoWarning(t *testing.T) {
	t.Parallel()
	for _, ask := range bothSources(t, startScript(t, forOrders(func() *kerr.Error { return kerr.TopicAuthorizationFailed }))) {
		ask("status --exit-code").want(t, 0, "All is well (leaders of 1 topic not asked: no permission to describe).")
		ask("can-stop 3").want(t, 0)
	}
}

// If the follower left the ISR, the log of a leader that refuses would be the only one in sync.
func TestCanStopDoesNotCountOnALeaderThatHasNotConfirmed(t *testing.T) {
	t.Parallel()
	silent := healthyScript()
	silent.noOffsets = true
	for _, s := range []script{silent, forOrders(func() *kerr.Error { return kerr.NotLeaderForPartition })} {
		ask := asking(t, "--zookeeper", startScript(t, s).zooKeeper)
		ask("can-stop 3").want(t, 1, "has a leader that refuses to lead or does not answer (orders-0)", "--accept-offline orders")
		ask("can-stop 3 --accept-offline orders").want(t, 0)
		ask("can-stop 1 --accept-offline pair").want(t, 0)
	}
}
