package zkstore

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
)

// All connections use TLS, also after a reconnect, and know the host names of the servers. The subject of the certificate is an identity as a
// login is.
func TestTLS(t *testing.T) {
	t.Parallel()
	const me = `CN=kafka,O=Acme\, Inc.`
	ca := zktest.NewAuthority(t, "CA")
	for name, login := range map[string]bool{"certificate": false, "certificate and login": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, _ := zktest.TLSServer(t, &tls.Config{Certificates: []tls.Certificate{ca.Issue("server", "zk1.example")},
				ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.Pool()}, simzk.Options{RequireLogin: login})
			var mu sync.Mutex
			var conns []net.Conn
			settings := &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{ca.Issue("kafka")},
				ClientSessionCache: tls.NewLRUClientSessionCache(0)}
			cfg := Config{Servers: []string{"zk1.example:2182"}, SessionTimeout: 10 * time.Second, ConnectTimeout: time.Minute, ProtectACLs: true,
				TLS: func(string) *tls.Config { return settings },
				Dialer: func(network, _ string, timeout time.Duration) (net.Conn, error) {
					c, err := net.DialTimeout(network, addr, timeout)
					mu.Lock()
					defer mu.Unlock()
					conns = append(conns, c)
					return c, err
				}}
			want := []jute.ACL{{Perms: zk.PermAll, Scheme: "x509", ID: me}, {Perms: zk.PermRead, Scheme: "world", ID: "anyone"}}
			if login {
				cfg.Login = &Login{User: "kafka", Password: zktest.Password}
				want = slices.Insert(want, 1, jute.ACL{Perms: zk.PermAll, Scheme: "sasl", ID: "kafka"})
			}
			broker, err := Connect(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer broker.Close()
			b := brokerOf{t, broker.conn.Library, ""}
			brokersACL := append(zk.AuthACL(zk.PermAll), zk.WorldACL(zk.PermRead)...)
			b.create(brokersACL, 0, znode.PathBrokerIDs, znode.PathTopics, znode.PathControllerEpoch)
			b.create(brokersACL, zk.FlagEphemeral, "/brokers/ids/1")
			s := open(t, cfg)
			claim(t, s, 2000001)
			mu.Lock()
			for _, c := range conns {
				_ = c.Close()
			}
			mu.Unlock()
			if acl, err := s.conn.ReadACL(t.Context(), "/controller"); err != nil || !access.SameACL(acl, want) {
				t.Errorf("the ACL is %s, %v", access.FormatACL(acl), err)
			}
			checkSideConn(t, s)

			// A certificate that the brokers do not have prevents a claim.
			settings = &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{ca.Issue("stranger")}}
			cfg.Login = nil
			if login {
				return // the server requires it
			}
			other, err := Connect(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			v, err := other.Role.ReadRole(t.Context())
			if err != nil || !strings.Contains(v.Protection, `Baton logs in to ZooKeeper as x509:CN=stranger,O=Acme\, Inc., but only x509:`+me+" can change ") ||
				!strings.Contains(v.ProtectionRemedy(), "a certificate for ZooKeeper with the same subject") {
				t.Errorf("%q, %q, %v", v.Protection, v.ProtectionRemedy(), err)
			}
		})
	}
}
