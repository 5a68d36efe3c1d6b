package sim

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"baton/analysis/verdict"
	"baton/config"
	"baton/internal/auth/oauth"
	"baton/kafka/sasl"
	"baton/testbed/kit/oauthtest"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

const (
	tokenHost = "10.0.0.200"
	tokenLife = time.Minute
)

// tokenCluster is a cluster whose brokers and Batons log in with OAUTHBEARER.
type tokenCluster struct {
	advised
	tokens  *oauthtest.Server
	secure  func(*simbroker.Options)
	expired *atomic.Int32 // how many connections brokers have closed because of a request after the end of the session
}

// oauthFile returns the settings of a process that gets its tokens as a client of the endpoint.
func oauthFile(client, secret string) string {
	return fmt.Sprintf("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\ninter.broker.listener.name=PLAINTEXT\n"+
		"sasl.enabled.mechanisms=OAUTHBEARER\nsasl.mechanism.inter.broker.protocol=OAUTHBEARER\n%s=http://%s:80/token\n"+
		"listener.name.plaintext.oauthbearer.sasl.jaas.config=%s required clientId=%q clientSecret=%q;\n",
		oauth.URLKey, tokenHost, oauth.Module, client, secret)
}

// withTokens starts a token endpoint, and restarts the brokers with OAUTHBEARER. Their own tokens need no endpoint.
func (c advised) withTokens(maxReauth time.Duration) tokenCluster {
	c.t.Helper()
	tokens, err := oauthtest.Start(func() (net.Listener, error) { return c.net.Host(tokenHost).Listen(":80") }, tokenLife)
	c.must(err)
	c.t.Cleanup(tokens.Stop)
	out := tokenCluster{advised: c, tokens: tokens, expired: new(atomic.Int32)}
	c.file = oauthFile("kafka", oauthtest.Secret("kafka"))
	options := map[string]string{"unsecuredLoginStringClaim_sub": "kafka", "unsecuredLoginStringClaim_aud": oauthtest.Audience}
	own, err := oauth.ReadSettings(oauth.Input{Value: func(string) string { return "" }, Options: slices.Collect(maps.Keys(options)),
		Option: func(name string) string { return options[name] }})
	c.must(err)
	out.secure = func(o *simbroker.Options) {
		o.Election = func(simbroker.Elected) {}
		o.Configs = map[string]string{"sasl.oauthbearer.expected.audience": oauthtest.Audience}
		o.Security = []config.ListenerSecurity{{Listener: "PLAINTEXT", Protocol: config.SASLPlaintext, SASL: config.SASL{OAuth: own,
			Mechanism: sasl.OAuthBearer, Enabled: []string{sasl.OAuthBearer}, MaxReauth: map[string]time.Duration{sasl.OAuthBearer: maxReauth}}}}
		o.Logf = func(format string, args ...any) {
			if strings.Contains(fmt.Sprintf(format, args...), sasl.ErrExpired.Error()) {
				out.expired.Add(1)
			}
		}
	}
	for id := range int32(3) {
		c.rebuild(id+1, out.secure)
	}
	return out
}

// repairs checks that the controller works: a crashed leader is replaced, and is in sync again after its restart.
func (c tokenCluster) repairs() {
	c.t.Helper()
	c.must(c.brokers[1].Crash(simbroker.CrashOptions{}))
	if !c.within(20*time.Second, func() bool { return strings.Contains(c.get(stateOfT), `"isr":[2]`) && c.hasLeader("t")() }) {
		c.t.Fatalf("broker 1 is not replaced: %s", c.get(stateOfT))
	}
	time.Sleep(10 * time.Second) // its session expires
	c.must(c.brokers[1].Start(c.t.Context()))
	if !c.within(time.Minute, func() bool { return !strings.Contains(c.get(stateOfT), `"isr":[2]`) }) {
		c.t.Fatalf("broker 1 is not in sync again: %s", c.get(stateOfT))
	}
}

var tokenSteps = []firstStep{
	// The outage lasts much longer than a token and a broker's session, for an active Baton and a standby.
	{kind: "token-endpoint-offline", elections: true, run: func(a advised) {
		c := a.withTokens(0)
		p, _ := c.settled()
		epoch := c.get("/controller_epoch")
		c.tokens.Stop()
		cause := c.says(p, "Start the token endpoint")
		c.refusesStop(p, 3, "token endpoint does not answer")
		time.Sleep(time.Until(cause.Until) + 2*tokenLife)
		if _, all := c.find(p); all.Severity != verdict.Critical || all.Causes[0].Kind != c.kind || len(all.Causes) > 1 {
			c.t.Errorf("when the tokens have expired: %+v", all.Causes)
		}
		c.must(c.tokens.Start())
		c.well(p)
		if now := c.get("/controller_epoch"); now != epoch || c.expired.Load() > 0 {
			c.t.Errorf("the controller epoch was %s and is %s, and brokers have closed %d connections", epoch, now, c.expired.Load())
		}
		c.repairs()
	}},
	{kind: "oauth-login", elections: true, run: func(a advised) {
		c := a.withTokens(0)
		p, standby := c.settled()
		c.file = oauthFile("kafka", "wrong")
		_, _, err := p.Reload(c.t.Context(), operator)
		c.must(err)
		c.says(p, "Correct clientId and clientSecret")
		c.file = oauthFile("kafka", oauthtest.Secret("kafka"))
		_, _, err = p.Reload(c.t.Context(), operator)
		c.must(err)
		c.awaitCause(p, false, time.Second)

		c.tokens.SetClaims("kafka", map[string]any{"aud": "payments"})
		if cause := c.says(standby, "sasl.oauthbearer.expected.audience"); !strings.Contains(cause.Details[0], `audience "payments"`) {
			c.t.Errorf("%+v", cause)
		}
		c.tokens.SetClaims("kafka", nil)
		c.ends(standby)
	}},
}

func inTokenCluster(t *testing.T, maxReauth time.Duration, f func(tokenCluster)) {
	t.Helper()
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, true, func(c *cluster) { f(advised{cluster: c}.withTokens(maxReauth)) })
}

// All connections share one token, and renew their logins before the brokers end the sessions.
func TestTokensAreRenewed(t *testing.T) {
	tier.Need(t, tier.CI)
	for _, maxReauth := range []time.Duration{0, 1500 * time.Millisecond, 25 * time.Second} {
		t.Run(maxReauth.String(), func(t *testing.T) {
			inTokenCluster(t, maxReauth, func(c tokenCluster) {
				p, _ := c.settled()
				before := c.tokens.Requests()
				if c.within(3*tokenLife, func() bool { time.Sleep(time.Second); return p.verdict() != "" }) {
					t.Error(p.verdict())
				}
				if n := c.tokens.Requests() - before; n < 6 || n > 8 || c.expired.Load() > 0 {
					t.Errorf("two Batons have requested %d tokens, and brokers have closed %d connections", n, c.expired.Load())
				}
				c.repairs()
			})
		})
	}
}

// Without new tokens, the role moves only to a successor that has shown that it gets them.
func TestOnlyTheActiveBatonGetsNoTokens(t *testing.T) {
	ofBroker := func(c tokenCluster) bool {
		return c.get("/controller") != "" && !strings.Contains(c.get("/controller"), `"baton"`)
	}
	alone := func(c tokenCluster) *process {
		p := c.start()
		if !c.within(time.Minute, c.active) {
			c.t.Fatal("the Baton is not active")
		}
		return p
	}
	for name, f := range map[string]func(tokenCluster){
		"a standby gets them": func(c tokenCluster) {
			p, _ := c.settled()
			c.net.Freeze(p.host, tokenHost)
			if !c.within(tokenLife+15*time.Second, func() bool { return strings.Contains(c.get("/controller"), "2000002") }) {
				c.t.Error("the standby has not become active: ", p.verdict())
			}
		},
		"a broker starts": func(c tokenCluster) {
			c.net.Cut(alone(c).host, tokenHost)
			if n := c.moves(4 * tokenLife); n != 0 {
				c.t.Fatalf("the role has moved %d times without proof", n)
			}
			c.rebuild(3, c.secure)
			if !c.within(time.Minute, func() bool { return ofBroker(c) }) || c.moves(tokenLife) != 0 {
				c.t.Error("the role is not with a broker: ", c.get("/controller"))
			}
		},
		"the endpoint refuses its secret": func(c tokenCluster) {
			p := alone(c)
			c.file = oauthFile("kafka", "wrong")
			_, _, err := p.Reload(c.t.Context(), operator)
			c.must(err)
			if n := c.moves(tokenLife / 2); n != 0 {
				c.t.Fatalf("the role has moved %d times while the token is valid", n)
			}
			if !c.within(2*tokenLife, func() bool { return ofBroker(c) }) || c.moves(tokenLife) != 0 {
				c.t.Error("the role is not with a broker: ", c.get("/controller"))
			}
		},
	} {
		t.Run(name, func(t *testing.T) { inTokenCluster(t, 0, f) })
	}
}
