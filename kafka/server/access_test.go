package server_test

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"baton/cluster/quota"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// permissions of the users in these tests. admin is a super user, and bob has no permission. A name that ends with * is a prefix.
var permissions = []struct {
	user       string
	resource   acl.ResourceType
	name       string
	operations []acl.Operation
}{
	{"alice", acl.Topic, "a*", []acl.Operation{acl.Read, acl.Create, acl.Delete, acl.Alter}},
	{"alice", acl.Topic, "ac*", []acl.Operation{acl.DescribeConfigs}},
	{"alice", acl.Topic, "read*", []acl.Operation{acl.Read}},
	{"alice", acl.Group, "ag", []acl.Operation{acl.Read}},
	{"alice", acl.TransactionalID, "at", []acl.Operation{acl.Write}},
	{"broker", acl.Cluster, acl.ClusterName, []acl.Operation{acl.ClusterAction}},
	{"carol", acl.Cluster, acl.ClusterName, []acl.Operation{acl.All}},
}

func testACLs() *acl.ACLs {
	a := acl.New(acl.Settings{SuperUsers: []string{"User:admin"}})
	for _, p := range permissions {
		pattern := acl.Pattern{Type: p.resource, PatternType: acl.Literal, Name: p.name}
		if name, ok := strings.CutSuffix(p.name, "*"); ok {
			pattern.PatternType, pattern.Name = acl.Prefixed, name
		}
		entries := append([]acl.Entry(nil), a.Entries(pattern)...)
		for _, o := range p.operations {
			entries = append(entries, acl.Entry{Principal: "User:" + p.user, Host: "127.0.0.1", Operation: o, Permission: acl.Allow})
		}
		a = a.Apply(acl.Change{Pattern: pattern, Entries: entries})
	}
	return a
}

// multiUserEndpoint has ACLs. Its connections belong to the user that is set when they are opened.
type multiUserEndpoint struct {
	*testEndpoint
	user atomic.Value // string
}

func newMultiUserEndpoint(t *testing.T, change func(*server.Config)) *multiUserEndpoint {
	r, acls := &multiUserEndpoint{}, testACLs()
	r.testEndpoint = newTestEndpoint(t, 1, func(c *server.Config) {
		c.ACLs = func() (*acl.ACLs, error) { return acls, nil }
		c.Principal = func(string) string { return fmt.Sprint("User:", r.user.Load()) }
		if change != nil {
			change(c)
		}
	})
	r.view(t, func(v planner.View) {
		for i, name := range []string{"a1", "ac1", "read1", "secret"} {
			v.Image.PutTopic(servertest.Topic(name, servertest.TopicID(2000+i), 1, []int32{1}))
		}
	})
	return r
}

func (r *multiUserEndpoint) as(t *testing.T, user string) *peer {
	r.user.Store(user)
	return r.dial(t)
}

// Ids of topics in newMultiUserEndpoint.
var (
	idA1, idRead1, idSecret = servertest.TopicID(2000), servertest.TopicID(2002), servertest.TopicID(2003)
	idUnknown               = servertest.TopicID(4040)

	topicIDs = map[string]string{
		hex.EncodeToString(idA1[:]): "idA1", hex.EncodeToString(idRead1[:]): "idRead1", hex.EncodeToString(idSecret[:]): "idSecret",
		hex.EncodeToString(idUnknown[:]): "idUnknown",
	}
)

// fieldsOf returns a message without the fields that have their default value.
func fieldsOf(v reflect.Value) string {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return "null"
		}
		return fieldsOf(v.Elem())
	case reflect.String:
		return fmt.Sprintf("%q", v)
	case reflect.Array:
		b := make([]byte, v.Len())
		reflect.Copy(reflect.ValueOf(b), v)
		return hex.EncodeToString(b)
	case reflect.Slice:
		var all []string
		for i := range v.Len() {
			all = append(all, fieldsOf(v.Index(i)))
		}
		return "[" + strings.Join(all, " ") + "]"
	case reflect.Struct:
		initial := reflect.New(v.Type())
		initial.MethodByName("Default").Call(nil)
		var fields []string
		for i := range v.NumField() {
			f, name := v.Field(i), v.Type().Field(i).Name
			if name != "Version" && name != "UnknownTags" && !reflect.DeepEqual(f.Interface(), initial.Elem().Field(i).Interface()) && (f.Kind() != reflect.Slice || f.Len() > 0) {
				fields = append(fields, name+":"+fieldsOf(f))
			}
		}
		return "{" + strings.Join(fields, " ") + "}"
	}
	return fmt.Sprint(v)
}

var (
	port    = regexp.MustCompile(`(127\.0\.0\.1:|Port:)\d+`)
	topicID = regexp.MustCompile(`[0-9a-f]{32}`)
)

// textOf shortens the long texts, and leaves out the nodes.
func textOf(resp kmsg.Response) string {
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		r.Brokers, r.ClusterID, r.ControllerID = nil, nil, -1
	case *kmsg.DescribeClusterResponse:
		r.Brokers = nil
	}
	s := port.ReplaceAllString(fieldsOf(reflect.ValueOf(resp)), "${1}PORT")
	s = regexp.MustCompile(`pos=\d+ lim=\d+ cap=\d+`).ReplaceAllString(s, "SIZE")
	s = strings.ReplaceAll(strings.ReplaceAll(s, notAuthorized, "notAuthorized"), `"This is not the correct controller for this cluster."`, "notController")
	return topicID.ReplaceAllStringFunc(s, func(id string) string {
		if name := topicIDs[id]; name != "" {
			return name
		}
		return "new"
	})
}

func TestPermissions(t *testing.T) {
	for _, c := range accessCases() {
		t.Run(c.name, func(t *testing.T) {
			c.req.SetVersion(c.version)
			for user, want := range c.want {
				r := newMultiUserEndpoint(t, nil)
				r.ctl.SetActive(!c.standby)
				if got := textOf(r.as(t, user).ask(c.req)); got != want {
					t.Errorf("%s gets\n%s, want\n%s", user, got, want)
				}
				if got := planned(r.ctl.Calls()); user == "alice" && got != c.planned || user == "bob" && got != "" {
					t.Errorf("the planner gets %q of the request of %s", got, user)
				}
			}
		})
	}
}

// planned returns the topics that the planner was asked to change.
func planned(calls []api.CallBody) string {
	var names []string
	for _, call := range calls {
		switch call := call.(type) {
		case api.CreateTopics:
			for _, t := range call.Topics {
				names = append(names, t.Name)
			}
		case api.DeleteTopics:
			for _, t := range call.Topics {
				names = append(names, t.Name+topicIDs[hex.EncodeToString(t.ID[:])])
			}
		case api.CreatePartitions:
			for _, t := range call.Topics {
				names = append(names, t.Name)
			}
		}
	}
	return strings.Join(names, " ")
}

// Like brokers, Baton rejects deletions before it checks permissions if delete.topic.enable is false.
func TestDeletionDisabledWithACLs(t *testing.T) {
	r := newMultiUserEndpoint(t, func(c *server.Config) { c.DeleteTopics = func() bool { return false } })
	for version, want := range map[int16]string{2: `{Topics:[{Topic:"a1" ErrorCode:42}]}`, 3: `{Topics:[{Topic:"a1" ErrorCode:73}]}`} {
		req := &kmsg.DeleteTopicsRequest{Version: version, TopicNames: []string{"a1"}}
		if got := textOf(r.as(t, "bob").ask(req)); got != want {
			t.Errorf("v%d: %s, want %s", version, got, want)
		}
	}
}

// A super user gets the responses of a cluster without an authorizer.
func TestSuperUserGetsAllResponses(t *testing.T) {
	acls := testACLs()
	respond := func(req kmsg.Request, active bool, secured bool) string {
		cfg := server.Config{ID: servertest.BatonID, Principal: func(string) string { return "User:admin" }}
		if secured {
			cfg.ACLs = func() (*acl.ACLs, error) { return acls, nil }
		}
		ctl := servertest.NewController(servertest.ViewFor(servertest.Full))
		ctl.SetActive(active)
		id := "peer"
		frame, err := wire.AppendRequest(nil, &id, 1, req)
		if err != nil {
			t.Fatal(err)
		}
		out, err := server.New(cfg, ctl, servertest.Brokers(nil)).Handle(context.Background(), listener, frame[4:])
		if err != nil {
			return err.Error()
		}
		_, body, err := wire.ParseResponseHeader(out[4:], req.Key(), req.GetVersion())
		resp := req.ResponseKind()
		if err != nil || resp.ReadFrom(body) != nil {
			t.Fatalf("key %d: %v", req.Key(), err)
		}
		return textOf(resp)
	}
	for key, versions := range servertest.Keys() {
		for v := versions[0]; v <= versions[1]; v++ {
			if key == 5 && v == 4 {
				continue // wire cannot encode it
			}
			for _, active := range []bool{true, false} {
				req := servertest.Request(key, v, servertest.Full)
				if open, secured := respond(req, active, false), respond(req, active, true); open != secured {
					t.Errorf("key %d v%d, active %v:\n%s\n%s", key, v, active, open, secured)
				}
			}
		}
	}
}

// deniedCounter counts denied requests.
type deniedCounter struct {
	server.NoMetrics
	denied chan int16
}

func (c deniedCounter) Denied(key int16) { c.denied <- key }

// A broker without ClusterAction is a defect of the cluster, a client without permission is not.
func TestDeniedBrokerIsLogged(t *testing.T) {
	core, logs := observer.New(zap.DebugLevel)
	counter := deniedCounter{denied: make(chan int16, 1)}
	r := newMultiUserEndpoint(t, func(c *server.Config) { c.Log, c.Metrics = zap.New(core), counter })
	r.as(t, "CN=broker 1").ask(kmsg.NewPtrAlterPartitionRequest())
	if key := <-counter.denied; key != 56 {
		t.Errorf("counted key %d", key)
	}
	found := logs.FilterMessage("broker request denied").FilterLevelExact(zap.WarnLevel).All()
	want := map[string]any{"api": "AlterPartition", "principal": "User:CN=broker 1", "host": "127.0.0.1", "listener": listener, "missing_acl": "ClusterAction on Cluster kafka-cluster"}
	if len(found) != 1 || !maps.Equal(found[0].ContextMap(), want) {
		t.Errorf("logged %v", found)
	}
	logs.TakeAll()
	r.as(t, "bob").ask(kmsg.NewPtrElectLeadersRequest())
	found = logs.All()
	want = map[string]any{"api": "ElectLeaders", "principal": "User:bob", "host": "127.0.0.1", "listener": listener, "operation": "Alter", "resource_type": "Cluster", "resource": "kafka-cluster"}
	if len(found) != 1 || found[0].Level != zap.DebugLevel || !maps.Equal(found[0].ContextMap(), want) {
		t.Errorf("logged %v", found)
	}
}

// While the ACLs are unknown, only ApiVersions is answered: clients try again after a disconnect, but not after an authorization error.
func TestUnknownACLs(t *testing.T) {
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.ACLs = func() (*acl.ACLs, error) { return nil, errors.New("not read yet") }
	})
	for key, versions := range servertest.Keys() {
		p := r.dial(t)
		p.ask(kmsg.NewPtrApiVersionsRequest())
		if key != 18 {
			p.send(servertest.Request(key, versions[0], servertest.Full))
			p.expectClosed()
		}
	}
	if len(r.ctl.Calls()) > 0 {
		t.Errorf("calls %v", r.ctl.Calls())
	}
}

// The journal names the user who requested an election, if users are known.
func TestElectionNamesUser(t *testing.T) {
	r := newMultiUserEndpoint(t, nil)
	r.as(t, "carol").ask(kmsg.NewPtrElectLeadersRequest())
	if call, _ := r.ctl.Calls()[0].(api.ElectLeaders); call.Who != `User:carol with client id "peer"` {
		t.Errorf("requested by %s", call.Who)
	}
}

// A client id that is a broker's id does not make a client a broker.
func TestClientIDIsNoPermission(t *testing.T) {
	r := newMultiUserEndpoint(t, nil)
	for user, want := range map[string]bool{"carol": true, "alice": false} {
		p := r.as(t, user)
		p.client = "1"
		p.ask(createRequest(0, "a-of-"+user))
		calls := r.ctl.Calls()
		if call, _ := calls[len(calls)-1].(api.CreateTopics); call.Automatic != want {
			t.Errorf("%s: %+v", user, call)
		}
	}
}

// A quota applies to the name of the principal, as it is in the certificate or the login.
func TestQuotaOfUser(t *testing.T) {
	for _, user := range []string{"alice", "CN=é *,O=a:b%2A"} {
		r := newTestEndpoint(t, 1, func(c *server.Config) { c.Principal = func(string) string { return "User:" + user } })
		r.dial(t).ask(createRequest(0, "a"))
		if call, _ := r.ctl.Calls()[0].(api.CreateTopics); call.Caller.Client != (quota.Client{User: user, ID: "peer"}) {
			t.Errorf("%s: %+v", user, call.Caller)
		}
	}
}
