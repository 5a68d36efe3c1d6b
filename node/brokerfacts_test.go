package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/check"
	"baton/cluster"
	"baton/config"
	"baton/topicconfig"
	"baton/zkstore"
)

func ibp(t *testing.T, s string) config.IBP {
	t.Helper()
	v, err := config.ParseIBP(s)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// answers stores the results of DescribeConfigs for registered brokers.
func answers(f *brokerFacts, b cluster.Broker, configs map[string]string) bool {
	return f.learn(check.Broker{Broker: b, Addr: "b:1", Configs: configs})
}

func TestTheOldestBrokerDecides(t *testing.T) {
	var f brokerFacts
	const key = "inter.broker.protocol.version"
	now := time.Now()
	expect := func(when, want string) {
		t.Helper()
		if got, ok := f.lowest(now); !ok || got != ibp(t, want) {
			t.Errorf("%s: %v, want %s", when, got, want)
		}
	}
	one, two := cluster.Broker{ID: 1, Epoch: 10}, cluster.Broker{ID: 2, Epoch: 20}
	if ask := f.update([]cluster.Broker{one, two}, now); len(ask) != 2 || !f.unasked() {
		t.Fatal("both are asked")
	}
	if _, ok := f.lowest(now); ok {
		t.Error("no broker has replied")
	}
	answers(&f, one, map[string]string{key: "2.8"})
	answers(&f, two, map[string]string{key: "2.4"})
	expect("both have answered", "2.4")
	if ask := f.update([]cluster.Broker{one, two}, now); len(ask) != 0 || f.unasked() {
		t.Error("each registration is asked once")
	}
	f.update([]cluster.Broker{one}, now) // 2 has restarted
	expect("2 is offline", "2.4")
	again := cluster.Broker{ID: 2, Epoch: 21}
	if ask := f.update([]cluster.Broker{one, again}, now); len(ask) != 1 {
		t.Error("the new registration is asked")
	}
	if answers(&f, two, map[string]string{key: "2.4"}) {
		t.Error("an answer of the old registration counts")
	}
	answers(&f, again, map[string]string{key: "3.9"})
	expect("2 was upgraded", "2.8")
	f.update([]cluster.Broker{again}, now)
	now = now.Add(countsOffline)
	expect("1 was removed", "3.9")
}

func TestTermsDecideByTheBrokersProtocol(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.brokers = []cluster.Broker{{ID: 1, Epoch: 7}}
		a := w.join(t, a1, Standby)
		time.Sleep(time.Second)
		if s := a.settings(); !s.TopicIDs || s.Inherited.Release != (topicconfig.Release{Major: 3, Minor: 9}) {
			t.Fatalf("no broker has answered, and the default protocol has topic ids: %+v", s)
		}
		decides := func() protocols {
			t := a.current()
			t.mu.Lock()
			defer t.mu.Unlock()
			return t.decidesBy
		}
		before := decides()
		a.acting <- struct{}{} // the campaign waits
		w.change(func(*zkstore.RoleView) { w.configs[1] = map[string]string{"inter.broker.protocol.version": "2.4"} })
		time.Sleep(time.Minute)
		if a.settings(); decides() != before { // as for an ApiVersions request
			t.Errorf("the term was not sent new settings, and decides by %+v", decides())
		}
		<-a.acting
		time.Sleep(time.Second)
		if want := ibp(t, "2.4"); decides() != (protocols{want, want}) {
			t.Errorf("the term decides by %+v", decides())
		}
		if _, _, err := a.Reload(t.Context(), admin.Request{}); err != nil {
			t.Fatal(err)
		}
		if s := a.settings(); s.TopicIDs || s.LeaderRecovery || s.Inherited.Release != (topicconfig.Release{Major: 2, Minor: 4}) {
			t.Errorf("after a reload: %+v", s)
		}
	})
}

// Baton cannot run an authorizer other than Kafka's own. It becomes the controller only if an operator accepts what that means.
func TestBrokersWithAnAuthorizer(t *testing.T) {
	const class = "org.example.Own"
	for name, c := range map[string]struct {
		configs map[string]string
		why     string
	}{
		"its settings can be read":    {map[string]string{check.AuthorizerKey: class}, class + " on broker 2"},
		"its settings cannot be read": {map[string]string{"denied": ""}, check.UnknownAuthorizer + " on broker 2"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(t *testing.T, w *world) {
				w.brokers = []cluster.Broker{{ID: 1, Epoch: 7}, {ID: 2, Epoch: 8}}
				w.configs = map[int32]map[string]string{1: {}, 2: c.configs}
				a := w.join(t, a1, Active, check.AuthorizerKey+"="+class)
				time.Sleep(5 * time.Second)
				for _, want := range []string{c.why, check.FallbackKey + "=super.users"} {
					if !strings.Contains(a.role.why(), want) {
						t.Errorf("reason %q, want %q", a.role.why(), want)
					}
				}
				if err := a.Takeover(context.Background(), admin.Request{}, quiet); err == nil || !strings.Contains(err.Error(), c.why) {
					t.Errorf("a requested takeover: %v", err)
				}
				if w.claimed() != 0 {
					t.Error("it has claimed the role")
				}
				w.join(t, b2, Active, check.AuthorizerKey+"="+class, check.FallbackKey+"=super.users")
				time.Sleep(5 * time.Second)
				if !holds(w, b2) {
					t.Error("the operator has allowed it")
				}
			})
		})
	}
}

// When the whole cluster starts, no broker has replied yet. Baton's own configuration then shows whether there is an authorizer.
func TestAnAuthorizerInTheOwnConfiguration(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, Active, check.AuthorizerKey+"=org.example.Own")
		time.Sleep(time.Minute)
		if w.claimed() != 0 || !strings.Contains(a.role.why(), "org.example.Own in Baton's own configuration") {
			t.Errorf("%d claims, %q", w.claimed(), a.role.why())
		}
	})
}

// A claim does not wait for brokers. A later reply can end the term, and prevents further claims.
func TestAnAuthorizerThatIsLearnedLate(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.brokers = []cluster.Broker{{ID: 1, Epoch: 7}} // which does not reply yet
		a := w.join(t, a1, Standby)
		time.Sleep(time.Second)
		if !a.leads() {
			t.Fatal("it waits for a broker")
		}
		w.change(func(*zkstore.RoleView) { w.configs[1] = map[string]string{"denied": ""} })
		time.Sleep(time.Minute)
		if a.leads() || w.now().Controller != nil || w.claimed() != 1 {
			t.Errorf("it leads, or has claimed again: %+v, %d claims", w.now().Controller, w.claimed())
		}
		// With ACLs that allow DescribeConfigs, the authorizer class is known. Without an authorizer, Baton becomes the controller again.
		w.change(func(*zkstore.RoleView) { w.configs[1] = map[string]string{check.AuthorizerKey: "org.example.Own"} })
		time.Sleep(time.Minute)
		if a.leads() || !strings.Contains(a.role.why(), "org.example.Own") {
			t.Errorf("reason %q", a.role.why())
		}
		w.change(func(*zkstore.RoleView) {
			w.brokers, w.configs[1] = []cluster.Broker{{ID: 1, Epoch: 9}}, map[string]string{}
		})
		time.Sleep(time.Minute)
		if !a.leads() {
			t.Errorf("the broker has no authorizer any more: %q", a.role.why())
		}
	})
}

// A broker that was removed permanently with this setting prevents claims only for a limited time.
func TestABrokerRemovedDuringAMigration(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.brokers = []cluster.Broker{{ID: 1, Epoch: 7}, {ID: 2, Epoch: 8}}
		w.configs = map[int32]map[string]string{1: {}, 2: {check.MigrationKey: "true"}}
		a := w.join(t, a1, Standby)
		time.Sleep(5 * time.Second)
		w.change(func(*zkstore.RoleView) { w.brokers = w.brokers[:1] })
		time.Sleep(countsOffline - time.Minute)
		if a.leads() {
			t.Error("the broker may be back soon")
		}
		time.Sleep(2 * time.Minute)
		if !a.leads() {
			t.Errorf("reason %q", a.role.why())
		}
	})
}
