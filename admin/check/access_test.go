package check

import (
	"context"
	"encoding/binary"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/internal/auth/acl"
)

// authorized answers the requests of Prober.access as a broker that allows only ClusterAction, and Read on topic a.
func authorized(body []byte) kmsg.Response {
	switch binary.BigEndian.Uint16(body) {
	case 5:
		resp := kmsg.NewPtrStopReplicaResponse()
		resp.ErrorCode = kerr.StaleBrokerEpoch.Code
		return resp
	case 35:
		return kmsg.NewPtrDescribeLogDirsResponse()
	case 15:
		resp, g := kmsg.NewPtrDescribeGroupsResponse(), kmsg.NewDescribeGroupsResponseGroup()
		g.Group, g.ErrorCode = probeGroup, kerr.GroupAuthorizationFailed.Code
		resp.Groups = append(resp.Groups, g)
		return resp
	}
	resp := kmsg.NewPtrMetadataResponse()
	req := kmsg.MetadataRequest{Version: int16(binary.BigEndian.Uint16(body[2:]))}
	if req.ReadFrom(body[10+binary.BigEndian.Uint16(body[8:]):]) != nil { // the header ends with the client id
		return resp
	}
	resp.ControllerID = 7
	codes := map[string]int16{"a": 0, "b": kerr.TopicAuthorizationFailed.Code, "c": kerr.UnknownTopicOrPartition.Code}
	for _, asked := range req.Topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic, t.ErrorCode = asked.Topic, codes[*asked.Topic]
		if t.ErrorCode == 0 && req.IncludeTopicAuthorizedOperations {
			t.AuthorizedOperations = 1<<acl.Read | 1<<acl.Describe
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// aclReader is a ZooKeeper with ACLs.
type aclReader struct {
	*fakeReader
	znodes []acl.Znode
}

func (r aclReader) ACLs(context.Context) ([]acl.Znode, error) { return r.znodes, r.err }

func TestAccess(t *testing.T) {
	host, port, _ := serve(t, func(c net.Conn) { answerAs(c, kerr.ClusterAuthorizationFailed.Code) })
	fake := &fakeReader{brokers: []cluster.Broker{{ID: 1, Endpoints: []cluster.Endpoint{{Listener: "INTERNAL", Host: host, Port: port}}}},
		topics: []api.TopicRead{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	r := aclReader{fake, []acl.Znode{
		{Pattern: acl.Pattern{Type: acl.Topic, PatternType: acl.Literal, Name: "a"},
			Data: []byte(`{"version":1,"acls":[{"principal":"User:ANONYMOUS","permissionType":"Allow","operation":"Read","host":"127.0.0.1"}]}`)},
		{Pattern: acl.Pattern{Type: acl.Topic, PatternType: acl.Literal, Name: "b"}, Data: []byte("{")},
	}}
	gather := func(sets ...string) *Facts {
		c := parse(t, sets...)
		c.ZooKeeperServers = nil
		return Prober{}.Gather(t.Context(), c, func(context.Context, *config.Config) (Reader, error) { return r, nil })
	}
	f := gather("authorizer.class.name=" + aclAuthorizer)
	a := f.Brokers[0].Access
	if a == nil || a.Err != "" || a.Host != "127.0.0.1" || !a.ClusterAction || !a.NoLogDirs || a.AnyGroup ||
		len(a.Topics) != 2 || a.Topics["a"] != 1<<acl.Read|1<<acl.Describe || a.Topics["b"] != 0 {
		t.Fatalf("%+v", a)
	}
	if len(f.BadACLs) != 1 || len(f.BrokerHosts[1]) != 1 || f.BrokerHosts[1][0] != "127.0.0.1" {
		t.Errorf("%q %v", f.BadACLs, f.BrokerHosts)
	}
	if !f.ACLs.Decide("User:ANONYMOUS", "127.0.0.1", acl.Describe, acl.Resource{Type: acl.Topic, Name: "a"}) {
		t.Error("the ACLs are not used")
	}
	if f := gather(); f.ACLs != nil {
		t.Error("ACLs were read, but Baton does not evaluate them")
	}
}
