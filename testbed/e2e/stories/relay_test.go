package stories

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/base64"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"baton/admin/check"
	"baton/config"
	"baton/kafka/wire"
	"baton/kafka/wire/wiretest"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/tier"
)

//go:embed testdata/RelayedClients.java
var relayedClientsSource []byte

const (
	shortListener    = "SHORT" // OAUTHBEARER with sessions of four seconds
	kerberosListener = "KERBEROS"
	openListener     = "OPEN"
)

// TestRelayedLogins: the brokers have an authorizer that Baton cannot run, and a listener for each kind of login. The same clients send the
// same requests to Kafka's controller and then to Baton.
func TestRelayedLogins(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	o := relayedOptions(2)
	o.KDC = kdctest.Start(t, localkdc.Options{}).KDC
	addOAuthListener(&o, shortListener, kafka.SASLPlaintext)
	o.MoreListeners = append(o.MoreListeners, kafka.Listener{Name: kerberosListener, Protocol: kafka.SASLPlaintext},
		kafka.Listener{Name: openListener, Protocol: kafka.Plaintext})
	maps.Copy(o.Overrides, map[string]string{
		check.AuthorizerKey: kafka.TeamsAuthorizer, "listener.name.short.oauthbearer.connections.max.reauth.ms": "4000",
		"sasl.kerberos.service.name": kafka.KerberosService,
	})
	s := begin(t, o)
	keytab, err := o.KDC.Add("alice")
	s.must(err)
	ticket, err := securetest.KerberosSettings(o.KDC.Conf, "alice", keytab, kafka.KerberosService)
	s.must(err)
	for _, topic := range []string{"alice-first", "alice-second", "orders"} {
		s.must(s.cluster.CreateTopic(s.ctx, topic, 1, 2))
	}
	java := javaprog.Start(t, kafka.DefaultVersion, "RelayedClients", map[string][]byte{"RelayedClients.java": relayedClientsSource})
	sets := map[string]string{check.FallbackKey: config.FallbackAskBrokers}

	r := s.underBoth(sets, func(r *relayed) {
		var wg sync.WaitGroup
		defer wg.Wait()
		r.javaClients(&wg, java)
		r.eachLogin(visitor{listener: kerberosListener, mechanism: securetest.GSSAPI(ticket)})
		r.permissions()
		r.unfinishedLogins()
		r.withoutHeaders()
		r.withoutSASL()
	})
	for _, line := range []string{
		`authorizer allows a request.*CreateTopics.*User:alice.*Create.*alice-oauth`,
		`authorizer denies a request.*DeleteTopics.*User:bob.*Delete.*orders`,
		`without Describe.*User:carol.*Describe on Topic carols`,
		`without Describe.*User:dave.*Describe on Cluster kafka-cluster`,
	} {
		r.logged(r.baton, line)
	}
	if renewed := r.metric(`baton_client_logins_total{listener="SHORT",result="again"}`); renewed == 0 {
		t.Error("no client has renewed its login")
	}
	r.questionsCreateNoTokens()
	r.untrustedBroker(sets)
	r.brokersDie()
	r.noSecrets()
}

// TestRelayedLoginsWithACLs: with Kafka's ACLs, Baton needs no Describe, and rules about addresses apply to the client's own.
func TestRelayedLoginsWithACLs(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, relayedOptions(1))
	const elsewhere = "127.0.0.2"
	allow := func(user, host string, kind kmsg.ACLResourceType, name string, o kmsg.ACLOperation) kmsg.CreateACLsRequestCreation {
		return kmsg.CreateACLsRequestCreation{ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:" + user, Host: host, Operation: o, PermissionType: kmsg.ACLPermissionTypeAllow}
	}
	ask[*kmsg.CreateACLsResponse](s, s.cluster.Seeds()[0], &kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{
		allow("alice", "*", kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationAll),
		allow("carol", "*", kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationCreate),
		allow("dave", "*", kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLOperationCreate),
		allow("near", "127.0.0.1", kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationAll),
		allow("far", elsewhere, kmsg.ACLResourceTypeTopic, "*", kmsg.ACLOperationAll),
	}})
	s.underBoth(nil, func(r *relayed) {
		r.eachLogin()
		r.unfinishedLogins()
		r.expect("carol creates a topic", r.as(withOAuth("carol")).create(r.name("carols")), "0")
		r.expect("dave creates a topic", r.as(withOAuth("dave")).create(r.name("daves")), "0")
		r.expect("bob creates a topic", r.as(withOAuth("bob")).create(r.name("bobs")), "29")
		for user, want := range map[string]string{"near": "29", "far": "0"} {
			v := withOAuth(user)
			v.from = &net.TCPAddr{IP: net.ParseIP(elsewhere)}
			r.expect(user+" creates a topic from another address", r.as(v).create(r.name(user)), want)
		}
	}).noSecrets()
}

// relayed sends requests to the controller, which is a broker or Baton.
type relayed struct {
	*story
	addr    func(listener ...string) string
	baton   *batonproc.Baton // nil under Kafka's controller
	secrets []string         // that clients have sent
}

// underBoth runs cases under Kafka's controller, and then after a takeover.
func (s *story) underBoth(sets map[string]string, cases func(*relayed)) *relayed {
	cases(&relayed{story: s, addr: s.servingBroker().Addr})
	b := s.takesOver(sets)
	s.must(s.knownAsController(b))
	r := &relayed{story: s, addr: b.Addr, baton: b}
	cases(r)
	return r
}

// name returns a name that differs between the controllers.
func (r *relayed) name(prefix string) string {
	if r.baton == nil {
		return prefix + "-under-kafka"
	}
	return prefix + "-under-baton"
}

// expect checks a result. kafkas is the result of Kafka's controller if that is another one.
func (r *relayed) expect(what, got, want string, kafkas ...string) {
	r.Helper()
	if r.baton == nil && len(kafkas) > 0 {
		want = kafkas[0]
	}
	if got != want {
		r.Errorf("%s: %s: %q, want %q", r.name("result"), what, got, want)
	}
}

// absent checks that a topic was not created.
func (r *relayed) absent(topic string) {
	r.Helper()
	if exists, _, err := r.cluster.Conn.Exists("/brokers/topics/" + topic); exists || err != nil {
		r.Errorf("topic %s exists (%v)", topic, err)
	}
}

func (r *relayed) connect(v visitor) *visit {
	r.Helper()
	c, err := v.connect(r.ctx, r.addr(v.listener))
	r.must(err)
	r.Cleanup(func() { _ = c.Close() })
	return c
}

func (r *relayed) as(v visitor) *visit {
	r.Helper()
	c := r.connect(v)
	c.logIn(r.ctx, v.mechanism, -1)
	return c
}

// delegationToken has alice create a token at the controller, and returns its login.
func (r *relayed) delegationToken() (visitor, []byte) {
	c := r.as(withOAuth("alice"))
	token := answerOf[*kmsg.CreateDelegationTokenResponse](c, &kmsg.CreateDelegationTokenRequest{Version: 1, MaxLifetimeMillis: -1})
	if token == nil {
		r.Fatalf("no token: %s", c.failure)
	}
	r.expect("alice creates a token", fmt.Sprint(token.ErrorCode, " ", token.PrincipalType, ":", token.PrincipalName), "0 User:alice")
	password := base64.StdEncoding.EncodeToString(token.HMAC)
	r.secrets = append(r.secrets, password)
	v := visitor{listener: oauthListener, mechanism: scram.Auth{User: token.TokenID, Pass: password, IsToken: true}.AsSha256Mechanism()}
	for _, b := range r.cluster.Brokers {
		r.eventually("each broker to know the token", func(ctx context.Context) (bool, error) {
			c, err := v.connect(ctx, b.Addr(v.listener))
			if err != nil {
				return false, err
			}
			c.logIn(ctx, v.mechanism, -1)
			return c.failure == "", c.Close()
		})
	}
	return v, token.HMAC
}

// eachLogin has alice create a topic with each kind of login.
func (r *relayed) eachLogin(more ...visitor) {
	secured, err := r.cluster.ClientTLS("")
	r.must(err)
	token, hmac := r.delegationToken()
	logins := map[string]visitor{"oauth": withOAuth("alice"), "tls": withOAuth("alice").on(tlsListener, secured), "token": token,
		"handler": withPassword("alice", kafka.Password("alice")), "builder": withPassword("ALICE@corp", kafka.Password("ALICE@corp"))}
	for _, v := range more {
		logins[strings.ToLower(v.listener)] = v
	}
	for name, v := range logins {
		r.expect("alice creates a topic with "+name, r.as(v).create(r.name("alice-"+name)), "0")
		r.exists("/brokers/topics/" + r.name("alice-"+name))
	}
	r.expect("a wrong password", r.as(withPassword("alice", "a wrong password")).failure,
		"58 Authentication failed: Invalid username or password")
	r.secrets = append(r.secrets, kafka.Password("alice"), "a wrong password", strings.Split(unsignedToken("", time.Now()), ".")[0])

	create := &kmsg.CreateDelegationTokenRequest{Version: 1, MaxLifetimeMillis: -1}
	r.expect("a token creates a token",
		codeOf(r.as(token), create, func(t *kmsg.CreateDelegationTokenResponse) int16 { return t.ErrorCode }), "64")
	for _, x := range [][2]string{{"bob", "63"}, {"alice", "0"}} {
		renew := &kmsg.RenewDelegationTokenRequest{Version: 1, HMAC: hmac, RenewTimeMillis: -1}
		r.expect(x[0]+" renews the token",
			codeOf(r.as(withOAuth(x[0])), renew, func(t *kmsg.RenewDelegationTokenResponse) int16 { return t.ErrorCode }), x[1])
	}
	c := r.as(withOAuth("alice"))
	described := answerOf[*kmsg.DescribeDelegationTokenResponse](c, &kmsg.DescribeDelegationTokenRequest{Version: 1})
	if described == nil || !slices.ContainsFunc(described.TokenDetails, func(d kmsg.DescribeDelegationTokenResponseTokenDetail) bool {
		return slices.Equal(d.HMAC, hmac)
	}) {
		r.Errorf("alice does not see her token: %s", c.failure)
	}
	expire := &kmsg.ExpireDelegationTokenRequest{Version: 1, HMAC: hmac, ExpiryPeriodMillis: 3_600_000}
	r.expect("alice limits the token", codeOf(c, expire, func(t *kmsg.ExpireDelegationTokenResponse) int16 { return t.ErrorCode }), "0")
}

// permissions has the users of kafka.TeamsAuthorizer send the requests that only the controller answers.
func (r *relayed) permissions() {
	alice, bob, ops := r.as(withOAuth("alice")), r.as(withOAuth("bob")), r.as(withOAuth("ops"))
	own := r.name("alice-changed")
	r.expect("alice creates her topic", alice.create(own), "0")
	r.must(r.cluster.WaitISRFull(r.ctx, own))
	r.expect("alice grows it", alice.grow(own), "0")
	r.expect("alice deletes it", alice.remove(own), "0")
	r.expect("alice creates another topic", alice.create("other-1"), "29")
	r.expect("bob creates a topic", bob.create("other-1"), "29")
	r.absent("other-1")
	r.expect("bob grows a topic", bob.grow("orders"), "29")
	r.expect("bob deletes a topic", bob.remove("orders"), "29")
	if a, err := r.cluster.Assignment("orders"); err != nil || len(a.Partitions) != 1 {
		r.Errorf("the topic has changed: %+v, %v", a, err)
	}
	r.expect("ops elects a leader", ops.elect("orders"), "84") // the preferred replica leads already
	r.expect("alice elects a leader", alice.elect("alice-first"), "31")
	r.expect("ops lists reassignments", ops.listReassignments(), "0")
	r.expect("alice lists reassignments", alice.listReassignments(), "31")
	if kafka.AtLeast(r.cluster.Version(), 2, 7) {
		r.expect("ops changes a user", ops.changeUser(r.name("user")), "0")
		r.expect("alice changes a user", alice.changeUser(r.name("user")), "31")
	}
	r.expect("carol creates a topic without Describe", r.as(withOAuth("carol")).create(r.name("carols")), "29", "0")
	r.expect("dave creates a topic without Describe", r.as(withOAuth("dave")).create(r.name("daves")), "29", "0")
}

// unfinishedLogins sends a request where a login has to continue, or has ended.
func (r *relayed) unfinishedLogins() {
	expired := visitor{listener: oauthListener, mechanism: oauth.Auth{Token: unsignedToken("alice", time.Now().Add(-time.Hour))}.AsMechanism()}
	token, _ := r.delegationToken()
	for name, v := range map[string]visitor{"an expired token": expired, "half of SCRAM": token} {
		c := r.connect(v)
		c.logIn(r.ctx, v.mechanism, 1)
		r.expect("the first message of "+name, c.failure, "")
		r.expect("a request after "+name, c.create("alice-unfinished"), disconnected, "34")
		if !c.ended() {
			r.Errorf("the connection stays open after %s", name)
		}
	}
	if slices.Contains(r.cluster.Listeners(), shortListener) {
		c := r.as(withOAuth("alice").on(shortListener, nil))
		r.expect("the lifetime of a session", c.lifetime.String(), "4s")
		time.Sleep(c.lifetime + 100*time.Millisecond)
		r.expect("a request after the end of the session", c.create("alice-unfinished"), disconnected)
	}
	r.absent("alice-unfinished")
}

// withoutHeaders logs in with SaslHandshake v0.
func (r *relayed) withoutHeaders() {
	for _, v := range []visitor{withOAuth("alice"), withPassword("alice", kafka.Password("alice"))} {
		c := r.connect(v)
		answerOf[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Mechanism: v.mechanism.Name()})
		_, message, err := v.mechanism.Authenticate(r.ctx, "")
		r.must(err)
		r.must(wiretest.WriteFrame(c, message))
		_, err = wire.ReadFrame(c.in, nil, 0)
		r.must(err)
		r.expect("SaslHandshake v0 with "+v.mechanism.Name(), c.create(r.name("alice-v0-"+v.listener)), "0")
	}
}

// withoutSASL has clients with a certificate, and without any login.
func (r *relayed) withoutSASL() {
	for user, want := range map[string]string{"alice": disconnected, "client": "0"} {
		certificate, err := r.cluster.ClientTLS(user)
		r.must(err)
		r.expect(user+" creates a topic with a certificate",
			r.as(visitor{listener: kafka.Client, tls: certificate}).create(r.name("alice-certificate-"+user)), want, "0")
	}
	anonymous := r.as(visitor{listener: openListener})
	r.expect("a client without a login creates its topic", anonymous.create(r.name("public")), "0")
	r.expect("a client without a login creates another topic", anonymous.create("other-1"), "29")
}

// javaClients starts Kafka's own clients, one after the other.
func (r *relayed) javaClients(wg *sync.WaitGroup, java *javaprog.Program) {
	dir := r.TempDir()
	file := func(listener, text string) string {
		nodes := []string{r.addr(listener)}
		for _, b := range r.cluster.Brokers {
			nodes = append(nodes, b.Addr(listener))
		}
		path := filepath.Join(dir, listener)
		r.must(os.WriteFile(path, []byte(text+"\nbootstrap.servers="+strings.Join(nodes, ",")+"\n"), 0o600))
		return path
	}
	const login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=" + oauthModule + `"alice";`
	stores, err := r.cluster.Authority().Stores(dir, "alice")
	r.must(err)
	certificate := "security.protocol=SSL"
	for key, value := range stores {
		certificate += "\n" + key + "=" + value
	}
	lines := []string{
		"admin " + file(shortListener, login) + " " + r.name("alice-renewed"),
		"clients " + file(oauthListener, login) + " alice-first alice-second",
		"clients " + file(kafka.Client, certificate) + " alice-first alice-second",
	}
	wg.Go(func() {
		for _, line := range lines {
			if _, err := java.Ask("%s", line); err != nil {
				r.Errorf("%s: %s: %v", r.name("result"), line, err)
			}
		}
	})
}

// questionsCreateNoTokens logs in 1,000 times, and Baton asks for the principal each time.
func (r *relayed) questionsCreateNoTokens() {
	const tokens, logins = "/delegation_token/tokens", `baton_relayed_logins_total{listener="OAUTH",result="ok"}`
	before, _, err := r.cluster.Conn.Children(tokens)
	r.must(err)
	asked, v := r.metric(logins), withOAuth("alice")
	for range 1000 {
		c := r.as(v)
		r.expect("a login", c.failure, "")
		r.must(c.Close())
	}
	r.eventually("1,000 questions", func(context.Context) (bool, error) { return r.metric(logins) >= asked+1000, nil })
	if after, _, err := r.cluster.Conn.Children(tokens); err != nil || len(after) != len(before) {
		r.Errorf("%d tokens before, and %d after the logins (%v)", len(before), len(after), err)
	}
}

// untrustedBroker starts a Baton whose trust store for the listener with TLS lacks the brokers' CA.
func (r *relayed) untrustedBroker(sets map[string]string) {
	other, err := kafka.NewAuthority(securetest.PKCS12)
	r.must(err)
	stores, err := other.Stores(r.TempDir(), "other")
	r.must(err)
	sets = maps.Clone(sets)
	sets["listener.name.secure.ssl.truststore.location"] = stores["ssl.truststore.location"]
	b := r.story.baton(batonproc.Options{ID: batonproc.FirstID + 1, Mode: batonproc.Standby, Sets: sets})
	r.stands(b)
	secured, err := r.cluster.ClientTLS("")
	r.must(err)
	at := &relayed{story: r.story, addr: b.Addr, baton: b}
	r.expect("a login at a standby", at.as(withOAuth("alice")).create("alice-standby"), "41")
	r.expect("a login for a broker that is not trusted", at.as(withOAuth("alice").on(tlsListener, secured)).failure, disconnected)
	r.logged(b, "no broker accepts the login.*certificate")
	r.must(b.Kill())
}

// brokersDie kills the brokers, one after the other.
func (r *relayed) brokersDie() {
	var open []*visit
	for range 8 {
		open = append(open, r.as(withOAuth("ops")))
	}
	r.must(r.cluster.Broker(1).Kill())
	for _, c := range open {
		if got := c.listReassignments(); got != "0" && got != disconnected {
			r.Errorf("a request after the death of a broker: %s", got)
		}
		r.expect("a login after the death of a broker", r.as(withOAuth("ops")).listReassignments(), "0")
	}
	r.must(r.cluster.Broker(2).Kill())
	for _, c := range open {
		if !c.ended() {
			r.Error("a connection stays open after the death of its broker")
		}
	}
	r.expect("a login without a broker", r.as(withOAuth("ops")).failure, disconnected)
}

// noSecrets looks for the clients' passwords and tokens in all that Baton has written.
func (r *relayed) noSecrets() {
	_, written, err := r.baton.Get(r.ctx, "/metrics")
	r.must(err)
	files, err := filepath.Glob(filepath.Join(r.baton.JournalDir(), "*"))
	r.must(err)
	for _, file := range append(files, r.baton.LogPath()) {
		text, _ := os.ReadFile(file) // it can be a directory
		written += string(text)
	}
	for _, secret := range r.secrets {
		if strings.Contains(written, secret) {
			r.Errorf("Baton has written %q", secret)
		}
	}
}

func (r *relayed) logged(b *batonproc.Baton, pattern string) {
	r.Helper()
	r.eventually("the log line "+pattern, func(context.Context) (bool, error) {
		text, err := os.ReadFile(b.LogPath())
		return regexp.MustCompile(pattern).Match(text), err
	})
}

func (r *relayed) metric(series string) int {
	_, text, err := r.baton.Get(r.ctx, "/metrics")
	r.must(err)
	_, rest, _ := strings.Cut(text, series+" ")
	value, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.Atoi(cmp.Or(value, "0"))
	r.must(err)
	return n
}
