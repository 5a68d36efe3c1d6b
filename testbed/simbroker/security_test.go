package simbroker_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"baton/config"
	"baton/kafka/sasl"
	"baton/testbed/kit/securetest"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

const mechanism = sasl.ScramSHA512

// secured returns the settings of a broker's SASL_SSL listener, on which logins of brokers are valid for a second. Those of
// clients are valid for longer: franz-go logs in again a second before a session ends, and brokers accept one login a second.
func secured(t *testing.T, ca *securetest.Pair, host string) config.ListenerSecurity {
	t.Helper()
	pair, err := ca.Host(host)
	if err != nil {
		t.Fatal(err)
	}
	key, err := pair.KeyStore(securetest.PEM, "")
	if err != nil {
		t.Fatal(err)
	}
	return config.ListenerSecurity{Listener: "SASL_SSL", Protocol: config.SASLSSL,
		TLS: config.TLS{VerifyHost: true, ClientAuth: "none",
			KeyStore:   config.Store{Key: "ssl.keystore.certificate.chain", Certificates: string(securetest.Certificates(pair.Chain()...)), PrivateKey: config.NewSecret(string(key))},
			TrustStore: config.Store{Key: "ssl.truststore.certificates", Certificates: string(securetest.Certificates(ca.Certificate))}},
		SASL: config.SASL{Mechanism: sasl.Plain, Enabled: []string{mechanism, sasl.Plain}, User: "broker", Password: config.NewSecret("of brokers"),
			Users:     map[string]config.Secret{"broker": config.NewSecret("of brokers")},
			MaxReauth: map[string]time.Duration{sasl.Plain: time.Second, mechanism: 2500 * time.Millisecond}}}
}

// Two brokers replicate over SASL_SSL and register in a protected ZooKeeper. Their logins are valid for a short time, so brokers and clients have to
// log in again and again.
func TestSecuredBrokers(t *testing.T) {
	inEnsembleWith(t, simzk.Options{Users: map[string]string{"kafka": "of ZooKeeper"}}, func(e *ensemble) {
		ca, err := securetest.NewCA("ca")
		e.must(err)
		for _, path := range []string{"/config", "/config/users"} {
			e.create(path, "")
		}
		text, err := sasl.NewScram(mechanism, "of clients", []byte("salt"), 4096)
		e.must(err)
		e.create("/config/users/a%2Cb%3Dc%20d", fmt.Sprintf(`{"version":1,"config":{%q:%q}}`, mechanism, text))
		for id := int32(1); id <= 2; id++ {
			host := fmt.Sprint("b", id)
			b := simbroker.New(simbroker.Options{ID: id, Network: e.net.Host(host), MinISR: 2, Logf: e.failIfExpired, Security: []config.ListenerSecurity{secured(e.T, ca, host)},
				Listeners: []simbroker.Listener{{Name: "SASL_SSL", Addr: host + ":9093"}, {Name: "PLAINTEXT", Addr: host + ":9092"}},
				ZooKeeper: simbroker.ZooKeeper{Servers: []string{"zk:2181"}, User: "kafka", Password: "of ZooKeeper"}})
			e.must(b.Start(e.Context()))
			defer b.Close()
		}
		data, _, err := e.conn.Get("/brokers/ids/1")
		e.must(err)
		if want := `"host":"b1","jmx_port":-1,"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT","SASL_SSL":"SASL_SSL"},"port":9092`; !strings.Contains(string(data), want) {
			e.Errorf("registration %s, want %s", data, want)
		}
		if err := e.conn.Delete("/brokers/ids/1", -1); !errors.Is(err, zk.ErrNoAuth) {
			e.Errorf("a client without a login deletes a registration: %v", err)
		}

		client := e.client(ca, "a,b=c d", "of clients")
		defer client.Close()
		lead(e, client)
		ctx, cancel := context.WithTimeout(e.Context(), time.Minute)
		defer cancel()
		for i := range 20 {
			e.must(client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, i)}).FirstErr())
			time.Sleep(300 * time.Millisecond)
		}

		wrong := e.client(ca, "a,b=c d", "wrong")
		defer wrong.Close()
		if err := wrong.Ping(e.Context()); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			e.Errorf("a client with a wrong password gets %v", err)
		}
	})
}

// failIfExpired fails the test if a client has not logged in again in time.
func (e *ensemble) failIfExpired(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if e.Log(text); strings.Contains(text, sasl.ErrExpired.Error()) {
		e.Error("a broker closed a connection whose login had expired")
	}
}

func (e *ensemble) create(path, data string) {
	e.Helper()
	_, err := e.conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll))
	e.must(err)
}

// client returns a Kafka client that uses nothing of Baton's code for TLS and SASL.
func (e *ensemble) client(ca *securetest.Pair, user, password string) *kgo.Client {
	e.Helper()
	roots := x509.NewCertPool()
	roots.AddCert(ca.Certificate)
	network := e.net.Host("client")
	cl, err := kgo.NewClient(kgo.SeedBrokers("b1:9093", "b2:9093"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			c, err := network.Dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			host, _, _ := net.SplitHostPort(addr)
			return tls.Client(c, &tls.Config{RootCAs: roots, ServerName: host, MinVersion: tls.VersionTLS12}), nil
		}))
	e.must(err)
	return cl
}

// lead makes broker 1 the leader of t-0, which broker 2 follows.
func lead(e *ensemble, client *kgo.Client) {
	e.Helper()
	id := [16]byte{1}
	update := kmsg.NewPtrUpdateMetadataRequest()
	update.Version, update.ControllerID, update.ControllerEpoch, update.BrokerEpoch = 7, 1, 1, -1
	for b := int32(1); b <= 2; b++ {
		live := kmsg.NewUpdateMetadataRequestLiveBroker()
		live.ID = b
		live.Endpoints = []kmsg.UpdateMetadataRequestLiveBrokerEndpoint{{ListenerName: "SASL_SSL", Host: fmt.Sprint("b", b), Port: 9093, SecurityProtocol: 3}}
		update.LiveBrokers = append(update.LiveBrokers, live)
	}
	ps := kmsg.NewUpdateMetadataRequestTopicPartition()
	ps.Leader, ps.ISR, ps.Replicas = 1, []int32{1, 2}, []int32{1, 2}
	update.TopicStates = []kmsg.UpdateMetadataRequestTopicState{{Topic: "t", TopicID: id, PartitionStates: []kmsg.UpdateMetadataRequestTopicPartition{ps}}}
	change := kmsg.NewPtrLeaderAndISRRequest()
	change.Version, change.ControllerID, change.ControllerEpoch, change.BrokerEpoch = 6, 1, 1, -1
	change.LiveLeaders = []kmsg.LeaderAndISRRequestLiveLeader{{BrokerID: 1, Host: "b1", Port: 9093}}
	lp := kmsg.NewLeaderAndISRRequestTopicPartition()
	lp.Leader, lp.ISR, lp.Replicas = 1, []int32{1, 2}, []int32{1, 2}
	change.TopicStates = []kmsg.LeaderAndISRRequestTopicState{{Topic: "t", TopicID: id, PartitionStates: []kmsg.LeaderAndISRRequestTopicPartition{lp}}}
	for _, broker := range client.SeedBrokers() {
		for _, req := range []kmsg.Request{update, change} {
			_, err := broker.Request(e.Context(), req)
			e.must(err)
		}
	}
}
