package stories

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// Old and new leaders refuse for a moment in each move. `status` asks them all the time, and must not take that for a failure.
func TestStatusWhileLeadersMove(t *testing.T) {
	s := begin(t, kafka.Options{Version: newest, DataBytes: 1, Protocol: kafka.SASLPlaintext, Authorizer: true, Users: []string{alice},
		BrokerSession: time.Minute, Overrides: map[string]string{"auto.leader.rebalance.enable": "false"}})
	s.must(s.cluster.CreateTopicOn(s.ctx, "moved", slices.Repeat([][]int32{{1, 2, 3}}, 6)...))
	s.must(s.cluster.CreateTopicOn(s.ctx, "secret", []int32{1, 2}))
	s.must(s.cluster.WaitISRFull(s.ctx, "moved", "secret"))
	as := func(listener string) []string {
		seed := s.cluster.Broker(1).Addr(listener)
		return []string{"--bootstrap-server", seed, "--command-config", kafka.ClientFile(seed)}
	}
	s.awaitImpact(s.at(as(kafka.Client)...), verdict.NoImpact)

	s.allowAlice(kmsg.ACLResourceTypeTopic, "moved", kmsg.ACLOperationDescribe)
	s.awaitAnswer(s.at(append(as(alice), "--zookeeper", s.cluster.ConnectString())...), "status", 0, "Unknown.")
	s.allowAlice(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribe)
	s.allowAlice(kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationDescribeConfigs)
	s.awaitAnswer(s.at(as(alice)...), "status --exit-code", 0, "All is well (leaders of 1 topic not asked")

	looks, stop := s.lookInALoop(as(kafka.Client))
	defer stop()
	nextLook := func() {
		seen := looks.Load()
		s.eventually("another verdict", func(context.Context) (bool, error) { return looks.Load() > seen, nil })
	}
	for i := range 20 {
		s.electPreferred("moved", 6, [][]int32{{2, 1, 3}, {3, 1, 2}}[i%2])
		nextLook()
	}
	s.must(s.cluster.Broker(3).Terminate(s.ctx))
	s.must(s.cluster.Broker(3).WaitGone(s.ctx))
	nextLook()
	nextLook()
}

func (s *story) allowAlice(kind kmsg.ACLResourceType, name string, o kmsg.ACLOperation) {
	ask[*kmsg.CreateACLsResponse](s, s.cluster.Seeds()[0], &kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: kafka.Principal(alice), Host: "*", Operation: o, PermissionType: kmsg.ACLPermissionTypeAllow}}})
}

// electPreferred gives all partitions of a topic another order of replicas, and has Kafka's controller elect the first one.
func (s *story) electPreferred(topic string, partitions int32, order []int32) {
	reorder, elect := kmsg.NewPtrAlterPartitionAssignmentsRequest(), kmsg.NewPtrElectLeadersRequest()
	reorder.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic}}
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic}}
	for n := range partitions {
		reorder.Topics[0].Partitions = append(reorder.Topics[0].Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: n, Replicas: order})
		elect.Topics[0].Partitions = append(elect.Topics[0].Partitions, n)
	}
	addr := s.servingBroker().Addr(kafka.Client)
	ask[*kmsg.AlterPartitionAssignmentsResponse](s, addr, reorder)
	for _, p := range ask[*kmsg.ElectLeadersResponse](s, addr, elect).Topics[0].Partitions {
		if p.ErrorCode != 0 {
			s.Fatalf("the election of broker %d for %s-%d has failed with error %d", order[0], topic, p.Partition, p.ErrorCode)
		}
	}
}

// lookInALoop runs `status` until stop is called, and fails the test if a verdict is missing or says that clients get errors.
func (s *story) lookInALoop(address []string) (looks *atomic.Int32, stop func()) {
	looks, binary, env := new(atomic.Int32), s.binary(), []string{"TMPDIR=" + s.TempDir()}
	var stopped atomic.Bool
	var looking sync.WaitGroup
	looking.Go(func() {
		headlines := map[string]int{}
		for ; !stopped.Load() && s.ctx.Err() == nil; looks.Add(1) {
			r, err := batonproc.RunWith(s.ctx, env, binary, append(strings.Fields("status -o json"), address...)...)
			var st admin.Status
			if err != nil || json.Unmarshal([]byte(r.Stdout), &st) != nil || st.Verdict == nil || st.Verdict.Impact == verdict.ClientErrors {
				s.Errorf("status: %v\n%s%s", err, r.Stdout, r.Stderr)
				return
			}
			headlines[st.Verdict.Headline+". "+st.Verdict.Summary]++
		}
		s.Logf("%d verdicts: %v", looks.Load(), headlines)
	})
	return looks, func() { stopped.Store(true); looking.Wait() }
}
