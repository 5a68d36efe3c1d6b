package server_test

import (
	"math/rand/v2"
	"reflect"
	"sync/atomic"
	"testing"

	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var forwardedKeys = []int16{3, 10, 22, 29, 30, 31, 32, 33, 44, 48, 49, 50, 60}

// possibleGrants are the permissions of which a random subset is given to the client.
var possibleGrants = []grant{
	{acl.Describe, acl.Topic, "mine"}, {acl.Create, acl.Topic, "mine-1"}, {acl.Write, acl.Topic, "mine"},
	{acl.AlterConfigs, acl.Topic, "mine"}, {acl.DescribeConfigs, acl.Topic, "secret-1"},
	{acl.Read, acl.Group, "mine"}, {acl.Write, acl.TransactionalID, "mine"},
	onCluster(acl.Create), onCluster(acl.Describe), onCluster(acl.Alter), onCluster(acl.DescribeConfigs),
	onCluster(acl.AlterConfigs), onCluster(acl.IdempotentWrite), onCluster(acl.ClusterAction),
}

// unauthorizedPart returns a resource in a request to a broker for which the client has no permission, or "".
func unauthorizedPart(all *acl.ACLs, req kmsg.Request) string {
	may := func(o acl.Operation, t acl.ResourceType, name string) bool {
		return all.Decide("User:ANONYMOUS", "127.0.0.1", o, acl.Resource{Type: t, Name: name})
	}
	cluster := func(o acl.Operation) string {
		if may(o, acl.Cluster, acl.ClusterName) {
			return ""
		}
		return o.String() + " on the cluster"
	}
	config := func(o acl.Operation, kind kmsg.ConfigResourceType, name string) string {
		if kind != kmsg.ConfigResourceTypeTopic {
			return cluster(o)
		}
		if may(o, acl.Topic, name) {
			return ""
		}
		return "configs of topic " + name
	}
	switch req := req.(type) {
	case *kmsg.DescribeClusterRequest:
		return ""
	case *kmsg.MetadataRequest:
		for _, t := range req.Topics {
			if t.Topic != nil && !may(acl.Describe, acl.Topic, *t.Topic) {
				return "topic " + *t.Topic
			}
			creates := t.Topic != nil && (req.Version < 4 || req.AllowAutoTopicCreation)
			if creates && !may(acl.Create, acl.Topic, *t.Topic) && cluster(acl.Create) != "" {
				return "creation of topic " + *t.Topic
			}
		}
		return ""
	case *kmsg.FindCoordinatorRequest:
		kind := map[int8]acl.ResourceType{0: acl.Group, 1: acl.TransactionalID}[req.CoordinatorType]
		keys := req.CoordinatorKeys
		if req.Version < 4 {
			keys = []string{req.CoordinatorKey}
		}
		for _, key := range keys {
			if req.CoordinatorType == 2 && cluster(acl.ClusterAction) == "" {
				continue
			}
			if !may(acl.Describe, kind, key) {
				return "coordinator of " + key
			}
		}
		return ""
	case *kmsg.InitProducerIDRequest:
		if req.TransactionalID != nil {
			return "transaction " + *req.TransactionalID
		}
		if all.AnyResource("User:ANONYMOUS", "127.0.0.1", acl.Write, acl.Topic) {
			return ""
		}
		return cluster(acl.IdempotentWrite)
	case *kmsg.DescribeACLsRequest, *kmsg.DescribeUserSCRAMCredentialsRequest:
		return cluster(acl.Describe)
	case *kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest:
		return cluster(acl.Alter)
	case *kmsg.DescribeClientQuotasRequest:
		return cluster(acl.DescribeConfigs)
	case *kmsg.AlterClientQuotasRequest:
		return cluster(acl.AlterConfigs)
	case *kmsg.DescribeConfigsRequest:
		for _, q := range req.Resources {
			if bad := config(acl.DescribeConfigs, q.ResourceType, q.ResourceName); bad != "" {
				return bad
			}
		}
		return ""
	case *kmsg.AlterConfigsRequest:
		for _, q := range req.Resources {
			if bad := config(acl.AlterConfigs, q.ResourceType, q.ResourceName); bad != "" {
				return bad
			}
		}
		return ""
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, q := range req.Resources {
			if bad := config(acl.AlterConfigs, q.ResourceType, q.ResourceName); bad != "" {
				return bad
			}
		}
		return ""
	}
	return "the API " + kmsg.NameForKey(req.Key())
}

// fill sets all fields of a message to random values.
func fill(rng *rand.Rand, v reflect.Value) {
	names := []string{"mine-1", "mine-2", "secret-1", "secret-2", "", "*", "1", "2000000", "mine\xff"}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && f.Name != "Version" && f.Name != "UnknownTags" {
				fill(rng, v.Field(i))
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 || rng.IntN(8) == 0 {
			return
		}
		v.Set(reflect.MakeSlice(v.Type(), rng.IntN(5), 5))
		for i := range v.Len() {
			fill(rng, v.Index(i))
		}
	case reflect.Pointer:
		if rng.IntN(5) > 0 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(rng, v.Elem())
		}
	case reflect.String:
		v.SetString(names[rng.IntN(len(names))])
	case reflect.Bool:
		v.SetBool(rng.IntN(2) == 0)
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt([]int64{0, 1, 2, 2, 2, 3, 4, 8, 16}[rng.IntN(9)])
	case reflect.Array: // a topic id
		if rng.IntN(8) == 0 {
			v.Index(0).SetUint(uint64(rng.IntN(4)))
		}
	}
}

// checkForwarded sends a frame and checks what a broker gets for it. It returns false if the connection was closed.
func (r *testEndpoint) checkForwarded(t *testing.T, all *acl.ACLs, p *peer, frame []byte) bool {
	t.Helper()
	before := len(r.brokers[0].Frames())
	if _, err := p.nc.Write(wire.EndFrame(append(wire.BeginFrame(nil), frame...), 0)); err != nil {
		return false
	}
	_, err := wire.ReadFrame(p.br, nil, wire.MaxFrame)
	if len(frame) > 1 && frame[1] == byte(wire.CreateTopics) && frame[len(frame)-2] != 0 {
		return err == nil // ValidateOnly: Baton derives the configs from those of the broker and of any topic
	}
	for _, got := range r.brokers[0].Frames()[before:] {
		req, err := decodeRequest(got)
		if err != nil {
			t.Fatalf("the broker got an invalid request %x for %x: %v", got, frame, err)
		}
		if bad := unauthorizedPart(all, req); bad != "" {
			t.Fatalf("the broker got an unauthorized request, %s: %s\n%x", bad, text(req), frame)
		}
	}
	return err == nil
}

// panicMetrics fails the test if a request causes a panic, which only closes the connection otherwise.
type panicMetrics struct {
	server.NoMetrics
	t testing.TB
}

func (m panicMetrics) Dropped(reason string) {
	if reason == "panic" {
		m.t.Error("a request caused a panic")
	}
}

func TestBrokersGetOnlyAuthorizedRequests(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var all atomic.Pointer[acl.ACLs]
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.ACLs, c.Metrics = func() (*acl.ACLs, error) { return all.Load(), nil }, panicMetrics{t: t}
	})
	r.setAllVersions()
	r.brokers[0].Answer = answerAsBroker
	answered := map[int16]int{}
	var p *peer
	for range 20 {
		var grants []grant
		for _, g := range possibleGrants {
			if rng.IntN(3) == 0 {
				grants = append(grants, g)
			}
		}
		all.Store(aclsOf(grants...))
		p = r.dial(t)
		for range 500 {
			r.ctl.SetActive(rng.IntN(2) == 0)
			req := kmsg.RequestForKey(int16(rng.IntN(70)))
			if req == nil || req.Key() == wire.StopReplica || req.Key() == 0 {
				continue
			}
			fill(rng, reflect.ValueOf(req).Elem())
			req.SetVersion(int16(rng.IntN(int(req.MaxVersion()) + 1)))
			frame, err := wire.AppendRequest(nil, nil, 1, req)
			if err != nil {
				t.Fatal(err)
			}
			if r.checkForwarded(t, all.Load(), p, frame[4:]) {
				answered[req.Key()]++
			} else {
				_ = p.nc.Close()
				p = r.dial(t)
			}
		}
	}
	for _, key := range forwardedKeys {
		if answered[key] == 0 {
			t.Errorf("no request with API key %d was answered", key)
		}
	}
	if n := len(r.brokers[0].Frames()); n < 200 {
		t.Errorf("only %d requests reached the broker", n)
	}
}

// FuzzForwarded looks for frames that reach a broker without the required permissions.
func FuzzForwarded(f *testing.F) {
	for _, key := range forwardedKeys {
		req := kmsg.RequestForKey(key)
		fill(rand.New(rand.NewPCG(uint64(key), 1)), reflect.ValueOf(req).Elem())
		frame, err := wire.AppendRequest(nil, nil, 1, req)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(frame[4:], uint16(0x155), false)
	}
	f.Fuzz(func(t *testing.T, frame []byte, granted uint16, active bool) {
		var grants []grant
		for i, g := range possibleGrants {
			if granted>>i&1 != 0 {
				grants = append(grants, g)
			}
		}
		r := newSecuredEndpoint(t, grants...)
		r.ctl.SetActive(active)
		r.checkForwarded(t, aclsOf(grants...), r.dial(t), frame)
	})
}
