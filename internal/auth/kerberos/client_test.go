package kerberos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/tier"
)

// site is a realm with the client alice and the service kafka/localhost.
type site struct {
	*kdctest.KDC
	t              *testing.T
	client, server *Settings
	logins         *Logins
}

func newSite(t *testing.T, o localkdc.Options) *site {
	t.Helper()
	t.Parallel()
	s := &site{KDC: kdctest.Start(t, o), t: t, logins: newLogins()}
	s.client, s.server = s.settings("alice", s.Keytab("alice")), s.settings("kafka/localhost", s.Keytab("kafka/localhost"))
	return s
}

func (s *site) settings(principal, keytab string) *Settings {
	conf, err := ReadConf(s.Conf)
	must(s.t, err)
	return &Settings{Login: Login{Principal: ParseName(principal, s.Realm).String(), KeyTab: keytab}, Conf: conf, Service: "kafka"}
}

// newKeys returns a keytab that has only the principal's new keys.
func (s *site) newKeys(principal, options string) string {
	path := filepath.Join(s.t.TempDir(), "keytab")
	s.Do(fmt.Sprintf("ktadd -k %s %s %s", path, options, principal))
	return path
}

func (s *site) logIn() error {
	client, err := logIn(s.t.Context(), s.logins.Client(s.client), s.logins.Acceptor(s.server))
	if err == nil && client != "alice@"+s.Realm {
		return errors.New("logged in as " + client)
	}
	return err
}

// restarted is logIn in a new process.
func (s *site) restarted() error {
	s.logins = newLogins()
	return s.logIn()
}

// kinit makes the client use a new ticket cache.
func (s *site) kinit(args ...string) {
	cache := filepath.Join(s.t.TempDir(), "cache")
	_, err := s.Run("kinit", append(args, "-c", cache, "-kt", s.client.KeyTab, "alice")...)
	must(s.t, err)
	s.client.Login = Login{TicketCache: cache}
}

func TestKeyTypes(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	for _, kind := range []string{"aes256-cts-hmac-sha1-96", "aes128-cts-hmac-sha1-96", "aes256-cts-hmac-sha384-192", "aes128-cts-hmac-sha256-128"} {
		s.client.KeyTab, s.server.KeyTab = s.newKeys("alice", "-e "+kind+":normal"), s.newKeys("kafka/localhost", "-e "+kind+":normal")
		s.Do("setstr kafka/localhost session_enctypes " + kind)
		wantError(t, s.restarted())
	}
	s.server.KeyTab = s.newKeys("kafka/localhost", "-e arcfour-hmac:normal")
	wantError(t, s.restarted())
	s.client.KeyTab = s.newKeys("alice", "-e arcfour-hmac:normal")
	wantError(t, s.restarted(), "has no AES key of alice@EXAMPLE.TEST", "ktadd")
}

func TestRefusals(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	_, err := s.logins.Client(s.client).Begin(t.Context(), "Other.Test", "")
	wantError(t, err, "does not know the service kafka/other.test@EXAMPLE.TEST (Kerberos error 7)")
	s.newKeys("alice", "")
	wantError(t, s.restarted(), "does not accept the key of alice@EXAMPLE.TEST (Kerberos error 24)", "ktadd -k "+s.client.KeyTab)
	s.Do("modprinc -requires_preauth alice")
	wantError(t, s.restarted(), "does not have the key that the KDC has for alice@EXAMPLE.TEST", "ktadd")
	s.Do("modprinc -allow_tix alice")
	wantError(t, s.restarted(), "is locked or has expired", "modprinc -unlock")
	s.Do("delprinc -force alice")
	wantError(t, s.restarted(), "(Kerberos error 6)", `kadmin -q "addprinc -randkey alice@EXAMPLE.TEST"`)
	clear(s.client.Conf.kdcs)
	wantError(t, s.restarted(), `has no KDC for the realm "EXAMPLE.TEST"`)
}

func TestRefusedLoginPauses(t *testing.T) {
	now, e, c := time.Now(), &entry{}, &cache{}
	for _, want := range []time.Duration{1, 2, 4, 8, 10, 10} {
		e.finish(now, nil, &Error{Code: 6})
		if c.start(e, now.Add(want*time.Second-1), nil); e.pending != nil || !e.due.Equal(now.Add(want*time.Second)) {
			t.Fatalf("next request after %s, want %d s", e.due.Sub(now), want)
		}
	}
}

func TestClockOfKDC(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	libraries, _ := filepath.Glob("/usr/lib*/*/faketime/libfaketime.so.1")
	if len(libraries) == 0 {
		tier.Missing(t, "faketime is not installed: run testbed/e2e/install.sh")
	}
	for _, offset := range []string{"+10m", "-10m"} {
		s.Restart("LD_PRELOAD="+strings.Join(libraries, ":"), "FAKETIME="+offset)
		for _, preauth := range []string{"+", "-"} {
			s.Do("modprinc " + preauth + "requires_preauth alice")
			s.Do("modprinc -requires_preauth kafka/localhost")
			wantError(t, s.restarted(), "the clocks of the KDC and of this host differ by 10m", "(Kerberos error 37)")
		}
	}
}

func TestKDCAway(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	must(t, s.logIn())
	s.Stop()
	wantError(t, s.logIn())
	err := s.restarted()
	if wantError(t, err, "no KDC of the realm EXAMPLE.TEST answers", s.Addr, "connection refused", s.Conf); !errors.Is(err, ErrNoKDC) {
		t.Error(err)
	}
	s.Restart()
	wantError(t, s.logIn())
}

// Tickets are replaced without a login that needs them, also after they have expired.
func TestRenewal(t *testing.T) {
	s := newSite(t, localkdc.Options{Lifetime: 4 * time.Second, Defaults: []string{"clockskew = 2"}})
	go s.logins.Renew(t.Context())
	s.logins.Client(s.client).Prepare("localhost")
	issued := func() int { return strings.Count(s.Log(), "for kafka/localhost@") }
	eventually(t, "a renewed ticket", func() bool { return issued() >= 2 })
	s.Stop()
	troubles := func() string { return fmt.Sprint(s.logins.Troubles()) }
	eventually(t, "the tickets to expire", func() bool { return strings.Contains(troubles(), "has no Kerberos ticket") })
	wantError(t, s.logIn(), "no KDC")
	before := issued()
	s.Restart()
	eventually(t, "a new ticket", func() bool { return issued() > before && troubles() == "[]" })
	wantError(t, s.logIn())
}

// silentKDC accepts connections and never answers.
func silentKDC(t *testing.T) (addr string, connections *atomic.Int32) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = l.Close() })
	connections = &atomic.Int32{}
	go func() {
		for {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			connections.Add(1)
			defer nc.Close() //nolint:errcheck // open until the test ends
		}
	}()
	return l.Addr().String(), connections
}

func TestSeveralKDCs(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	stopped := kdctest.Start(t, localkdc.Options{})
	stopped.Stop()
	silent, connections := silentKDC(t)
	s.client.Conf.kdcs[realm] = []string{stopped.Addr, silent, s.Addr}
	wantError(t, s.logIn())
	// The login has three requests. On a busy machine, the working KDC can count as slow, too.
	k := s.logins.Client(s.client).cache.requester.kdcs
	routes, err := k.routes(t.Context(), realm)
	must(t, err)
	if connections.Load() == 0 || routes[0] != (route{"tcp", s.Addr}) {
		t.Errorf("%d connections to the silent KDC; the next request goes to %v", connections.Load(), routes)
	}
	k.mu.Lock()
	for r := range k.failed {
		k.failed[r] = time.Now().Add(-failedFor)
	}
	k.mu.Unlock()
	if routes, _ = k.routes(t.Context(), realm); routes[0].address != stopped.Addr {
		t.Errorf("after a minute, the order is %v", routes)
	}
}

func TestValidTicketNeverWaits(t *testing.T) {
	s := newSite(t, localkdc.Options{Defaults: []string{"udp_preference_limit = 1"}})
	must(t, s.logIn())
	silent, connections := silentKDC(t)
	client := s.logins.Client(s.client)
	s.client.Conf.kdcs[realm] = []string{silent}
	client.cache.mu.Lock()
	client.cache.grant.due, client.cache.services[client.target("localhost", "")].due = time.Time{}, time.Time{}
	client.cache.mu.Unlock()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 3 {
		_, err := logIn(ended, client, s.logins.Acceptor(s.server))
		wantError(t, err)
		eventually(t, "the renewal to begin", func() bool { return connections.Load() == 1 })
	}
	if _, err := client.Begin(ended, "other", ""); !errors.Is(err, ErrNoKDC) {
		t.Errorf("without a ticket: %v", err)
	}
}

func TestConcurrentLoginsShareOneTicket(t *testing.T) {
	s := newSite(t, localkdc.Options{Defaults: []string{"udp_preference_limit = 1"}})
	var wg sync.WaitGroup
	for range 50 {
		wg.Go(func() { wantError(t, s.logIn()) })
	}
	if wg.Wait(); strings.Count(s.Log(), ": ISSUE:") != 2 {
		t.Error(s.Log())
	}
}

func TestOnlyUDP(t *testing.T) { wantError(t, newSite(t, localkdc.Options{UDPOnly: true}).logIn()) }

type srvRecord struct {
	hostsFile
	addr string
}

func (r srvRecord) LookupSRV(_ context.Context, service, network, name string) (string, []*net.SRV, error) {
	host, port, _ := net.SplitHostPort(r.addr)
	number, _ := strconv.ParseUint(port, 10, 16)
	if service+" "+network+" "+name != "kerberos udp EXAMPLE.TEST." {
		return "", nil, errNoName
	}
	return "", []*net.SRV{{Target: host + ".", Port: uint16(number)}}, nil
}

func TestKDCFromDNS(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	s.client.Conf.kdcs, s.client.Conf.lookupKDC, s.logins.dns = nil, true, srvRecord{addr: s.Addr}
	wantError(t, s.logIn())
}

func TestTicketCache(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	keytab := s.client.Login
	s.kinit()
	wantError(t, s.restarted())
	s.client.Principal = "ALICE@" + realm
	wantError(t, s.restarted())
	s.client.Principal = "bob@" + realm
	wantError(t, s.restarted(), "it is for alice@EXAMPLE.TEST, not for bob@EXAMPLE.TEST")
	s.client.Principal = ""
	_, err := readTicketCache(s.client.Login, time.Now().Add(11*time.Hour))
	wantError(t, err, "has expired", "run kinit")
	must(t, os.Remove(s.client.TicketCache))
	wantError(t, s.restarted(), "no such file", "run kinit")

	s.client.Login = keytab
	s.kinit("-l", "8s", "-r", "1h")
	must(t, s.restarted())
	go s.logins.Renew(t.Context())
	eventually(t, "the ticket in the file to expire", func() bool {
		must(t, s.logIn())
		_, err := readTicketCache(s.client.Login, time.Now())
		return err != nil
	})
	wantError(t, s.logIn())
}

func TestOtherRealm(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	other := kdctest.Start(t, localkdc.Options{Realm: "OTHER.TEST"})
	for _, k := range []*kdctest.KDC{s.KDC, other} {
		k.Do("addprinc -pw trust krbtgt/OTHER.TEST@EXAMPLE.TEST")
	}
	s.Do("delprinc -force kafka/localhost")
	s.server.Login = Login{Principal: "kafka/localhost@OTHER.TEST", KeyTab: other.Keytab("kafka/localhost")}
	s.client.Conf.kdcs[other.Realm] = []string{other.Addr}
	wantError(t, s.logIn(), "kafka/localhost@EXAMPLE.TEST (Kerberos error 7)", "[domain_realm]")
	s.client.Conf.domains["localhost"] = other.Realm
	wantError(t, s.restarted())
}

func TestNewKeysOfService(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	must(t, s.logIn())
	s.Do("ktadd -k " + s.server.KeyTab + " kafka/localhost")
	wantError(t, s.logIn())
	s.server.KeyTab = s.newKeys("kafka/localhost", "")
	wantError(t, s.logIn(), "needs the key with version 2")
	eventually(t, "the client to replace the rejected ticket", func() bool { return s.logIn() == nil })
}

func TestVerify(t *testing.T) {
	s := newSite(t, localkdc.Options{})
	s.Keytab("kafka/other")
	verify := func(host string, unreachable bool, want ...string) {
		t.Helper()
		_, err := newLogins().Verify(t.Context(), s.server, host)
		if wantError(t, err, want...); errors.Is(err, ErrUnreachable) != unreachable {
			t.Errorf("%s: %v", host, err)
		}
	}
	verify("localhost", false)
	verify("127.0.0.1", false)
	verify("baton1", true, "the KDC does not know kafka/baton1@EXAMPLE.TEST", `kadmin -q "addprinc -randkey kafka/baton1@EXAMPLE.TEST"`,
		`kadmin -q "ktadd -k `+s.server.KeyTab+` kafka/baton1@EXAMPLE.TEST"`, `principal="kafka/baton1@EXAMPLE.TEST"`)
	verify("other", true, "cannot be decrypted", "ktadd", `principal="kafka/other@EXAMPLE.TEST"`)

	// A ticket from before a change of the keys says nothing about new clients.
	_, err := s.logins.Verify(t.Context(), s.server, "localhost")
	must(t, err)
	must(t, os.Rename(s.newKeys("kafka/localhost", ""), s.server.KeyTab))
	eventually(t, "a ticket for the new key", func() bool {
		_, err := s.logins.Verify(t.Context(), s.server, "localhost")
		if errors.Is(err, ErrUnreachable) {
			t.Fatal(err)
		}
		return err == nil
	})

	s.Stop()
	verify("localhost", false, "no KDC")
	s.server.KeyTab = s.client.KeyTab
	verify("localhost", true, "has no key of kafka/localhost@EXAMPLE.TEST", "kadmin")
}

// Java asks for the types in their order, and the KDC takes the first one that the service has.
func TestVerifyAsksAsBrokersDo(t *testing.T) {
	weak := []string{"allow_weak_crypto = true", "allow_rc4 = true", "default_tgs_enctypes = rc4-hmac aes256-cts"}
	s := newSite(t, localkdc.Options{Defaults: weak})
	_, err := newLogins().Verify(t.Context(), s.server, "localhost")
	wantError(t, err) // the service has no RC4 key
	s.server.KeyTab = s.newKeys("kafka/localhost", "-e aes256-cts:normal,rc4-hmac:normal")
	_, err = s.logins.Verify(t.Context(), s.server, "localhost")
	if wantError(t, err, "session keys with the encryption type 23", "default_tgs_enctypes"); !errors.Is(err, ErrUnreachable) {
		t.Error(err)
	}
	_, err = logIn(t.Context(), s.logins.Client(s.server), s.logins.Acceptor(s.server))
	wantError(t, err) // Baton's own logins still have AES
}

// Hosts and HostCases are also those of TestHostNamesOfJava.
var (
	Hosts = []string{"127.0.0.5 full.example.test full", "127.0.0.6 canon.example.test other.example.test", "127.0.0.7 UPPER.example.test"}
	// Names has the hosts in the principals for Kafka, for Kafka with dns_canonicalize_hostname = false, for ZooKeeper with that, and for ZooKeeper with
	// zookeeper.sasl.client.canonicalize.hostname=false, too.
	HostCases = []struct{ Host, Names string }{
		{"full", "full.example.test full full.example.test full"},
		{"full.example.test", "full.example.test full.example.test full.example.test full.example.test"},
		{"other.example.test", "other.example.test other.example.test canon.example.test other.example.test"},
		{"127.0.0.6", "canon.example.test canon.example.test canon.example.test canon.example.test"},
		{"127.0.0.8", "127.0.0.8 127.0.0.8 127.0.0.8 127.0.0.8"},
		{"UPPER.example.test", "upper.example.test upper.example.test upper.example.test upper.example.test"},
	}
)

func TestHostNames(t *testing.T) {
	s, hosts := newSite(t, localkdc.Options{}), hostsFile(Hosts)
	for _, c := range HostCases {
		for i, want := range strings.Fields(c.Names) {
			l, settings, before := NewLogins(), s.settings("alice", s.client.KeyTab), len(s.Log())
			l.dns, settings.Conf.canonicalize, settings.ByAddress = hosts, i == 0, i == 2
			addresses, _ := hosts.LookupHost(t.Context(), c.Host)
			_, err := l.Client(settings).Begin(t.Context(), c.Host, slices.Concat(addresses, []string{c.Host})[0])
			if log := s.Log()[before:]; !strings.Contains(log, " for kafka/"+want+"@EXAMPLE.TEST") {
				t.Errorf("%s, case %d: %v; want %s in %s", c.Host, i, err, want, log)
			}
		}
	}
	s.client.Server = "kafka/localhost"
	_, err := s.logins.Client(s.client).Begin(t.Context(), "any", "127.0.0.6")
	wantError(t, err)
}

func TestTicketsAreLimited(t *testing.T) {
	c, now := newCache(nil, nil), time.Now()
	for i := range maxTickets {
		c.services[target{host: strconv.Itoa(i)}] = &entry{used: now.Add(time.Duration(i))}
	}
	if c.makeRoom(); len(c.services) != maxTickets-1 || c.services[target{host: "0"}] != nil {
		t.Errorf("%d tickets", len(c.services))
	}
}
