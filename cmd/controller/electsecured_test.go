package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/kafka/sasl"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// TestElectSecured plans an election at a broker with a SASL_SSL listener, with the client properties of Kafka's tools.
func TestElectSecured(t *testing.T) {
	b, files := securedBroker(t)
	elect := func(properties ...string) result {
		t.Helper()
		args := strings.Fields("elect preferred --all-topic-partitions --dry-run --bootstrap-server " + b.Addr("SASL_SSL"))
		if len(properties) > 0 {
			file := filepath.Join(t.TempDir(), "client.properties")
			if err := os.WriteFile(file, []byte(strings.Join(properties, "\n")), 0o600); err != nil {
				t.Fatal(err)
			}
			args = append(args, "--command-config", file)
		}
		return command(t, func(a *app) { a.elector = newSaramaElector }, args...)
	}
	login := func(password string) string {
		return `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="` + password + `";`
	}
	settings := files.Settings()
	truststore := "ssl.truststore.location=" + settings["ssl.truststore.location"] + "\nssl.truststore.password=" + settings["ssl.truststore.password"]
	const protocol, mechanism = "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512"

	elect(protocol, mechanism, login("sesame"), truststore).want(t, 0, "Plan (PREFERRED): new leaders for 1 partition.\n  orders-0: none -> 1\n")
	elect(protocol, mechanism, login("wrong"), truststore).want(t, 1, `client.properties: sasl.jaas.config: broker `, `rejected user "alice" or the password, with sasl.mechanism=SCRAM-SHA-512`)
	elect(protocol, "sasl.mechanism=SCRAM-SHA-256", login("sesame"), truststore).want(t, 1, "sasl.mechanism=SCRAM-SHA-256: the listener of broker", "does not support this mechanism")
	elect(protocol, mechanism, login("sesame")).want(t, 5, "cannot connect to a broker", "certificate")
	elect(protocol, mechanism, login("sesame"), "ssl.truststore.location=/none").want(t, 1, "client.properties: ssl.truststore.location: /none")
	elect("security.protocol=SSL", truststore).want(t, 5, "with SSL (from ", "expects a login; set security.protocol=SASL_SSL in that file")
	elect().want(t, 5, "If the listener uses TLS, set --command-config to a client properties file")
}

// securedBroker starts a broker with the SCRAM user alice, whose password is sesame, and the partition orders-0 without a leader.
func securedBroker(t *testing.T) (*simbroker.Broker, securetest.Files) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := securetest.NewCA("ca")
	must(err)
	pair, err := ca.Host("127.0.0.1")
	must(err)
	files, err := pair.Write(t.TempDir(), "broker", securetest.JKS, "of the stores")
	must(err)

	zooKeeper := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{})
	conn, _, err := zk.Connect([]string{zooKeeper}, 10*time.Second, zk.WithLogInfo(false))
	must(err)
	defer conn.Close()
	credentials, err := sasl.NewScram(sasl.ScramSHA512, "sesame", []byte("salt"), 4096)
	must(err)
	for _, znode := range [][2]string{{"/config", ""}, {"/config/users", ""}, {"/config/users/alice", fmt.Sprintf(`{"version":1,"config":{%q:%q}}`, sasl.ScramSHA512, credentials)}} {
		_, err := conn.Create(znode[0], []byte(znode[1]), 0, zk.WorldACL(zk.PermAll))
		must(err)
	}

	store := func(key, location string) config.Store {
		return config.Store{Key: key, Location: location, Password: config.NewSecret(files.Password)}
	}
	b := testcluster.StartBroker(t, simbroker.Options{ID: 1,
		Listeners: []simbroker.Listener{{Name: "PLAINTEXT", Addr: "127.0.0.1:0"}, {Name: "SASL_SSL", Addr: "127.0.0.1:0"}},
		ZooKeeper: simbroker.ZooKeeper{Servers: []string{zooKeeper}},
		Security: []config.ListenerSecurity{{Listener: "SASL_SSL", Protocol: config.SASLSSL, SASL: config.SASL{Enabled: []string{sasl.ScramSHA512}},
			TLS: config.TLS{KeyStore: store("ssl.keystore.location", files.KeyStore), TrustStore: store("ssl.truststore.location", files.TrustStore)}}}})

	update := kmsg.NewPtrUpdateMetadataRequest()
	update.ControllerID, update.BrokerEpoch = 1, -1
	live := kmsg.NewUpdateMetadataRequestLiveBroker()
	live.ID = 1
	for _, name := range []string{"PLAINTEXT", "SASL_SSL"} {
		_, port, _ := net.SplitHostPort(b.Addr(name))
		n, _ := strconv.Atoi(port)
		live.Endpoints = append(live.Endpoints, kmsg.UpdateMetadataRequestLiveBrokerEndpoint{ListenerName: name, Host: "127.0.0.1", Port: int32(n)})
	}
	update.LiveBrokers = append(update.LiveBrokers, live)
	ps := kmsg.NewUpdateMetadataRequestTopicPartition()
	ps.Leader, ps.ISR, ps.Replicas = -1, []int32{1}, []int32{1}
	update.TopicStates = []kmsg.UpdateMetadataRequestTopicState{{Topic: "orders", TopicID: [16]byte{1}, PartitionStates: []kmsg.UpdateMetadataRequestTopicPartition{ps}}}
	controller, err := kgo.NewClient(kgo.SeedBrokers(b.Addr("PLAINTEXT")))
	must(err)
	defer controller.Close()
	_, err = controller.SeedBrokers()[0].Request(t.Context(), update)
	must(err)
	return b, files
}
