package javacheck_test

import (
	_ "embed"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"baton/config"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/kit/tier"
)

//go:embed BrokerConfigs.java
var brokerConfigsSource []byte

// brokerSetting is a setting of a random broker file, with valid values and slips.
type brokerSetting struct {
	key   string
	valid []string
	slips []string
}

var (
	numberSlips = []string{"", "many", "1.5", "99999999999999999999", "7d", "0x10", "1_000"}
	booleans    = []string{"true", "false", "TRUE", " False "}
	boolSlips   = []string{"", "yes", "1", "truee"}

	// brokerSettings are settings that brokers and Baton share, and whose value does not depend on others.
	brokerSettings = []brokerSetting{
		{"zookeeper.session.timeout.ms", []string{"6000", " 18000", "+30000"}, numberSlips},
		{"zookeeper.connection.timeout.ms", []string{"6000", "18000 "}, numberSlips},
		{"controller.socket.timeout.ms", []string{"5000", "30000"}, numberSlips},
		{"min.insync.replicas", []string{"1", "2", "02"}, append([]string{"0", "-1"}, numberSlips...)},
		{"default.replication.factor", []string{"1", "3"}, numberSlips},
		{"num.partitions", []string{"1", "12"}, append([]string{"0", "-1"}, numberSlips...)},
		{"offsets.topic.replication.factor", []string{"1", "3"}, append([]string{"0"}, numberSlips...)},
		{"offsets.topic.num.partitions", []string{"1", "50"}, append([]string{"0"}, numberSlips...)},
		{"transaction.state.log.replication.factor", []string{"1", "3"}, append([]string{"0"}, numberSlips...)},
		{"transaction.state.log.min.isr", []string{"1", "2"}, append([]string{"0"}, numberSlips...)},
		{"leader.imbalance.check.interval.seconds", []string{"30", "300"}, numberSlips},
		{"leader.imbalance.per.broker.percentage", []string{"0", "10"}, numberSlips},
		{"max.connections", []string{"100", "2147483647"}, append([]string{"-1"}, numberSlips...)},
		{"connections.max.idle.ms", []string{"600000", "-1"}, numberSlips},
		{"socket.request.max.bytes", []string{"104857600", "1000000"}, append([]string{"0"}, numberSlips...)},
		{"unclean.leader.election.enable", booleans, boolSlips},
		{"auto.leader.rebalance.enable", booleans, boolSlips},
		{"delete.topic.enable", booleans, boolSlips},
		{"auto.create.topics.enable", booleans, boolSlips},
		{"inter.broker.protocol.version", []string{"2.4", "2.7-IV2", "2.8", "2.8-IV1"}, []string{"2.99", "x", ""}},
		{"log.cleanup.policy", []string{"delete", "compact", "compact,delete"}, []string{"remove", "delete;compact"}},
		{"log.retention.hours", []string{"168", "-1"}, numberSlips[1:]},
		{"log.retention.ms", []string{"-1", "86400000"}, numberSlips[1:]},
		{"controller.quota.window.num", []string{"11"}, append([]string{"0"}, numberSlips...)},
	}
)

// brokerFile is a random server.properties. With a slip, one thing in it is wrong.
type brokerFile struct {
	keys      []string
	values    map[string]string
	listeners []string // names
	slip      string
}

func (f *brokerFile) set(key, value string) {
	if _, ok := f.values[key]; !ok {
		f.keys = append(f.keys, key)
	}
	f.values[key] = value
}

func (f *brokerFile) text() string {
	var b strings.Builder
	for _, k := range f.keys {
		fmt.Fprintf(&b, "%s=%s\n", k, f.values[k])
	}
	return b.String()
}

func randomBrokerFile(r *rand.Rand, slip bool) *brokerFile {
	f := &brokerFile{values: map[string]string{}}
	f.set("broker.id", strconv.Itoa(r.IntN(1000)))
	f.set("zookeeper.connect", pick(r, []string{"zk1:2181", "zk1:2181,zk2:2181/kafka", "zk1,zk2", "10.0.0.1:2181/a/b", "[::1]:2181"}))
	f.randomListeners(r)
	for _, s := range brokerSettings {
		if r.IntN(3) == 0 {
			f.set(s.key, pick(r, s.valid))
		}
	}
	if slip {
		f.makeSlip(r)
	}
	r.Shuffle(len(f.keys), func(i, j int) { f.keys[i], f.keys[j] = f.keys[j], f.keys[i] })
	return f
}

// randomListeners sets one to three listeners, with protocols as their names or with names of their own, and what they need.
func (f *brokerFile) randomListeners(r *rand.Rand) {
	protocols := []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}
	r.Shuffle(len(protocols), func(i, j int) { protocols[i], protocols[j] = protocols[j], protocols[i] })
	named := r.IntN(2) == 0
	var listeners, advertised, mapped []string
	mechanisms := pick(r, []string{"PLAIN", "SCRAM-SHA-512", "PLAIN,SCRAM-SHA-256"})
	mechanism, _, _ := strings.Cut(mechanisms, ",")
	for i, p := range protocols[:1+r.IntN(3)] {
		name := p
		if named {
			name = []string{"INTERNAL", "CLIENT", "X-1_a"}[i]
			mapped = append(mapped, name+":"+p)
		}
		listeners = append(listeners, fmt.Sprintf("%s://%s:%d", name, pick(r, []string{"", "0.0.0.0", "kafka1", "[::]"}), 9092+i))
		advertised = append(advertised, fmt.Sprintf("%s://kafka1.example:%d", name, 19092+i))
		f.listeners = append(f.listeners, name)
		if strings.HasSuffix(p, "SSL") {
			f.set("ssl.keystore.location", "/etc/kafka/keystore.p12")
			f.set("ssl.keystore.password", "secret")
			f.set("ssl.keystore.type", pick(r, []string{"PKCS12", "JKS"}))
		}
		if strings.HasPrefix(p, "SASL") {
			f.set("sasl.enabled.mechanisms", mechanisms)
			f.set("sasl.mechanism.inter.broker.protocol", mechanism)
			module := "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"kafka\" password=\"x\";"
			if mechanism == "PLAIN" {
				module = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"kafka\" password=\"x\" user_kafka=\"x\";"
			}
			f.set("listener.name."+strings.ToLower(name)+"."+strings.ToLower(mechanism)+".sasl.jaas.config", module)
			if strings.Contains(mechanisms, ",") {
				f.set("listener.name."+strings.ToLower(name)+".scram-sha-256.sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required;")
			}
		}
	}
	f.set("listeners", strings.Join(listeners, pick(r, []string{",", ", "})))
	if r.IntN(3) > 0 || strings.Contains(f.values["listeners"], "//0.0.0.0") {
		f.set("advertised.listeners", strings.Join(advertised, ","))
	}
	if named {
		f.set("listener.security.protocol.map", strings.Join(mapped, ","))
		f.set("inter.broker.listener.name", f.listeners[0])
	} else {
		f.set("security.inter.broker.protocol", f.listeners[0])
	}
	if len(f.listeners) == 3 && r.IntN(2) == 0 {
		f.set("control.plane.listener.name", f.listeners[2])
	}
}

// makeSlip makes one mistake. None is in the broker's addresses or in settings that only brokers need, because Baton does not read these.
func (f *brokerFile) makeSlip(r *rand.Rand) {
	change := func(key, value string) { f.slip = key + "=" + value; f.set(key, value) }
	switch r.IntN(8) {
	case 0:
		change("inter.broker.listener.name", "NONE")
	case 1:
		change("control.plane.listener.name", "NONE")
	case 2:
		change("listener.security.protocol.map", pick(r, []string{"INTERNAL:TLS", "INTERNAL", "A:PLAINTEXT,A:SSL"}))
	default:
		s := brokerSettings[r.IntN(len(brokerSettings))]
		change(s.key, pick(r, s.slips))
	}
}

// load reads a broker's file with Baton, as its operator would configure it.
func (f *brokerFile) load(t *testing.T, dir string) (*config.Config, error) {
	t.Helper()
	broker, own := filepath.Join(dir, "server.properties"), filepath.Join(dir, "baton.properties")
	var listeners []string
	for i, name := range f.listeners {
		listeners = append(listeners, fmt.Sprintf("%s://kafka1:%d", name, 9290+i))
	}
	for path, text := range map[string]string{broker: f.text(), own: "broker.config=" + broker + "\nnode.id=2000001\nlisteners=" + strings.Join(listeners, ",") + "\n"} {
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	c, _, err := config.Load(own, nil, nil)
	return c, err
}

// ownSetting reports whether Baton has a value of its own: its id and addresses, secrets, which neither shows, and what a broker derives from other
// settings or, as its default, from its release.
func ownSetting(f *brokerFile, key, value string) bool {
	_, given := f.values[key]
	return slices.Contains([]string{"node.id", "listeners", "advertised.listeners"}, key) || config.IsSecret(key) || value == "" ||
		!given && (key == "inter.broker.protocol.version" || key == "principal.builder.class")
}

// canonical returns a value in the form in which Baton shows it.
func canonical(key, value string) string {
	switch key {
	case "zookeeper.connect":
		servers, chroot, _ := strings.Cut(value, "/")
		parts := strings.Split(servers, ",")
		for i, s := range parts {
			if _, port, ok := strings.Cut(s[strings.LastIndex(s, "]")+1:], ":"); !ok || port == "" {
				parts[i] += ":2181"
			}
		}
		return strings.Join(parts, ",") + "/" + chroot
	case "listener.security.protocol.map":
		parts := strings.Split(strings.ToUpper(value), ",")
		slices.Sort(parts)
		return strings.Join(parts, ",")
	case "control.plane.listener.name", "inter.broker.listener.name":
		return strings.ToUpper(value)
	case "inter.broker.protocol.version":
		if v, err := config.ParseIBP(value); err == nil {
			return v.String()
		}
	}
	return value
}

// TestBrokerConfigurations compares Baton with Kafka's own class on random broker configurations: the same ones are valid, and the settings that both
// have mean the same.
func TestBrokerConfigurations(t *testing.T) {
	for _, version := range []string{"2.8.2", "3.9.1"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			java := javaprog.Start(t, version, "BrokerConfigs", map[string][]byte{"BrokerConfigs.java": brokerConfigsSource})
			r, dir := rand.New(rand.NewPCG(1, 0)), t.TempDir()
			valid, compared, different := 0, 0, map[string]int{}
			files := tier.Pick(1000, 1000, 4000)
			for i := range files {
				f := randomBrokerFile(r, i%2 == 1)
				theirs := ask(t, java, "%s", hex.EncodeToString([]byte(f.text())))
				ours, err := f.load(t, dir)
				reason, invalid := strings.CutPrefix(theirs, "invalid: ")
				if invalid != (err != nil) {
					key, _, _ := strings.Cut(f.slip, "=")
					if different[key]++; different[key] <= 3 {
						t.Errorf("%s\nslip: %s\nKafka: %v %s\nBaton: %v", f.text(), f.slip, !invalid, reason, err)
					}
					continue
				}
				if invalid {
					continue
				}
				valid++
				text, err := hex.DecodeString(theirs)
				must(t, err)
				for line := range strings.Lines(string(text)) {
					key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
					if !slices.Contains(config.Keys(), key) || ownSetting(f, key, value) {
						continue
					}
					compared++
					if have := ours.Value(key); canonical(key, have) != canonical(key, value) {
						if different[key]++; different[key] <= 2 {
							t.Errorf("%s: Kafka %q, Baton %q (given: %q)", key, value, have, f.values[key])
						}
					}
				}
			}
			t.Logf("%d of %d files are valid, %d values are compared; differences: %v", valid, files, compared, different)
		})
	}
}
