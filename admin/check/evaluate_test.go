package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/epoch"
	"baton/kafka/probe"
	"baton/zkstore/znode"
)

const properties = `
zookeeper.connect=zk1:2181,zk2:2181/kafka
zookeeper.session.timeout.ms=6000
node.id=2000001
instance.name=one
controller.mode=observe
listeners=INTERNAL://10.0.0.5:9290,CLIENT://10.0.0.5:9291
listener.security.protocol.map=INTERNAL:PLAINTEXT,CLIENT:PLAINTEXT,SECURE:SSL
inter.broker.listener.name=INTERNAL
inter.broker.protocol.version=3.9
`

func parse(t *testing.T, sets ...string) *config.Config {
	t.Helper()
	c, _, err := config.Parse(strings.NewReader(properties), "baton.properties", sets)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func brokerFacts(id int32) Broker {
	return Broker{
		Broker: cluster.Broker{ID: id, Endpoints: []cluster.Endpoint{
			{Listener: "INTERNAL", Host: "10.0.0.1", Port: 9092}, {Listener: "CLIENT", Host: "10.0.0.1", Port: 9093}}},
		Addr: "10.0.0.1:9092", APIs: map[int16]probe.Range{4: {Max: 7}, 5: {Max: 4}, 6: {Max: 8}},
		Configs: map[string]string{"inter.broker.protocol.version": "3.9-IV0", "inter.broker.listener.name": "INTERNAL",
			"unclean.leader.election.enable": "false", "broker.id.generation.enable": "true", "reserved.broker.max.id": "1000"},
	}
}

// healthy is a cluster in which there is nothing to find.
func healthy(t *testing.T) *Facts {
	t.Helper()
	return &Facts{
		Config:    parse(t),
		Servers:   []Server{{Addr: "zk1:2181", Mode: "leader", Version: "3.8.4"}, {Addr: "zk2:2181", Mode: "follower", Version: "3.8.4"}},
		Session:   Session{Server: "zk1:2181", Timeout: 6 * time.Second, HasChroot: true},
		ClusterID: "abc", Role: znode.RoleView{Controller: &znode.Registration{BrokerID: 1, KRaftEpoch: -1, Owner: 77}, Epoch: 14},
		Brokers: []Broker{brokerFacts(1), brokerFacts(2)},
		Topics:  Topics{Count: 2, Partitions: 6},
	}
}

func TestHealthyClusterHasNoFindings(t *testing.T) {
	r := Evaluate(healthy(t))
	for _, f := range r.Findings {
		if f.Level != OK {
			t.Errorf("%+v", f)
		}
	}
	if r.ExitCode() != 0 || r.OK == 0 {
		t.Errorf("%+v", r)
	}
}

// spoiled is a case: one thing is made bad, and every finding that is not OK is listed.
type spoiled struct {
	spoil func(f *Facts)
	want  []string // "level item: part of the detail"
}

func evaluateEach(t *testing.T, cases map[string]spoiled) {
	t.Helper()
	for name, c := range cases {
		f := healthy(t)
		c.spoil(f)
		compare(t, name, Evaluate(f), c.want)
	}
}

func TestRulesOfTheRole(t *testing.T) {
	hold := &znode.Hold{Who: "ann", Why: "trial over", When: time.Unix(0, 0)}
	evaluateEach(t, map[string]spoiled{
		"a server down": {func(f *Facts) { f.Servers[1].Err = "connection refused" }, []string{"warn ZooKeeper zk2:2181: connection refused"}},
		"timeout bounded": {func(f *Facts) { f.Session.Timeout = 4 * time.Second },
			[]string{"warn ZooKeeper session: requested timeout 6s, got 4s"}},
		"no chroot": {func(f *Facts) { f.Session.HasChroot, f.ClusterID = false, "" },
			[]string{"fail chroot: /kafka does not exist", "fail cluster id: does not exist"}},
		"read refused": {func(f *Facts) { f.ReadErrs = []string{"/brokers/ids: not authenticated"} }, []string{"fail reading ZooKeeper: not authenticated"}},
		"nobody holds": {func(f *Facts) { f.Role.Controller = nil }, []string{"warn /controller: no active controller"}},
		"KRaft holds":  {func(f *Facts) { f.Role.Controller.KRaftEpoch = 3 }, []string{"fail /controller: KRaft controller 1"}},
		"persistent":   {func(f *Facts) { f.Role.Controller.Owner = 0 }, []string{"fail /controller: not ephemeral"}},
		"unregistered holder": {func(f *Facts) { f.Role.Controller.BrokerID = 9 },
			[]string{"warn /controller: broker 9, which is not registered"}},
		"never any controller": {func(f *Facts) { f.Role.EpochVersion = -1 }, []string{"warn /controller_epoch: no controller has been elected"}},
		"migration":            {func(f *Facts) { f.Role.Migration = "dual write" }, []string{"fail /migration: dual write"}},
		"migration prepared":   {func(f *Facts) { f.Role.KRaft = &znode.Migration{ControllerID: -1} }, []string{"warn /migration: prepared"}},
		"migration rolled back": {func(f *Facts) { f.Role.KRaft = &znode.Migration{ControllerID: 3000, Offset: 9} },
			[]string{"warn /migration: /migration is left from a migration to KRaft that was rolled back"}},
		"an empty /migration": {func(f *Facts) { f.Role.KRaft = &znode.Migration{ControllerID: -1, Empty: true} },
			[]string{"warn /migration: zookeeper-security-migration"}},
		"states of a higher epoch": {func(f *Facts) { f.Topics.HighestEpoch, f.Topics.HighestPath = 500, "/x/state" },
			[]string{"warn /controller_epoch: it is 14, but /x/state has controller epoch 500"}},
		"a state of the highest epoch": {func(f *Facts) { f.Topics.HighestEpoch, f.Topics.HighestPath = epoch.MaxController+1, "/x/state" },
			[]string{"fail /controller_epoch: /x/state has controller epoch 2000000001"}},
		"our id is in use by this very Baton": {func(f *Facts) {
			f.Role.Members = []znode.Member{{ID: 2000001, BatonInfo: znode.BatonInfo{Name: "one"}, Endpoint: "10.0.0.5:9290"}}
		}, nil},
		"our id is in use elsewhere": {func(f *Facts) {
			f.Role.Members = []znode.Member{{ID: 2000001, BatonInfo: znode.BatonInfo{Name: "one"}, Host: "h1", Endpoint: "10.0.0.6:9290"}}
		}, []string{"fail node.id: 2000001 is in use by a running Baton (one on h1, pid 0)"}},
		"a broker's id among those of Batons": {func(f *Facts) { f.Batons = []int32{2}; f.Topics.OnBatons = map[int32][]string{2: {"a"}} },
			[]string{"warn /baton/ids/2: 2 is the id of a broker"}},
		"our id was a broker's before": {func(f *Facts) {
			f.Batons, f.Topics.InSync, f.Topics.OnBatons = []int32{2000001}, map[int32]string{2000001: "a-0"}, map[int32][]string{2000001: {"a"}}
		}, []string{"fail node.id: 1 topic has replicas on 2000001"}},
		"hold": {func(f *Facts) { f.Role.Hold = hold }, []string{"warn /baton/hold: set by ann at 1970-01-01 00:00:00Z: trial over"}},
		"our id holds under another name": {func(f *Facts) {
			f.Role.Controller.BrokerID, f.Role.Controller.Baton = 2000001, &znode.BatonInfo{Name: "two", Version: "1"}
		}, []string{"fail /controller: the active controller is Baton 2000001 (two"}},
		"our id is a broker's": {func(f *Facts) { f.Brokers[0].ID = 2000001; f.Role.Controller.BrokerID = 2 },
			[]string{"fail node.id: 2000001 is the id of a registered broker"}},
		"our id is a live Baton's": {func(f *Facts) {
			f.Role.Members = []znode.Member{{ID: 2000001, BatonInfo: znode.BatonInfo{Name: "two"}, Host: "h2"}}
		}, []string{"fail node.id: in use by a running Baton (two on h2, pid 0)"}},
		"our id could be generated": {func(f *Facts) { f.Config = parse(t, "node.id=1500") }, []string{"warn node.id: above reserved.broker.max.id (1000)"}},
		"our id is low":             {func(f *Facts) { f.Config = parse(t, "node.id=900") }, []string{"warn node.id: 900 is in the range"}},
		"replicas on our id": {func(f *Facts) { f.Topics.OnBatons = map[int32][]string{2000001: {"a", "b"}} },
			[]string{"fail node.id: 2 topics have replicas on 2000001, which was not a Baton's id: a, b"}},
		"replicas to repair": {func(f *Facts) { f.Batons = []int32{2000001}; f.Topics.OnBatons = map[int32][]string{2000001: {"a"}} },
			[]string{"warn replicas on Baton ids: 1 topic has"}},
	})
}

func TestRulesOfTheBrokers(t *testing.T) {
	evaluateEach(t, map[string]spoiled{
		"no brokers": {func(f *Facts) { f.Brokers = nil; f.Role.Controller = nil }, []string{"warn /controller: no active controller", "warn brokers: no broker"}},
		"unreadable registration": {func(f *Facts) { f.BadBrokers = []api.Bad{{Path: "/brokers/ids/3", Reason: "no JSON"}} },
			[]string{"fail /brokers/ids/3: no JSON"}},
		"broker unreachable":      {func(f *Facts) { f.Brokers[0].Err = "timeout" }, []string{"fail broker 1: timeout"}},
		"broker without listener": {func(f *Facts) { f.Brokers[0].Addr = "" }, []string{"fail broker 1: no endpoint on listener INTERNAL, only on INTERNAL, CLIENT"}},
		"KRaft broker":            {func(f *Facts) { delete(f.Brokers[0].APIs, 4) }, []string{"fail broker 1: KRaft mode"}},
		"migrating broker":        {func(f *Facts) { f.Brokers[0].Configs["zookeeper.metadata.migration.enable"] = "true" }, []string{"fail zookeeper.metadata.migration.enable: true on broker 1: a migration to KRaft"}},
		"one broker without a rack": {func(f *Facts) { f.Brokers[0].Rack, f.Brokers[0].HasRack = "a", true },
			[]string{"warn broker.rack: brokers 1 have a rack, brokers 2 have none"}},
		"old broker": {func(f *Facts) { f.Brokers[0].APIs[4] = probe.Range{Max: 2} }, []string{"warn broker 1: older than 2.4"}},
		"secretive broker": {func(f *Facts) { f.Brokers[0].Configs, f.Brokers[0].ConfErr = nil, "CLUSTER_AUTHORIZATION_FAILED" },
			[]string{"warn broker 1: CLUSTER_AUTHORIZATION_FAILED"}},
		"older protocol on one": {func(f *Facts) { f.Brokers[1].Configs["inter.broker.protocol.version"] = "2.8-IV1" },
			[]string{"warn inter.broker.protocol.version: the brokers have different versions: 2.8-IV1 on 2; 3.9-IV0 on 1"}},
		"protocol not set": {func(f *Facts) {
			f.Config, _, _ = config.Parse(strings.NewReader(strings.Replace(properties, "inter.broker.protocol.version=3.9\n", "", 1)), "baton.properties", nil)
			f.Brokers[0].Configs["inter.broker.protocol.version"], f.Brokers[1].Configs["inter.broker.protocol.version"] = "2.8-IV1", "2.8-IV1"
		}, nil},
		"our protocol is older": {func(f *Facts) { f.Config = parse(t, "inter.broker.protocol.version=2.8") }, []string{"warn inter.broker.protocol.version: would be missing"}},
		"unknown protocol": {func(f *Facts) { f.Brokers[1].Configs["inter.broker.protocol.version"] = "4.0-IV3" },
			[]string{"fail inter.broker.protocol.version: broker 2 has \"4.0-IV3\""}},
		"other inter-broker listener": {func(f *Facts) { f.Brokers[1].Configs["inter.broker.listener.name"] = "CLIENT" },
			[]string{"fail inter.broker.listener.name: Baton has \"INTERNAL\", brokers 2 have \"CLIENT\""}},
		"brokers have a control plane": {func(f *Facts) { f.Brokers[0].Configs["control.plane.listener.name"] = "CONTROL" },
			[]string{"fail control.plane.listener.name: brokers 1 have \"CONTROL\""}},
		"a listener we lack": {func(f *Facts) {
			f.Brokers[0].Endpoints = append(f.Brokers[0].Endpoints, cluster.Endpoint{Listener: "EXTRA"})
		},
			[]string{"warn listener EXTRA: no such listener"}},
		"a listener that is left unpublished": {func(f *Facts) {
			f.Config = parse(t, "verdict.ignored.listeners=EXTRA")
			f.Brokers[0].Endpoints = append(f.Brokers[0].Endpoints, cluster.Endpoint{Listener: "EXTRA"})
		}, nil},
		"a listener we cannot serve": {func(f *Facts) {
			f.Config = parse(t, "listeners=INTERNAL://10.0.0.5:9290,CLIENT://10.0.0.5:9291,SECURE://10.0.0.5:9292")
			f.Brokers[0].Endpoints = append(f.Brokers[0].Endpoints, cluster.Endpoint{Listener: "SECURE", Protocol: cluster.SSL})
		}, []string{"warn listener SECURE: Baton does not open it"}},
		"inter-broker over TLS": {func(f *Facts) {
			for i := range f.Brokers {
				f.Brokers[i].Endpoints[0].Protocol = cluster.SASLSSL
			}
		}, []string{"fail listener INTERNAL: SASL_SSL on the brokers, PLAINTEXT on Baton"}},
		"mixed protocols": {func(f *Facts) { f.Brokers[1].Endpoints[1].Protocol = cluster.SSL },
			[]string{"warn listener CLIENT: different protocols for it: PLAINTEXT, SSL"}},
		"other default": {func(f *Facts) { f.Brokers[1].Configs["unclean.leader.election.enable"] = "true" },
			[]string{"warn unclean.leader.election.enable: false on broker 1 and true on broker 2, so Baton uses false"}},
		"strategies that nobody has": {func(f *Facts) {
			f.Config = parse(t, "unclean.recovery.strategy.topics=orders=longest,audit-*=first,audit-a*=none")
			f.Topics.Names = []string{"audit-a", "payments"}
		}, []string{"warn unclean.recovery.strategy.topics orders=longest: no topic matches",
			"warn unclean.recovery.strategy.topics audit-a*=none: no effect"}},
		"policy": {func(f *Facts) { f.Brokers[1].Configs["create.topic.policy.class.name"] = "com.acme.P" },
			[]string{"fail create.topic.policy.class.name: com.acme.P on broker 2: Baton cannot enforce"}},
		"policy that only an outdated file has": {func(f *Facts) { f.Config = parse(t, "create.topic.policy.class.name=com.acme.Q") }, nil},
		"policy for configs, which brokers run": {func(f *Facts) { f.Brokers[1].Configs["alter.config.policy.class.name"] = "com.acme.Q" }, nil},
		"ACL of /brokers/topics":                {func(f *Facts) { f.Role.Protection = "/brokers/topics has the ACL world:anyone:r" }, []string{"fail ZooKeeper ACLs: world:anyone:r"}},
		"ACL with failed reads": {func(f *Facts) {
			f.Role.Protection, f.ReadErrs = "/brokers/topics has the ACL x", []string{"/brokers/ids: not authenticated"}
		},
			[]string{"fail ZooKeeper ACLs: x", "fail reading ZooKeeper: not authenticated"}},
		"ZooKeeper ACL": {func(f *Facts) { f.Brokers[1].Configs["zookeeper.set.acl"] = "true" }, []string{"fail zookeeper.set.acl: Baton has false, brokers 2 have true"}},
		"deletion":      {func(f *Facts) { f.Topics.Deleting = []string{"x"} }, nil},
		"reassignment":  {func(f *Facts) { f.Topics.Reassigning = []string{"x"} }, nil},
		"bad role":      {func(f *Facts) { f.Role.Bad = map[string]string{"/controller": "no JSON"} }, []string{"fail /controller: invalid content: no JSON"}},
		"bad topics": {func(f *Facts) { f.Topics.Bad = []api.Bad{{Path: "/brokers/topics/x", Reason: "version 9"}} },
			[]string{"warn unreadable topics: the next controller elects no leaders for them"}},
	})
}

func compare(t *testing.T, name string, r Report, want []string) {
	t.Helper()
	var found []Finding
	failures := 0
	for _, f := range r.Findings {
		if f.Level != OK {
			found = append(found, f)
		}
		if f.Level == Fail {
			failures++
		}
	}
	ok := len(found) == len(want)
	for i := 0; ok && i < len(want); i++ {
		head, detail, _ := strings.Cut(want[i], ": ")
		ok = string(found[i].Level)+" "+found[i].Item == head && strings.Contains(found[i].Detail, detail) ||
			strings.HasPrefix(string(found[i].Level)+" "+found[i].Item+": "+found[i].Detail, want[i])
	}
	if !ok {
		t.Errorf("%s: found\n%+v\nwant %q", name, found, want)
	}
	if code := r.ExitCode(); (code == 3) != (failures > 0) || code != 0 && code != 3 {
		t.Errorf("%s: exit code %d with %d failures", name, code, failures)
	}
}

func TestUnreachableZooKeeper(t *testing.T) {
	f := healthy(t)
	f.Servers[0].Err, f.Servers[1].Err, f.Session = "refused", "refused", Session{Err: "no server"}
	r := Evaluate(f)
	if r.ExitCode() != 5 || r.Failures != 3 || len(r.Findings) != 3 {
		t.Errorf("%+v", r)
	}
}

func TestLongListsAreCut(t *testing.T) {
	if got := joinFirst(slices.Repeat([]string{"x"}, 12)); !strings.HasSuffix(got, "x and 2 more") {
		t.Errorf("%q", got)
	}
}

// TestRecoveryIsNamed: which strategy goes for which topics.
func TestRecoveryIsNamed(t *testing.T) {
	f := healthy(t)
	f.Config = parse(t, "unclean.recovery.strategy=longest", "unclean.recovery.strategy.topics=audit-*=none,orders=wait")
	f.Topics.Names = []string{"audit-a", "audit-b", "orders", "payments"}
	var got []string
	for _, x := range Evaluate(f).Findings {
		if strings.HasPrefix(x.Item, "unclean.recovery") {
			got = append(got, string(x.Level)+" "+x.Item+": "+x.Detail)
		}
	}
	want := []string{"ok unclean.recovery.strategy.topics audit-*=none: 2 topics: audit-a, audit-b", "ok unclean.recovery.strategy.topics orders=wait: 1 topic: orders",
		"ok unclean.recovery.strategy: longest for the other 1 topic, unless they set unclean.leader.election.enable themselves"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
