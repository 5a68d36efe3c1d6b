package node

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/cluster/topicsettings"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/node/internal/process"
)

// A term decides by the oldest protocol of the brokers, also if they report it after the claim.
func TestTermsDecideByTheBrokersProtocol(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.register(1)
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		decides := func() (s api.Settings) {
			if err := a.current().ViewMachine(t.Context(), func(m *planner.Machine) { s = m.Snapshot().Settings }); err != nil {
				t.Fatal(err)
			}
			return s
		}
		if s := decides(); !s.TopicIDs || s.Inherited.Release != (topicsettings.Release{Major: 3, Minor: 9}) {
			t.Fatalf("no broker has answered, and the default protocol has topic ids: %+v", s)
		}
		w.configure(map[int32]map[string]string{1: {"inter.broker.protocol.version": "2.4"}})
		for range 60 {
			time.Sleep(time.Second)
			a.parts.brokers.Settings() // another reader must not hide the change from the term
		}
		for _, when := range []string{"after the broker's reply", "after a reload"} {
			if s := decides(); s.TopicIDs || s.LeaderRecovery || s.Inherited.Release != (topicsettings.Release{Major: 2, Minor: 4}) {
				t.Errorf("%s: %+v", when, s)
			}
			if _, _, err := a.Reload(t.Context(), admin.Request{}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
	})
}

// Clients do not wait until a claim has loaded the cluster. A broker replies to them.
func TestViewsWhileLoading(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		w.configure(map[int32]map[string]string{1: {}})
		w.register(1)
		loaded := make(chan struct{})
		w.once(beforeLoad, func() { <-loaded })
		a := w.join(t, a1, process.Standby)
		time.Sleep(time.Second)
		begun, metadata := time.Now(), frameOf(t, kmsg.NewPtrMetadataRequest())
		if _, _ = a.server.Handle(t.Context(), "PLAINTEXT", metadata); time.Since(begun) > 0 {
			t.Errorf("the client has waited for %v", time.Since(begun))
		}
		if ready, why := a.Ready(); ready || why != "loading the cluster" {
			t.Errorf("ready: %v, %q", ready, why)
		}
		close(loaded)
		time.Sleep(time.Second)
		if reply, err := a.server.Handle(t.Context(), "PLAINTEXT", metadata); !bytes.Contains(reply, []byte("broker-1")) {
			t.Errorf("the reply is not from the image: %q, %v", reply, err)
		}
	})
}
