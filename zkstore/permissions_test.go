package zkstore

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/simzk"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
)

// brokerOf is a broker's session. As with zookeeper.set.acl=true, only its login can change what it creates.
type brokerOf struct {
	*testing.T
	conn client.Library
	user string
}

func newBroker(t *testing.T, addr, user string) brokerOf {
	t.Helper()
	s, err := Connect(t.Context(), loginConfig(addr, user))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return brokerOf{t, s.conn.Library, user}
}

func (b brokerOf) acl() []zk.ACL {
	return []zk.ACL{{Perms: zk.PermAll, Scheme: "sasl", ID: b.user}, {Perms: zk.PermRead, Scheme: "world", ID: "anyone"}}
}

// create creates znodes with their parents.
func (b brokerOf) create(acl []zk.ACL, flags int32, paths ...string) {
	b.Helper()
	for _, path := range paths {
		if ok, _, err := b.conn.Exists(path); err != nil {
			b.Fatal(err)
		} else if ok {
			continue
		}
		if znode.ParentOf(path) != "" {
			b.create(acl, 0, znode.ParentOf(path))
		}
		if _, err := b.conn.Create(path, []byte("0"), flags, acl); err != nil {
			b.Fatalf("%s: %v", path, err)
		}
	}
}

func (b brokerOf) setACL(acl []zk.ACL, paths ...string) {
	b.Helper()
	for _, path := range paths {
		if _, err := b.conn.SetACL(path, acl, -1); err != nil {
			b.Fatalf("%s: %v", path, err)
		}
	}
}

// each calls f with all znodes of the tree, the deepest first.
func (b brokerOf) each(path string, f func(path string, acl []zk.ACL)) {
	b.Helper()
	names, _, err := b.conn.Children(path)
	if err != nil {
		b.Fatalf("%s: %v", path, err)
	}
	for _, name := range names {
		if path != "/" || name != "zookeeper" {
			b.each(strings.TrimSuffix(path, "/")+"/"+name, f)
		}
	}
	acl, _, err := b.conn.GetACL(path)
	if err != nil {
		b.Fatalf("%s: %v", path, err)
	}
	f(path, acl)
}

// protectedCluster is one that a broker has started with zookeeper.set.acl=true, and whose other znodes Kafka's tool has protected.
func protectedCluster(t *testing.T, onTxn func(*simzk.Txn)) (addr string, b brokerOf) {
	t.Helper()
	addr, _ = zktest.Server(t, simzk.Options{RequireLogin: true, OnTxn: onTxn})
	b = newBroker(t, addr, "kafka")
	b.setACL(b.acl(), "/")
	b.create(b.acl(), 0, znode.PathBrokerIDs, znode.PathTopics, znode.PathConfigChanges, znode.PathDeleteTopics, znode.PathISRChanges,
		znode.PathTopicConfigs, znode.PathControllerEpoch)
	b.create(b.acl()[:1], 0, znode.PathUserConfigs, "/config/brokers")
	b.create(b.acl(), zk.FlagEphemeral, "/brokers/ids/1")
	return addr, b
}

// What a Baton writes to a protected cluster has the ACLs that Kafka would give it, and a broker can change and delete all of it.
func TestBrokersOwnWhatBatonCreates(t *testing.T) {
	addr, broker := protectedCluster(t, func(x *simzk.Txn) {
		for _, c := range x.Changes { // no znode is open for a moment
			if c.Op == jute.OpSetACL && c.Path != "/" || c.Op == jute.OpCreate && c.Path != "/consumers" && slices.Contains(c.ACL, jute.WorldACL()[0]) {
				t.Errorf("%v %s with the ACL %v", c.Op, c.Path, c.ACL)
			}
		}
	})
	cfg := loginConfig(addr, "kafka")
	cfg.ProtectACLs = true
	s := open(t, cfg)
	fence := claim(t, s, 2000001)
	st := s.Store(fence)
	topic := func(name string) api.WriteBody {
		return api.CreateTopic{Name: name, Partitions: []api.PartitionRead{{Assignment: partition.Assignment{Replicas: []int32{1}}}},
			Configs: []api.TopicConfig{{Name: "retention.ms", Value: new("1")}}}
	}
	id := partition.ID{Topic: "t"}
	for _, w := range []api.WriteBody{
		topic("t"), topic("deleted"), api.CreateState{ID: id, State: stateOf(1, 0, 1)}, api.SetState{ID: id, State: stateOf(1, 0, 1)},
		api.AlterUser{User: "alice", Set: map[string]string{"SCRAM-SHA-512": "x"}}, api.NextProducerIDs{Broker: 1}, api.EnableFeatures{},
		api.MarkTopic{Topic: "deleted"},
	} {
		if got, err := commitAll(t, st, w); err != nil || got[0].Outcome != api.Applied {
			t.Fatalf("%T: %+v, %v", w, got[0], err)
		}
	}
	if got, err := commitAll(t, st, api.DeleteTopic{Name: "deleted"}); err != nil || got[0].Outcome != api.Applied {
		t.Errorf("deleting a topic: %+v, %v", got[0], err)
	}
	if err := s.Role.PutHold(t.Context(), znode.Hold{Who: "a test"}); err != nil {
		t.Error(err)
	}
	count := 0
	broker.each("/", func(path string, acl []zk.ACL) {
		want := "sasl:kafka:cdrwa,world:anyone:r"
		switch {
		case path == "/consumers":
			want = "world:anyone:cdrwa"
		case strings.HasPrefix(path, "/config/users"), strings.HasPrefix(path, "/config/brokers"):
			want = "sasl:kafka:cdrwa"
		}
		if got := formatLibraryACL(acl); got != want {
			t.Errorf("%s has the ACL %s, want %s", path, got, want)
		}
		count++
	})
	if count < 30 {
		t.Errorf("only %d znodes", count)
	}

	if err := s.Role.Release(t.Context(), fence); err != nil {
		t.Fatal(err)
	}
	broker.create(broker.acl(), zk.FlagEphemeral, znode.PathController)
	broker.each(znode.PathTopics, func(path string, _ []zk.ACL) {
		if path == znode.PathTopics {
			return
		}
		if _, err := broker.conn.Multi(s.tree.OpSet(path, []byte("changed"), -1), s.tree.OpDelete(path, -1)); err != nil {
			t.Errorf("a broker cannot change and delete %s: %v", path, err)
		}
	})
}

// A Baton with another login than the brokers' neither claims the role nor creates znodes that the brokers could not change.
func TestAnotherLoginDoesNotClaim(t *testing.T) {
	for _, unprotected := range []bool{false, true} { // true: Kafka's tool has not protected the older znodes yet
		addr, broker := protectedCluster(t, nil)
		if unprotected {
			broker.setACL(zk.WorldACL(zk.PermAll), "/", "/brokers", znode.PathTopics, znode.PathControllerEpoch, znode.PathConfig)
		} else {
			broker.create(zk.WorldACL(zk.PermAll), 0, znode.PathBaton) // else it could not even register
		}
		cfg := loginConfig(addr, "other")
		cfg.ProtectACLs = true
		s, err := Connect(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := s.tree.EnsurePaths(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Batons.Enroll(t.Context(), Enrollment{Member: znode.Member{ID: 2000001}}); err != nil {
			t.Fatal(err)
		}
		v, err := s.Role.ReadRole(t.Context())
		want := "Baton logs in to ZooKeeper as sasl:other, but only sasl:kafka can change /brokers/topics"
		if unprotected {
			want = "Baton logs in to ZooKeeper as sasl:other, but broker 1 as sasl:kafka, so the brokers could not change"
		}
		if err != nil || !strings.Contains(v.Protection, want) || !strings.Contains(v.ProtectionRemedy(), "the JAAS file of the brokers") {
			t.Errorf("got %q and %q, want %q; %v", v.Protection, v.ProtectionRemedy(), want, err)
		}
		if _, err := s.Role.Claim(t.Context(), claimFrom(t, s, 2000001)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("claimed: %v", err)
		}
		broker.each("/", func(path string, acl []zk.ACL) {
			if strings.Contains(formatLibraryACL(acl), "other") {
				t.Errorf("%s belongs to the wrong login: %s", path, formatLibraryACL(acl))
			}
		})
	}
}

// The states of a cluster between `zookeeper.set.acl` and the run of Kafka's tool, in both directions.
func TestProtectionWithLogin(t *testing.T) {
	kafka := func(more ...zk.ACL) []zk.ACL {
		return append([]zk.ACL{{Perms: zk.PermAll, Scheme: "sasl", ID: "kafka"}, {Perms: zk.PermRead, Scheme: "world", ID: "anyone"}}, more...)
	}
	everyone := zk.WorldACL(zk.PermAll)
	digest := append(zk.DigestACL(zk.PermAll, "old", "x"), zk.WorldACL(zk.PermRead)...)
	for name, c := range map[string]struct {
		topics, epoch []zk.ACL // nil: the znode does not exist
		brokers       [][]zk.ACL
		open, protect string // expected text with zookeeper.set.acl false and true; "": Baton may claim
	}{
		"open, no brokers' logins":      {everyone, everyone, [][]zk.ACL{everyone}, "", "zookeeper.set.acl is true for Baton and false for the brokers"},
		"just enabled":                  {everyone, everyone, [][]zk.ACL{kafka(), kafka()}, "", ""},
		"half of the brokers":           {everyone, everyone, [][]zk.ACL{everyone, kafka()}, "", ""},
		"protected":                     {kafka(), kafka(), [][]zk.ACL{kafka()}, "zookeeper.set.acl is false for Baton and true for the brokers", ""},
		"disabled, not unprotected yet": {kafka(), kafka(), [][]zk.ACL{everyone}, "", ""},
		"several identities":            {kafka(digest[0]), kafka(digest[0]), [][]zk.ACL{kafka(digest[0])}, "zookeeper.set.acl is false", ""},
		"another scheme":                {digest, everyone, nil, "but only digest:old can change /brokers/topics", "but only digest:old can change /brokers/topics"},
		"another epoch":                 {everyone, digest, nil, "but only digest:old can change /controller_epoch", "but only digest:old can change /controller_epoch"},
		"brokers of another scheme":     {everyone, everyone, [][]zk.ACL{kafka(), digest}, "", "but broker 2 as digest:old"},
		"brokers offline":               {everyone, everyone, nil, "", ""},
		"all brokers offline":           {kafka(), kafka(), nil, "", ""},
		"new cluster":                   {nil, nil, nil, "", "no broker has been the controller of this cluster yet"},
		"new cluster, a broker starts":  {kafka(), nil, nil, "", ""},
		"new cluster with a broker":     {kafka(), nil, [][]zk.ACL{kafka()}, "zookeeper.set.acl is false", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, _ := zktest.Server(t, simzk.Options{})
			broker := newBroker(t, addr, "kafka")
			if err := broker.conn.(interface{ AddAuth(string, []byte) error }).AddAuth("digest", []byte("old:x")); err != nil {
				t.Fatal(err)
			}
			if c.topics != nil {
				broker.create(everyone, 0, znode.PathTopics)
				broker.setACL(c.topics, znode.PathTopics)
			}
			if c.epoch != nil {
				broker.create(c.epoch, 0, znode.PathControllerEpoch)
			}
			broker.create(everyone, 0, znode.PathBrokerIDs, znode.PathBatonIDs+"/2000001")
			broker.create(everyone, zk.FlagEphemeral, "/brokers/ids/2000001") // a Baton's, which says nothing about the brokers
			for i, acl := range c.brokers {
				broker.create(acl, zk.FlagEphemeral, znode.IDPath(znode.PathBrokerIDs, int32(i+1)))
			}
			for protect, want := range map[bool]string{false: c.open, true: c.protect} {
				cfg := loginConfig(addr, "kafka")
				cfg.ProtectACLs = protect
				s, err := Connect(t.Context(), cfg)
				if err != nil {
					t.Fatal(err)
				}
				defer s.Close()
				v, err := s.Role.ReadRole(t.Context())
				if err != nil || !strings.Contains(v.Protection, want) || (v.Protection == "") != (want == "") || (v.Remedy == "") != (want == "") {
					t.Errorf("zookeeper.set.acl=%t: got %q (%s), want %q; %v", protect, v.Protection, v.Remedy, want, err)
				}
			}
		})
	}
}

// Kafka's tool does not know Baton's znodes, so Baton changes their ACLs itself, in both directions.
func TestOwnZnodesAreRepaired(t *testing.T) {
	addr, broker := protectedCluster(t, nil)
	broker.create(zk.WorldACL(zk.PermAll), 0, znode.PathBatonIDs+"/2000007", znode.PathHold)
	for _, protect := range []bool{true, false, true} {
		want := "world:anyone:cdrwa"
		if protect {
			want = "sasl:kafka:cdrwa,world:anyone:r"
		} else {
			broker.setACL(zk.WorldACL(zk.PermAll), "/brokers/ids/1")
		}
		cfg := loginConfig(addr, "kafka")
		cfg.ProtectACLs = protect
		open(t, cfg).Close()
		paths := []string{}
		broker.each(znode.PathBaton, func(path string, acl []zk.ACL) {
			if paths = append(paths, path); formatLibraryACL(acl) != want {
				t.Errorf("zookeeper.set.acl=%t: %s has the ACL %s", protect, path, formatLibraryACL(acl))
			}
		})
		slices.Sort(paths)
		if got := strings.Join(paths, " "); got != "/baton /baton/hold /baton/ids /baton/ids/2000007 /baton/members /baton/questions /baton/requests /baton/witnesses /baton/writes" {
			t.Error(got)
		}
	}
}

// A Baton that cannot write /baton says which login can.
func TestBatonsZnodesOfAnotherLogin(t *testing.T) {
	addr, _ := zktest.Server(t, simzk.Options{})
	old := newBroker(t, addr, "other")
	old.create(old.acl(), 0, znode.PathBatonMembers, znode.PathBatonIDs, znode.PathQuestions)
	s, err := Connect(t.Context(), loginConfig(addr, "kafka"))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	err = s.tree.EnsurePaths(t.Context())
	if err == nil || !strings.Contains(err.Error(), "only sasl:other can change /baton; with that login, run `setAcl -R /baton world:anyone:cdrwa`") {
		t.Error(err)
	}
}

func TestProtectionNeedsALogin(t *testing.T) {
	_, err := Connect(context.Background(), Config{Servers: []string{"127.0.0.1:1"}, ProtectACLs: true, ConnectTimeout: time.Millisecond})
	if err == nil || !strings.Contains(err.Error(), "zookeeper.set.acl=true requires a login") {
		t.Error(err)
	}
}

func formatLibraryACL(acl []zk.ACL) string {
	return access.FormatACL(convert.All(acl, func(a zk.ACL) jute.ACL { return jute.ACL(a) }))
}

// Each way to have no identity in ZooKeeper, or another one than the brokers, has its own remedy.
func TestRemediesForIdentities(t *testing.T) {
	for want, c := range map[string]struct {
		login   *Login
		protect bool
	}{
		"set zookeeper.ssl.keystore.location": {nil, true},
		"configure authProvider.sasl":         {&Login{}, true},
		"":                                    {&Login{}, false},
	} {
		tr, st := newTree(t, Config{Login: c.login, ProtectACLs: c.protect, TLS: func(string) *tls.Config { return nil }}, znode.PathBaton)
		tr.unwritable = map[string]error{fmt.Sprintf("%s/identity-%x", znode.PathBaton, treeSession): zk.ErrInvalidACL}
		_ = st.s.tree.PrepareProtected(t.Context()) // it finds that the connection has no identity
		if v, err := st.s.Role.ReadRole(t.Context()); err != nil || !strings.HasPrefix(v.Remedy, want) || (v.Remedy == "") != (want == "") {
			t.Errorf("%q, %v, want %q", v.Remedy, err, want)
		}
	}
}

// A znode whose ACL Baton may not change is logged, and keeps neither the others from being repaired nor Baton from claiming.
func TestACLThatCannotBeRepaired(t *testing.T) {
	addr, broker := protectedCluster(t, nil)
	broker.create(zk.WorldACL(zk.PermAll), 0, znode.PathHosts, znode.PathDrained)
	broker.setACL([]zk.ACL{{Perms: zk.PermAll, Scheme: "sasl", ID: "other"}}, znode.PathDrained)
	logged, logs := observer.New(zap.InfoLevel)
	cfg := loginConfig(addr, "kafka")
	cfg.ProtectACLs, cfg.Log = true, zap.New(logged)
	s := open(t, cfg)
	follow(t, s, claim(t, s, 2000001))
	changed, refused := logs.FilterMessage("changed the ACL of a znode"), logs.FilterMessage("cannot change the ACL of a znode")
	if changed.Len() != 2 || refused.Len() != 1 || refused.All()[0].ContextMap()["path"] != znode.PathDrained {
		t.Errorf("the log has %v", logs.All())
	}
}
