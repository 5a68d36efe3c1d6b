package server_test

import (
	"context"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestForwardedResponsesAreThoseOfKafka sends random requests of a user with few permissions to a broker and to Baton, which
// forwards them to the same broker as a super user. The responses have to be equal.
func TestForwardedResponsesAreThoseOfKafka(t *testing.T) {
	if !kafka.AtLeast(kafka.SelectedVersion(), 3, 9) {
		tier.Unable(t, "the errors are those of Kafka 3.9")
	}
	kafka.RequireJava(t)
	c := kafka.Start(t, kafka.Options{Brokers: 1, Authorizer: true, Users: []string{listener}, AutoCreateTopics: true})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for _, topic := range []string{"mine-1", "mine-2", "secret-1"} {
		if err := c.CreateTopic(ctx, topic, 1, 1); err != nil {
			t.Fatal(err)
		}
	}
	k := kafkaACLs{t: t, ctx: ctx, broker: c.Broker(1).Addr(kafka.Client), all: acl.New(acl.Settings{})}
	k.add(acl.Topic, "mine", acl.Read, acl.AlterConfigs)
	k.add(acl.Group, "mine", acl.Read)

	superUser := servertest.Brokers{{ID: 1, Addr: c.Broker(1).Addr(kafka.Client)}}
	r := &testEndpoint{ctl: servertest.NewController(servertest.ViewFor(servertest.Full))}
	r.ctl.SetActive(false)
	r.Server = server.New(server.Config{ID: servertest.BatonID, Listeners: []server.Listener{{Name: listener, Bind: "127.0.0.1:0"}},
		ACLs: func() (*acl.ACLs, error) { return k.all, nil }, Principal: kafka.Principal, Metrics: panicMetrics{t: t}}, r.ctl, superUser)
	r.start(t)
	versions := map[int16][2]int16{}
	for _, key := range forwardedKeys {
		versions[key] = [2]int16{0, 20}
	}
	r.SetBrokerVersions(1, versions)
	k.compare(r, c.Broker(1).Addr(listener))
	k.add(acl.Cluster, acl.ClusterName, acl.Describe, acl.AlterConfigs)
	k.compare(r, c.Broker(1).Addr(listener))
}

// kafkaACLs are the ACLs of the restricted user, for the broker and for Baton.
type kafkaACLs struct {
	t      *testing.T
	ctx    context.Context
	broker string
	all    *acl.ACLs
}

func (k *kafkaACLs) add(kind acl.ResourceType, name string, operations ...acl.Operation) {
	k.t.Helper()
	p := acl.Pattern{Type: kind, PatternType: acl.Prefixed, Name: name}
	if kind == acl.Cluster {
		p.PatternType = acl.Literal
	}
	req := kmsg.NewPtrCreateACLsRequest()
	req.Version = 1
	var entries []acl.Entry
	for _, o := range operations {
		entries = append(entries, acl.Entry{Principal: kafka.Principal(listener), Host: acl.EveryHost, Operation: o, Permission: acl.Allow})
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceType(kind), ResourceName: name,
			ResourcePatternType: kmsg.ACLResourcePatternType(p.PatternType), Principal: kafka.Principal(listener), Host: acl.EveryHost,
			Operation: kmsg.ACLOperation(o), PermissionType: kmsg.ACLPermissionTypeAllow})
	}
	resp, err := kafka.Ask(k.ctx, k.broker, req) // the broker applies them before it answers
	if err != nil || resp.(*kmsg.CreateACLsResponse).Results[0].ErrorCode != 0 {
		k.t.Fatal(err, text(resp))
	}
	k.all = k.all.Apply(acl.Change{Pattern: p, Entries: entries})
}

func (k *kafkaACLs) compare(r *testEndpoint, broker string) {
	k.t.Helper()
	nc, err := net.Dial("tcp", broker)
	if err != nil {
		k.t.Fatal(err)
	}
	defer func() { _ = nc.Close() }()
	direct, baton := newPeer(k.t, nc), r.dial(k.t)
	newest := map[int16]int16{3: 12, 10: 6, 22: 5, 29: 3, 30: 3, 31: 3, 32: 4, 33: 2, 44: 1, 48: 1, 49: 1, 50: 0, 60: 1}
	rng := rand.New(rand.NewPCG(3, 9))
	for range 10 {
		for _, key := range forwardedKeys {
			for v := range newest[key] + 1 {
				req := validRequest(rng, key, v)
				got, want := comparableText(baton.ask(req)), comparableText(direct.ask(req))
				if got != want {
					k.t.Errorf("key %d v%d: %s\nBaton: %s\nKafka: %s", key, v, text(req), got, want)
				}
			}
		}
	}
}

var volatile = regexp.MustCompile(`processor=\d+, connectionId=[^,]*|Session@[0-9a-f]+`)

// comparableText returns the text of a response without what differs between two requests or listeners.
func comparableText(resp kmsg.Response) string {
	switch r := resp.(type) {
	case *kmsg.InitProducerIDResponse:
		r.ProducerID = min(r.ProducerID, 0)
	case *kmsg.MetadataResponse:
		for i := range r.Brokers {
			r.Brokers[i].Port = 0
		}
		slices.SortFunc(r.Topics, func(a, b kmsg.MetadataResponseTopic) int { return strings.Compare(text(a), text(b)) })
	case *kmsg.DescribeClusterResponse:
		for i := range r.Brokers {
			r.Brokers[i].Port = 0
		}
	case *kmsg.FindCoordinatorResponse:
		r.Port = min(r.Port, 0)
		for i := range r.Coordinators {
			r.Coordinators[i].Port = min(r.Coordinators[i].Port, 0)
		}
	}
	return volatile.ReplaceAllString(text(resp), "")
}

// validRequest returns a random request that brokers do not reject as malformed.
func validRequest(rng *rand.Rand, key, version int16) kmsg.Request {
	names := []string{"mine-1", "mine-2", "mine-missing", "secret-1", "secret-missing"}
	rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:1+rng.IntN(4)]
	coin := func() bool { return rng.IntN(2) == 0 }
	kinds := map[string]kmsg.ConfigResourceType{}
	for _, name := range names {
		kinds[name] = kmsg.ConfigResourceTypeTopic
	}
	if coin() {
		names = append(names, "")
		kinds[""] = kmsg.ConfigResourceTypeBroker // the defaults of all brokers
	}
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	switch req := req.(type) {
	case *kmsg.MetadataRequest:
		req.AllowAutoTopicCreation = coin()
		req.IncludeClusterAuthorizedOperations, req.IncludeTopicAuthorizedOperations = coin(), coin()
		for _, name := range names {
			if name != "" && rng.IntN(5) > 0 {
				req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
			}
		}
	case *kmsg.FindCoordinatorRequest:
		req.CoordinatorKey, req.CoordinatorKeys = names[0], names
		if version > 0 && coin() {
			req.CoordinatorType = 1
		}
	case *kmsg.DescribeACLsRequest:
		req.ResourceType, req.ResourcePatternType, req.Operation, req.PermissionType = 2, 3, 2, 3
	case *kmsg.CreateACLsRequest:
		for range names {
			req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: 2, ResourceName: "x", ResourcePatternType: 3,
				Principal: "User:bob", Host: "*", Operation: 3, PermissionType: 3})
		}
	case *kmsg.DeleteACLsRequest:
		for range names {
			req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{ResourceType: 2, ResourcePatternType: 3, Operation: 3, PermissionType: 3})
		}
	case *kmsg.DescribeConfigsRequest:
		req.IncludeSynonyms = coin()
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kinds[name], ResourceName: name, ConfigNames: []string{"retention.ms"}})
		}
	case *kmsg.AlterConfigsRequest:
		req.ValidateOnly = true
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kinds[name], ResourceName: name,
				Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: ptr("1")}}})
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		req.ValidateOnly = true
		for _, name := range names {
			req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kinds[name], ResourceName: name,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: ptr("1")}}})
		}
	case *kmsg.DescribeClientQuotasRequest:
		req.Strict = coin()
	case *kmsg.AlterClientQuotasRequest:
		req.ValidateOnly = true
		for _, name := range names {
			req.Entries = append(req.Entries, kmsg.AlterClientQuotasRequestEntry{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: &name}},
				Ops: []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1}}})
		}
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		for _, name := range names {
			req.Users = append(req.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
		}
	case *kmsg.DescribeClusterRequest:
		req.IncludeClusterAuthorizedOperations = coin()
	}
	return req
}
