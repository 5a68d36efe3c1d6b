package main

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"baton/analysis/usage"
	"baton/cmd/controller/internal/address"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
)

// bareSite is the ZooKeeper of the cluster abc, in which a test registers the brokers.
type bareSite struct {
	addressSite
	conn *zk.Conn
}

func newBareSite(t *testing.T) *bareSite {
	s := &bareSite{addressSite: addressSite{pageSite: pageSite{T: t, dir: t.TempDir()}}}
	s.zooKeeper = testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})
	var err error
	s.conn, _, err = zk.Connect([]string{s.zooKeeper}, time.Minute, zk.WithLogInfo(false))
	s.must(err)
	t.Cleanup(s.conn.Close)
	s.put("/cluster/id", `{"version":"1","id":"abc"}`)
	return s
}

func (s *bareSite) put(path, data string) { testcluster.Put(s.T, s.conn, path, data) }

func (s *bareSite) hold(path, data string) { holdZnode(s.T, s.conn, path, data) }

// registration has the listeners A and B.
func registration(protocol string, a, b any) string {
	return fmt.Sprintf(`{"version":4,"host":null,"port":-1,"timestamp":"1","listener_security_protocol_map":{"A":%q,"B":%[1]q},`+
		`"endpoints":["A://%v","B://%v"]}`, protocol, a, b)
}

func TestWrongPasswordIsSentOnceForEachListener(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	var rejected atomic.Int32
	var secondAccepts atomic.Bool
	listener := func(accepts *atomic.Bool) string {
		return scriptedBroker(t, zooKeeperBrokerKeys, func(req kmsg.Request, self *net.TCPAddr) kmsg.Response {
			switch key := kmsg.Key(req.Key()); {
			case key == kmsg.SASLAuthenticate && !accepts.Load():
				rejected.Add(1)
				return &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code}
			case key == kmsg.DescribeConfigs:
				return describing("zookeeper.set.acl", "true")(req, self)
			}
			return req.ResponseKind()
		}).String()
	}
	var seeds []string
	for id := range 12 {
		seeds = append(seeds, listener(new(atomic.Bool)))
		s.hold(fmt.Sprint("/brokers/ids/", id), registration("SASL_PLAINTEXT", seeds[id], listener(&secondAccepts)))
	}
	s.login = []string{"--command-config",
		s.file("client", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="+scramLogin("wrong"))}
	for line, want := range map[string]int32{"status --zookeeper " + s.zooKeeper: 2, "check --zookeeper " + s.zooKeeper: 2,
		"topics --bootstrap-server " + strings.Join(seeds, ","): 1} {
		r := s.command(line, s.login...)
		if n := rejected.Swap(0); n != want || !strings.Contains(r.errs, `rejected user "alice"`) {
			t.Errorf("%s: %d rejected logins, want %d: %+v", line, n, want, r)
		}
	}
	secondAccepts.Store(true)
	s.ask("config init").want(t, 0, "\nzookeeper.set.acl=true\n")
}

func TestConnectToASecuredCluster(t *testing.T) {
	t.Parallel()
	s := newAddressSite(t, true)
	topics := "topics --bootstrap-server " + s.seed() + " --command-config"
	bare := s.file("bare", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512")
	jaas := func(password string) string {
		return "--set=java.security.auth.login.config=" + s.file("client.conf", "KafkaClient { "+scramLogin(password)+" };")
	}
	s.command(topics, bare, jaas("sesame")).want(t, 0, "orders")
	s.command(topics, bare, jaas("wrong")).want(t, 1, "client.conf:1: KafkaClient: broker ", `rejected user "alice"`)
	s.command(topics, s.file("typo", "security.protocl=SASL_PLAINTEXT")).want(t, 5, "with PLAINTEXT (the default, because ",
		`typo has no security.protocol; line 1 has "security.protocl"`, "so it expects a login")
	for _, where := range []string{"--bootstrap-server=INTERNAL://" + s.seed(), "--zookeeper=" + s.zooKeeper} {
		asked := ""
		command(t, func(a *app) {
			a.connect = realConnect
			a.elector = func(addrs []string, c address.Client) (elector, error) {
				asked = strings.Join(addrs, ",")
				_, err := c.Reach(t.Context(), addrs)
				return &fakeElector{}, err
			}
		}, "elect", "preferred", "--topic=t", "--partition=1", where, "--command-config", bare, jaas("sesame")).want(t, 0)
		if !strings.Contains(asked, s.seed()) {
			t.Errorf("elect %s has asked %q", where, asked)
		}
	}
}

func TestAnswerOfAnotherBrokerDoesNotCount(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	first := testcluster.StartBroker(t, testcluster.Options(1, s.zooKeeper, 0)).Addr("PLAINTEXT")
	foreign := testcluster.StartBroker(t, testcluster.Options(3, testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{}), 0))
	for id, addr := range map[string]string{"2": first, "3": foreign.Addr("PLAINTEXT")} {
		s.hold("/brokers/ids/"+id, `{"version":3,"host":null,"port":-1,"timestamp":"1","endpoints":["PLAINTEXT://`+addr+`"]}`)
	}
	s.ask("load").want(t, 0, "unknown on 2 brokers", "another broker answers at "+first)
	s.ask("check").want(t, 0, "not checked: another broker answers", "not checked: a broker of the cluster ")
}

func TestFilesHaveTheBrokersServersAndNoClusterWideSettings(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym
	const own, cluster = kmsg.ConfigSourceDynamicBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig
	const file, unclean = kmsg.ConfigSourceStaticBrokerConfig, "unclean.leader.election.enable"
	from := func(source kmsg.ConfigSource, key, value string) synonym {
		return synonym{Name: key, Value: &value, Source: source}
	}
	ensemble := s.zooKeeper + ",zk2:2181,zk3:2181"
	var settings kmsg.DescribeConfigsResponseResource
	for _, all := range [][]synonym{
		{from(cluster, "min.insync.replicas", "1"), from(file, "min.insync.replicas", "2")},
		{from(own, unclean, "true"), from(kmsg.ConfigSourceDefaultConfig, unclean, "false")},
		{from(cluster, "log.retention.ms", "1000"), from(file, "log.retention.hours", "24")},
		{from(file, "zookeeper.connect", ensemble)},
		{from(file, "log.retention.hours", "168")},
		{from(file, "inter.broker.listener.name", "PLAINTEXT")},
	} {
		settings.Configs = append(settings.Configs,
			kmsg.DescribeConfigsResponseResourceConfig{Name: all[0].Name, Value: all[0].Value, Source: all[0].Source, ConfigSynonyms: all})
	}
	broker := scriptedBroker(t, zooKeeperBrokerKeys, func(req kmsg.Request, _ *net.TCPAddr) kmsg.Response {
		if req.Key() != kmsg.DescribeConfigs.Int16() {
			return req.ResponseKind()
		}
		return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{settings}}
	})
	s.hold("/brokers/ids/1", fmt.Sprintf(`{"version":3,"host":null,"port":-1,"timestamp":"1","endpoints":["PLAINTEXT://%v"]}`, broker))
	r := s.ask("config init")
	r.want(t, 0, "\nzookeeper.connect="+ensemble+"\n")
	if strings.Contains(r.out, unclean) || strings.Contains(r.out, "log.retention") || strings.Contains(r.out, "min.insync") {
		t.Errorf("the file has a cluster-wide setting:\n%s", r.out)
	}
	r = s.command("check --config", configFile(t, "zookeeper.connect="+s.zooKeeper, "listeners=PLAINTEXT://127.0.0.1:0"))
	r.want(t, 0, "takes the cluster-wide settings from the brokers", "Baton knows 1 server, and brokers 1 know 3")
}

func TestForgottenChrootBesideAnEmptyCluster(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	s.put("/kafka/cluster/id", `{"version":"1","id":"real"}`)
	s.ask("status").want(t, 1, "neither brokers nor topics: try --zookeeper "+s.zooKeeper+"/kafka")
	s.put("/brokers/topics/orders", `{"version":1,"partitions":{"0":[1]}}`)
	s.ask("topics").want(t, 0, "orders", "If you mean another cluster, try --zookeeper "+s.zooKeeper+"/kafka")
}

func TestRollbackNeedsNoSettingsOfABaton(t *testing.T) {
	t.Parallel()
	s := newBareSite(t)
	testcluster.StartBroker(t, testcluster.Options(1, s.zooKeeper, 0))
	s.put("/controller_epoch", "5")
	file := s.file("server.properties", "broker.id=1\nlisteners=PLAINTEXT://:9092\nzookeeper.connect="+s.zooKeeper)
	s.command("check --leave --config", file).want(t, 0, "broker 1")
	s.ask("finish-rollback").want(t, 0, "Nothing to do")
	command(t, func(a *app) {
		a.connect, a.environ = realConnect, append(a.environ, "BATON_CONFIG="+file, "BATON_ZOOKEEPER="+s.zooKeeper+"/other")
	}, "finish-rollback").want(t, 0, "Nothing to do", "$BATON_ZOOKEEPER is ignored")
}

func TestJoinedLineShowsNoSecret(t *testing.T) {
	for _, line := range []string{"instance.name=one \\", "num.partitions=1\\", "ssl.keystore.location=/k.jks\\"} {
		r := command(t, nil, "config", "check", "--config", configFile(t, line, "ssl.keystore.password=sesame"))
		if strings.Contains(r.out+r.errs, "sesame") || !strings.Contains(r.errs, "contains another setting") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestControlCharactersInJSONAndYAML(t *testing.T) {
	const rack = "HauptstraÃ\u009fe \u0085\u007f\uffff"
	for _, format := range []string{"json", "yaml"} {
		var out strings.Builder
		var got string
		err := (&terminal{out: &out, format: format}).print(rack, nil)
		if err = firstError(err, yaml.Unmarshal([]byte(out.String()), &got)); err != nil || got != rack {
			t.Errorf("%s: %q, %v", format, got, err)
		}
	}
}

func TestUnknownFlagsGetAHint(t *testing.T) {
	for _, c := range [][2]string{
		{"status --bootstrap-servers x", "Did you mean --bootstrap-server?"},
		{"status --broker-list=x", "Did you mean --bootstrap-server?"},
		{"status --bootstrap x", "Did you mean --bootstrap-server?"},
		{"status -zookeeper x", "Did you mean --zookeeper?"},
		{"status --consumer.config x", "Did you mean --command-config?"},
		{"partitions --under-replicated-partitions", "Did you mean --under-replicated?"},
		{"topics --unavailable-partitions", "`baton partitions --offline`"},
		{"history --zookeeper x", "needs a running Baton"},
		{"status --nothing-like-it", "unknown flag: --nothing-like-it\nTry"},
	} {
		command(t, nil, strings.Fields(c[0])...).want(t, 2, c[1])
	}
	var out strings.Builder
	if topicsTable(&out, &usage.TopicList{Total: 1}, "list"); !strings.Contains(out.String(), "lists all topics") {
		t.Error(&out)
	}
}
