package main

import (
	"bytes"
	"cmp"
	"crypto/x509/pkix"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/config"
	"baton/testbed/kit/securetest"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// needed returns the access that each command needs: the most that one of its requests needs.
func needed() map[string]admin.Access {
	out := map[string]admin.Access{}
	for _, rt := range admin.Routes() {
		for _, c := range rt.Commands {
			if rt.Access == admin.ForCommanders || out[c] == "" {
				out[c] = rt.Access
			}
		}
	}
	return out
}

// remoteBaton is a Baton with TLS. Its files are for clients with the principals User:CN=NAME.
type remoteBaton struct {
	address string
	dir     string
	ca      *securetest.Pair
}

func serveTLS(t *testing.T, n admin.Node) remoteBaton {
	t.Helper()
	ca, err := securetest.NewCA("test CA")
	if err != nil {
		t.Fatal(err)
	}
	b := remoteBaton{dir: t.TempDir(), ca: ca}
	b.issue(t, "baton", "127.0.0.1")
	for _, name := range []string{"reader", "operator"} {
		b.issue(t, name)
	}
	cfg, _, err := config.Load(configFile(t, "admin.security.protocol=SSL", "ssl.keystore.location="+b.file("baton.keystore"), "ssl.truststore.location="+b.file("baton.truststore"),
		"admin.commanders=User:CN=operator"), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	tls, err := newAdminTLS(cfg, zap.NewNop(), nil)
	if err != nil {
		t.Fatal(err)
	}
	s := admin.NewServer(n, admin.Options{Listener: cfg.AdminListener, TLS: tls.server(), Level: zap.NewAtomicLevel()})
	runAdmin(t, s)
	b.address = "https://" + s.Addr()
	return b
}

func (b remoteBaton) file(name string) string { return filepath.Join(b.dir, name) }

// issue writes PEM files for a host or a client, and a client properties file that names them.
func (b remoteBaton) issue(t *testing.T, name string, hosts ...string) {
	t.Helper()
	pair, err := b.ca.Issue(securetest.Options{Name: pkix.Name{CommonName: name}, Hosts: hosts})
	if err != nil {
		t.Fatal(err)
	}
	files, err := pair.Write(b.dir, name, securetest.PEM, "")
	if err != nil {
		t.Fatal(err)
	}
	both, err := os.ReadFile(files.KeyStore)
	if err != nil {
		t.Fatal(err)
	}
	private, _, _ := bytes.Cut(both, []byte("-----BEGIN CERTIFICATE"))
	if err := errors.Join(os.WriteFile(b.file(name+".key"), private, 0o600), os.WriteFile(b.file(name+".crt"), both[len(private):], 0o600)); err != nil {
		t.Fatal(err)
	}
	text := "security.protocol=SSL\nssl.keystore.type=PEM\nssl.truststore.type=PEM\nssl.keystore.location=" + files.KeyStore + "\nssl.truststore.location=" + files.TrustStore + "\n"
	if err := os.WriteFile(b.file(name+".properties"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestRenewedAdminSettings: a reload applies renewed certificates and other principals.
func TestRenewedAdminSettings(t *testing.T) {
	b := serveTLS(t, &fakeNode{})
	file := configFile(t, "admin.security.protocol=SSL", "ssl.keystore.location="+b.file("baton.keystore"), "ssl.truststore.location="+b.file("baton.truststore"), "admin.commanders=User:CN=ann")
	var set []string
	load := func() (*config.Config, []config.Warning, error) { return config.Load(file, set, nil) }
	c, _, err := load()
	if err != nil {
		t.Fatal(err)
	}
	tls, err := newAdminTLS(c, zap.NewNop(), nil)
	if err != nil {
		t.Fatal(err)
	}
	before := tls.listeners.Certificate(config.AdminListenerName)
	if p := tls.principals(); p.Own != "User:CN=baton" || !slices.Equal(p.Commanders, []string{"User:CN=ann"}) || len(p.Readers) != 0 {
		t.Errorf("%+v", p)
	}
	b.issue(t, "baton", "127.0.0.1")
	set = []string{"admin.commanders=User:CN=bob", "admin.readers=User:CN=carol"}
	if _, _, err := tls.following(load)(); err != nil {
		t.Fatal(err)
	}
	if after := tls.listeners.Certificate(config.AdminListenerName); after.Equal(before) {
		t.Error("the certificate is still the old one")
	}
	if p := tls.principals(); !slices.Equal(p.Commanders, []string{"User:CN=bob"}) || !slices.Equal(p.Readers, []string{"User:CN=carol"}) {
		t.Errorf("%+v", p)
	}
}

// Without a trust store, everybody can get a certificate that is trusted.
func TestReadersWithoutTrustStore(t *testing.T) {
	b := serveTLS(t, &fakeNode{})
	for readers, want := range map[string][]string{"": {"User:CN=baton"}, "User:CN=ann": {"User:CN=ann"}} {
		cfg, _, err := config.Load(configFile(t, "admin.security.protocol=SSL", "ssl.keystore.location="+b.file("baton.keystore"), "admin.readers="+readers), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		tls, err := newAdminTLS(cfg, zap.NewNop(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if have := tls.principals().Readers; !slices.Equal(have, want) {
			t.Errorf("admin.readers=%s: %q, want %q", readers, have, want)
		}
	}
}

// TestAddressForOtherBatons: they verify the certificate, so the address has a name for which it is valid.
func TestAddressForOtherBatons(t *testing.T) {
	b := serveTLS(t, &fakeNode{})
	b.issue(t, "named", "baton1.example")
	for _, c := range []struct{ listener, certificate, bound, want string }{
		{"0.0.0.0:9190", "named", "0.0.0.0:9190", "baton1.example:9190"}, // from advertised.listeners
		{":9190", "named", "[::]:9190", "baton1.example:9190"},
		{"baton1.example:9190", "named", "10.0.0.5:9190", "baton1.example:9190"},
		{"127.0.0.1:9190", "named", "127.0.0.1:9190", "127.0.0.1:9190"},
		{"0.0.0.0:9190", "reader", "0.0.0.0:9190", "0.0.0.0:9190"}, // there is no such name
	} {
		cfg, _, err := config.Load(configFile(t, "admin.security.protocol=SSL", "ssl.keystore.location="+b.file(c.certificate+".keystore"),
			"ssl.truststore.location="+b.file("baton.truststore"), "advertised.listeners=PLAINTEXT://baton1.example:9290"), []string{"admin.listener=" + c.listener}, nil)
		if err != nil {
			t.Fatal(err)
		}
		tls, err := newAdminTLS(cfg, zap.NewNop(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if have := tls.address(c.bound); have != c.want {
			t.Errorf("%+v: %s", c, have)
		}
	}
}

// arguments make a command send all of its requests.
var arguments = map[string]string{
	"restart":    "restart 2 --yes --command false",
	"adopt-logs": "adopt-logs --all --yes", "discard-logs": "discard-logs --all --yes",
	"confirm-loss": "confirm-loss --all --yes", "forget-broker": "forget-broker 1 --yes",
	"balance": "balance --yes", "empty-broker": "empty-broker 3 --yes", "replication-factor": "replication-factor orders 2 --yes",
	"reassign": "reassign - --yes", "job cancel": "job cancel --yes", "job undo": "job undo --yes", "repair": "repair --yes",
	"takeover": "takeover --yes", "handback": "handback --yes", "handover": "handover --yes", "elect": "elect unclean t-0 --candidate first --accept-data-loss --yes",
	"config log-level": "config log-level info", "explain": "explain t-0", "why": "why t-0", "can-stop": "can-stop 1", "drain": "drain 1 --yes", "undrain": "undrain 1 --yes", "whatif": "whatif --fail 1",
}

// remoteCommands returns the lines that TestCommandAccess runs, by command. --address and --config follow.
func remoteCommands() map[string]string {
	out := map[string]string{}
	for name := range needed() {
		out[name] = cmp.Or(arguments[name], name) + " --address URL --config FILE"
	}
	return out
}

// TestCommandAccess runs every command over TLS as a reader and as an operator.
func TestCommandAccess(t *testing.T) {
	b := serveTLS(t, &fakeNode{st: sample(), snapshot: func([]string) *snapshot.Document { return rackedCluster(4, 3) }})
	jobs := newJobNode()
	damaged := newJobNode()
	damaged.cluster = grownCluster().Add("lost", 1, 0, []int32{1, 9}).Snapshot()
	withJob, commands := serveTLS(t, jobs), needed()
	for path, c := range runnable() {
		if remote := c.Flags().Lookup("address") != nil; remote != (commands[path] != "") {
			t.Errorf("baton %s has --address: %v, but its requests are %q in admin.Routes", path, remote, commands[path])
		}
	}
	for name, line := range remoteCommands() {
		access := commands[name]
		for _, client := range []string{"reader", "operator"} {
			b := b
			if slices.Contains([]string{"balance", "empty-broker", "replication-factor", "reassign", "job"}, strings.Fields(name)[0]) {
				b = withJob
				jobs.setEndedJob()
			} else if name == "repair" {
				b = serveTLS(t, damaged)
			}
			r := command(t, func(a *app) { a.in = strings.NewReader(movesFile) },
				strings.Fields(strings.NewReplacer("URL", b.address, "FILE", b.file(client+".properties")).Replace(line))...)
			if r.code == 2 {
				t.Errorf("%s: %s", line, r.errs)
			}
			if denied := strings.Contains(r.errs, "User:CN=reader may only read"); denied != (client == "reader" && access == admin.ForCommanders) {
				t.Errorf("%s as %s: exit code %d: %s", line, client, r.code, r.errs)
			}
		}
	}
}

// TestRemoteFlags: certificates come from the flags or from a file, and a wrong combination is a usage error.
func TestRemoteFlags(t *testing.T) {
	b := serveTLS(t, &fakeNode{st: sample()})
	key, ca := b.file("operator.keystore"), b.file("operator.truststore")
	command(t, nil, "status", "--address", b.address, "--cert", key, "--key", key, "--ca", ca).want(t, 0, "Baton 2000001 (one)")
	command(t, nil, "status", "--address", b.address, "--cert", b.file("operator.crt"), "--key", b.file("operator.key"), "--ca", ca).want(t, 0, "Baton 2000001 (one)")
	command(t, nil, "status", "--address", b.address, "--cert", b.file("operator.crt"), "--key", b.file("reader.key"), "--ca", ca).want(t, 2, "operator.crt", "does not match")
	command(t, nil, "status", "--address", b.address, "--cert", key, "--ca", ca).want(t, 0, "Baton 2000001 (one)")
	command(t, nil, "status", "--address", b.address, "--cert", key).want(t, 5, `"CN=test CA"`, "into the file of --ca")
	command(t, nil, "status", "--address", b.address, "--ca", ca).want(t, 3, "needs a client certificate")
	baton := configFile(t, "ssl.keystore.location="+key, "ssl.truststore.location="+ca)
	command(t, nil, "status", "--address", b.address, "--config", baton).want(t, 0, "Baton 2000001 (one)")
	set := func(values ...string) func(*app) { return func(a *app) { a.environ = append(a.environ, values...) } }
	command(t, set("BATON_ADDRESS="+b.address, "BATON_CONFIG="+baton, "BATON_SOCKET=/none"), "status", "--cert", key, "--ca", ca).want(t, 2, "either --address or --socket")
	command(t, set("BATON_CONFIG="+baton, "BATON_SOCKET=/none"), "status", "--address", b.address, "--cert", key, "--ca", ca).want(t, 0, "Baton 2000001 (one)")
	command(t, set("BATON_ADDRESS="+b.address), "status", "--socket", "/none").want(t, 5, "/none")

	command(t, nil, "status", "--address", b.address).want(t, 2, "--config FILE with ssl.* settings, or --cert")
	command(t, nil, "status", "--address", b.address, "--socket", "x").want(t, 2, "either --address or --socket")
	command(t, nil, "status", "--address", b.address, "--key", key).want(t, 2, "--key needs --cert")
	command(t, nil, "status", "--address", b.address, "--cert", key, "--config", baton).want(t, 2, "either --config or --cert")
	command(t, nil, "status", "--cert", key).want(t, 2, "--cert needs --address")
	command(t, nil, "status", "--address", "host:1", "--cert", key, "--ca", ca).want(t, 2, "https://host:port")
	command(t, nil, "status", "--address", b.address, "--cert", b.file("none"), "--ca", ca).want(t, 2, "--cert", "none")
	command(t, nil, "status", "--address", "http://"+strings.TrimPrefix(b.address, "https://")).want(t, 2, "uses TLS")
}

// A name for a loopback address is published if the certificate has only the name.
func TestAdminListenerWithNameOnLoopback(t *testing.T) {
	b := serveTLS(t, &fakeNode{})
	const bound = "127.0.0.2:9190"
	for host, want := range map[string]string{"kafka1.test": "kafka1.test:9190", "127.0.0.2": bound, "other.test": bound} {
		b.issue(t, "named", host)
		c, _, err := config.Load(configFile(t, "admin.security.protocol=SSL", "admin.listener=kafka1.test:9190",
			"ssl.keystore.location="+b.file("named.keystore"), "ssl.truststore.location="+b.file("named.truststore")), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		tls, err := newAdminTLS(c, zap.NewNop(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := tls.address(bound); got != want {
			t.Errorf("a certificate for %s: got %s, want %s", host, got, want)
		}
	}
}

// check connects to other Batons with TLS, as this Baton would.
func TestCheckOfAdminListenersWithTLS(t *testing.T) {
	b := serveTLS(t, &fakeNode{})
	file := configFile(t, "admin.security.protocol=SSL", "ssl.keystore.location="+b.file("baton.keystore"),
		"ssl.truststore.location="+b.file("baton.truststore"))
	here, _ := os.Hostname()
	for host, want := range map[string]string{"127.0.0.1": "each running Baton answers", "localhost": "requests to Baton 9 () fail"} {
		addr := strings.Replace(b.address, "https://127.0.0.1", host, 1) // the certificate lacks localhost
		role := znode.RoleView{Members: []znode.Member{{ID: 9, Host: here, Admin: addr, AdminProtocol: "https"}}}
		r := command(t, func(a *app) { a.connect = connectTo(fakeReader{role: role}, nil) }, "check", "--config", file)
		if !strings.Contains(r.out, want) || strings.Contains(r.out, "http://") {
			t.Errorf("%s: %+v", host, r)
		}
	}
}
