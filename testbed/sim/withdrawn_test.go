package sim

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/wire"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
)

// Operators change users and passwords by editing the brokers' files and restarting the brokers. They do nothing to the Batons.

// loginCluster has brokers with passwords in a JAAS file, and two Batons.
type loginCluster struct {
	advised
	dir, mechanism, enabled string
	batons                  []*process
}

const brokersFile, batonsFile = "brokers.jaas", "batons.jaas"

// withLogins runs a test. The Batons read the given file, which at first has the same options as the brokers'.
func withLogins(t *testing.T, mechanism, file, options string, test func(*loginCluster)) {
	t.Helper()
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, true, func(base *cluster) {
		c := &loginCluster{advised: advised{base, "access"}, dir: t.TempDir(), mechanism: mechanism, enabled: "PLAIN," + sasl.ScramSHA256}
		c.scramUser("kafka", "old")
		c.edit(brokersFile, options)
		c.edit(file, options)
		c.restart(1, 2, 3)
		c.file = c.settings(file)
		active, standby := c.settled()
		c.batons = []*process{active, standby}
		epoch := c.get("/controller_epoch")
		if test(c); c.get("/controller_epoch") != epoch {
			t.Errorf("the role has moved: the controller epoch was %s and is %s", epoch, c.get("/controller_epoch"))
		}
	})
}

func (c *loginCluster) scramUser(user, password string) {
	stored, err := sasl.NewScram(sasl.ScramSHA256, password, []byte("salt"), 4096)
	c.must(err)
	c.put("/config/users/"+user, fmt.Sprintf(`{"version":1,"config":{%q:%q}}`, sasl.ScramSHA256, stored))
}

func (c *loginCluster) edit(file, options string) {
	text := fmt.Sprintf("KafkaServer { a.PlainLoginModule required %[1]s; a.ScramLoginModule required %[1]s; };", options)
	c.must(os.WriteFile(filepath.Join(c.dir, file), []byte(text), 0o600))
}

func (c *loginCluster) settings(file string) string {
	return fmt.Sprintf("listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\ninter.broker.listener.name=PLAINTEXT\n"+
		"sasl.mechanism.inter.broker.protocol=%s\nsasl.enabled.mechanisms=%s\njava.security.auth.login.config=%s\n",
		c.mechanism, c.enabled, filepath.Join(c.dir, file))
}

// restart restarts brokers with their files, and waits until a running Baton has reached each of them.
func (c *loginCluster) restart(ids ...int32) {
	c.t.Helper()
	path := filepath.Join(c.dir, "server.properties")
	c.must(os.WriteFile(path, []byte("node.id=1\nzookeeper.connect=z\nlisteners=PLAINTEXT://h:1\n"+c.settings(brokersFile)), 0o600))
	cfg, _, err := config.Load(path, nil, nil)
	c.must(err)
	for _, id := range ids {
		c.rebuild(id, func(o *simbroker.Options) {
			o.Disk, o.Election = c.brokers[id].Disk(), func(simbroker.Elected) {}
			o.Security = []config.ListenerSecurity{cfg.ListenerSecurity("PLAINTEXT")}
			o.Configs = map[string]string{"sasl.enabled.mechanisms": c.enabled}
		})
		if time.Sleep(10 * time.Second); c.batons != nil && !c.active() {
			c.t.Fatalf("Baton does not control broker %d after its restart", id)
		}
	}
}

func (c *loginCluster) logIn(p *process, mechanism, user, password string) (net.Conn, error) {
	nc, err := c.net.Host(client).Dial(c.t.Context(), p.host+":9092")
	c.must(err)
	c.t.Cleanup(func() { _ = nc.Close() })
	return sasl.Login(c.t.Context(), nc, config.SASL{Mechanism: mechanism, User: user, Password: config.NewSecret(password)})
}

// use says what becomes of a client after its login.
func (c *loginCluster) use(nc net.Conn, err error) string {
	if login, ok := errors.AsType[*sasl.LoginError](err); ok && login.Rejected {
		return "refused"
	} else if err == nil {
		_, err = wire.NewConn(nc).Ask(c.t.Context(), &kmsg.MetadataRequest{Version: 1})
	}
	if err != nil {
		return "closed"
	}
	return "served"
}

// expect tries a login at both Batons.
func (c *loginCluster) expect(mechanism, user, password, want string) {
	c.t.Helper()
	for _, p := range c.batons {
		if got := c.use(c.logIn(p, mechanism, user, password)); got != want {
			c.t.Errorf("%s with the %s password is %s at %s, want %s", user, password, got, p.host, want)
		}
	}
}

const oldLogin = "username=kafka password=old user_kafka=old"

func TestLoginsEndWithARollingRestart(t *testing.T) {
	for _, file := range []string{brokersFile, batonsFile} {
		withLogins(t, sasl.Plain, file, oldLogin+" user_alice=old user_bob=old user_carol=old", func(c *loginCluster) {
			c.scramUser("dave", "old")
			open := map[string]net.Conn{}
			for user, mechanism := range map[string]string{"alice": sasl.Plain, "carol": sasl.Plain, "dave": sasl.ScramSHA256} {
				nc, err := c.logIn(c.batons[0], mechanism, user, "old")
				c.must(err)
				open[user] = nc
			}
			c.scramUser("dave", "new")
			c.edit(brokersFile, oldLogin+" user_bob=new user_carol=old")
			c.awaitCause(c.batons[0], file == brokersFile, 5*time.Second)
			c.expect(sasl.Plain, "alice", "old", "served")
			c.expect(sasl.Plain, "bob", "new", "refused")
			c.restart(2, 1)
			c.ends(c.batons[0])
			c.expect(sasl.Plain, "bob", "old", "served")
			c.expect(sasl.Plain, "bob", "new", "served")
			c.restart(3)
			for user, want := range map[string]string{"alice": "closed", "carol": "served", "dave": "closed"} {
				if got := c.use(open[user], nil); got != want {
					t.Errorf("the open connection of %s is %s, want %s", user, got, want)
				}
			}
			c.expect(sasl.Plain, "alice", "old", "refused")
			c.expect(sasl.Plain, "bob", "old", "refused")
			c.expect(sasl.Plain, "bob", "new", "served")

			c.enabled = sasl.Plain
			c.restart(1, 2)
			c.expect(sasl.ScramSHA256, "dave", "new", "served")
			c.crash(3) // it never returns
			c.expect(sasl.ScramSHA256, "dave", "new", "closed")
		})
	}
}

func TestBrokersChangeTheirOwnPassword(t *testing.T) {
	tier.Need(t, tier.CI)
	const newLogin, second = "username=kafka password=new user_kafka=new", "username=second password=new user_second=new"
	twoInSync := regexp.MustCompile(`"isr":\[\d,\d\]`)
	for name, x := range map[string]struct {
		mechanism string
		files     []string // one for each rolling restart
	}{
		"PLAIN":              {sasl.Plain, []string{newLogin}},
		"SCRAM":              {sasl.ScramSHA256, []string{newLogin}},
		"with a second user": {sasl.Plain, []string{oldLogin + " user_second=new", second + " user_kafka=old", second}},
	} {
		t.Run(name, func(t *testing.T) {
			withLogins(t, x.mechanism, brokersFile, oldLogin, func(c *loginCluster) {
				c.scramUser("kafka", "new")
				for i, options := range x.files {
					// Operators take their time. These restarts are crashes, and three in a row would be a cause.
					time.Sleep([]time.Duration{2, 2, 10}[i] * time.Minute)
					c.edit(brokersFile, options)
					time.Sleep(time.Minute)
					c.restart(1, 2)
					if !c.within(time.Minute, func() bool { return twoInSync.MatchString(c.get(stateOfT)) }) {
						t.Fatalf("a replica is not in sync again: %s", c.get(stateOfT))
					}
					c.well(c.batons[0])
					c.restart(3)
				}
				c.expect(x.mechanism, "kafka", "old", "refused")
			})
		})
	}
}

// Only the brokers know what their handler makes of a token.
func TestBrokersNameTheirOwnPrincipal(t *testing.T) {
	inCluster(t, func(c *cluster) { c.topic("t", 1, 1, 2) }, false, func(base *cluster) {
		c := advised{cluster: base}.withTokens(0)
		for id := range c.brokers {
			c.rebuild(id, func(o *simbroker.Options) {
				c.secure(o)
				o.Configs["authorizer.class.name"], o.Configs["oauth.username.prefix"] = "org.example.A", "client-account-"
			})
		}
		c.settled("authorizer.class.name=org.example.A", "controller.authorizer.fallback=ask.brokers")
		c.repairs()
	})
}

func TestBrokersCountOnlyOnTheirListener(t *testing.T) {
	for class, setting := range map[string]string{"org.example.A": "controller.authorizer.fallback=super.users",
		aclAuthorizer: "controller.broker.principals=" + config.Anonymous} {
		inCluster(t, func(*cluster) {}, false, func(base *cluster) {
			c := advised{cluster: base}
			for id := range c.brokers {
				c.rebuild(id, func(o *simbroker.Options) { o.Configs = map[string]string{"authorizer.class.name": class} })
			}
			p := c.start("listeners=PLAINTEXT://10.0.1.1:9092,APPS://10.0.1.1:9093", "authorizer.class.name="+class, setting,
				"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:PLAINTEXT")
			c.within(time.Minute, c.active)
			for port, want := range map[string]bool{":9092": true, ":9093": false} {
				nc, err := c.net.Host(client).Dial(c.t.Context(), p.host+port)
				c.must(err)
				resp, err := wire.AskOnce(c.t.Context(), nc, &kmsg.ControlledShutdownRequest{Version: 1, BrokerID: 3})
				if done := err == nil && resp.(*kmsg.ControlledShutdownResponse).ErrorCode == 0; done != want {
					t.Errorf("%s, port %s: %+v, %v", class, port, resp, err)
				}
			}
		})
	}
}
