package server_test

import (
	"fmt"
	"strings"
	"testing"

	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const closed = "closed"

// outcome returns the text of the response to a request, or closed.
func (p *peer) outcome(req kmsg.Request) string {
	p.t.Helper()
	defer func() { _ = p.nc.Close() }()
	p.send(req)
	frame, err := wire.ReadFrame(p.br, nil, wire.MaxFrame)
	if err != nil {
		return closed
	}
	_, body, err := wire.ParseResponseHeader(frame, req.Key(), req.GetVersion())
	resp := req.ResponseKind()
	if err != nil || resp.ReadFrom(body) != nil {
		p.t.Fatalf("key %d: %v", req.Key(), err)
	}
	return textOf(resp)
}

func doubtful(c *server.Config) { c.Doubt = func(_, _ string) string { return "another authorizer" } }

// With any API, a client whose permissions are unknown gets the response of a super user, or none.
func TestNoDenialOnAGuess(t *testing.T) {
	requests := []kmsg.Request{
		&kmsg.InitProducerIDRequest{}, &kmsg.InitProducerIDRequest{TransactionalID: ptr("t")},
		&kmsg.DescribeACLsRequest{}, &kmsg.CreateACLsRequest{}, &kmsg.DeleteACLsRequest{},
		&kmsg.DescribeClientQuotasRequest{}, &kmsg.AlterClientQuotasRequest{}, &kmsg.DescribeUserSCRAMCredentialsRequest{},
	}
	for key, versions := range servertest.Keys() {
		if key == 5 {
			versions[1] = 3 // wire cannot encode v4
		}
		requests = append(requests, servertest.Request(key, versions[0], servertest.Full), servertest.Request(key, versions[1], servertest.Full))
	}
	for _, c := range accessCases() {
		if c.req.SetVersion(c.version); c.name != "CreateTopics that the planner rejects" { // it needs no permission
			requests = append(requests, c.req)
		}
	}
	for _, active := range []bool{true, false} {
		r := newMultiUserEndpoint(t, doubtful)
		r.setAllVersions()
		r.brokers[0].Answer = answerAsBroker
		r.ctl.SetActive(active)
		for _, req := range requests {
			calls := len(r.ctl.Calls())
			got := r.as(t, "bob").outcome(req)
			if len(r.ctl.Calls()) > calls {
				t.Errorf("key %d v%d was executed", req.Key(), req.GetVersion())
			}
			if want := r.as(t, "admin").outcome(req); want == closed || got != closed && got != want {
				t.Errorf("key %d v%d, active %v: bob gets\n%s, and a super user\n%s", req.Key(), req.GetVersion(), active, got, want)
			}
		}
	}
}

// A client without a response repeats its request, so the allowed parts must not have been executed.
func TestUndecidedRequestChangesNothing(t *testing.T) {
	topics := []kmsg.MetadataRequestTopic{{Topic: ptr("a-new")}, {Topic: ptr("secret")}}
	for _, req := range []kmsg.Request{
		createRequest(0, "ac-new", "x"),
		&kmsg.DeleteTopicsRequest{TopicNames: []string{"a1", "secret"}},
		&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "a1", Count: 2}, {Topic: "secret", Count: 2}}},
		&kmsg.MetadataRequest{Version: 4, Topics: topics, AllowAutoTopicCreation: true},
		&kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"ag", "other"}},
		&kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "ac1"},
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "secret"}}},
	} {
		for _, active := range []bool{true, false} {
			r := newMultiUserEndpoint(t, doubtful)
			r.setAllVersions()
			r.ctl.SetActive(active)
			got := r.as(t, "alice").outcome(req)
			if got != closed && !strings.Contains(got, "ErrorCode:41") || len(r.ctl.Calls())+len(r.brokers[0].Frames()) > 0 {
				t.Errorf("key %d, active %v: %s after the calls %v", req.Key(), active, got, r.ctl.Calls())
			}
		}
	}
}

// Only the resources of an unreadable znode are unknown.
func TestUnreadableACLsDenyNothing(t *testing.T) {
	acls, _ := testACLs().Update(
		acl.Znode{Pattern: acl.Pattern{Type: acl.Topic, PatternType: acl.Prefixed, Name: "sec"}, Data: []byte("{")},
		acl.Znode{Pattern: acl.Pattern{Type: acl.Cluster, PatternType: acl.Literal, Name: acl.ClusterName}, Data: []byte("{")})
	r := newMultiUserEndpoint(t, func(c *server.Config) { c.ACLs = func() (*acl.ACLs, error) { return acls, nil } })
	r.setAllVersions()
	describe := func(name string) kmsg.Request {
		return &kmsg.MetadataRequest{Version: 4, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}}
	}
	alter := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a\xff"}}}
	for name, c := range map[string]struct {
		req  kmsg.Request
		want string
	}{
		"its topic":                          {describe("secret"), closed},
		"all topics":                         {&kmsg.MetadataRequest{Version: 4}, closed},
		"a denied topic":                     {describe("other"), `{Topics:[{ErrorCode:29 Topic:"other"}]}`},
		"an allowed topic":                   {describe("a1"), `{Topics:[{Topic:"a1" `},
		"Create on the topic":                {createRequest(0, "ac-new"), `{Topics:[{Topic:"ac-new"}]}`},
		"maybe Create on the cluster":        {createRequest(0, "x"), closed},
		"maybe Write on a topic":             {&kmsg.InitProducerIDRequest{}, closed},
		"a name that brokers read otherwise": {alter, closed},
	} {
		if got := r.as(t, "alice").outcome(c.req); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
	if n := len(r.brokers[0].Frames()); n > 0 {
		t.Errorf("%d requests were forwarded", n)
	}
}

// A broker leaves out the topics that Baton's own principal may not describe.
func TestStandbyListsAllTopicsOrNone(t *testing.T) {
	for _, c := range []struct {
		baton, client string
		answered      bool
	}{{"admin", "alice", true}, {"alice", "alice", true}, {"bob", "alice", false}, {"alice", "admin", false}} {
		r := newMultiUserEndpoint(t, func(cfg *server.Config) { cfg.OwnPrincipal = func(string) string { return "User:" + c.baton } })
		r.setAllVersions()
		r.ctl.SetActive(false)
		if got := r.as(t, c.client).outcome(metadataAll(9)); (got != closed) != c.answered {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// The denial of Baton's own principal does not reach the client in a large response either.
func TestBrokerDeniesBatonInALargeResponse(t *testing.T) {
	r := newSecuredEndpoint(t, grant{acl.Describe, acl.Topic, "mine"})
	r.ctl.SetActive(false)
	req, resp := &kmsg.MetadataRequest{Version: 4}, &kmsg.MetadataResponse{Version: 4}
	for i := range 10_000 {
		name := fmt.Sprintf("mine-%0200d", i)
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: &name, ErrorCode: 29})
	}
	r.brokers[0].Answer = func(_, _ int16, correlation int32, _ []byte) []byte {
		return wire.AppendResponse(nil, correlation, resp)
	}
	if r.dial(t).outcome(req) != closed || len(r.brokers[0].Frames()) != 1 {
		t.Errorf("the client has a response, or the broker got %d requests", len(r.brokers[0].Frames()))
	}
}
