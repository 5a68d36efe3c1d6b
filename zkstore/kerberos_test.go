package zkstore

import (
	"crypto/tls"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/internal/auth/kerberos"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"
	"baton/testbed/simzk"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/convert"
	"baton/zkstore/internal/zktest"
)

func kerberosSettings(t *testing.T, kdc *kdctest.KDC, principal string) *kerberos.Settings {
	t.Helper()
	s, err := securetest.KerberosSettings(kdc.Conf, principal, kdc.Keytab(principal), "zookeeper")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func kerberosLogin(s *kerberos.Settings) *Login {
	return &Login{User: s.Principal, Kerberos: kerberos.NewLogins().Client(s)}
}

func kerberosServer(s *kerberos.Settings, id string) simzk.Options {
	return simzk.Options{RequireLogin: true, Users: map[string]string{}, GSSAPI: securetest.ZooKeeperGSSAPI(s, func(string) string { return id })}
}

// The session moves to a server that it has never used, with TLS, while the KDC is away. Each server has a principal of its own.
func TestKerberosWithoutKDC(t *testing.T) {
	t.Parallel()
	kdc, ca := kdctest.Start(t, localkdc.Options{}), zktest.NewAuthority(t, "CA")
	hosts := []string{"zk1.test", "zk2.test"}
	gssapi := map[string]simzk.Options{}
	for _, host := range hosts {
		gssapi[host] = kerberosServer(kerberosSettings(t, kdc, "zookeeper/"+host), "kafka")
	}
	var reachable atomic.Pointer[string]
	reachable.Store(&hosts[0])
	o := gssapi[hosts[0]]
	o.GSSAPI = func() func([]byte) ([]byte, string, error) { return gssapi[*reachable.Load()].GSSAPI() }
	addr, _ := zktest.TLSServer(t, &tls.Config{Certificates: []tls.Certificate{ca.Issue("server", hosts...)}}, o)
	var mu sync.Mutex
	var conns []net.Conn
	login := kerberosLogin(kerberosSettings(t, kdc, "kafka/h"))
	s := open(t, Config{Servers: hosts, SessionTimeout: 20 * time.Second, ConnectTimeout: time.Minute, Login: login,
		TLS: func(string) *tls.Config { return &tls.Config{RootCAs: ca.Pool()} },
		Dialer: func(network, server string, timeout time.Duration) (net.Conn, error) {
			if !strings.HasPrefix(server, *reachable.Load()) {
				return nil, net.ErrClosed
			}
			c, err := net.DialTimeout(network, addr, timeout)
			mu.Lock()
			defer mu.Unlock()
			conns = append(conns, c)
			return c, err
		}})
	for !strings.Contains(kdc.Log(), "for zookeeper/zk2.test") {
		if s.conn.Ended() {
			t.Fatal("no ticket for the second server")
		}
		time.Sleep(10 * time.Millisecond)
	}
	if _, err := login.Kerberos.Begin(t.Context(), hosts[1], ""); err != nil { // it waits for the KDC's reply
		t.Fatal(err)
	}
	kdc.Stop()
	reachable.Store(&hosts[1])
	mu.Lock()
	for _, c := range conns {
		_ = c.Close()
	}
	mu.Unlock()
	if _, err := s.Role.ReadRole(t.Context()); err != nil || s.conn.Ended() {
		t.Errorf("after the move: %v", err)
	}
}

func TestKerberosAtEmbeddedServer(t *testing.T) {
	t.Parallel()
	kdc := kdctest.Start(t, localkdc.Options{})
	client, server := kerberosSettings(t, kdc, "kafka/h"), kerberosSettings(t, kdc, "zookeeper/"+localkdc.LoopbackHost())
	client.ByAddress = true
	connect := func(o simzk.Options) (*Session, error) {
		addr, _ := zktest.Server(t, o)
		s, err := Connect(t.Context(), Config{Servers: []string{addr}, ConnectTimeout: time.Minute, Login: kerberosLogin(client), ProtectACLs: true})
		if err == nil {
			t.Cleanup(s.Close)
		}
		return s, err
	}
	// `baton check` writes nothing, so it has to accept each form.
	for _, id := range []string{"kafka/h@EXAMPLE.TEST", "kafka@EXAMPLE.TEST", "kafka/h", "kafka"} {
		s, err := connect(kerberosServer(server, id))
		if err != nil {
			t.Fatal(err)
		}
		if own := s.tree.OwnIdentities(); !slices.Contains(convert.All(own, access.ClientIdentity.String), "sasl:"+id) || len(own) != 4 {
			t.Errorf("%s is not among %v", id, own)
		}
	}
	for want, o := range map[string]simzk.Options{
		"the server has no Kerberos, but passwords (DIGEST-MD5)":          {},
		"the server does not support logins":                              {Users: map[string]string{}},
		"the server rejected the Kerberos ticket of kafka/h@EXAMPLE.TEST": kerberosServer(kerberosSettings(t, kdc, "zookeeper/other"), "kafka"),
	} {
		if _, err := connect(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
