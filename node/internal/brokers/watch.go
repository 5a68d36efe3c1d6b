package brokers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/check"
	"baton/cluster"
	"baton/internal/base/backoff"
	"baton/internal/base/sleep"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore"
)

const (
	// asksAtOnce limits the concurrent requests for brokers' settings.
	asksAtOnce = 16
	// deniedAsk is the pause after a denied request. The missing ACL may be all that a claim waits for.
	deniedAsk = 3 * time.Second
)

// askAgain has the pauses after failed requests for a broker's settings.
var askAgain = backoff.Doubling[time.Duration]{First: time.Second, Max: 30 * time.Second}

// Watch follows /brokers/ids until the session or ctx ends. It calls listed with each list, before the new brokers are asked for their
// settings, and unwatched whenever it may miss a change.
func (r *Registry) Watch(ctx context.Context, s session.Session, listed func([]cluster.Broker), unwatched func()) {
	slots := make(chan struct{}, asksAtOnce)
	for {
		err := s.WatchBrokers(ctx, func(registered []cluster.Broker) {
			r.mu.Lock()
			ask, offline := r.table.update(registered, r.Env.Config().InterBrokerListener, time.Now())
			r.table.restarts.note(registered, r.Env.Config())
			r.mu.Unlock()
			for _, id := range offline {
				r.Versions(id, nil)
			}
			r.dropDeparted(time.Now())
			listed(registered)
			r.changed.Notify()
			for _, b := range ask {
				go r.askSettings(ctx, b, slots)
			}
		})
		unwatched()
		if ctx.Err() != nil || errors.Is(err, zkstore.ErrSession) {
			return
		}
		r.Env.Log.Warn("cannot watch /brokers/ids", zap.Error(err))
		sleep.For(ctx, time.Second)
	}
}

// askSettings reads the settings of a broker. It retries until the broker replies or its registration ends.
func (r *Registry) askSettings(ctx context.Context, b cluster.Broker, slots chan struct{}) {
	for wait := askAgain.First; ; wait = askAgain.Next(wait) {
		select {
		case <-ctx.Done():
		case slots <- struct{}{}:
		}
		if ctx.Err() != nil {
			r.change(b, func(one *registration) { one.asking = false }) // the next session reads them again
			return
		}
		asked := time.Now()
		reply := r.Describe(ctx, b)
		<-slots
		if current := r.learn(reply); reply.Configs != nil || !current {
			return
		}
		if reply.Denied {
			wait = min(wait, deniedAsk)
			sleep.For(ctx, wait)
			continue
		}
		r.awaitAccepted(ctx, b, asked, wait)
	}
}

// change changes a registration, unless it has ended.
func (r *Registry) change(b cluster.Broker, f func(*registration)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if one := r.table.current(b); one != nil {
		f(one)
	}
}

// Accepted records that a broker has begun to accept connections, as a test has shown that began at a time.
func (r *Registry) Accepted(b cluster.Broker, began time.Time) {
	r.change(b, func(one *registration) { one.accepted = began })
	r.changed.Notify()
}

// awaitAccepted waits until a broker has accepted a connection after a time, for the given time at most. After a failure of the whole
// cluster, no broker gets an answer from Baton before one has reported its settings.
func (r *Registry) awaitAccepted(ctx context.Context, b cluster.Broker, after time.Time, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := r.Env.Await(ctx, r, func() (accepted bool) {
		r.change(b, func(one *registration) { accepted = one.accepted.After(after) })
		return accepted
	})
	if errors.Is(err, process.ErrStopping) {
		<-ctx.Done()
	}
}

// learn stores the reply of a broker. It returns false if the registration has ended.
func (r *Registry) learn(reply check.Broker) (current bool) {
	r.mu.Lock()
	current = r.table.learn(reply)
	r.mu.Unlock()
	if current && reply.APIs != nil {
		keys := make(map[int16][2]int16, len(reply.APIs))
		for key, versions := range reply.APIs {
			keys[key] = [2]int16{versions.Min, versions.Max}
		}
		r.SawVersions(reply.ID, keys)
	}
	r.changed.Notify()
	if current && reply.Configs != nil {
		r.compareSettings(reply)
	}
	return current
}

const protocolKey = "inter.broker.protocol.version"

// compareSettings logs each difference between a broker's settings and Baton's once.
func (r *Registry) compareSettings(b check.Broker) {
	users := r.Env.Config().CompareKerberos(b.Configs)
	for _, d := range append(r.Env.Config().CompareWithBroker(b.Static()), users...) {
		if d.Key == protocolKey && !r.Env.Config().Given(protocolKey) {
			continue // Baton then takes the lowest version of the brokers
		}
		r.mu.Lock()
		_, known := r.compared[d.Key+"="+d.Theirs]
		r.compared[d.Key+"="+d.Theirs] = b.ID
		r.mu.Unlock()
		if known {
			continue
		}
		r.Env.Log.Warn("setting differs from a broker's",
			zap.String("key", d.Key), zap.String("ours", d.Ours), zap.String("theirs", d.Theirs), zap.Int32("broker", b.ID))
		if slices.Contains(users, d) {
			r.Alarms.Raise(record.Alarm{
				Text: fmt.Sprintf("Baton and broker %d authenticate clients differently: %s; set it for Baton as on the brokers", b.ID, d)})
		}
	}
}
