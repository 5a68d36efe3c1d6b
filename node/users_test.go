package node

import (
	"slices"
	"testing"
	"time"

	"baton/admin/check"
	"baton/config"
	"baton/internal/auth/acl"
	"baton/node/internal/process"
)

var withApps = []string{"listeners=PLAINTEXT://127.0.0.1:0,APPS://127.0.0.2:0",
	"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:PLAINTEXT"}

func (a *actor) countsAsBroker(principal string) bool {
	acls, _ := a.parts.access.ACLs()
	return acls.Decide(principal, "10.0.0.1", acl.ClusterAction, acl.ClusterResource)
}

func TestUsersOfTheFilesApplyWhenABrokerRestarts(t *testing.T) {
	files := func(user string) []string {
		return []string{check.AuthorizerKey + "=x.A", check.FallbackKey + "=super.users", "super.users=User:" + user + "-admin",
			"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT", "inter.broker.listener.name=PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
			"sasl.mechanism.inter.broker.protocol=PLAIN",
			"listener.name.plaintext.plain.sasl.jaas.config=a.PlainLoginModule required password=x username=" + user + ";"}
	}
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.configure(authorizers("x.A", "x.A"))
		a := w.join(t, a1, process.Observe, files("old")...)
		go a.parts.access.FollowFiles(t.Context())
		expect := func(when string, want ...string) {
			t.Helper()
			got := slices.DeleteFunc([]string{"old", "old-admin", "new", "new-admin"}, func(u string) bool { return !a.countsAsBroker("User:" + u) })
			if !slices.Equal(got, want) {
				t.Errorf("%s, %v have the rights of brokers, want %v", when, got, want)
			}
		}
		w.register(1, 2)
		time.Sleep(5 * time.Second)
		a.files.Store(configOf(t, a1, process.Observe, files("new")...))
		time.Sleep(time.Minute)
		expect("before a restart", "old", "old-admin")
		w.register(1)
		time.Sleep(5 * time.Second)
		expect("during the rolling restart", "old", "new", "new-admin")
		w.register(1, 2)
		time.Sleep(5 * time.Second)
		expect("when all brokers have restarted since", "new", "new-admin")
	})
}

func TestListenerThatTheBrokersHaveSecured(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Observe, withApps...)
		for _, c := range []struct {
			protocol string
			retired  []string
		}{{"PLAINTEXT", nil}, {"SSL", []string{config.NoLogin}}} {
			w.registerListener(1, "APPS", c.protocol)
			time.Sleep(5 * time.Second)
			if got := a.parts.access.BrokerFacts("APPS").Retired; !slices.Equal(got, c.retired) {
				t.Errorf("with protocol %s, %q is retired, want %q", c.protocol, got, c.retired)
			}
		}
	})
}
