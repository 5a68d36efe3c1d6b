package server_test

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// grant is an operation that the client may do. The name of a topic, group or transactional id is a prefix.
type grant struct {
	operation acl.Operation
	kind      acl.ResourceType
	name      string
}

func onCluster(o acl.Operation) grant { return grant{o, acl.Cluster, acl.ClusterName} }

func aclsOf(grants ...grant) *acl.ACLs {
	entries := map[acl.Pattern][]acl.Entry{}
	for _, g := range grants {
		p := acl.Pattern{Type: g.kind, PatternType: acl.Prefixed, Name: g.name}
		if g.kind == acl.Cluster {
			p.PatternType = acl.Literal
		}
		entries[p] = append(entries[p], acl.Entry{Principal: "User:ANONYMOUS", Host: "127.0.0.1", Operation: g.operation, Permission: acl.Allow})
	}
	all := acl.New(acl.Settings{})
	for p, e := range entries {
		all = all.Apply(acl.Change{Pattern: p, Entries: e})
	}
	return all
}

// newSecuredEndpoint is newTestEndpoint on a cluster with an authorizer and one broker, which answers like a real one.
func newSecuredEndpoint(t *testing.T, grants ...grant) *testEndpoint {
	all := aclsOf(grants...)
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.ACLs, c.Metrics = func() (*acl.ACLs, error) { return all, nil }, panicMetrics{t: t}
	})
	r.setAllVersions()
	r.brokers[0].Answer = answerAsBroker
	return r
}

const brokerOperations = 0b1111111111 // the authorized operations of Baton in a broker's response

// answerAsBroker answers requests of a client that may do everything. Topics with "missing" in their names do not exist,
// unless the request creates them.
func answerAsBroker(_, _ int16, correlation int32, frame []byte) []byte {
	req, err := decodeRequest(frame)
	if err != nil {
		return nil
	}
	resp := req.ResponseKind()
	switch req := req.(type) {
	case *kmsg.DescribeConfigsRequest:
		resp, _ := resp.(*kmsg.DescribeConfigsResponse)
		for _, q := range req.Resources {
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName,
				Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "a", Value: ptr("of " + q.ResourceName)}}})
		}
	case *kmsg.AlterConfigsRequest:
		resp, _ := resp.(*kmsg.AlterConfigsResponse)
		for i := range req.Resources { // older brokers answer in another order
			q := req.Resources[len(req.Resources)-1-i]
			resp.Resources = append(resp.Resources, kmsg.AlterConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName})
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		resp, _ := resp.(*kmsg.IncrementalAlterConfigsResponse)
		for _, q := range req.Resources {
			resp.Resources = append(resp.Resources, kmsg.IncrementalAlterConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName})
		}
	case *kmsg.FindCoordinatorRequest:
		resp, _ := resp.(*kmsg.FindCoordinatorResponse)
		resp.NodeID, resp.Host, resp.Port = 1, "b1", 9092
		for _, key := range req.CoordinatorKeys {
			resp.Coordinators = append(resp.Coordinators, kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: 1, Host: "b1", Port: 9092, ErrorMessage: ptr("")})
		}
	case *kmsg.DescribeClusterRequest:
		resp, _ := resp.(*kmsg.DescribeClusterResponse)
		resp.ClusterID = "cluster"
		if req.IncludeClusterAuthorizedOperations {
			resp.ClusterAuthorizedOperations = brokerOperations
		}
	case *kmsg.MetadataRequest:
		resp, _ := resp.(*kmsg.MetadataResponse)
		metadataAsBroker(req, resp)
	}
	return wire.AppendResponse(nil, correlation, resp)
}

func metadataAsBroker(req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	resp.ControllerID, resp.ClusterID = 1, ptr("cluster")
	resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "b1", Port: 9092}}
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = brokerOperations
	}
	asked := req.Topics
	if asked == nil || (req.Version == 0 && len(asked) == 0) {
		for _, name := range []string{"mine-1", "secret-1", "mine-2"} {
			asked = append(asked, kmsg.MetadataRequestTopic{Topic: &name})
		}
	}
	for _, q := range asked {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic = q.Topic
		if q.TopicID != [16]byte{} {
			t.TopicID = q.TopicID
			if t.Topic = map[byte]*string{1: ptr("mine-1"), 2: ptr("secret-1")}[q.TopicID[0]]; t.Topic == nil {
				t.ErrorCode = 100
				resp.Topics = append(resp.Topics, t)
				continue
			}
		}
		switch {
		case !strings.Contains(*t.Topic, "missing"):
			t.Partitions = []kmsg.MetadataResponseTopicPartition{{Leader: 1, LeaderEpoch: 5, Replicas: []int32{1, 7}, ISR: []int32{1}}}
		case req.Version < 4 || req.AllowAutoTopicCreation:
			t.ErrorCode = 5
		default:
			t.ErrorCode = 3
		}
		if req.IncludeTopicAuthorizedOperations {
			t.AuthorizedOperations = brokerOperations
		}
		resp.Topics = append(resp.Topics, t)
	}
}

func decodeRequest(frame []byte) (kmsg.Request, error) {
	h, body, err := wire.ParseRequestHeader(frame)
	if err != nil {
		return nil, err
	}
	req := kmsg.RequestForKey(h.Key)
	req.SetVersion(h.Version)
	return req, req.ReadFrom(body)
}

// forwardCase is a request with the exact response for each version, and the requests that a broker gets for it.
type forwardCase struct {
	name     string
	grants   []grant
	versions [2]int16
	req      func(version int16) kmsg.Request
	want     func(version int16) kmsg.Response  // nil: the broker's response, unchanged
	sent     func(version int16) []kmsg.Request // nil: none; the same request, if it returns nil
}

func unchanged(int16) []kmsg.Request { return nil }

func runForwardCases(t *testing.T, active bool, cases ...forwardCase) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			r := newSecuredEndpoint(t, c.grants...)
			r.ctl.SetActive(active)
			for v := c.versions[0]; v <= c.versions[1]; v++ {
				r.checkForward(t, c, v)
			}
		})
	}
}

func (r *testEndpoint) checkForward(t *testing.T, c forwardCase, v int16) {
	t.Helper()
	p := r.dial(t)
	req := c.req(v)
	req.SetVersion(v)
	before := len(r.brokers[0].Frames())
	got := p.ask(req)
	var want kmsg.Response
	if c.want == nil {
		answer := answerAsBroker(req.Key(), v, 1, r.brokers[0].Frames()[before])
		_, body, _ := wire.ParseResponseHeader(answer[4:], req.Key(), v)
		want = req.ResponseKind()
		if err := want.ReadFrom(body); err != nil {
			t.Fatal(err)
		}
	} else {
		want = c.want(v)
		want.SetVersion(v)
	}
	if !bytes.Equal(got.AppendTo(nil), want.AppendTo(nil)) {
		t.Errorf("v%d: got\n%s\nwant\n%s", v, text(got), text(want))
	}
	frames := r.brokers[0].Frames()[before:]
	var sent []kmsg.Request
	if c.sent != nil {
		if sent = c.sent(v); sent == nil {
			sent = []kmsg.Request{req}
		}
	}
	if len(frames) != len(sent) {
		t.Fatalf("v%d: the broker got %d requests, want %d", v, len(frames), len(sent))
	}
	for i, frame := range frames {
		if got, err := decodeRequest(frame); err != nil || !bytes.Equal(got.AppendTo(nil), sent[i].AppendTo(nil)) {
			t.Errorf("v%d: the broker got\n%s\nwant\n%s (%v)", v, text(got), text(sent[i]), err)
		}
	}
}

// text shows the values behind pointers.
func text(m any) string {
	var b strings.Builder
	var show func(v reflect.Value)
	show = func(v reflect.Value) {
		switch v.Kind() {
		case reflect.Pointer:
			if v.IsNil() {
				b.WriteString("null")
				return
			}
			show(v.Elem())
		case reflect.Struct:
			b.WriteString("{")
			for i := range v.NumField() {
				if f := v.Type().Field(i); f.IsExported() && !v.Field(i).IsZero() && f.Name != "UnknownTags" {
					b.WriteString(f.Name + ":")
					show(v.Field(i))
					b.WriteString(" ")
				}
			}
			b.WriteString("}")
		case reflect.Slice:
			b.WriteString("[")
			for i := range v.Len() {
				show(v.Index(i))
				b.WriteString(" ")
			}
			b.WriteString("]")
		default:
			fmt.Fprintf(&b, "%v", v.Interface())
		}
	}
	show(reflect.ValueOf(m))
	return b.String()
}

const (
	topicDenied   = "Topic authorization failed."
	clusterDenied = "Cluster authorization failed."
	invalid       = "This most likely occurs because of a request being malformed by the client library or the message was sent to an incompatible broker. See the broker logs for more details."
)

func TestClusterPermissions(t *testing.T) {
	request := func(req kmsg.Request) func(int16) kmsg.Request { return func(int16) kmsg.Request { return req } }
	create := kmsg.NewPtrCreateACLsRequest()
	create.Creations = make([]kmsg.CreateACLsRequestCreation, 2)
	del := kmsg.NewPtrDeleteACLsRequest()
	del.Filters = make([]kmsg.DeleteACLsRequestFilter, 3)
	quotas := kmsg.NewPtrAlterClientQuotasRequest()
	quotas.Entries = []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user", Name: ptr("bob")}, {Type: "client-id"}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: 1000}}}}
	scram := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	scram.Users = []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "bob"}}
	producer := kmsg.NewPtrInitProducerIDRequest()
	for _, c := range []struct {
		name   string
		grant  grant
		newest int16
		req    kmsg.Request
		denied kmsg.Response
	}{
		{"DescribeClientQuotas", onCluster(acl.DescribeConfigs), 1, kmsg.NewPtrDescribeClientQuotasRequest(),
			&kmsg.DescribeClientQuotasResponse{ErrorCode: 31}},
		{"AlterClientQuotas", onCluster(acl.AlterConfigs), 1, quotas,
			&kmsg.AlterClientQuotasResponse{Entries: []kmsg.AlterClientQuotasResponseEntry{{ErrorCode: 31, ErrorMessage: ptr(clusterDenied),
				Entity: []kmsg.AlterClientQuotasResponseEntryEntity{{Type: "user", Name: ptr("bob")}, {Type: "client-id"}}}}}},
		{"DescribeUserScramCredentials", onCluster(acl.Describe), 0, scram,
			&kmsg.DescribeUserSCRAMCredentialsResponse{ErrorCode: 31, Results: []kmsg.DescribeUserSCRAMCredentialsResponseResult{{ErrorCode: 31}}}},
		{"DescribeUserScramCredentials of all users", onCluster(acl.Describe), 0, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest(),
			&kmsg.DescribeUserSCRAMCredentialsResponse{ErrorCode: 31}},
		{"InitProducerId", onCluster(acl.IdempotentWrite), 5, producer,
			&kmsg.InitProducerIDResponse{ErrorCode: 31, ProducerID: -1, ProducerEpoch: -1}},
		{"InitProducerId of a producer to one topic", grant{acl.Write, acl.Topic, "any"}, 5, producer,
			&kmsg.InitProducerIDResponse{ErrorCode: 31, ProducerID: -1, ProducerEpoch: -1}},
		{"DescribeAcls", onCluster(acl.Describe), 3, kmsg.NewPtrDescribeACLsRequest(), nil},
		{"CreateAcls", onCluster(acl.Alter), 3, create, nil},
		{"DeleteAcls", onCluster(acl.Alter), 3, del, nil},
	} {
		versions := [2]int16{0, c.newest}
		cases := []forwardCase{{name: c.name + " allowed", grants: []grant{c.grant}, versions: versions, req: request(c.req), sent: unchanged}}
		if c.denied != nil {
			want := func(int16) kmsg.Response { return c.denied }
			cases = append(cases, forwardCase{name: c.name + " denied", versions: versions, req: request(c.req), want: want})
		}
		runForwardCases(t, true, cases...)
	}
}

func TestACLRequestsWithoutPermission(t *testing.T) {
	p := newSecuredEndpoint(t, grant{acl.All, acl.Topic, "mine"}).dial(t)
	message := func(buffer string) *string {
		return ptr("Request Request(processor=0, connectionId=" + p.nc.RemoteAddr().String() + "-" + p.nc.LocalAddr().String() +
			"-0, session=org.apache.kafka.network.Session@0, listenerName=ListenerName(" + listener +
			"), securityProtocol=PLAINTEXT, buffer=" + buffer + ", envelope=None) is not authorized.")
	}
	bytesOf := func(req kmsg.Request) *string {
		n := len(req.AppendTo(nil)) + 8 + 2 + len("peer")
		if req.IsFlexible() {
			n++
		}
		return message(fmt.Sprintf("java.nio.HeapByteBuffer[pos=%d lim=%d cap=%d]", n, n, n))
	}
	for v := range int16(4) {
		describe, create, del := kmsg.NewPtrDescribeACLsRequest(), kmsg.NewPtrCreateACLsRequest(), kmsg.NewPtrDeleteACLsRequest()
		create.Creations = make([]kmsg.CreateACLsRequestCreation, 2)
		del.Filters = make([]kmsg.DeleteACLsRequestFilter, 2)
		for _, req := range []kmsg.Request{describe, create, del} {
			req.SetVersion(v)
		}
		created := kmsg.CreateACLsResponseResult{ErrorCode: 31, ErrorMessage: bytesOf(create)}
		deleted := kmsg.DeleteACLsResponseResult{ErrorCode: 31, ErrorMessage: bytesOf(del)}
		for _, c := range []struct {
			req  kmsg.Request
			want kmsg.Response
		}{
			{describe, &kmsg.DescribeACLsResponse{ErrorCode: 31, ErrorMessage: message("null")}},
			{create, &kmsg.CreateACLsResponse{Results: []kmsg.CreateACLsResponseResult{created, created}}},
			{del, &kmsg.DeleteACLsResponse{Results: []kmsg.DeleteACLsResponseResult{deleted, deleted}}},
		} {
			c.want.SetVersion(v)
			if got := p.ask(c.req); !bytes.Equal(got.AppendTo(nil), c.want.AppendTo(nil)) {
				t.Errorf("v%d: got\n%s\nwant\n%s", v, text(got), text(c.want))
			}
		}
	}
}

func TestConfigPermissions(t *testing.T) {
	const topic, broker, logger = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker, kmsg.ConfigResourceTypeBrokerLogger
	type resource struct {
		kind kmsg.ConfigResourceType
		name string
	}
	type result struct {
		resource
		code    int16
		message *string
	}
	both := []grant{{acl.AlterConfigs, acl.Topic, "mine"}} // allows DescribeConfigs too
	cluster := []grant{onCluster(acl.AlterConfigs)}
	for _, c := range []struct {
		name             string
		grants           []grant
		asked, sent      []resource
		described        []result
		altered, changed []result // AlterConfigs, IncrementalAlterConfigs; nil: like described, without messages
	}{
		{name: "allowed", grants: both, asked: []resource{{topic, "mine-1"}, {topic, "mine-2"}}, sent: []resource{{topic, "mine-1"}, {topic, "mine-2"}},
			described: []result{{resource: resource{topic, "mine-1"}}, {resource: resource{topic, "mine-2"}}}},
		{name: "denied", asked: []resource{{topic, "mine-1"}, {broker, "1"}, {broker, ""}},
			described: []result{{resource{topic, "mine-1"}, 29, ptr(topicDenied)}, {resource{broker, "1"}, 31, ptr(clusterDenied)}, {resource{broker, ""}, 31, ptr(clusterDenied)}}},
		{name: "partly denied", grants: both, asked: []resource{{topic, "secret"}, {topic, "mine-1"}, {broker, "1"}, {topic, "mine-2"}},
			sent: []resource{{topic, "mine-1"}, {topic, "mine-2"}},
			described: []result{{resource: resource{topic, "mine-1"}}, {resource: resource{topic, "mine-2"}}, {resource{topic, "secret"}, 29, ptr(topicDenied)},
				{resource{broker, "1"}, 31, ptr(clusterDenied)}},
			altered: []result{{resource{topic, "secret"}, 29, nil}, {resource: resource{topic, "mine-1"}}, {resource{broker, "1"}, 31, nil}, {resource: resource{topic, "mine-2"}}}},
		{name: "logger", grants: both, asked: []resource{{logger, "1"}, {topic, "mine-1"}}, sent: []resource{{topic, "mine-1"}},
			described: []result{{resource: resource{topic, "mine-1"}}, {resource{logger, "1"}, 31, ptr(clusterDenied)}},
			altered:   []result{{resource{logger, "1"}, 42, ptr("Unknown resource type 8")}, {resource: resource{topic, "mine-1"}}},
			changed:   []result{{resource{logger, "1"}, 31, nil}, {resource: resource{topic, "mine-1"}}}},
		{name: "broker", grants: cluster, asked: []resource{{broker, "1"}, {topic, "mine-1"}}, sent: []resource{{broker, "1"}},
			described: []result{{resource: resource{broker, "1"}}, {resource{topic, "mine-1"}, 29, ptr(topicDenied)}}},
	} {
		if c.altered == nil {
			for _, r := range c.described {
				c.altered = append(c.altered, result{r.resource, r.code, nil})
			}
		}
		if c.changed == nil {
			c.changed = c.altered
		}
		describe := func(rs []resource) kmsg.Request {
			req := kmsg.NewPtrDescribeConfigsRequest()
			for _, r := range rs {
				req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: r.kind, ResourceName: r.name, ConfigNames: []string{"a"}})
			}
			return req
		}
		alter := func(rs []resource) kmsg.Request {
			req := kmsg.NewPtrAlterConfigsRequest()
			for _, r := range rs {
				req.Resources = append(req.Resources, kmsg.AlterConfigsRequestResource{ResourceType: r.kind, ResourceName: r.name,
					Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "a", Value: &r.name}}})
			}
			return req
		}
		change := func(rs []resource) kmsg.Request {
			req := kmsg.NewPtrIncrementalAlterConfigsRequest()
			for _, r := range rs {
				req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{ResourceType: r.kind, ResourceName: r.name,
					Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "a", Value: &r.name}}})
			}
			return req
		}
		for _, api := range []struct {
			name    string
			newest  int16
			request func([]resource) kmsg.Request
			want    func() kmsg.Response
		}{
			{"DescribeConfigs", 4, describe, func() kmsg.Response {
				out := &kmsg.DescribeConfigsResponse{}
				for _, r := range c.described {
					one := kmsg.DescribeConfigsResponseResource{ErrorCode: r.code, ErrorMessage: r.message, ResourceType: r.kind, ResourceName: r.name}
					if r.code == 0 {
						one.Configs = []kmsg.DescribeConfigsResponseResourceConfig{{Name: "a", Value: ptr("of " + r.name)}}
					}
					out.Resources = append(out.Resources, one)
				}
				return out
			}},
			{"AlterConfigs", 2, alter, func() kmsg.Response {
				out := &kmsg.AlterConfigsResponse{}
				for _, r := range c.altered {
					out.Resources = append(out.Resources, kmsg.AlterConfigsResponseResource{ErrorCode: r.code, ErrorMessage: r.message, ResourceType: r.kind, ResourceName: r.name})
				}
				return out
			}},
			{"IncrementalAlterConfigs", 1, change, func() kmsg.Response {
				out := &kmsg.IncrementalAlterConfigsResponse{}
				for _, r := range c.changed {
					out.Resources = append(out.Resources, kmsg.IncrementalAlterConfigsResponseResource{ErrorCode: r.code, ErrorMessage: r.message, ResourceType: r.kind, ResourceName: r.name})
				}
				return out
			}},
		} {
			one := forwardCase{name: api.name + " " + c.name, grants: c.grants, versions: [2]int16{0, api.newest},
				req: func(int16) kmsg.Request { return api.request(c.asked) }, want: func(int16) kmsg.Response { return api.want() }}
			if len(c.sent) > 0 {
				one.sent = func(v int16) []kmsg.Request {
					req := api.request(c.sent)
					req.SetVersion(v)
					return []kmsg.Request{req}
				}
			}
			if len(c.sent) == len(c.asked) {
				one.want = nil // unchanged
			}
			runForwardCases(t, true, one)
		}
	}
}

func ops(kinds ...acl.Operation) (field int32) {
	for _, o := range kinds {
		field |= 1 << o
	}
	return field
}

func TestStandbyPermissions(t *testing.T) {
	cluster := func(include bool) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			req := kmsg.NewPtrDescribeClusterRequest()
			req.IncludeClusterAuthorizedOperations = include
			return req
		}
	}
	described := func(field int32) func(int16) kmsg.Response {
		return func(int16) kmsg.Response {
			resp := kmsg.NewPtrDescribeClusterResponse()
			resp.ClusterID, resp.ClusterAuthorizedOperations = "cluster", field
			return resp
		}
	}
	find := func(kind int8, keys ...string) func(int16) kmsg.Request {
		return func(int16) kmsg.Request {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKey, req.CoordinatorKeys = kind, keys[0], keys
			return req
		}
	}
	const noHost = -1
	found := func(message string, code int16, keys ...string) func(int16) kmsg.Response {
		return func(int16) kmsg.Response {
			resp := kmsg.NewPtrFindCoordinatorResponse()
			resp.ErrorCode, resp.ErrorMessage, resp.NodeID, resp.Port = code, &message, noHost, noHost
			for _, key := range keys {
				one := kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: 1, Host: "b1", Port: 9092, ErrorMessage: ptr("")}
				if !strings.HasPrefix(key, "mine") {
					one = kmsg.FindCoordinatorResponseCoordinator{Key: key, NodeID: noHost, Port: noHost, ErrorCode: code, ErrorMessage: ptr("")}
				}
				resp.Coordinators = append(resp.Coordinators, one)
			}
			return resp
		}
	}
	mine := []grant{{acl.Read, acl.Group, "mine"}, {acl.Describe, acl.TransactionalID, "mine"}}
	runForwardCases(t, false, []forwardCase{
		{name: "DescribeCluster", versions: [2]int16{0, 1}, req: cluster(false), sent: unchanged},
		{name: "DescribeCluster with operations", versions: [2]int16{0, 1}, grants: []grant{onCluster(acl.Alter)},
			req: cluster(true), want: described(ops(acl.Alter, acl.Describe)), sent: unchanged},
		{name: "DescribeCluster with denied operations", versions: [2]int16{0, 1}, grants: []grant{onCluster(acl.Create)},
			req: cluster(true), want: described(0), sent: unchanged},
		{name: "FindCoordinator", versions: [2]int16{0, 6}, grants: mine, req: find(0, "mine"), sent: unchanged},
		{name: "FindCoordinator denied", versions: [2]int16{0, 6}, req: find(0, "secret"), want: found("Group authorization failed.", 30, "secret")},
		{name: "FindCoordinator for a transaction", versions: [2]int16{1, 6}, grants: mine, req: find(1, "mine"), sent: unchanged},
		{name: "FindCoordinator for a denied transaction", versions: [2]int16{1, 6}, grants: mine, req: find(1, "secret"),
			want: found("Transactional Id authorization failed.", 53, "secret")},
		{name: "FindCoordinator partly denied", versions: [2]int16{4, 6}, grants: mine, req: find(0, "secret", "mine-2", "other", "mine-1"),
			want: found("", 30, "secret", "mine-2", "other", "mine-1"), sent: func(v int16) []kmsg.Request {
				req := kmsg.NewPtrFindCoordinatorRequest()
				req.Version, req.CoordinatorKeys = v, []string{"mine-2", "mine-1"}
				return []kmsg.Request{req}
			}},
		{name: "FindCoordinator of an unknown type", versions: [2]int16{1, 3}, grants: mine, req: find(3, "mine"), want: found(invalid, 42)},
	}...)
}

func TestMetadataInStandby(t *testing.T) {
	topic := func(name string, code int16) kmsg.MetadataResponseTopic {
		out := kmsg.NewMetadataResponseTopic()
		out.Topic, out.ErrorCode = &name, code
		return out
	}
	existing := func(v int16, name string) kmsg.MetadataResponseTopic {
		out := topic(name, 0)
		p := kmsg.MetadataResponseTopicPartition{Leader: 1, LeaderEpoch: 5, Replicas: []int32{1, 7}, ISR: []int32{1}}
		if v == 0 { // broker 7 is offline
			p.Replicas, p.ErrorCode = []int32{1}, 9
		}
		out.Partitions = []kmsg.MetadataResponseTopicPartition{p}
		return out
	}
	byID := func(id byte, name *string, code int16) kmsg.MetadataResponseTopic {
		out := topic("", code)
		out.TopicID[0], out.Topic = id, name
		if code == 0 {
			out.Partitions = existing(12, "").Partitions
		}
		return out
	}
	response := func(topics func(v int16) []kmsg.MetadataResponseTopic) func(int16) kmsg.Response {
		return func(v int16) kmsg.Response {
			resp := kmsg.NewPtrMetadataResponse()
			resp.ControllerID, resp.ClusterID = 1, ptr("cluster")
			resp.Brokers = []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "b1", Port: 9092}}
			resp.Topics = topics(v)
			return resp
		}
	}
	request := func(create bool, names ...string) *kmsg.MetadataRequest {
		req := kmsg.NewPtrMetadataRequest()
		req.AllowAutoTopicCreation = create
		for _, name := range names {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		return req
	}
	asked := func(create bool, names ...string) func(int16) kmsg.Request {
		return func(int16) kmsg.Request { return request(create, names...) }
	}
	// Versions before 4 are sent as v4.
	sent := func(reqs ...*kmsg.MetadataRequest) func(int16) []kmsg.Request {
		return func(v int16) (out []kmsg.Request) {
			for _, req := range reqs {
				one := *req
				one.Version = max(v, 4)
				out = append(out, &one)
			}
			return out
		}
	}
	withIDs := func(ids ...byte) *kmsg.MetadataRequest {
		req := kmsg.NewPtrMetadataRequest()
		for _, id := range ids {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{TopicID: [16]byte{id}})
		}
		return req
	}
	none := request(true)
	none.Topics = []kmsg.MetadataRequestTopic{}
	mine := []grant{{acl.Read, acl.Topic, "mine"}}
	creator := append([]grant{{acl.Create, acl.Topic, "mine"}, {acl.Describe, acl.Topic, "other"}}, mine...)
	operations := request(false, "mine-1", "secret")
	operations.IncludeClusterAuthorizedOperations, operations.IncludeTopicAuthorizedOperations = true, true
	runForwardCases(t, false, []forwardCase{
		{name: "all topics", versions: [2]int16{0, 12}, grants: mine, req: asked(false), sent: sent(request(false)),
			want: response(func(v int16) []kmsg.MetadataResponseTopic {
				return []kmsg.MetadataResponseTopic{existing(v, "mine-1"), existing(v, "mine-2")}
			})},
		{name: "allowed", versions: [2]int16{4, 12}, grants: mine, req: asked(false, "mine-2", "mine-1"), sent: unchanged},
		{name: "allowed with creation", versions: [2]int16{0, 12}, grants: creator, req: asked(true, "mine-missing", "mine-1"), sent: unchanged},
		{name: "denied", versions: [2]int16{0, 12}, req: asked(true, "mine-1", "a"), sent: sent(none),
			want: response(func(int16) []kmsg.MetadataResponseTopic {
				return []kmsg.MetadataResponseTopic{topic("mine-1", 29), topic("a", 29)}
			})},
		{name: "partly denied", versions: [2]int16{0, 12}, grants: mine, req: asked(false, "secret", "mine-1", "secret"), sent: sent(request(false, "mine-1")),
			want: response(func(v int16) []kmsg.MetadataResponseTopic {
				return []kmsg.MetadataResponseTopic{existing(v, "mine-1"), topic("secret", 29)}
			})},
		{name: "creation partly denied", versions: [2]int16{0, 12}, grants: creator,
			req:  asked(true, "secret", "other-missing", "mine-missing", "other-1"),
			sent: sent(request(false, "other-missing", "mine-missing", "other-1"), request(true, "mine-missing")),
			want: response(func(v int16) []kmsg.MetadataResponseTopic {
				return []kmsg.MetadataResponseTopic{existing(v, "other-1"), topic("mine-missing", 5), topic("other-missing", 29), topic("secret", 29)}
			})},
		{name: "by id", versions: [2]int16{12, 12}, grants: mine, req: func(int16) kmsg.Request { return withIDs(2, 1, 9) }, sent: sent(withIDs(2, 1, 9)),
			want: response(func(int16) []kmsg.MetadataResponseTopic {
				return []kmsg.MetadataResponseTopic{byID(1, ptr("mine-1"), 0), byID(9, nil, 100), byID(2, nil, 29)}
			})},
		{name: "operations", versions: [2]int16{8, 12}, grants: append([]grant{onCluster(acl.Alter)}, mine...),
			req: func(int16) kmsg.Request { return operations },
			sent: func(v int16) []kmsg.Request {
				one := *operations
				one.Version, one.Topics = v, one.Topics[:1]
				return []kmsg.Request{&one}
			},
			want: func(v int16) kmsg.Response {
				resp, _ := response(func(v int16) []kmsg.MetadataResponseTopic {
					return []kmsg.MetadataResponseTopic{existing(v, "mine-1"), topic("secret", 29)}
				})(v).(*kmsg.MetadataResponse)
				resp.AuthorizedOperations, resp.Topics[0].AuthorizedOperations = ops(acl.Alter, acl.Describe), ops(acl.Read, acl.Describe)
				return resp
			}},
	}...)
}

// A producer with a transactional id learns that it has to look for the coordinator.
func TestInitProducerIDWithTransaction(t *testing.T) {
	r := newSecuredEndpoint(t, grant{acl.Write, acl.TransactionalID, "mine"}, onCluster(acl.IdempotentWrite))
	p := r.dial(t)
	req := kmsg.NewPtrInitProducerIDRequest()
	for id, want := range map[string]int16{"mine-1": 16, "secret": 53} {
		req.TransactionalID = &id
		for v := range int16(6) {
			req.Version = v
			if got := ask[*kmsg.InitProducerIDResponse](p, req); got.ErrorCode != want || got.ProducerID != -1 || got.ProducerEpoch != -1 {
				t.Errorf("%s v%d: got %+v, want code %d", id, v, got, want)
			}
		}
	}
	if n := len(r.brokers[0].Frames()); n != 0 {
		t.Errorf("%d requests reached the broker", n)
	}
}

// Requests for leaders and coordinators are never forwarded, whatever the client may do.
func TestRequestsThatAreNotForwarded(t *testing.T) {
	var grants []grant
	for _, kind := range []acl.ResourceType{acl.Topic, acl.Group, acl.TransactionalID, acl.DelegationToken, acl.User} {
		grants = append(grants, grant{acl.All, kind, "m"})
	}
	r := newSecuredEndpoint(t, append(grants, onCluster(acl.All))...)
	for _, key := range []int16{0, 1, 2, 8, 9, 11, 12, 13, 14, 15, 21, 23, 24, 25, 26, 28, 42, 47, 65, 68, 69} {
		p := r.dial(t)
		p.send(kmsg.RequestForKey(key))
		p.expectClosed()
	}
	if n := len(r.brokers[0].Frames()); n != 0 {
		t.Errorf("%d requests reached the broker", n)
	}
}

// An authorized part is repeated after a lost response only if it reads data.
func TestPartsAreNotExecutedTwice(t *testing.T) {
	describe, alter := kmsg.NewPtrDescribeConfigsRequest(), kmsg.NewPtrAlterConfigsRequest()
	for _, name := range []string{"mine", "secret"} {
		describe.Resources = append(describe.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
		alter.Resources = append(alter.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
	}
	all := aclsOf(grant{acl.AlterConfigs, acl.Topic, "mine"})
	r := newTestEndpoint(t, 2, func(c *server.Config) { c.ACLs = func() (*acl.ACLs, error) { return all, nil } })
	asked := r.failFirst()
	r.dial(t).ask(describe)
	if got := asked.Load(); got != 2 {
		t.Errorf("DescribeConfigs was sent %d times, want 2", got)
	}
	asked.Store(0)
	p := r.dial(t)
	p.send(alter)
	p.expectClosed()
	if got := asked.Load(); got != 1 {
		t.Errorf("AlterConfigs was sent %d times, want 1", got)
	}
}

// The memory of large responses is limited, and released after each request.
func TestLargeResponsesWithAuthorizer(t *testing.T) {
	all := aclsOf(grant{acl.Describe, acl.Topic, "mine"})
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.ACLs, c.MaxFrame = func() (*acl.ACLs, error) { return all, nil }, 2<<20
	})
	r.setAllVersions()
	r.ctl.SetActive(false)
	topics := 50_000
	r.brokers[0].Answer = func(_, version int16, correlation int32, _ []byte) []byte {
		resp := kmsg.NewPtrMetadataResponse()
		resp.Version = version
		for i := range topics {
			name := fmt.Sprintf("secret-%d", i)
			if i%10 == 0 {
				name = fmt.Sprintf("mine-%d", i)
			}
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: &name})
		}
		return wire.AppendResponse(nil, correlation, resp)
	}
	p := r.dial(t)
	for range 5 {
		if got := len(ask[*kmsg.MetadataResponse](p, metadataAll(12)).Topics); got != topics/10 {
			t.Errorf("got %d topics, want %d", got, topics/10)
		}
	}
	topics = 100_000 // more than MaxFrame
	p.send(metadataAll(12))
	p.expectClosed()
}

func TestForwardedChangesAreLogged(t *testing.T) {
	core, logs := observer.New(zap.DebugLevel)
	all := aclsOf(grant{acl.AlterConfigs, acl.Topic, "mine"}, onCluster(acl.Describe))
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.ACLs, c.Log = func() (*acl.ACLs, error) { return all, nil }, zap.New(core)
	})
	p := r.dial(t)
	p.ask(kmsg.NewPtrDescribeACLsRequest()) // changes nothing
	req := kmsg.NewPtrAlterConfigsRequest()
	for _, name := range []string{"mine", "secret"} {
		req.Resources = append(req.Resources, kmsg.AlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name,
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "a", Value: ptr("a password")}}})
	}
	p.ask(req)
	entries := logs.FilterMessage("forwarded a change to a broker").All()
	if len(entries) != 1 {
		t.Fatalf("%d messages, want 1", len(entries))
	}
	got := fmt.Sprint(entries[0].ContextMap())
	for _, want := range []string{"principal:User:ANONYMOUS", "address:127.0.0.1", "api:AlterConfigs", "resources:[TOPIC mine]"} {
		if !strings.Contains(got, want) {
			t.Errorf("%s lacks %s", got, want)
		}
	}
	if strings.Contains(got, "password") {
		t.Errorf("a value is logged: %s", got)
	}

	req.Resources = slices.Repeat(req.Resources[:1], 21)
	p.ask(req)
	fields := logs.FilterMessage("forwarded a change to a broker").All()[1].ContextMap()
	if names, _ := fields["resources"].([]any); len(names) != 20 || fields["total"] != int64(21) {
		t.Errorf("want the first 20 of 21 resources: %v", fields)
	}
}

// A client that may do something does not get the authorization error of Baton's own principal.
func TestBrokerDeniesBaton(t *testing.T) {
	r := newSecuredEndpoint(t, onCluster(acl.IdempotentWrite), grant{acl.Describe, acl.Topic, "mine"})
	r.ctl.SetActive(false)
	r.brokers[0].Answer = func(_, version int16, correlation int32, frame []byte) []byte {
		req, err := decodeRequest(frame)
		if err != nil {
			t.Error(err)
			return nil
		}
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.InitProducerIDResponse:
			resp.ErrorCode = 31
		case *kmsg.MetadataResponse:
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: ptr("mine"), ErrorCode: 29}}
		}
		resp.SetVersion(version)
		return wire.AppendResponse(nil, correlation, resp)
	}
	p := r.dial(t)
	p.send(kmsg.NewPtrInitProducerIDRequest())
	p.expectClosed()
	metadata := metadataAll(9)
	metadata.Topics = []kmsg.MetadataRequestTopic{{Topic: ptr("mine")}, {Topic: ptr("secret")}}
	p = r.dial(t)
	p.send(metadata)
	p.expectClosed()
}

// The same holds for each API that needs a permission on the cluster.
func TestBrokerDeniesBatonOnTheCluster(t *testing.T) {
	const denied = 31
	for _, resp := range []kmsg.Response{
		&kmsg.DescribeACLsResponse{ErrorCode: denied},
		&kmsg.CreateACLsResponse{Results: []kmsg.CreateACLsResponseResult{{ErrorCode: denied}}},
		&kmsg.DeleteACLsResponse{Results: []kmsg.DeleteACLsResponseResult{{ErrorCode: denied}}},
		&kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{{ErrorCode: denied}}},
		&kmsg.AlterConfigsResponse{Resources: []kmsg.AlterConfigsResponseResource{{ErrorCode: denied}}},
		&kmsg.IncrementalAlterConfigsResponse{Resources: []kmsg.IncrementalAlterConfigsResponseResource{{ErrorCode: denied}}},
		&kmsg.DescribeClientQuotasResponse{ErrorCode: denied},
		&kmsg.AlterClientQuotasResponse{Entries: []kmsg.AlterClientQuotasResponseEntry{{ErrorCode: denied}}},
		&kmsg.DescribeUserSCRAMCredentialsResponse{ErrorCode: denied},
	} {
		t.Run(kmsg.NameForKey(resp.Key()), func(t *testing.T) {
			r := newSecuredEndpoint(t, onCluster(acl.All))
			r.brokers[0].Answer = func(_, _ int16, correlation int32, _ []byte) []byte {
				return wire.AppendResponse(nil, correlation, resp)
			}
			p := r.dial(t)
			p.send(resp.RequestKind())
			p.expectClosed()
			if len(r.brokers[0].Frames()) == 0 {
				t.Error("the request was not forwarded")
			}
		})
	}
}
