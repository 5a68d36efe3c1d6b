package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	plainLogin  = `org.apache.kafka.common.security.plain.PlainLoginModule required username="b" password="b" user_b="b";`
	saslBroker  = "sasl.enabled.mechanisms=PLAIN\nlistener.name.sasl_plaintext.plain.sasl.jaas.config=" + plainLogin + "\n"
	twoOwnPorts = "listeners=PLAINTEXT://10.0.0.5:9290,SASL_PLAINTEXT://10.0.0.5:9291\n"
)

// Each line of a broker's file gets the warning that is true for it, or none.
func TestWarningsAboutBrokerSettings(t *testing.T) {
	const sasl = "listener.name.sasl_plaintext."
	for line, want := range map[string]string{
		"confluent.metrics.reporter.sasl.jaas.config=" + plainLogin:        "",
		"cruise.control.metrics.reporter.sasl.jaas.config=" + plainLogin:   "",
		"rlmm.config.remote.log.metadata.common.client.sasl.jaas.config=x": "",
		"my.audit.sasl.jaas.config=x":                                      "",
		"sasl.jaas.config=x":                                               "has no effect: the key in server.properties:5 counts instead",
		sasl + "sasl.jaas.config=x":                                        "has no effect: the key in server.properties:5 counts instead",
		"scram-sha-512.sasl.jaas.config=x":                                 "for example " + sasl + "scram-sha-512.sasl.jaas.config",
		sasl + "max.connections=1000":                                      "",
		sasl + "connections.max.idle.ms=1000":                              "",
		sasl + "num.partition=1":                                           "",
		sasl + "max.connection=1000":                                       "did you mean " + sasl + "max.connections?",
		sasl + "gssapi.sasl.jaas.confg=x":                                  "did you mean " + sasl + "gssapi.sasl.jaas.config?",
		"listener.name.PLAINTEXT.max.connections=1":                        "in lower case, listener.name.plaintext.max.connections",
		sasl + "ssl.keystore.location=/données/k.p12":                      `write ` + sasl + `ssl.keystore.location=/donn\u00e9es/k.p12`,
		`journal.dir=/é\\a`:                                                `write journal.dir=/\u00e9\\a`,
		"num.partitions=1\nhost=kafka1":                                    "",
		"broker.rack=\u00a0a":                                              "invisible character U+00A0; remove it",
		"NUM.PARTITIONS=3":                                                 "did you mean num.partitions?",
		"zookeeper.conect=zk:2181":                                         "did you mean zookeeper.connect?",
		"confluent.balancer.enable=TRUE":                                   "error: server.properties:6: confluent.balancer.enable=\"TRUE\": Self-Balancing",
		"confluent.balancer.enable=false":                                  "",
		"confluent.log.placement.constraints={}":                           "",
		"security.inter.broker.protocol=plaintext":                         "",
		"ssl.key.password=ab${cd:ef}":                                      "config provider " + Hidden,
		"zookeeper.client.secure=true\nzookeeper.ssl.client.enable=true":   "and zookeeper.ssl.client.enable counts",
	} {
		_, warnings, err := besideBroker(t, saslBroker+line+"\n", twoOwnPorts)
		if err != nil {
			t.Errorf("%s: %v", line, err)
		}
		var got string
		for w := range strings.Lines(shortPaths(warnings)) {
			if !strings.HasPrefix(w, "info: ") && !strings.Contains(w, "PLAIN: clients send their passwords unencrypted") {
				got += w
			}
		}
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// A known key is never taken for a typing error, with whatever prefix.
func TestNoHintRepeatsTheKey(t *testing.T) {
	l := &loader{c: mustParse(t, minimal)}
	for _, key := range knownKeys() {
		for _, prefix := range []string{"", "listener.name.plaintext.", "listener.name.plaintext.plain."} {
			if hint := l.withoutEffect(prefix + key); strings.Contains(hint, "did you mean") || strings.HasSuffix(hint, " "+prefix+key) {
				t.Errorf("%s%s: %s", prefix, key, hint)
			}
		}
	}
}

func TestNoHintRepeatsTheListeners(t *testing.T) {
	const broker = "listener.security.protocol.map=INTERNAL:PLAINTEXT,CP:PLAINTEXT\ninter.broker.listener.name=INTERNAL\n"
	for _, x := range []struct{ broker, own, want string }{
		{broker, "listeners=INTERNAL://h:1,OTHER://h:2\n", "expected only names that are in listener.security.protocol.map"},
		{broker, "listeners=INTERNAL://h:1,CP://h:2\nadvertised.listeners=CP://h:2\n", "expected INTERNAL among the advertised listeners"},
		{broker + "control.plane.listener.name=CP\n", "listeners=INTERNAL://h:1\n", "expected also a listener CP on another port"},
	} {
		if _, _, err := besideBroker(t, x.broker, x.own); !strings.Contains(fmt.Sprint(err), x.want) {
			t.Errorf("%s: got %v, want %s", x.own, err, x.want)
		}
	}
}

// The error says how to write the path, and the path works when it is written so.
func TestBrokerConfigWithAccents(t *testing.T) {
	dir := t.TempDir()
	load := func(line string) error {
		own := filepath.Join(dir, "baton.properties")
		if err := os.WriteFile(own, []byte(minimal+line), 0o600); err != nil {
			t.Fatal(err)
		}
		_, _, err := Load(own, nil, nil)
		return err
	}
	server := filepath.Join(dir, "données.properties")
	if err := os.WriteFile(server, []byte("broker.id=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	err := load("broker.config=" + server)
	_, line, ok := strings.Cut(fmt.Sprint(err), "ISO-8859-1; write ")
	if !ok {
		t.Fatal(err)
	}
	if err := load(line); err != nil {
		t.Errorf("%s: %v", line, err)
	}
}
