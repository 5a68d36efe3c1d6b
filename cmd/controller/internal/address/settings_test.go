package address

import (
	"strings"
	"testing"

	"baton/admin/check"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/config"
)

func settingsOf(t *testing.T, configs map[string]string, unshown ...string) string {
	t.Helper()
	c, _, err := config.LoadWithoutNode("", []string{"zookeeper.connect=zk1:2181/kafka"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	b := cluster.Broker{ID: 1, Endpoints: []cluster.Endpoint{{Listener: "INTERNAL", Protocol: cluster.SASLSSL}, {Listener: "APPS"}}}
	l := &Look{config: c, brokers: brokers{check.Broker{Broker: b, Configs: configs, Unshown: unshown}},
		facts: verdict.Facts{Control: &verdict.Control{NoTakeover: true}}}
	l.Document = &snapshot.Document{ClusterID: "abc\ncontroller.mode=active", Batons: []int32{2000001}, Away: []snapshot.Away{{ID: 2000002}}}
	text, open, err := l.Settings(false)
	if err != nil || open != strings.Count(text, "# "+fillIn) {
		t.Fatalf("%d open values, %v:\n%s", open, err, text)
	}
	return text
}

func TestSettings(t *testing.T) {
	const rules = `RULE:^CN=(\w+),OU=Zürich$/$1/` + "\ncontroller.mode=active"
	text := settingsOf(t, map[string]string{
		"inter.broker.listener.name": "internal", "inter.broker.protocol.version": "2.8-IV1", "broker.rack": "a", "node.id": "1",
		"num.partitions": "1", "min.insync.replicas": "2", "log.retention.hours": "24", "log.dirs": "/data",
		"ssl.keystore.location": "/etc/kafka/b1.jks", "ssl.keystore.type": "PKCS12", "ssl.principal.mapping.rules": rules,
		"ssl.endpoint.identification.algorithm": "", "listener.name.internal.ssl.client.auth": "none",
		"listener.name.other.ssl.client.auth": "required", "sasl.oauthbearer.token.endpoint.url": "https://kafka:sesame@idp/token",
		"ssl.key.password": "sesame", "authorizer.class.name": "com.example.Authorizer", "zookeeper.ssl.protocol": "TLSv1.3",
	}, "super.users", "allow.everyone.if.no.acl.found", "ssl.keystore.password",
		"listener.name.internal.scram-sha-512.sasl.jaas.config", "password.encoder.secret")
	want := map[string]string{
		"zookeeper.connect": "zk1:2181/kafka", "controller.mode": "observe", "node.id": "2000003", "admin.listener": "127.0.0.1:9190",
		"listeners": "INTERNAL://<host>:9290,APPS://<host>:9291", "listener.security.protocol.map": "INTERNAL:SASL_SSL,APPS:PLAINTEXT",
		"inter.broker.listener.name": "INTERNAL",
		"ssl.keystore.location":      "<path>", "ssl.principal.mapping.rules": rules, "ssl.endpoint.identification.algorithm": "",
		"listener.name.internal.ssl.client.auth": "none", "sasl.oauthbearer.token.endpoint.url": "<value>", "ssl.key.password": "<value>",
		"authorizer.class.name": "com.example.Authorizer", "controller.authorizer.fallback": "<value>", "super.users": "<value>",
		"ssl.keystore.password": "<value>", "listener.name.internal.scram-sha-512.sasl.jaas.config": "<value>",
	}
	got, err := config.ParseProperties(strings.NewReader(text), "file")
	if err != nil || len(got) != len(want) || strings.Contains(text, "sesame") {
		t.Errorf("%d settings, want %d (%v)", len(got), len(want), err)
	}
	lines := strings.Split(text, "\n")
	for _, p := range got {
		if value, ok := want[p.Key]; !ok || value != p.Value {
			t.Errorf("%s=%q, want %q", p.Key, p.Value, value)
		}
		if strings.Contains(p.Value, "<") != strings.HasPrefix(lines[p.Line-2], "# "+fillIn) {
			t.Errorf("%s=%s follows %q", p.Key, p.Value, lines[p.Line-2])
		}
	}
	if t.Failed() {
		t.Log(text)
	}
}

func TestSettingsDoNotLoadBeforeTheyAreFilledIn(t *testing.T) {
	_, _, err := config.Parse(strings.NewReader(settingsOf(t, map[string]string{})), "file", nil)
	if err == nil || !strings.Contains(err.Error(), "<host>") {
		t.Errorf("the error is %v", err)
	}
}

func TestOnHost(t *testing.T) {
	for _, c := range [][3]string{
		{"localhost:2181/kafka", "b1", "b1:2181/kafka"},
		{"127.0.0.1:2182,zk2:2181", "fd00::1", "[fd00::1]:2182,zk2:2181"},
		{"LOCALHOST", "b1", "b1:2181"},
		{"localhost:2181", "127.0.0.1", "localhost:2181"},
		{"zk1:2181/localhost", "b1", "zk1:2181/localhost"},
	} {
		if got := onHost(c[0], c[1]); got != c[2] {
			t.Errorf("onHost(%q, %q) = %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestSettingsHaveTheCommandsTLSForZooKeeper(t *testing.T) {
	own, _, err := config.LoadWithoutNode("", []string{"zookeeper.connect=zk1:2182", zkTLSKey + "=true",
		"zookeeper.ssl.truststore.location=/ca.pem"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	l := &Look{config: own, brokers: brokers{{Configs: map[string]string{zkTLSKey: "false"}}},
		facts: verdict.Facts{Control: &verdict.Control{}}}
	l.Document = &snapshot.Document{}
	text, _, err := l.Settings(false)
	if err != nil || !strings.Contains(text, zkTLSKey+"=true\n") || !strings.Contains(text, "zookeeper.ssl.truststore.location=<path>\n") {
		t.Errorf("%v:\n%s", err, text)
	}
}
