package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/epoch"
	"baton/kafka/probe"
	"baton/zkstore/znode"
)

// passed returns the findings that are OK, as "item: detail".
func passed(r Report) (out []string) {
	for _, f := range r.Findings {
		if f.Level == OK {
			out = append(out, f.Item+": "+f.Detail)
		}
	}
	return out
}

// wantPassed checks that each text is in a finding that is OK. A text that begins with "no " must not be in any.
func wantPassed(t *testing.T, name string, r Report, texts ...string) {
	t.Helper()
	for _, text := range texts {
		text, absent := strings.CutPrefix(text, "no ")
		item, detail, _ := strings.Cut(text, ": ")
		found := slices.ContainsFunc(passed(r), func(f string) bool { return strings.HasPrefix(f, item+": ") && strings.Contains(f, detail) })
		if found == absent {
			t.Errorf("%s: %q is among the passed checks: %v\n%s", name, text, found, strings.Join(passed(r), "\n"))
		}
	}
}

// The report lists what it has checked, with the values that it has found, so that an operator sees that it is the right cluster.
func TestReportNamesWhatHasPassed(t *testing.T) {
	this := znode.Member{ID: 2000001, BatonInfo: znode.BatonInfo{Name: "one"}, Endpoint: "10.0.0.5:9290", PID: 77}
	other := znode.Member{ID: 2000002, BatonInfo: znode.BatonInfo{Name: "two"}, Reach: &znode.Reach{}}
	for name, c := range map[string]struct {
		change func(*Facts)
		want   []string
	}{
		"healthy": {func(f *Facts) { f.Servers[0].Epoch = 6 }, []string{
			"ZooKeeper zk1:2181: leader, epoch 6", "ZooKeeper session: zk1:2181", "chroot: /kafka", "cluster id: abc", "/controller: broker 1",
			"/baton/hold: ", "/migration: ", "node.id: 2000001", "brokers: 1, 2", "broker 2: 10.0.0.1:9092", "inter.broker.protocol.version: 3.9",
			"listener CLIENT: 10.0.0.5:9291", "settings: ", "work in progress: no ", "topics: 6 partitions", "no other Batons: ",
		}},
		"one server": {func(f *Facts) { f.Servers = []Server{{Addr: "a:1", Mode: "standalone"}, {Addr: "b:1"}} },
			[]string{"ZooKeeper a:1: standalone", "no ZooKeeper a:1: epoch", "ZooKeeper b:1: reachable"}},
		"no chroot":           {func(f *Facts) { f.Config = parse(t, "zookeeper.connect=zk1:2181") }, []string{"no chroot: "}},
		"another setting":     {func(f *Facts) { f.Brokers[1].Configs["unclean.leader.election.enable"] = "true" }, []string{"no settings: "}},
		"no settings to read": {func(f *Facts) { f.Brokers[0].Configs, f.Brokers[1].Configs = nil, nil }, []string{"no settings: ", "no inter.broker.protocol.version: "}},
		"an unreadable hold":  {func(f *Facts) { f.Role.Bad = map[string]string{"/baton/hold": "no JSON"} }, []string{"no /baton/hold: "}},
		"a failed read":       {func(f *Facts) { f.ReadErrs = []string{"denied"} }, []string{"no topics: ", "no /migration: "}},
		"deletions":           {func(f *Facts) { f.Topics.Deleting = []string{"old"} }, []string{"work in progress: old", "no work in progress: reassign"}},
		"reassignments":       {func(f *Facts) { f.Topics.Reassigning = []string{"big"} }, []string{"work in progress: big", "no work in progress: deletion"}},
		"two Batons run": {func(f *Facts) { f.Role.Members, f.Address.Addr = []znode.Member{this, other}, this.Endpoint },
			[]string{"other Batons: 2000002 (two", "no other Batons: 2000001", "node.id: pid 77", "no node.id: not in use", "own address: another Baton"}},
		"this Baton is active": {func(f *Facts) { f.Role.Controller.BrokerID, f.Role.Controller.Baton = this.ID, &this.BatonInfo },
			[]string{"/controller: Baton 2000001"}},
		"another Baton is active": {func(f *Facts) { f.Role.Controller.BrokerID, f.Role.Controller.Baton = other.ID, &other.BatonInfo },
			[]string{"/controller: Baton 2000002"}},
		"any port": {func(f *Facts) {
			f.Config, f.Role.Members = parse(t, "listeners=INTERNAL://10.0.0.5:0,CLIENT://10.0.0.5:9291"), []znode.Member{this}
		}, []string{"node.id: pid 77"}},
		"certificates": {func(f *Facts) {
			f.Certificates = []Certificate{{Listener: "A", Subject: "CN=a", ValidFor: 90 * 24 * time.Hour}, {Listener: "B"}}
		}, []string{"certificate A: 90 days", "certificate B: "}},
		"Kerberos": {func(f *Facts) { f.Kerberos = []KerberosService{{Listener: "A", Principal: "kafka/a"}} }, []string{"Kerberos A: kafka/a"}},
		"ACLs":     {func(f *Facts) { withACLs(t, f) }, []string{AuthorizerKey + ": 1, 2", "permissions: User:ANONYMOUS"}},
		"a strategy for some topics": {func(f *Facts) {
			f.Config, f.Topics.Names = parse(t, "unclean.recovery.strategy.topics=a=longest"), []string{"a", "b"}
		}, []string{"unclean.recovery.strategy: unclean.leader.election.enable applies"}},
		"no backups": {func(*Facts) {}, []string{"backup.dir: empty"}},
		"backups":    {func(f *Facts) { f.Config = parse(t, "backup.dir=/b") }, []string{"no backup.dir: "}},
		"a strategy for all topics": {func(f *Facts) { f.Config = parse(t, "unclean.recovery.strategy=longest") },
			[]string{"unclean.recovery.strategy: longest"}},
		"ready to leave": {func(f *Facts) { *f = *readyToLeave(t) },
			[]string{"migration: not started", "/controller: broker 1", "topics: 6 partitions", "no chroot: "}},
	} {
		f := healthy(t)
		c.change(f)
		evaluate := Evaluate
		if f.Leave != nil {
			evaluate = EvaluateLeave
		}
		r := evaluate(f)
		wantPassed(t, name, r, c.want...)
		if r.OK+r.Warnings+r.Failures != len(r.Findings) {
			t.Errorf("%s: the totals are not those of the findings: %+v", name, r)
		}
	}
}

// A broker that cannot be checked, or has a problem, hides nothing about the brokers after it.
func TestEveryBrokerIsChecked(t *testing.T) {
	const protocol = "inter.broker.protocol.version"
	unreachable := func(f *Facts) { f.Brokers[0].Configs, f.Brokers[0].Access, f.Brokers[0].Err = nil, nil, "refused" }
	evaluateEach(t, map[string]spoiled{
		"an unknown protocol": {func(f *Facts) { unreachable(f); f.Brokers[1].Configs[protocol] = "9.9" },
			[]string{"fail broker 1: refused", "fail " + protocol + ": 9.9"}},
		"two unknown ones": {func(f *Facts) { f.Brokers[0].Configs[protocol], f.Brokers[1].Configs[protocol] = "9.9", "9.8" },
			[]string{"fail " + protocol + ": 9.9", "fail " + protocol + ": 9.8"}},
		"a policy": {func(f *Facts) { unreachable(f); f.Brokers[1].Configs["create.topic.policy.class.name"] = "a.B" },
			[]string{"fail broker 1: refused", "fail create.topic.policy.class.name: a.B"}},
		"two other settings": {func(f *Facts) {
			f.Brokers[0].Configs["num.partitions"], f.Brokers[1].Configs["num.partitions"] = "8", "9"
		},
			[]string{"warn num.partitions: 8 on broker 1 and 9 on broker 2, so Baton uses 9"}},
		"two other listeners": {func(f *Facts) {
			f.Brokers[0].Configs["inter.broker.listener.name"], f.Brokers[1].Configs["inter.broker.listener.name"] = "A", ""
			f.Brokers[1].Configs["security.inter.broker.protocol"] = "SSL"
		}, []string{`fail inter.broker.listener.name: "A"`, `fail inter.broker.listener.name: "SSL"`}},
		"a missing permission": {func(f *Facts) { withACLs(t, f); unreachable(f); f.Brokers[1].Access.ClusterAction = false },
			[]string{"fail broker 1: refused", "fail cluster permissions: ClusterAction"}},
		"after unknown permissions": {func(f *Facts) {
			withACLs(t, f)
			f.Brokers[0].Access, f.Brokers[1].Access.AnyGroup = &Access{Host: "10.0.0.5", Err: "closed"}, true
			f.Brokers[1].Access.ClusterAction = false
		}, []string{"fail permissions: broker 2", "warn broker 1: closed", "fail cluster permissions: ClusterAction"}},
		"a generated id": {func(f *Facts) {
			f.Config, f.Brokers[0].Configs["broker.id.generation.enable"] = parse(t, "node.id=1001"), "false"
		}, []string{"warn node.id: reserved.broker.max.id"}},
	})
}

func TestLimitsOfTheChecks(t *testing.T) {
	evaluateEach(t, map[string]spoiled{
		"all brokers have a rack":       {func(f *Facts) { f.Brokers[0].HasRack, f.Brokers[1].HasRack = true, true }, nil},
		"Kafka 2.4":                     {func(f *Facts) { f.Brokers[0].APIs[apiLeaderAndISR] = probe.Range{Max: leaderAndISR24} }, nil},
		"a broker in KRaft mode":        {func(f *Facts) { f.Brokers[0].Configs["process.roles"] = "broker" }, []string{"fail broker 1: KRaft"}},
		"states of the current epoch":   {func(f *Facts) { f.Topics.HighestEpoch = 14 }, nil},
		"the highest epoch to claim on": {func(f *Facts) { f.Topics.HighestEpoch = epoch.MaxController }, []string{"warn /controller_epoch: 14"}},
		"the lowest recommended id":     {func(f *Facts) { f.Config = parse(t, "node.id=2000000") }, nil},
		"the highest reserved id":       {func(f *Facts) { f.Config = parse(t, "node.id=1000") }, []string{"warn node.id: in the range"}},
		"the ids of other Batons":       {func(f *Facts) { f.Batons = []int32{2000001, 2000002} }, nil},
		"replicas on another Baton": {func(f *Facts) { f.Batons, f.Topics.OnBatons = []int32{2000002}, map[int32][]string{2000002: {"t"}} },
			[]string{"warn replicas on Baton ids: 2000002"}},
		"a name only in the certificate's subject": {func(f *Facts) {
			f.Certificates = []Certificate{{Listener: "A", Subject: "CN=a", ValidFor: 90 * 24 * time.Hour, NoSAN: true}}
		}, []string{"warn certificate A: CN=a"}},
		"no Kerberos user": {func(f *Facts) { f.Brokers[1].NoUser = "no rule" }, []string{"fail Kerberos realm: no rule"}},
		"a listener with two protocols": {func(f *Facts) { f.Brokers[0].Endpoints[1].Protocol = cluster.SSL },
			[]string{"warn listener CLIENT: PLAINTEXT, SSL"}},
		"brokers protect their znodes": {func(f *Facts) {
			f.Brokers[0].Configs["zookeeper.set.acl"], f.Brokers[1].Configs["zookeeper.set.acl"] = "true", "false"
		},
			[]string{"fail zookeeper.set.acl: brokers 1 have true"}},
		"Kafka's own principal builder": {func(f *Facts) {
			withACLs(t, f)
			f.Brokers[0].Configs[builderKey] = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"
		}, nil},
		"an ample static quota": {func(f *Facts) { f.Brokers[0].Configs[staticQuotaKey] = "9223372036854775807" }, nil},
		"a dynamic quota takes precedence": {func(f *Facts) {
			withQuota("/config/clients/baton", ampleQuota, false)(f)
			f.Brokers[0].Configs[staticQuotaKey] = "1000"
		}, nil},
	})
}

func TestOnlyTheOrderOfRulesIsADifference(t *testing.T) {
	const rules = "ssl.principal.mapping.rules"
	if !compatible(mechanismsKey, "PLAIN, GSSAPI", "GSSAPI,PLAIN") || !compatible(rules, "RULE:a/b/, DEFAULT", "RULE:a/b/,DEFAULT") {
		t.Error("want lists to be compared by their items")
	}
	if compatible(rules, "RULE:a/b/,DEFAULT", "DEFAULT,RULE:a/b/") {
		t.Error("the first rule that matches applies, so their order counts")
	}
}
