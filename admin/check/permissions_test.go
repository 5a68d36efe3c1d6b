package check

import (
	"slices"
	"strings"
	"testing"

	"baton/config"
	"baton/internal/auth/acl"
)

const aclAuthorizer = "kafka.security.authorizer.AclAuthorizer"

// everything are all operations on a topic.
var everything = acl.AllOperations(acl.Topic)

// withACLs is a healthy cluster with Kafka's own authorizer, in which ANONYMOUS may do what Baton needs. spec is "PATTERN:OPERATION:HOST".
func withACLs(t *testing.T, f *Facts, entries ...string) {
	t.Helper()
	f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "super.users=User:admin")
	f.Topics.Names = []string{"a", "b"}
	f.BrokerHosts = map[int32][]string{1: {"10.0.0.1"}, 2: {"10.0.0.2"}}
	if entries == nil {
		entries = []string{"cluster:ClusterAction:*", "cluster:DescribeConfigs:*", "topic:All:10.0.0.5"}
	}
	byPattern := map[acl.Pattern][]acl.Entry{}
	for _, text := range entries {
		part := strings.Split(text, ":")
		p := acl.Pattern{Type: acl.Cluster, PatternType: acl.Literal, Name: acl.ClusterName}
		if part[0] != "cluster" {
			p = acl.Pattern{Type: acl.Topic, PatternType: acl.Literal, Name: "*"}
		}
		i := slices.IndexFunc([]acl.Operation{acl.All, acl.Read, acl.Describe, acl.ClusterAction, acl.DescribeConfigs}, func(o acl.Operation) bool { return o.String() == part[1] })
		o := []acl.Operation{acl.All, acl.Read, acl.Describe, acl.ClusterAction, acl.DescribeConfigs}[i]
		byPattern[p] = append(byPattern[p], acl.Entry{Principal: "User:ANONYMOUS", Host: part[2], Operation: o, Permission: acl.Allow})
	}
	f.ACLs = acl.New(acl.Settings{SuperUsers: []string{"User:admin"}})
	for p, list := range byPattern {
		f.ACLs = f.ACLs.Apply(acl.Change{Pattern: p, Entries: list})
	}
	for i := range f.Brokers {
		f.Brokers[i].Configs[AuthorizerKey] = aclAuthorizer
		f.Brokers[i].Unshown = []string{"ssl.key.password", "super.users"}
		f.Brokers[i].Access = &Access{Host: "10.0.0.5", ClusterAction: true, Topics: map[string]int32{"a": everything, "b": everything}}
	}
}

func TestPermissions(t *testing.T) {
	secured := func(change func(f *Facts)) func(f *Facts) {
		return func(f *Facts) { withACLs(t, f); change(f) }
	}
	each := func(f *Facts, change func(b *Broker)) {
		for i := range f.Brokers {
			change(&f.Brokers[i])
		}
	}
	evaluateEach(t, map[string]spoiled{
		"Kafka's ACLs": {secured(func(*Facts) {}), nil},
		"no Describe on the cluster": {secured(func(f *Facts) { f.Brokers[1].Access.NoLogDirs = true }),
			[]string{"warn load permission: broker 2 does not allow User:ANONYMOUS Describe on the cluster"}},
		"no Describe, and no load": {secured(func(f *Facts) { f.Brokers[1].Access.NoLogDirs, f.Config.LoadInterval = true, 0 }), nil},
		"no ClusterAction": {secured(func(f *Facts) { each(f, func(b *Broker) { b.Access.ClusterAction = false }) }),
			[]string{"fail cluster permissions: brokers 1, 2 do not allow User:ANONYMOUS at 10.0.0.5 ClusterAction on the cluster"}},
		"no DescribeConfigs": {secured(func(f *Facts) {
			b := &f.Brokers[0]
			b.Configs, b.ConfErr, b.Denied, b.Unshown = nil, "CLUSTER_AUTHORIZATION_FAILED", true, nil
		}), []string{"warn broker 1: does not show its settings to Baton", "warn cluster permissions: broker 1 does not allow User:ANONYMOUS at 10.0.0.5 DescribeConfigs on the cluster: Baton cannot follow"}},
		"no Read on a topic": {func(f *Facts) {
			withACLs(t, f, "cluster:ClusterAction:*", "topic:Describe:*", "topic:DescribeConfigs:*")
			each(f, func(b *Broker) { b.Access.Topics = map[string]int32{"a": 1<<acl.Describe | 1<<acl.DescribeConfigs} })
		}, []string{"fail topic permissions: broker 1 does not allow User:ANONYMOUS at 10.0.0.5 Describe and Read on 2 topics: Baton could not compare"}},
		"no DescribeConfigs on a topic": {func(f *Facts) {
			withACLs(t, f, "cluster:ClusterAction:*", "topic:Read:*")
			each(f, func(b *Broker) { b.Access.Topics = map[string]int32{"a": 1<<acl.Describe | 1<<acl.Read} })
		}, []string{"warn topic permissions: broker 1 does not allow User:ANONYMOUS at 10.0.0.5 DescribeConfigs on 2 topics"}},
		"a broker without ClusterAction": {func(f *Facts) { withACLs(t, f, "cluster:ClusterAction:10.0.0.2", "topic:All:*") },
			[]string{"warn broker permissions: no ACL allows User:ANONYMOUS ClusterAction on the cluster at the addresses of brokers 1 (10.0.0.1): if"}},
		"named broker principals": {func(f *Facts) {
			withACLs(t, f, "topic:All:*")
			f.Config.BrokerPrincipals = []string{"User:ANONYMOUS"}
		}, nil},
		"other super users": {secured(func(f *Facts) { f.Brokers[1].Access.Topics["a"] = 0 }),
			[]string{"fail permissions: broker 2 allows User:ANONYMOUS at 10.0.0.5 nothing on topic a, Baton would allow Read, Write,"}},
		"everyone is allowed by the brokers": {secured(func(f *Facts) { each(f, func(b *Broker) { b.Access.AnyGroup = true }) }),
			[]string{"fail permissions: broker 1 allows User:ANONYMOUS at 10.0.0.5 Describe on a consumer group without ACLs, Baton would allow nothing"}},
		"permissions not known": {secured(func(f *Facts) { f.Brokers[0].Access.Err = "timeout" }), []string{"warn broker 1: cannot find out what it allows to Baton: timeout"}},
		"super users only on brokers": {secured(func(f *Facts) { f.Config = parse(t, "authorizer.class.name="+aclAuthorizer) }),
			[]string{"fail super.users: brokers 1, 2 have this setting, Baton does not"}},
		"everyone is allowed only by an outdated file": {secured(func(f *Facts) {
			f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "super.users=User:admin", "allow.everyone.if.no.acl.found=true")
		}), nil},
		"principals of a Java class": {secured(func(f *Facts) { f.Brokers[1].Configs[builderKey] = "org.example.Names" }),
			[]string{"fail principal.builder.class: org.example.Names on brokers 2: Baton cannot run Java classes"}},
		"Strimzi's principal builder": {secured(func(f *Facts) {
			f.Brokers[1].Configs[builderKey] = "io.strimzi.kafka.oauth.server.OAuthKafkaPrincipalBuilder"
		}), nil},
		"a Java class for one listener": {secured(func(f *Facts) { f.Brokers[1].Configs["listener.name.client."+builderKey] = "x.Names" }),
			[]string{"fail principal.builder.class: x.Names on brokers 2"}},
		"a Java class for a listener whose logins are relayed": {secured(func(f *Facts) {
			withLogins(t, f, "OAUTHBEARER", "OAUTHBEARER", "authorizer.class.name="+aclAuthorizer, "super.users=User:admin")
			f.Brokers[1].Configs["listener.name.client."+builderKey] = "x.Names"
		}), nil},
		"principals of a Java class, mapped": {secured(func(f *Facts) {
			f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "super.users=User:admin", "controller.principal.map=CLIENT/*=User:c")
			f.Brokers[1].Configs[builderKey] = "org.example.Names"
		}), nil},
		"every client is a super user": {secured(func(f *Facts) {
			f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "super.users=User:admin", "controller.principal.map=CLIENT/*=User:admin")
		}), []string{"warn controller.principal.map: the rule CLIENT/*=User:admin gives every client of listener CLIENT"}},
		"unreadable ACLs": {secured(func(f *Facts) {
			f.BadACLs, f.UnknownACLs = []string{"znode /kafka-acl/Topic/x: no JSON"}, []string{"entry 1"}
		}),
			[]string{"fail ACLs: znode /kafka-acl/Topic/x: no JSON", "warn ACLs: entry 1"}},
		"no authorizer in Baton's settings": {secured(func(f *Facts) { f.Config, f.ACLs = parse(t), nil }),
			[]string{"fail authorizer.class.name: " + aclAuthorizer + " on brokers 1, 2: Baton has none in its own configuration", "fail super.users: brokers 1, 2 have this setting, Baton does not"}},
		"no authorizer on a broker": {secured(func(f *Facts) { b := &f.Brokers[1]; delete(b.Configs, AuthorizerKey); b.Access, b.Unshown = nil, nil }),
			[]string{"warn authorizer.class.name: none on broker 2: Baton has " + aclAuthorizer}},
		"no settings known": {func(f *Facts) {
			f.Config = parse(t, "authorizer.class.name=x.Y")
			each(f, func(b *Broker) { b.Configs, b.ConfErr = nil, "timeout" })
		}, []string{"warn broker 1: timeout", "warn broker 2: timeout", "fail authorizer.class.name: x.Y in Baton's own configuration: Baton evaluates only"}},
		"another authorizer": {func(f *Facts) {
			f.Config = parse(t, "authorizer.class.name=x.Y")
			each(f, func(b *Broker) { b.Configs[AuthorizerKey] = "x.Y" })
		}, []string{"fail authorizer.class.name: x.Y on brokers 1, 2: Baton evaluates only the ACLs of Kafka's own authorizer"}},
		"another authorizer, accepted": {func(f *Facts) {
			f.Config = parse(t, "authorizer.class.name=x.Y", FallbackKey+"=super.users")
			each(f, func(b *Broker) { b.Configs[AuthorizerKey] = "x.Y" })
		}, []string{"warn authorizer.class.name: x.Y on brokers 1, 2: Baton serves only super users and brokers, as controller.authorizer.fallback=super.users accepts",
			"warn broker identity: the brokers are User:ANONYMOUS, so every client without a login on listener INTERNAL counts as a broker"}},
	})
}

// TestGrant: the commands name Baton's address and the cluster's ZooKeeper.
func TestGrant(t *testing.T) {
	f := healthy(t)
	withACLs(t, f)
	e := &evaluation{Facts: f}
	const command = "kafka-acls --authorizer-properties zookeeper.connect=zk1:2181,zk2:2181/kafka --add --allow-principal "
	if got, want := e.grant([]string{"10.0.0.5"}, []string{"ClusterAction", "DescribeConfigs"}, "--cluster"),
		command+"User:ANONYMOUS --allow-host 10.0.0.5 --operation ClusterAction --operation DescribeConfigs --cluster"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "controller.principal.map=INTERNAL/*=User:it's me")
	f.Config.ZooKeeperLogin, f.Config.JAASFile = &config.ZooKeeperLogin{User: "kafka"}, "/etc/kafka/jaas file"
	if got, want := e.grant(nil, []string{"Read"}, "--topic '*'"),
		"KAFKA_OPTS=-Djava.security.auth.login.config='/etc/kafka/jaas file' "+command+`'User:it'\''s me' --operation Read --topic '*'`; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "zookeeper.ssl.client.enable=true")
	if got, want := e.grant(nil, []string{"Read"}, "--topic '*'"), command+"User:ANONYMOUS --zk-tls-config-file server.properties --operation Read --topic '*'"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	f.Config = parse(t, "authorizer.class.name=x.Y")
	if got := e.grant(nil, []string{"Read"}, "--topic '*'"); !strings.HasPrefix(got, "allow User:ANONYMOUS Read with the tool") {
		t.Error(got)
	}
}

func TestAStricterBatonIsBetterThanNoController(t *testing.T) {
	f := healthy(t)
	withACLs(t, f)
	f.Brokers[0].Access.AnyGroup = true
	if r := Evaluate(f); len(r.Harmful(true)) != 1 || len(r.Harmful(false)) != 0 {
		t.Errorf("Baton would allow less: %+v", r.Findings)
	}
	f.Brokers[1].Access.Topics["b"] = 0
	if r := Evaluate(f); len(r.Harmful(false)) != 1 {
		t.Errorf("Baton would also allow more: %+v", r.Findings)
	}
}
