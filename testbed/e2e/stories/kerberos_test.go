package stories

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestKerberosCluster: Kerberos between brokers, for clients and for ZooKeeper, with TLS and ACLs. A client writes and reads through takeover, failover, new
// keys, a crashed broker, a controlled shutdown, a KDC that is away for longer than Baton's tickets live, and hand-back.
func TestKerberosCluster(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka)
	kdc := kdctest.Start(t, localkdc.Options{})
	s := begin(t, kafka.Options{KDC: kdc.KDC, Protocol: kafka.SASLSSL, Authorizer: true, Users: []string{alice}, ZooKeeperLogin: true,
		Overrides: map[string]string{"log.segment.delete.delay.ms": "200"}})
	s.appWorks("orders")
	first := s.baton(batonproc.Options{Mode: batonproc.Standby})
	second := s.baton(batonproc.Options{Mode: batonproc.Standby, ID: batonproc.FirstID + 1})
	s.stands(first)
	s.stands(second)
	s.cli(first, 0, "check")
	s.cli(first, 0, "takeover", "--yes")
	s.leads(first)
	s.must(s.knownAsController(first))
	s.tool(s.cluster.Via(first.Addr()).Topics, 0, "--create", "--topic", "of-baton", "--partitions", "3", "--replication-factor", "3")
	s.denied(first.Addr(alice), "denied")

	s.must(first.Kill())
	s.leads(second)
	s.more(50)

	// The broker that starts afterwards logs in with the new key, and gets tickets for it. All others still have tickets for the old one.
	kdc.Do("ktadd -k " + s.cluster.Keytab(kafka.BrokerPrincipal()) + " " + kafka.BrokerPrincipal())
	s.killed(2)
	s.isBack(2)
	s.must(s.cluster.Broker(1).Restart(s.ctx))
	s.shutDownCleanly(s.cluster.Broker(1), 1)
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))

	// Only the next Baton gets short tickets: a broker whose own ticket expires without a KDC does not recover.
	kdc.Do("modprinc -maxlife 10sec " + kafka.BrokerPrincipal())
	s.must(first.Start())
	s.stands(first)
	s.must(second.Terminate(s.ctx))
	s.leads(first)
	s.must(s.knownAsController(first))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	before := s.tenure()
	kdc.Stop()
	kdc.Do("modprinc -maxlife 10h " + kafka.BrokerPrincipal())
	s.hasLogged(first, "Baton has no Kerberos ticket for new connections", 1)
	s.killed(3)
	s.more(100)
	if code := s.create(first.Addr(), "without-kdc"); code != 0 {
		t.Errorf("creating a topic without a KDC: error %d", code)
	}
	worked, err := first.LogCount("Kerberos works again")
	s.must(err)
	kdc.Restart()
	s.hasLogged(first, "Kerberos works again", worked+1)
	s.isBack(3)
	if after := s.tenure(); after != before {
		t.Errorf("the role has moved from %+v to %+v", before, after)
	}

	s.cli(first, 0, "handback", "--yes", "--reason", "test")
	s.delete(s.servingBroker().Addr(), "of-baton")
	s.deleted(awhile, "of-baton")
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	h := s.finish()
	s.neverLeaderless(h)
	s.znodesAreProtected(h)
}

// hasLogged waits until a Baton has logged a text a number of times.
func (s *story) hasLogged(b *batonproc.Baton, text string, times int) {
	s.Helper()
	s.must(kafka.Eventually(s.ctx, "Baton to log "+text, func(context.Context) (bool, error) {
		n, err := b.LogCount(text)
		return n >= times, err
	}))
}

// TestKerberosLogins: Baton and one broker, with other implementations of Kerberos as clients. All logins are renewed on open connections.
func TestKerberosLogins(t *testing.T) {
	kdc := kdctest.Start(t, localkdc.Options{})
	s := begin(t, kafka.Options{KDC: kdc.KDC, Brokers: 1, Protocol: kafka.SASLPlaintext, ZooKeeperLogin: true, Overrides: map[string]string{"connections.max.reauth.ms": "4000"}})

	// Baton waits for the KDC.
	kdc.Stop()
	b := s.baton(batonproc.Options{Mode: batonproc.Standby})
	s.hasLogged(b, "no KDC of the realm EXAMPLE.TEST answers", 1)
	kdc.Restart()
	s.stands(b)
	contains(t, s.cli(b, 0, "check"), "the KDC knows "+kafka.BrokerPrincipal()+"@EXAMPLE.TEST, and the keytab has its key")

	s.withoutPrincipal()
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	s.must(s.knownAsController(b))
	renewed := make(chan error, 1)
	go func() { renewed <- s.renewLogins(b) }()

	s.compareLogins(kdc, b)
	s.kcatLogsIn(kdc, b)
	kdc.Do("setstr " + kafka.BrokerPrincipal() + " session_enctypes aes256-cts-hmac-sha384-192")
	s.tool(s.cluster.Via(b.Addr()).Topics, 0, "--create", "--topic", "of-java", "--partitions", "1", "--replication-factor", "1")
	contains(t, kdc.Log(), "ses=aes256-cts-hmac-sha384-192")
	r, err := batonproc.Run(s.ctx, s.binary(), "elect", "preferred", "--topic", "of-java", "--bootstrap-server", b.Addr(), "--command-config", kafka.ClientFile(b.Addr()))
	if err != nil || r.ExitCode != 0 {
		t.Errorf("elect: %+v, %v", r, err)
	}
	s.must(<-renewed)
}

// withoutPrincipal: a Baton on a host that the KDC does not know says what helps, and does not take over.
func (s *story) withoutPrincipal() {
	s.Helper()
	ports, err := kafka.ReservePorts(s.T, 1)
	s.must(err)
	listener := kafka.Internal + "://" + net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))
	b := s.baton(batonproc.Options{ID: batonproc.FirstID + 1, Mode: batonproc.Standby,
		Sets: map[string]string{"listeners": listener, "advertised.listeners": strings.Replace(listener, "127.0.0.1", "baton1.invalid", 1)}})
	const fix = "addprinc -randkey kafka/baton1.invalid@EXAMPLE.TEST"
	s.hasLogged(b, fix, 1)
	s.must(b.WaitStandby(s.ctx))
	contains(s.T, s.cli(b, 3, "check"), fix)
	if r, err := b.CLI(s.ctx, "takeover", "--yes"); err != nil || r.ExitCode == 0 || !strings.Contains(r.Stdout+r.Stderr, fix) {
		s.Errorf("takeover: %+v, %v", r, err)
	}
	s.must(b.Terminate(s.ctx))
}

// renewLogins sends requests that Baton forwards to the broker, on one connection, until its login has been renewed twice; in a soak for 20 s.
func (s *story) renewLogins(b *batonproc.Baton) error {
	client, err := kgo.NewClient(append(kafka.ClientOptions(b.Addr()), kgo.RequestRetries(0))...)
	if err != nil {
		return err
	}
	defer client.Close()
	describe := kmsg.NewPtrDescribeConfigsRequest()
	describe.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "of-java"}}
	want := 2
	if tier.Soaking() {
		want = 6
	}
	for ; ; time.Sleep(50 * time.Millisecond) {
		if _, err := client.SeedBrokers()[0].Request(s.ctx, describe); err != nil {
			return err
		}
		_, metrics, err := b.Get(s.ctx, "/metrics")
		if err != nil {
			return err
		}
		count := func(pattern string) (n int) {
			if m := regexp.MustCompile(`(?m)^` + pattern + ` (\d+)$`).FindStringSubmatch(metrics); m != nil {
				n, _ = strconv.Atoi(m[1])
			}
			return n
		}
		if failed := count(`baton_client_logins_total\{.*result="again_failed"\}`) + count(`baton_client_logins_total\{.*result="expired"\}`); failed > 0 {
			return fmt.Errorf("%d logins were not renewed", failed)
		}
		if count(`baton_client_logins_total\{.*result="again"\}`) >= want {
			return nil
		}
	}
}

// kcatLogsIn: librdkafka uses MIT's library, which demands that the server proves its key.
func (s *story) kcatLogsIn(kdc *kdctest.KDC, b *batonproc.Baton) {
	s.Helper()
	const user = "internal"
	_, err := kdc.Run("kinit", "-kt", s.cluster.Keytab(user), user)
	s.must(err)
	_, port, _ := net.SplitHostPort(b.Addr())
	kcat := exec.CommandContext(s.ctx, kafka.RequireKcat(s.T), "-L", "-m", "60", "-b", net.JoinHostPort(localkdc.LoopbackHost(), port), "-X", "security.protocol=SASL_PLAINTEXT",
		"-X", "sasl.kerberos.min.time.before.relogin=0", "-X", "broker.address.family=v4")
	kcat.Env = append(os.Environ(), kdc.Environ()...)
	if out, err := kcat.CombinedOutput(); err != nil || !strings.Contains(string(out), "2 brokers") {
		s.Errorf("kcat: %v\n%s", err, out)
	}
}
