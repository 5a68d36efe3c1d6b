package node

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/check"
	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/wire"
	"baton/node/internal/process"
)

func frameOf(t *testing.T, req kmsg.Request) []byte {
	t.Helper()
	frame, err := wire.AppendRequest(nil, nil, 1, req)
	if err != nil {
		t.Fatal(err)
	}
	return frame[4:]
}

// denies reports whether the endpoint answers a client without permissions. Otherwise it closes the connection.
func (a *actor) denies(t *testing.T) bool {
	t.Helper()
	_, err := a.server.Handle(t.Context(), "PLAINTEXT", frameOf(t, kmsg.NewPtrDescribeLogDirsRequest()))
	return err == nil
}

func TestAnotherAuthorizerDeniesNothing(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(authorizers("org.example.Own", "org.example.Own"))
		a := w.join(t, a1, process.Active, check.AuthorizerKey+"=org.example.Own", check.FallbackKey+"=super.users")
		time.Sleep(5 * time.Second)
		if !a.leads() || a.closesConnections() || a.denies(t) {
			t.Errorf("it does not lead, or denies a client: %s", a.why())
		}
	})
}

// The last known ACLs allow requests, but only the current ones deny them.
func TestOutdatedACLsDenyNothing(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.startTwo(authorizers(kafkaAuthorizer, kafkaAuthorizer))
		a := w.join(t, a1, process.Standby, ownACLs)
		after := func(what string, denies bool, change func()) {
			t.Helper()
			change()
			time.Sleep(time.Minute)
			if a.denies(t) != denies {
				t.Errorf("%s: want denies=%v, the doubt is %q", what, denies, a.parts.access.PermissionDoubt("PLAINTEXT", config.Anonymous))
			}
		}
		after("the start", true, func() {})
		after("ZooKeeper is offline", false, func() { w.setDown(true) })
		after("ZooKeeper is online", true, func() { w.setDown(false) })
		w.putACL("orders", allowRead("User:alice")) // from now on, the directory of changes exists
		synctest.Wait()
		resume := w.suspend(a)
		w.putACL("orders", allowRead("User:bob"))
		if time.Sleep(time.Second); a.denies(t) {
			t.Error("it denies while a change is being read")
		}
		after("it is read", true, resume)
		after("they cannot be listed", false, func() { w.setACLsReadable(false) })
		after("they can be listed", true, func() { w.setACLsReadable(true) })
		after("a broker has a principal builder", false, func() {
			w.configure(map[int32]map[string]string{1: {check.AuthorizerKey: kafkaAuthorizer, "principal.builder.class": "org.example.Names"}})
			w.unregister(2)
			w.register(1)
		})
	})
}

func TestLoginsThatBrokersMayAccept(t *testing.T) {
	const login = "listener.name.apps.plain.sasl.jaas.config=a.PlainLoginModule required user_alice=a"
	settings := []string{"listeners=PLAINTEXT://127.0.0.1:0,APPS://127.0.0.2:0", "sasl.enabled.mechanisms=PLAIN", login + ";",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,APPS:SASL_PLAINTEXT"}
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby, settings...)
		logins := a.parts.access.Logins()("APPS")
		expect := func(when string, want map[string]bool) {
			t.Helper()
			time.Sleep(time.Minute)
			for mechanism, refused := range want {
				login := logins.NewSession()
				r, _ := login.Handle(t.Context(), frameOf(t, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism}))
				if r.Err == nil {
					r, _ = login.Handle(t.Context(), frameOf(t, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00bob\x00b")}))
				}
				if r.Err == nil || (r.Frame != nil) != refused {
					t.Errorf("%s, %s: response %q, error %v", when, mechanism, r.Frame, r.Err)
				}
			}
		}
		expect("without brokers", map[string]bool{sasl.Plain: false, "OAUTHBEARER": false, sasl.ScramSHA256: false})
		w.configure(map[int32]map[string]string{1: {"sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER"}})
		w.registerListener(1, "APPS", "SASL_PLAINTEXT")
		expect("a broker has OAUTHBEARER", map[string]bool{sasl.Plain: true, "OAUTHBEARER": false, sasl.ScramSHA256: true})
		const relayed = "APPS, clients that log in with OAUTHBEARER (relayed to a broker)"
		if got := a.parts.access.ListenerAccess(); len(got) != 2 || !strings.Contains(got[0].String(), relayed) {
			t.Errorf("access: %v", got)
		}
	})
}
