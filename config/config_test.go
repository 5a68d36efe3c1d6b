package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestKeyTable checks the table of settings: each key occurs once, and each default can be parsed, formatted and parsed again.
func TestKeyTable(t *testing.T) {
	c := mustParse(t, minimal)
	keys := Keys()
	if !slices.IsSorted(keys) || len(slices.Compact(slices.Clone(keys))) != len(keys) {
		t.Errorf("keys not sorted or not distinct: %v", keys)
	}
	for _, s := range specs {
		var scratch Config
		if err := s.parse(&scratch, s.format(c)); err != nil {
			t.Errorf("%s=%q does not read back: expected %v", s.key, s.format(c), err)
		} else if got := s.format(&scratch); got != s.format(c) {
			t.Errorf("%s: %q reads back as %q", s.key, s.format(c), got)
		}
		if isBrokerKey(s.key) {
			t.Errorf("%s is both honoured and ignored", s.key)
		}
	}
}

// TestDefaultsAreKafkas compares the defaults with those of KafkaConfig in Kafka 3.9.1.
func TestDefaultsAreKafkas(t *testing.T) {
	kafka := map[string]string{
		"zookeeper.session.timeout.ms": "18000", "num.partitions": "1", "default.replication.factor": "1", "min.insync.replicas": "1",
		"offsets.topic.num.partitions": "50", "offsets.topic.replication.factor": "3", "offsets.topic.segment.bytes": "104857600",
		"transaction.state.log.num.partitions": "50", "transaction.state.log.replication.factor": "3",
		"transaction.state.log.min.isr": "2", "transaction.state.log.segment.bytes": "104857600", "controller.socket.timeout.ms": "30000",
		"request.timeout.ms": "30000", "socket.request.max.bytes": "104857600", "unclean.leader.election.enable": "false",
		"auto.create.topics.enable": "true", "delete.topic.enable": "true", "inter.broker.protocol.version": "3.9-IV0",
		"security.inter.broker.protocol": "PLAINTEXT", "auto.leader.rebalance.enable": "true",
		"leader.imbalance.check.interval.seconds": "300", "leader.imbalance.per.broker.percentage": "10",
		"controller.quota.window.num": "11", "controller.quota.window.size.seconds": "1",
		"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL",
	}
	c := mustParse(t, minimal)
	for _, e := range c.Effective(c.Cluster(nil)) {
		if want, ok := kafka[e.Key]; ok && e.Value != want {
			t.Errorf("%s: default %q, Kafka's %q", e.Key, e.Value, want)
		}
		delete(kafka, e.Key)
	}
	if len(kafka) > 0 {
		t.Errorf("not honoured: %v", kafka)
	}
}

func TestReload(t *testing.T) {
	old := mustParse(t, minimal+"log.level=info\nlog.format=json\n")
	next := mustParse(t, minimal+"log.level=debug\n", "unclean.leader.election.enable=true", "controller.mode=active", "node.id=2000002",
		"offsets.topic.num.partitions=5")
	applied, restart := old.Reloadable(next)
	if got := fmt.Sprint(applied); got != `[controller.mode: "observe" -> "active" log.level: "info" -> "debug" `+
		`offsets.topic.num.partitions: "" -> "5" unclean.leader.election.enable: "" -> "true"]` {
		t.Error(got)
	}
	if got := fmt.Sprint(restart); got != `[log.format: "json" -> "console" node.id: "2000001" -> "2000002"]` {
		t.Error(got)
	}
	now := old.Reload(next)
	if now.LogLevel != "debug" || now.Mode != Active || !now.files.UncleanLeaderElection || now.NodeID != 2000001 || now.LogFormat != "json" {
		t.Errorf("%+v", now)
	}
	if old.LogLevel != "info" || old.files.UncleanLeaderElection {
		t.Error("Reload changed the running Config")
	}
	if a, r := now.Reloadable(next); len(a) != 0 || len(r) != 2 {
		t.Errorf("after Reload: %v %v", a, r)
	}
	for _, e := range now.Effective(nil) {
		if e.Key == "controller.mode" && e.Origin != OriginSet || e.Key == "log.format" && e.Origin != OriginFile {
			t.Errorf("%+v", e)
		}
	}
}

func TestReloadNamesBatonsSettingInABrokersFile(t *testing.T) {
	const file, own = "broker.id=1\n" + minimal, "listeners=PLAINTEXT://h:19093"
	applied, _ := mustParse(t, file, own).Reloadable(mustParse(t, file+"leader.rebalance.settled.ms=2000\nnum.partitions=5\n", own))
	if got := fmt.Sprint(applied); got != `[leader.rebalance.settled.ms: "" -> "2000"]` {
		t.Error(got)
	}
}

func TestSuggest(t *testing.T) {
	for key, want := range map[string]string{
		"num.partition": "num.partitions", "zookeper.connect": "zookeeper.connect", "lisetners": "listeners", "log.dris": "log.dir",
		"node_id": "node.id", "": "", "x": "", "completely.else": "", strings.Repeat("a", 1<<20): "",
	} {
		if got := suggest(key); got != want {
			t.Errorf("%.40q: got %q, want %q", key, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(minimal, "num.partitions=3")
	f.Add(secured, "ssl.client.auth=none")
	f.Add("broker.id=1\n"+minimal, "listeners=A://h:1,B://:0")
	f.Add("listeners=A://[::1]:0\nlistener.security.protocol.map=A:SSL", "metrics.labels=a=b")
	f.Fuzz(func(t *testing.T, text, set string) {
		c, _, err := Parse(strings.NewReader(text), "fuzz", []string{set})
		if (c == nil) == (err == nil) {
			t.Fatalf("config %v with error %v", c, err)
		}
		if c == nil {
			return
		}
		for _, s := range specs {
			var scratch Config
			if err := s.parse(&scratch, s.format(c)); err != nil && s.format(c) != "" {
				t.Errorf("%s=%q does not read back: expected %v", s.key, s.format(c), err)
			}
		}
		if text == secured { // a changed text can have the marker in a setting that is not secret
			checkHidden(t, "a configuration", fmt.Sprintf("%+v %v", *c, c.Effective(nil)))
		}
		if a, r := c.Reloadable(c.Reload(c)); len(a)+len(r) != 0 {
			t.Errorf("differs from itself: %v %v", a, r)
		}
		for _, l := range c.Publishable(nil) {
			if l.Host == "" || unspecified(l.Host) || l.Protocol != c.ListenerSecurity(l.Name).Protocol {
				t.Errorf("publishes %s (%s)", l, l.Protocol)
			}
		}
	})
}
