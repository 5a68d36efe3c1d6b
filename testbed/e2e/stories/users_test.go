package stories

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// On a cluster with ACLs, Kafka's own tools tell a super user and a user with few permissions the same under Baton as under Kafka's own controller:
// the scripts in testdata/users.
func TestSameToolsForTwoUsers(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it needs two clusters, and a release has TestSameTools
	kafkas, batons := twoSides(t, kafka.Options{Authorizer: true, Users: []string{alice}})
	playTools(t, &toolPlay{T: t, sides: []*toolSide{kafkas, batons}, turns: 3}, "testdata/users/*.txt")
	batons.wasAsked("ApiVersions", "Metadata", "CreateTopics", "DeleteTopics", "CreatePartitions", "AlterPartitionAssignments", "ListPartitionReassignments",
		"ElectLeaders", "DescribeConfigs")
}

// wasAsked fails if Baton has not had all these requests: tools choose a node at random for most of them.
func (s *toolSide) wasAsked(apis ...string) {
	s.Helper()
	text, err := s.metrics(s.baton)
	s.must(err)
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "baton_endpoint_requests_total{") {
			s.Log(strings.TrimSpace(line))
		}
	}
	for _, api := range apis {
		contains(s.T, text, `baton_endpoint_requests_total{api="`+api+`"`)
	}
}

// aclsSettled waits until every node knows all ACLs. Nodes read changes in order, those of names apart from those of prefixes: one more of each kind is
// added and removed again.
func (s *toolSide) aclsSettled() error {
	nodes := []string{}
	for _, b := range s.cluster.Brokers {
		if b.Running() {
			nodes = append(nodes, b.Addr(alice))
		}
	}
	if s.baton != nil {
		nodes = append(nodes, s.baton.Addr(alice))
	}
	broker := s.cluster.Broker(1).Addr()
	for topic, pattern := range map[string]kmsg.ACLResourcePatternType{"settled": kmsg.ACLResourcePatternTypeLiteral, "settling-": kmsg.ACLResourcePatternTypePrefixed} {
		if err := s.grants(broker, kmsg.ACLResourceTypeTopic, topic, pattern, kmsg.ACLOperationDescribe); err != nil {
			return err
		}
		if err := s.answered(nodes, topic, kerr.UnknownTopicOrPartition.Code); err != nil {
			return err
		}
		req := kmsg.NewPtrDeleteACLsRequest()
		req.Version = 1
		f := kmsg.NewDeleteACLsRequestFilter()
		f.ResourceType, f.ResourceName, f.ResourcePatternType = kmsg.ACLResourceTypeTopic, &topic, pattern
		f.Operation, f.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
		req.Filters = append(req.Filters, f)
		if _, err := at[*kmsg.DeleteACLsResponse](s.ctx, broker, req); err != nil {
			return err
		}
		if err := s.answered(nodes, topic, kerr.TopicAuthorizationFailed.Code); err != nil {
			return err
		}
	}
	return nil
}

// answered waits until all nodes answer with this code to alice, who asks for a topic that does not exist.
func (s *toolSide) answered(nodes []string, topic string, code int16) error {
	ctx, cancel := context.WithTimeout(s.ctx, awhile)
	defer cancel()
	return kafka.Eventually(ctx, "every node to know the ACLs", func(ctx context.Context) (bool, error) {
		for _, addr := range nodes {
			req := kmsg.NewPtrMetadataRequest()
			req.Version, req.Topics = 4, []kmsg.MetadataRequestTopic{{Topic: &topic}}
			m, err := at[*kmsg.MetadataResponse](ctx, addr, req)
			if err != nil {
				return false, err
			}
			if got := m.Topics[0].ErrorCode; got != code {
				return false, fmt.Errorf("%s answers %d about %s, want %d", addr, got, topic, code)
			}
		}
		return true, nil
	})
}
