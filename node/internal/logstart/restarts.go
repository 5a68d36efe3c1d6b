package logstart

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/parallel"
)

// A restart can cause a later start without a loss in two ways. The follower's file may have had a shorter retention before, and the
// leader may have missed a DeleteRecords request. So both count like a write of the settings; see proof.go.

// defaultKeys are the settings of a broker that its topics' retention defaults to.
var defaultKeys = []string{"log.cleanup.policy", "log.retention.ms", "log.retention.minutes", "log.retention.hours", "log.retention.bytes"}

// sighting is a registration, and when this term has first seen it.
type sighting struct {
	epoch epoch.Broker
	at    time.Time
}

// during returns that time, or zero if the registration is older than a topic.
func (s sighting) during(t topicID) time.Time {
	if int64(s.epoch) <= t.created {
		return time.Time{}
	}
	return s.at
}

type brokerMemory struct {
	registered sighting
	defaults   string       // the values of defaultKeys
	readUnder  epoch.Broker // the last registration that has had them
	unchanged  sighting     // the first one
}

// see notes the current registrations.
func (m *Memory) see(registered []cluster.Broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range registered {
		if known := m.brokers[b.ID]; b.Epoch > known.registered.epoch {
			known.registered = sighting{b.Epoch, time.Now()}
			m.brokers[b.ID] = known
		}
	}
}

func (m *Memory) lacksDefaults(broker int32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.brokers[broker]
	return b.readUnder != b.registered.epoch
}

func (m *Memory) setDefaults(broker int32, e epoch.Broker, defaults string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	b := m.brokers[broker]
	if e != b.registered.epoch {
		return
	}
	if b.readUnder == 0 || defaults != b.defaults {
		b.unchanged = b.registered
	}
	b.defaults, b.readUnder = defaults, e
	m.brokers[broker] = b
}

// lastRestart returns the time of the last restart that may explain a replica's start, or zero.
func (m *Memory) lastRestart(r *replica) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	follower := m.brokers[r.Broker]
	if follower.readUnder != follower.registered.epoch {
		follower.unchanged = follower.registered
	}
	return later(follower.unchanged.during(r.topic()), m.brokers[r.leader].registered.during(r.topic()))
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// readAllDefaults begins a term, because the defaults from before a restart cannot be read after it.
func (w *watch) readAllDefaults(ctx context.Context) {
	var registered []cluster.Broker
	if w.Settings().Interval <= 0 || w.View(ctx, func(v planner.View) { registered = brokersOf(v) }) != nil {
		return
	}
	defer w.openPeers()()
	w.addPeers(registered)
	w.readDefaults(ctx, func(int32) bool { return true })
}

// readDefaults asks some brokers, once for each registration.
func (w *watch) readDefaults(ctx context.Context, wanted func(broker int32) bool) {
	var ids []int32
	for id := range w.peers {
		if w.Memory.lacksDefaults(id) && wanted(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	parallel.For(len(ids), atOnce, func(i int) {
		p := w.peers[ids[i]]
		if defaults, ok := p.defaults(ctx, ids[i]); ok {
			w.Memory.setDefaults(ids[i], p.epoch, defaults)
		}
	})
}

// defaults returns the values of defaultKeys. Those of a broker that refuses to name them equal no others.
func (p *peer) defaults(ctx context.Context, broker int32) (values string, answered bool) {
	resp, ok := p.ask(ctx, &kmsg.DescribeConfigsRequest{Version: 2, Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(broker)), ConfigNames: defaultKeys,
	}}}).(*kmsg.DescribeConfigsResponse)
	switch {
	case !ok:
		return "", false
	case len(resp.Resources) != 1 || resp.Resources[0].ErrorCode != 0:
		return fmt.Sprint("unknown under ", p.epoch), true
	}
	return fmt.Sprint(settingsOf(resp.Resources[0])), true
}
