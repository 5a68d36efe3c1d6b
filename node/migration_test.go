package node

import (
	"context"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/config"
	"baton/node/internal/process"
)

// The settings of the brokers are known before Baton takes over from one of them.
func TestTakingTheRoleFromABroker(t *testing.T) {
	for name, c := range map[string]struct {
		configs map[int32]map[string]string
		why     string // "": Baton takes over
	}{
		"all is well":              {map[int32]map[string]string{1: {}, 2: {}}, ""},
		"one broker is away":       {map[int32]map[string]string{1: {}}, ""},
		"no broker can be reached": {nil, "it reaches no broker; broker 2: connection refused"},
		"a migration has begun":    {map[int32]map[string]string{1: {}, 2: {config.MigrationKey: "true"}}, config.MigrationKey + ": true on broker 2"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 1, func(t *testing.T, w *world) {
				w.startTwo(c.configs)
				a := w.join(t, a1, process.Active)
				time.Sleep(5 * time.Second)
				if (w.claimed() == 1) != (c.why == "") || !strings.Contains(a.why(), c.why) {
					t.Errorf("%d claims, %q", w.claimed(), a.why())
				}
				if c.why != "" {
					if err := a.Takeover(context.Background(), admin.Request{}, quiet); err == nil || !strings.Contains(err.Error(), c.why) || w.claimed() != 0 {
						t.Errorf("a requested takeover: %v, %d claims", err, w.claimed())
					}
				}
			})
		})
	}
}

// If a broker reports the flag after the claim, the term ends. While a broker has the flag, no Baton claims.
func TestABrokerInMigrationMode(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		registers := func(flag string) {
			w.configure(map[int32]map[string]string{1: {}, 2: {config.MigrationKey: flag}})
			w.register(2)
		}
		w.register(1)
		registers("false")
		a, b := w.join(t, a1, process.Standby), w.join(t, b2, process.Active)
		time.Sleep(time.Second)
		if a.leads() == b.leads() {
			t.Fatal("no Baton is active, or both are")
		}
		registers("true")
		time.Sleep(10 * time.Second)
		// The Baton that gets the reply later may claim once more before that.
		claims := w.claimed()
		if a.leads() || b.leads() || w.now().Controller != nil || claims > 2 {
			t.Errorf("a Baton leads during a migration: %+v, %d claims", w.now().Controller, claims)
		}
		for _, x := range []*actor{a, b} {
			if why := x.why(); !strings.Contains(why, "baton handback") || !strings.Contains(why, "broker 2") {
				t.Errorf("reason %q", why)
			}
		}
		w.unregister(2) // it restarts
		time.Sleep(10 * time.Second)
		if w.claimed() != claims {
			t.Error("a Baton claims while the broker is offline")
		}
		registers("false") // rolled back
		time.Sleep(10 * time.Second)
		if a.leads() == b.leads() {
			t.Error("no Baton is active after the migration was rolled back, or both are")
		}
	})
}
