package config

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/plaintexttest"
)

const minimal = "node.id=2000001\nzookeeper.connect=zk:2181\nlisteners=PLAINTEXT://h:19092\n"

func loadFile(t *testing.T, name string, sets ...string) (*Config, []Warning, error) {
	t.Helper()
	return Load(filepath.Join("testdata", name), sets, []string{"HOME=/scratch"})
}

func mustLoad(t *testing.T, name string, sets ...string) (*Config, []Warning) {
	t.Helper()
	c, w, err := loadFile(t, name, sets...)
	if err != nil {
		t.Fatal(err)
	}
	return c, w
}

func mustParse(t *testing.T, text string, sets ...string) *Config {
	t.Helper()
	c, _, err := Parse(strings.NewReader(text), "test.properties", sets)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func equal[T any](t *testing.T, what string, got, want T, show func(T) string) {
	t.Helper()
	if show(got) != show(want) {
		t.Errorf("%s: got %s, want %s", what, show(got), show(want))
	}
}

func TestBrokersOwnFileWithTwoSets(t *testing.T) {
	c, warnings := mustLoad(t, "broker-3.9.properties", "node.id=2000001", "listeners=PLAINTEXT://kafka-1.example.net:19092")
	if got := strings.Join(c.ZooKeeperServers, " "); got != "zk-1.example.net:2181 zk-2.example.net:2181 zk-3.example.net:2181" {
		t.Errorf("servers %s", got)
	}
	if c.ZooKeeperChroot != "/kafka/orders" || c.NodeID != 2000001 || c.BrokerID != 1 || c.files.NumPartitions != 3 || c.Rack != "rack-a" {
		t.Errorf("%+v", c)
	}
	if c.Mode != Observe || c.InterBrokerProtocol != LatestIBP || c.AdminSocket != c.StateDir+"/admin.sock" || c.AdminListener != "127.0.0.1:9190" {
		t.Errorf("%+v", c)
	}
	// The file's advertised.listeners is the broker's address and must not become Baton's.
	equal(t, "advertised", c.AdvertisedListeners, c.Listeners, formatListeners)
	if len(warnings) != 2 {
		t.Fatalf("warnings: %v", warnings)
	}
	if w := warnings[0]; w.Severity != SeverityWarn || !slices.Equal(w.Keys, []string{"advertised.listeners"}) {
		t.Errorf("%+v", w)
	}
	ignored := "broker.id num.network.threads num.io.threads socket.send.buffer.bytes socket.receive.buffer.bytes log.dirs " +
		"num.recovery.threads.per.data.dir log.retention.check.interval.ms group.initial.rebalance.delay.ms"
	if w := warnings[1]; w.Severity != SeverityInfo || strings.Join(w.Keys, " ") != ignored {
		t.Errorf("%+v", w)
	}
}

func TestBrokersOwnFileRefused(t *testing.T) {
	for _, tt := range []struct {
		name, file string
		sets       []string
		want       []string // parts, one error each
	}{
		{"its listeners", "broker-3.9.properties", []string{"node.id=2000001"},
			[]string{`broker-3.9.properties:9: listeners="PLAINTEXT://kafka-1.example.net:9092": expected separate listeners for Baton (--set listeners=…)`}},
		{"its id", "broker-3.9.properties", []string{"node.id=1", "listeners=PLAINTEXT://h:1"},
			[]string{`--set: node.id="1": expected an id that differs from every broker's: broker.id is 1`}},
		{"nothing set", "broker-3.9.properties", nil, []string{"node.id is not set", "the broker itself uses these listeners"}},
		{"TLS between brokers", "broker-tls.properties", []string{"node.id=2000001", "listeners=INTERNAL://h:1,CLIENTS://h:2"},
			[]string{"ssl.keystore.password", `gssapi.sasl.jaas.config is not set: expected the login module of the brokers (sasl.enabled.mechanisms is not set, and its default is GSSAPI)`}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, _, err := loadFile(t, tt.file, tt.sets...)
			checkErrors(t, err, tt.want...)
		})
	}
}

// checkErrors checks that there is exactly one error for each part.
func checkErrors(t *testing.T, err error, parts ...string) {
	t.Helper()
	if err == nil {
		t.Fatal("accepted")
	}
	lines := strings.Split(err.Error(), "\n")
	if len(lines) != len(parts) {
		t.Errorf("%d errors, want %d:\n%v", len(lines), len(parts), err)
	}
	for _, p := range parts {
		if !strings.Contains(err.Error(), p) {
			t.Errorf("missing %q in:\n%v", p, err)
		}
	}
}

func TestSecuredBrokersFileOverPlaintext(t *testing.T) {
	c, warnings := mustLoad(t, "broker-tls.properties", "sasl.enabled.mechanisms=OAUTHBEARER", "node.id=2000001", "listeners=CLIENTS://h:19092,INTERNAL://h:19093",
		"inter.broker.listener.name=clients")
	if c.ControllerListener() != "CLIENTS" || c.InterBrokerProtocol.String() != "2.4-IV1" {
		t.Errorf("%s %s", c.ControllerListener(), c.InterBrokerProtocol)
	}
	if got := formatListeners(c.Unservable()); got != "INTERNAL://h:19093" {
		t.Errorf("unservable %s", got)
	}
	if got := formatListeners(c.Servable()) + " " + formatListeners(c.Publishable(nil)); got != "CLIENTS://h:19092 CLIENTS://h:19092" {
		t.Errorf("servable and publishable %s", got)
	}
	const want = "Baton does not open listener INTERNAL (SASL_SSL): testdata/broker-tls.properties:10: ssl.keystore.password=[hidden]"
	if !slices.ContainsFunc(warnings, func(w Warning) bool { return w.Severity == SeverityError && strings.Contains(w.Text, want) }) {
		t.Errorf("no warning %q: %v", want, warnings)
	}
	if got := c.Unsupported()[PolicyKey]; got != "org.example.NamePolicy" {
		t.Errorf("policy %q", got)
	}
	for _, w := range warnings {
		if strings.Contains(w.Text, "unknown") {
			t.Errorf("%s", w)
		}
	}
}

func TestOwnFile(t *testing.T) {
	c, warnings := mustLoad(t, "baton.properties")
	if len(warnings) != 2 || !strings.HasSuffix(warnings[0].Text, "hide theirs: default.replication.factor, min.insync.replicas") ||
		!strings.HasPrefix(warnings[1].Text, "Baton does not open listener OUTSIDE (SSL): testdata/baton.properties: ssl.keystore.location is not set: expected a key store") {
		t.Errorf("warnings: %v", warnings)
	}
	want := map[string]string{
		"zookeeper.connect": "[2001:db8::1]:2181,zk2:2181", "zookeeper.session.timeout.ms": "6000", "zookeeper.connection.timeout.ms": "6000",
		"listeners":            "INTERNAL://0.0.0.0:19092,CONTROL://:19093,OUTSIDE://:19094",
		"advertised.listeners": "INTERNAL://baton-a:19092,CONTROL://baton-a:19093", "control.plane.listener.name": "CONTROL",
		"inter.broker.listener.name": "INTERNAL", "inter.broker.protocol.version": "2.7-IV1", "controller.mode": "active",
		"admin.listener": "", "admin.socket": "/run/baton/a.sock", "metrics.labels": "cluster=orders,env=prod",
		"state.change.log":          "/var/log/baton/state-change.log",
		"unclean.recovery.strategy": "wait", "unclean.recovery.strategy.topics": "orders=longest,audit-*=none", "unclean.recovery.wait.minutes": "30",
	}
	for _, e := range c.Effective(nil) {
		if v, ok := want[e.Key]; ok && v != e.Value {
			t.Errorf("%s: got %q, want %q", e.Key, e.Value, v)
		}
	}
	if c.ControllerListener() != "CONTROL" || c.ZooKeeperSessionTimeout != 6*time.Second {
		t.Errorf("%+v", c)
	}
}

func TestEveryMistakeIsReportedAtOnce(t *testing.T) {
	_, warnings, err := loadFile(t, "mistakes.properties", "nonsense", "log.level=loud")
	f := "testdata/mistakes.properties:"
	checkErrors(t, err,
		`--set "nonsense": expected key=value`,
		f+`13: unclean.recovery.strategy="shortest": expected one of none, longest, wait, first`,
		f+`14: unclean.recovery.strategy.topics="orders=longest,audit-*=never": expected for audit-* one of none, longest, wait, first, found "never"`,
		f+`15: unclean.recovery.wait.minutes="0": expected an integer from 1 to 40320`,
		f+`1: node.id="-1": expected an integer of at least 0`,
		f+`2: zookeeper.connect="zk1:2181//kafka": expected a chroot without empty`,
		f+`3: listeners="PLAINTEXT://h:9092,plaintext://h:9093": expected each listener name once; PLAINTEXT is given twice`,
		f+`5: num.partitions="many": expected an integer of at least 1`,
		f+`6: auto.create.topics.enable="yes": expected true or false`,
		f+`7: inter.broker.protocol.version="4.0": expected a protocol version up to 3.9-IV0`,
		f+`8: zookeeper.session.timeout.ms="0": expected a number of milliseconds of at least 1`,
		f+`9: metrics.labels="9env=prod": expected name=value pairs`,
		f+`10: controller.mode="passive": expected one of standby, active`,
		f+`11: default.replication.factor="40000": expected an integer from 1 to 32767`,
		`--set: log.level="loud": expected one of debug, info, warn, error`)
	var ke *KeyError
	if !errors.As(err, &ke) || ke.Key == "" {
		t.Errorf("no KeyError in %v", err)
	}
	if len(warnings) != 3 || warnings[0].Text != f+`4: unknown key "num.partition", did you mean num.partitions?` ||
		warnings[1].Text != f+`12: unknown key "wholly.different"` {
		t.Errorf("warnings: %v", warnings)
	}
}

func TestCrossChecks(t *testing.T) {
	for _, tt := range []struct {
		name string
		sets []string
		want string
	}{
		{"empty host", []string{"listeners=PLAINTEXT://:1"}, "a host for PLAINTEXT"},
		{"advertised 0.0.0.0", []string{"advertised.listeners=PLAINTEXT://0.0.0.0:1"}, `--set: advertised.listeners="PLAINTEXT://0.0.0.0:1": expected a host`},
		{"advertised ::", []string{"listeners=PLAINTEXT://[::]:1"}, "a host for PLAINTEXT"},
		{"advertised port 0", []string{"advertised.listeners=PLAINTEXT://h:0"}, "a port for PLAINTEXT"},
		{"advertised not listened on", []string{"advertised.listeners=PLAINTEXT://h:1,SSL://h:2"}, "only names that are in listeners (PLAINTEXT), found SSL"},
		{"no protocol", []string{"listeners=PLAINTEXT://h:1,FOO://h:2"}, "only names that are in listener.security.protocol.map (PLAINTEXT, SASL_PLAINTEXT, SASL_SSL, SSL), found FOO"},
		{"inter-broker unknown", []string{"inter.broker.listener.name=FOO"}, "a name that is in listener.security.protocol.map, found FOO"},
		{"inter-broker not advertised", []string{"listeners=SSL://h:1"}, "PLAINTEXT among the advertised listeners (SSL)"},
		{"both inter-broker keys", []string{"inter.broker.listener.name=PLAINTEXT", "security.inter.broker.protocol=PLAINTEXT"}, "only one of"},
		{"inter-broker TLS", []string{"security.inter.broker.protocol=SSL"}, `security.inter.broker.protocol="SSL": expected SSL among the advertised listeners (PLAINTEXT)`},
		{"unknown inter-broker protocol", []string{"security.inter.broker.protocol=TLS"}, "one of PLAINTEXT, SSL"},
		{"control plane is inter-broker", []string{"control.plane.listener.name=PLAINTEXT"}, "a different listener than the inter-broker listener"},
		{"control plane TLS", []string{"control.plane.listener.name=SSL"}, `control.plane.listener.name="SSL": expected SSL among the advertised`},
		{"same port", []string{"listeners=PLAINTEXT://h:1,SSL://h:1"}, "a different port for each listener"},
		{"star", []string{"listeners=PLAINTEXT://*:1"}, `found "PLAINTEXT://*:1"`},
		{"no port", []string{"listeners=PLAINTEXT://h"}, `found "PLAINTEXT://h"`},
		{"negative port", []string{"listeners=PLAINTEXT://h:-1"}, `found "PLAINTEXT://h:-1"`},
		{"bad map", []string{"listener.security.protocol.map=PLAINTEXT:FOO"}, "one of the protocols PLAINTEXT"},
		{"no ZooKeeper", []string{"zookeeper.connect= "}, "at least one ZooKeeper host"},
		{"ZooKeeper with a space", []string{"zookeeper.connect=a b"}, `found "a b"`},
		{"chroot with a slash at its end", []string{"zookeeper.connect=a/b/"}, "a chroot without"},
		{"config provider", []string{"config.providers=file", "num.partitions=${file:/a:b}"}, "config providers are available only if the configuration is read from a file"},
		{"long socket", []string{"admin.socket=/" + strings.Repeat("x", 107)}, "a path of at most 107 bytes"},
		{"admin without a port", []string{"admin.listener=localhost"}, "or an empty value for off"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, _, err := Parse(strings.NewReader(minimal), "f", tt.sets)
			checkErrors(t, err, tt.want)
		})
	}
}

func TestPrecedenceAndOrigins(t *testing.T) {
	c := mustParse(t, minimal+"num.partitions=3\nnum.partitions=4\nmin.insync.replicas=2\n", "num.partitions=5", "num.partitions= 6 ")
	got := make(map[string]string)
	for _, e := range c.Effective(c.Cluster(nil)) {
		got[e.Key] = e.Value + " " + string(e.Origin)
		if e.Doc == "" || !strings.HasSuffix(e.Doc, ".") {
			t.Errorf("%s: doc %q", e.Key, e.Doc)
		}
	}
	for key, want := range map[string]string{
		"num.partitions": "6 set", "min.insync.replicas": "2 file", "delete.topic.enable": "true default", "instance.name": "localhost default",
		"controller.mode": "observe default", "inter.broker.listener.name": "PLAINTEXT default",
	} {
		if got[key] != want {
			t.Errorf("%s: got %q, want %q", key, got[key], want)
		}
	}
	if len(got) != len(Keys()) {
		t.Errorf("%d entries, %d keys", len(got), len(Keys()))
	}
}

func TestLowIDWarns(t *testing.T) {
	_, w, err := Parse(strings.NewReader(minimal), "f", []string{"node.id=1999999"})
	if err != nil || len(w) != 1 || !slices.Equal(w[0].Keys, []string{"node.id"}) {
		t.Errorf("%v %v", w, err)
	}
}

func TestPortZeroIsFilledWithTheBoundOne(t *testing.T) {
	c := mustParse(t, minimal, "listeners=PLAINTEXT://127.0.0.1:0")
	if got := c.Publishable(map[string]int{"PLAINTEXT": 4711}); len(got) != 1 || got[0].String() != "PLAINTEXT://127.0.0.1:4711" {
		t.Errorf("%v", got)
	}
	if c.AdvertisedListeners[0].Port != 0 {
		t.Error("Publishable changed the Config")
	}
}

func TestMissingFile(t *testing.T) {
	_, _, err := Load(filepath.Join(t.TempDir(), "none"), nil, nil)
	if !errors.Is(err, os.ErrNotExist) {
		t.Error(err)
	}
}

// The encoding and line ends of a file do not change the configuration or the errors.
func TestFilesSavedInOtherWays(t *testing.T) {
	files, err := filepath.Glob("testdata/*.properties")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	sets := []string{"node.id=2000001", "listeners=PLAINTEXT://127.0.0.1:9290", "inter.broker.listener.name=PLAINTEXT"}
	line := regexp.MustCompile(`\.properties:\d+`) // empty lines move what follows them
	parse := func(text []byte) string {
		c, warnings, err := Parse(bytes.NewReader(text), "a.properties", sets)
		out := fmt.Sprintln(warnings, err)
		if c != nil {
			out += fmt.Sprintln(c.Effective(nil))
		}
		return line.ReplaceAllString(out, ".properties")
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		want := parse(text)
		for name, saved := range plaintexttest.Variants(string(text)) {
			if got := parse(saved); got != want {
				t.Errorf("%s with %s:\n%.500s\nwant\n%.500s", file, name, got, want)
			}
		}
	}
}

// Text beyond ASCII is read as brokers read it, which is hardly ever what was meant.
func TestMisreadTextIsReported(t *testing.T) {
	_, warnings, err := Parse(strings.NewReader(minimal+"broker.rack=Zürich 🐟\n"), "a.properties", nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0].Text, "a.properties:4: broker.rack is read as ") ||
		!strings.HasSuffix(warnings[0].Text, `; write broker.rack=Z\u00fcrich \ud83d\udc1f`) {
		t.Errorf("%q", warnings)
	}
	for _, fine := range []string{"Z\xfcrich", `Z\u00fcrich \ud83d\udc1f`, "Basel"} {
		if c, warnings, err := Parse(strings.NewReader(minimal+"broker.rack="+fine+"\n"), "a.properties", nil); err != nil || len(warnings) != 0 {
			t.Errorf("%q: %q, %v, %+v", fine, warnings, err, c)
		}
	}
}

// No broker reads the names of the cluster and of a Baton, so they are kept in any encoding.
func TestNamesKeepTheirLetters(t *testing.T) {
	for written, want := range map[string]string{
		"Zürich": "Zürich", "Z\xfcrich": "Zürich", `Z\u00fcrich`: "Zürich", "Київ 東京 🐟 à": "Київ 東京 🐟 à", `Zürich \u00e0 \u6771`: "Zürich à 東",
		"shop #2": "shop #2",
	} {
		c, warnings, err := Parse(strings.NewReader(minimal+"instance.name="+written+"\ncluster.name="+written), "a.properties", nil)
		if err != nil || len(warnings) > 0 || c.InstanceName != want || c.ClusterName != want {
			t.Errorf("%q: %q, %v, %+v", written, warnings, err, c)
		}
	}
}
