package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/config"
	"baton/node/internal/process"
)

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
				w.startTwo(map[int32]map[string]string{1: {}, 2: c.configs})
				a := w.join(t, a1, process.Active, check.AuthorizerKey+"="+class)
				time.Sleep(5 * time.Second)
				for _, want := range []string{c.why, check.FallbackKey + "=super.users"} {
					if !strings.Contains(a.why(), want) {
						t.Errorf("reason %q, want %q", a.why(), want)
					}
				}
				if err := a.Takeover(context.Background(), admin.Request{}, quiet); err == nil || !strings.Contains(err.Error(), c.why) {
					t.Errorf("a requested takeover: %v", err)
				}
				if w.claimed() != 0 {
					t.Error("it has claimed the role")
				}
				w.join(t, b2, process.Active, check.AuthorizerKey+"="+class, check.FallbackKey+"=super.users")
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
		a := w.join(t, a1, process.Active, check.AuthorizerKey+"=org.example.Own")
		time.Sleep(time.Minute)
		if w.claimed() != 0 || !strings.Contains(a.why(), "org.example.Own in Baton's own configuration") {
			t.Errorf("%d claims, %q", w.claimed(), a.why())
		}
	})
}

// A claim does not wait for brokers. A later reply can end the term, and prevents further claims.
func TestAnAuthorizerThatIsLearnedLate(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.register(1) // which does not reply yet
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		if !a.leads() {
			t.Fatal("it waits for a broker")
		}
		w.configure(map[int32]map[string]string{1: {"denied": ""}})
		time.Sleep(time.Minute)
		if a.leads() || w.now().Controller != nil || w.claimed() != 1 {
			t.Errorf("it leads, or has claimed again: %+v, %d claims", w.now().Controller, w.claimed())
		}
		// With ACLs that allow DescribeConfigs, the authorizer class is known. Without an authorizer, Baton becomes the controller again.
		w.configure(map[int32]map[string]string{1: {check.AuthorizerKey: "org.example.Own"}})
		time.Sleep(time.Minute)
		if a.leads() || !strings.Contains(a.why(), "org.example.Own") {
			t.Errorf("reason %q", a.why())
		}
		w.configure(map[int32]map[string]string{1: {}})
		w.register(1)
		time.Sleep(time.Minute)
		if !a.leads() {
			t.Errorf("the broker has no authorizer any more: %q", a.why())
		}
	})
}

// A broker that was removed permanently with this setting prevents claims only for a limited time.
func TestABrokerRemovedDuringAMigration(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(map[int32]map[string]string{1: {}, 2: {config.MigrationKey: "true"}})
		a := w.join(t, a1, process.Standby, forHours)
		time.Sleep(5 * time.Second)
		w.unregister(2)
		time.Sleep(29 * time.Minute)
		if a.leads() {
			t.Error("the broker may be back soon")
		}
		time.Sleep(2 * time.Minute)
		if !a.leads() {
			t.Errorf("reason %q", a.why())
		}
	})
}
