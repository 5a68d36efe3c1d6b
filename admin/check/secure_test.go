package check

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/kafka/probe"
	"baton/kafka/secure"
	"baton/testbed/kit/securetest"
)

// site has the certificates of a cluster: a CA, and stores that it issued.
type site struct {
	t   *testing.T
	ca  *securetest.Pair
	dir string
}

func newSite(t *testing.T) site {
	t.Helper()
	ca, err := securetest.NewCA("ca")
	if err != nil {
		t.Fatal(err)
	}
	return site{t, ca, t.TempDir()}
}

// settings writes stores, and returns the lines of a properties file for them.
func (s site) settings(ca *securetest.Pair, name string, o securetest.Options) string {
	s.t.Helper()
	pair, err := ca.Issue(o)
	if err != nil {
		s.t.Fatal(err)
	}
	files, err := pair.Write(s.dir, name, securetest.JKS, "password")
	if err != nil {
		s.t.Fatal(err)
	}
	var b strings.Builder
	m := files.Settings()
	for _, key := range slices.Sorted(maps.Keys(m)) {
		b.WriteString(key + "=" + m[key] + "\n")
	}
	return b.String()
}

const overTLS = "zookeeper.connect=127.0.0.1:1\nnode.id=2000001\nlisteners=INTERNAL://127.0.0.1:9290\nlistener.security.protocol.map=INTERNAL:SSL\ninter.broker.listener.name=INTERNAL\n" +
	"ssl.client.auth=required\nssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/L\n"

func parseText(t *testing.T, text string) *config.Config {
	t.Helper()
	c, _, err := config.Parse(strings.NewReader(text), "baton.properties", nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// broker starts a broker with TLS, and returns its registration.
func (s site) broker(id int32, stores string) cluster.Broker {
	s.t.Helper()
	listeners, err := secure.New([]config.ListenerSecurity{parseText(s.t, overTLS+stores).ListenerSecurity("INTERNAL")}, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	settings, err := listeners.ServerConfig("INTERNAL")
	if err != nil {
		s.t.Fatal(err)
	}
	host, port, _ := serve(s.t, func(c net.Conn) {
		secured := tls.Server(c, settings)
		fakeBroker(secured)
		_ = secured.Close()
	})
	return cluster.Broker{ID: id, Endpoints: []cluster.Endpoint{{Listener: "INTERNAL", Protocol: cluster.SSL, Host: host, Port: port}}}
}

func (s site) gather(c *config.Config, brokers ...cluster.Broker) *Facts {
	return Prober{Timeout: time.Minute}.Gather(s.t.Context(), c, func(context.Context, *config.Config) (Reader, error) { return &fakeReader{brokers: brokers}, nil })
}

func TestBrokersWithTLS(t *testing.T) {
	s := newSite(t)
	other, err := securetest.NewCA("other")
	if err != nil {
		t.Fatal(err)
	}
	one := s.broker(1, s.settings(s.ca, "one", securetest.Options{Hosts: []string{"127.0.0.1", "Broker1"}}))
	foreign := s.broker(2, s.settings(other, "two", securetest.Options{Hosts: []string{"127.0.0.1"}}))
	elsewhere := s.broker(3, s.settings(s.ca, "three", securetest.Options{Hosts: []string{"10.0.0.3"}}))
	f := s.gather(parseText(t, overTLS+s.settings(s.ca, "baton", securetest.Options{Hosts: []string{"Baton", "127.0.0.1"}})), one, foreign, elsewhere)
	if b := f.Brokers[0]; b.Err != "" || b.Principal != "User:127.0.0.1" || len(b.APIs) == 0 || f.Principal != "User:baton" {
		t.Errorf("%+v, Baton is %s", b, f.Principal)
	}
	if b := f.Brokers[1]; !strings.Contains(b.Err, `"CN=other", which is not in the trust store`) || !b.Explained {
		t.Errorf("%+v", b)
	}
	if b := f.Brokers[2]; !strings.Contains(b.Err, `the certificate is not valid for "127.0.0.1", but for 10.0.0.3`) {
		t.Errorf("%+v", b)
	}
	if len(f.Certificates) != 1 || f.Certificates[0].Err+f.Certificates[0].HandshakeErr != "" {
		t.Errorf("%+v", f.Certificates)
	}
	// Brokers reject a certificate of another CA after the handshake, at the first request.
	f = s.gather(parseText(t, overTLS+s.settings(other, "stranger", securetest.Options{Hosts: []string{"127.0.0.1"}})+
		"ssl.truststore.location="+s.dir+"/one.truststore\n"), one)
	if b := f.Brokers[0]; !strings.Contains(b.Err, "import the CA into the server's trust store") || !b.Explained {
		t.Errorf("%+v", b)
	}
	if !strings.Contains(f.Certificates[0].HandshakeErr, `"CN=other", which is not in the trust store`) {
		t.Errorf("%+v", f.Certificates)
	}
}

func TestCertificates(t *testing.T) {
	s := newSite(t)
	hosts := []string{"127.0.0.1"}
	for name, x := range map[string]struct {
		text string
		want []string
	}{
		"good":            {s.settings(s.ca, "good", securetest.Options{Hosts: hosts}), nil},
		"expires soon":    {s.settings(s.ca, "soon", securetest.Options{Hosts: hosts, NotAfter: time.Now().Add(10*24*time.Hour + time.Hour)}), []string{"warn certificate INTERNAL: expires in 10 days"}},
		"expired":         {s.settings(s.ca, "expired", securetest.Options{Hosts: hosts, NotAfter: time.Now().Add(-time.Minute)}), []string{"fail certificate INTERNAL: expired on"}},
		"another host":    {s.settings(s.ca, "elsewhere", securetest.Options{Hosts: []string{"10.0.0.9"}}), []string{`fail certificate INTERNAL: the certificate is not valid for "127.0.0.1", but for 10.0.0.9`}},
		"only for server": {s.settings(s.ca, "server", securetest.Options{Hosts: hosts, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}), []string{"fail certificate INTERNAL: issue it again with clientAuth"}},
		"wrong password":  {s.settings(s.ca, "wrong", securetest.Options{Hosts: hosts}) + "ssl.keystore.password=x\n", []string{"fail certificate INTERNAL: ssl.keystore.location: " + s.dir + "/wrong.keystore: wrong password"}},
		"no such file":    {s.settings(s.ca, "none", securetest.Options{Hosts: hosts}) + "ssl.keystore.location=/none\n", []string{"fail certificate INTERNAL: no such file"}},
		"TLS 1.2":         {s.settings(s.ca, "old", securetest.Options{Hosts: hosts}) + "ssl.enabled.protocols=TLSv1.2\n", nil},
		"ZooKeeper": {s.settings(s.ca, "zk", securetest.Options{Hosts: hosts}) + "zookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location=/none\n",
			[]string{"fail certificate ZooKeeper: zookeeper.ssl.truststore.location: /none"}},
	} {
		f := &Facts{Config: parseText(t, overTLS+x.text)}
		f.readCertificates(t.Context())
		e := &evaluation{Facts: f}
		e.certificates()
		compareFindings(t, name, e.found, x.want)
	}
}

func compareFindings(t *testing.T, name string, found []Finding, want []string) {
	t.Helper()
	r := Report{Findings: found}
	for _, f := range found {
		if f.Level == Fail {
			r.Failures++
		}
	}
	compare(t, name, r, want)
}

func TestAuthenticationAsOnTheBrokers(t *testing.T) {
	s := newSite(t)
	c := parseText(t, overTLS+s.settings(s.ca, "baton", securetest.Options{Hosts: []string{"127.0.0.1"}}))
	for name, x := range map[string]struct {
		configs map[string]string
		want    []string
	}{
		"same": {map[string]string{"ssl.client.auth": "required", "listener.name.internal.ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/L", "ssl.principal.mapping.rules": "DEFAULT"}, nil},
		"other": {map[string]string{"ssl.client.auth": "none", "ssl.principal.mapping.rules": "DEFAULT"},
			[]string{`fail listener.name.internal.ssl.client.auth: Baton has "required", brokers 1 have "none"`, `fail listener.name.internal.ssl.principal.mapping.rules: brokers 1 have "DEFAULT"`}},
	} {
		e := &evaluation{Facts: &Facts{Config: c, Brokers: []Broker{{Broker: cluster.Broker{ID: 1}, Configs: x.configs}}}}
		e.authentication()
		compareFindings(t, name, e.found, x.want)
	}
}

func TestCertificatesBesideSASL(t *testing.T) {
	const key = "listener.name.apps.ssl.client.auth"
	const file = "node.id=2000001\nzookeeper.connect=z\nlisteners=PLAINTEXT://h:1,APPS://h:2\nssl.keystore.location=/k\n" +
		"ssl.keystore.password=p\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:SASL_SSL\nsasl.enabled.mechanisms=SCRAM-SHA-256\n"
	brokers := []Broker{{Broker: cluster.Broker{ID: 1}, Configs: map[string]string{key: "required"},
		APIs: map[int16]probe.Range{60: {}}}}
	for own, want := range map[string][]string{key: nil, "ssl.client.auth": {"fail " + key + `: Baton has "none"`}} {
		e := &evaluation{Facts: &Facts{Config: parseText(t, file+own+"=required\n"), Brokers: brokers}}
		e.authentication()
		compareFindings(t, own, e.found, want)
	}
}

// TestPrincipalsOfBrokers: with certificates, each broker can have its own principal, which needs ClusterAction.
func TestPrincipalsOfBrokers(t *testing.T) {
	evaluateEach(t, map[string]spoiled{
		"one is unknown": {func(f *Facts) {
			withACLs(t, f)
			f.Brokers[0].Principal, f.Brokers[1].Principal = "User:admin", "User:CN=broker2"
		}, []string{"warn broker permissions: no ACL allows User:CN=broker2 ClusterAction on the cluster at the addresses of brokers 2 (10.0.0.2)"}},
		"listed": {func(f *Facts) {
			withACLs(t, f)
			f.Config = parse(t, "authorizer.class.name="+aclAuthorizer, "super.users=User:admin", "controller.broker.principals=User:CN=broker2")
			f.Brokers[0].Principal, f.Brokers[1].Principal = "User:admin", "User:CN=broker2"
		}, nil},
	})
}

// Clients have trust stores of their own, so the certificate of their listener may come from any CA. It still has to be valid.
// The listener requires certificates of clients, which its own need not be good for.
func TestCertificateForClients(t *testing.T) {
	s, hosts := newSite(t), []string{"127.0.0.1"}
	public := newSite(t)
	for want, o := range map[string]securetest.Options{
		"": {Hosts: hosts, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}},
		"expired on 2020-02-01": {Hosts: hosts,
			NotBefore: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2020, 2, 1, 0, 0, 0, 0, time.UTC)},
	} {
		text := overTLS + s.settings(s.ca, "baton", securetest.Options{Hosts: hosts}) +
			"listeners=INTERNAL://127.0.0.1:9290,APPS://127.0.0.1:9291\nlistener.security.protocol.map=INTERNAL:SSL,APPS:SSL\n"
		for line := range strings.Lines(public.settings(public.ca, "apps", o)) {
			if strings.HasPrefix(line, "ssl.key") {
				text += "listener.name.apps." + line
			}
		}
		f := &Facts{Config: parseText(t, text)}
		f.readCertificates(t.Context())
		c := f.Certificates[0]
		if got := c.Err + c.HandshakeErr; c.Listener != "APPS" || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%+v, want the error %q", c, want)
		}
	}
}
