package brokers

import (
	"context"
	"reflect"
	"time"

	"baton/cluster"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// ZooKeeper forgets where a broker ran just when an operator needs to know. So each Baton remembers it, and the active one stores it.
// While a broker is the controller, each Baton does, because proposals need the racks of offline brokers then, too.

// saveHostsEvery is the pause between two looks for new hosts.
const saveHostsEvery = 5 * time.Second

// Host is where a broker runs or has run.
type Host struct {
	znode.Host
	Offline time.Time // since when the broker is offline; zero: it is registered
}

// Hosts returns the host of each broker that this process has seen.
func (r *Registry) Hosts() map[int32]Host {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[int32]Host, len(r.table.all))
	for id, b := range r.table.all {
		out[id] = Host{b.host, b.offline}
	}
	return out
}

// noteListeners adds the listeners of the last registrations to the hosts. One that no broker has any more is forgotten.
func (t *table) noteListeners() {
	inUse := map[string]bool{}
	for _, b := range t.all {
		for _, e := range b.last.Endpoints {
			inUse[e.Listener] = true
		}
	}
	for _, b := range t.all {
		b.host = b.host.WithListeners(phrase.Each(b.last.Endpoints, func(e cluster.Endpoint) string { return e.Listener }), inUse)
	}
}

// LastAddress returns Host.Address of one broker.
func (r *Registry) LastAddress(id int32) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b := r.table.all[id]; b != nil {
		return Address(b.last, r.Env.Config().InterBrokerListener)
	}
	return ""
}

// KeepHosts adds the hosts of the brokers that it has seen to /baton/hosts, until ctx ends.
func (r *Registry) KeepHosts(ctx context.Context, s session.Session, role session.Source) {
	var saved map[int32]znode.Host
	for failed := false; sleep.For(ctx, saveHostsEvery); {
		now := map[int32]znode.Host{}
		for id, h := range r.Hosts() {
			if h.Name != "" { // also of a broker that went offline before this Baton became active
				now[id] = h.Host
			}
		}
		if !storesHosts(role.Standing()) || !s.LeaseValid() || reflect.DeepEqual(now, saved) {
			continue
		}
		err := s.AddHosts(ctx, now)
		if err == nil {
			saved = now
		} else if !failed && ctx.Err() == nil {
			r.Env.Log.Warn("cannot write a znode of Baton, retrying", zap.Error(err))
		}
		failed = err != nil
	}
}

func storesHosts(s session.Standing) bool {
	return s.Active || s.Seen && s.View.Controller != nil && s.View.Controller.Baton == nil
}
