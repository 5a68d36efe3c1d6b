package node

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/node/internal/process"
)

// The active controller returns a snapshot even while ZooKeeper is offline, and reports what is missing. A standby returns the active
// controller.
func TestSnapshot(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(10 * time.Second)
		b := w.join(t, b2, process.Standby)
		time.Sleep(10 * time.Second)
		d, err := a.Snapshot(t.Context(), nil)
		if err != nil || d.Controller.ID != a1 || d.Controller.Epoch == 0 || d.ClusterID != "c" || d.Doubt != "" || d.Unread != "" || d.Only != nil {
			t.Errorf("of the active one: %+v, %v", d, err)
		}
		if _, err := b.Snapshot(t.Context(), nil); admin.KindOf(err) != admin.KindUnreachable || !strings.Contains(err.Error(), "connect to Baton 2000001") {
			t.Errorf("of the standby: %v", err)
		}
		w.setDown(true)
		time.Sleep(6 * time.Second) // the lease ends
		begun := time.Now()
		d, err = a.Snapshot(t.Context(), []string{"x"})
		if err != nil || d.Doubt == "" || d.Unread == "" || len(d.Only) != 1 {
			t.Errorf("without ZooKeeper: %+v, %v", d, err)
		}
		if took := time.Since(begun); took > 5*time.Second {
			t.Errorf("without ZooKeeper it took %v", took)
		}
		w.setDown(false)
	})
	inWorld(t, 1, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(10 * time.Second)
		if d, err := a.Snapshot(t.Context(), nil); err != nil || !d.Controller.Watching {
			t.Errorf("while a broker is the active controller: %+v, %v", d, err)
		}
	})
}

// A standby knows how to reach the active Baton, or which host to name instead.
func TestActive(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		a := w.join(t, a1, process.Standby)
		time.Sleep(10 * time.Second)
		b := w.join(t, b2, process.Standby)
		time.Sleep(10 * time.Second)
		if p, err := a.Active(true); p != nil || err != nil {
			t.Errorf("the active one: %v, %v", p, err)
		}
		here, _ := os.Hostname()
		for _, c := range []struct {
			admin, host string
			remote      bool
			want        string // in the error, empty: a Peer
		}{
			{"", "h", false, "connect to Baton 2000001 (baton-2000001) on h: it has no admin.listener"},
			{"10.0.0.1:9190", "h", true, ""},
			{"127.0.0.1:9190", here, false, ""},
			{"127.0.0.1:9190", here, true, "accepts connections from that host only"},
			{"127.0.0.1:9190", "h", false, "only its own host h can reach"},
		} {
			w.put(fmt.Sprint("/baton/members/", a1), fmt.Sprintf(`{"name":"baton-2000001","admin":%q,"host":%q}`, c.admin, c.host))
			time.Sleep(time.Second)
			p, err := b.Active(c.remote)
			if c.want == "" && (p == nil || err != nil) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%+v: %v, %v", c, p, err)
			}
		}
	})
}
