package javacheck_test

import (
	"crypto/tls"
	"crypto/x509/pkix"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/config"
	"baton/kafka/secure"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/securetest"
	"baton/zkstore"

	"github.com/go-zookeeper/zk"
)

// TestZooKeeperTLS connects to the secureClientPort of a real server, which names client certificates in ACLs as Baton does, and reads the
// errors of wrong settings.
func TestZooKeeperTLS(t *testing.T) {
	kafka.RequireSmallJava(t)
	ca, other := newCA(t), newCA(t)
	dir := t.TempDir()
	server := write(t, ca, dir, "server")
	ports, err := kafka.ReservePorts(t, 1)
	must(t, err)
	options := map[string]string{"secureClientPort": strconv.Itoa(ports[0]), "secureClientPortAddress": "127.0.0.1",
		"serverCnxnFactory": "org.apache.zookeeper.server.NettyServerCnxnFactory"}
	for from, to := range map[string]string{"ssl.keystore.": "ssl.keyStore.", "ssl.truststore.": "ssl.trustStore."} {
		for _, part := range []string{"location", "password", "type"} {
			options[to+part] = server.Settings()[from+part]
		}
	}
	zoo, err := kafka.StartZooKeeper(t.Context(), t, kafka.ZooKeeperOptions{ExtraConfig: options})
	must(t, err)
	port := strconv.Itoa(ports[0])
	connect := func(address string, files securetest.Files) (*zkstore.Session, error) {
		settings := clientSettings(t, files)
		return zkstore.Connect(t.Context(), zkstore.Config{Servers: []string{address}, SessionTimeout: 20 * time.Second, ConnectTimeout: time.Minute, ProtectACLs: true, TLS: settings})
	}

	// A broker has created the znodes that Baton compares its identity with.
	brokers := write(t, ca, dir, "Kafka, #1 ")
	settings := clientSettings(t, brokers)("127.0.0.1")
	broker, _, err := zk.Connect([]string{"127.0.0.1:" + port}, 20*time.Second, zk.WithLogInfo(false), zk.WithDialer(func(network, address string, _ time.Duration) (net.Conn, error) {
		return tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, network, address, settings) // the server's first handshake can take seconds
	}))
	must(t, err)
	defer broker.Close()
	for _, path := range []string{"/brokers", "/brokers/topics", "/brokers/ids", "/controller_epoch"} {
		if _, err := broker.Create(path, nil, 0, []zk.ACL{{Perms: zk.PermAll, Scheme: "auth"}, {Perms: zk.PermRead, Scheme: "world", ID: "anyone"}}); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
	}
	s, err := connect("localhost:"+port, brokers)
	must(t, err)
	defer s.Close()
	if v, err := s.Role.ReadRole(t.Context()); err != nil || v.Protection != "" {
		t.Errorf("with the brokers' certificate: %q, %v", v.Protection, err)
	}
	if err := s.EnsurePaths(t.Context()); err != nil {
		t.Error(err)
	}
	acl, _, err := broker.GetACL("/baton")
	if err != nil || len(acl) != 2 || acl[0] != (zk.ACL{Perms: zk.PermAll, Scheme: "x509", ID: `2.5.4.5=#13023737,CN=Kafka\, \#1\ ,O=Acme\, Inc.`}) {
		t.Errorf("the ACL of /baton is %v, %v", acl, err)
	}

	stranger, err := connect("localhost:"+port, write(t, ca, dir, "stranger"))
	must(t, err)
	defer stranger.Close()
	if v, err := stranger.Role.ReadRole(t.Context()); err != nil ||
		!strings.Contains(v.Protection, `as x509:2.5.4.5=#13023737,CN=stranger,O=Acme\, Inc., but only x509:2.5.4.5=#13023737,CN=Kafka`) {
		t.Errorf("with another certificate: %q, %v", v.Protection, err)
	}

	withoutKey := brokers
	withoutKey.KeyStore = ""
	rejected := write(t, other, dir, "rejected")
	rejected.TrustStore = brokers.TrustStore
	unknown := brokers
	unknown.TrustStore = write(t, other, dir, "unknown").TrustStore
	for name, c := range map[string]struct {
		address string
		files   securetest.Files
		want    string
	}{
		"port without TLS": {zoo.Addrs()[0], brokers, "secureClientPort"},
		"unknown CA":       {"127.0.0.1:" + port, unknown, "zookeeper.ssl.truststore.location"},
		"no certificate":   {"127.0.0.1:" + port, withoutKey, "it requires a certificate"},
		"rejected":         {"127.0.0.1:" + port, rejected, "certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := zkstore.Connect(t.Context(), zkstore.Config{Servers: []string{c.address}, SessionTimeout: 20 * time.Second, TLS: clientSettings(t, c.files)})
			t.Log(err)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
	t.Run("no TLS", func(t *testing.T) {
		t.Parallel()
		_, err := zkstore.Connect(t.Context(), zkstore.Config{Servers: []string{"127.0.0.1:" + port}, SessionTimeout: 20 * time.Second})
		t.Log(err)
		if err == nil {
			t.Error("connected")
		}
	})
}

func newCA(t *testing.T) *securetest.Pair {
	t.Helper()
	ca, err := securetest.NewCA("CA")
	must(t, err)
	return ca
}

func write(t *testing.T, ca *securetest.Pair, dir, name string) securetest.Files {
	t.Helper()
	pair, err := ca.Issue(securetest.Options{Hosts: []string{"localhost", "127.0.0.1"},
		Name: pkix.Name{CommonName: name, Organization: []string{"Acme, Inc."}, SerialNumber: "77"}})
	must(t, err)
	files, err := pair.Write(dir, filepath.Base(name), securetest.PKCS12, "secret")
	must(t, err)
	return files
}

// clientSettings is zkstore.Config.TLS for stores, as package node makes it.
func clientSettings(t *testing.T, files securetest.Files) func(string) *tls.Config {
	t.Helper()
	l, err := secure.New([]config.ListenerSecurity{{Listener: "zookeeper", Protocol: config.SSL, TLS: config.TLS{VerifyHost: true,
		KeyStore:   config.Store{Key: "zookeeper.ssl.keystore.location", Location: files.KeyStore, Password: config.NewSecret(files.Password)},
		TrustStore: config.Store{Key: "zookeeper.ssl.truststore.location", Location: files.TrustStore, Password: config.NewSecret(files.Password)},
	}}}, nil)
	must(t, err)
	return func(host string) *tls.Config {
		c, err := l.ClientConfig("zookeeper", host)
		if err != nil {
			t.Error(err)
		}
		return c
	}
}
