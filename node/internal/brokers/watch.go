package brokers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
	"baton/internal/backoff"
	"baton/internal/sleep"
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
	for {
		err := s.WatchBrokers(ctx, func(registered []cluster.Broker) {
			r.mu.Lock()
			offline := r.table.update(registered, r.Env.Config().InterBrokerListener, time.Now())
			r.table.restarts.note(registered)
			r.mu.Unlock()
			for _, id := range offline {
				r.Versions(id, nil)
			}
			r.dropDeparted(time.Now())
			listed(registered)
			r.changed.Notify()
			r.askDue(ctx)
		})
		unwatched()
		if ctx.Err() != nil || errors.Is(err, zkstore.ErrSession) {
			return
		}
		r.Env.Log.Warn("cannot watch /brokers/ids", zap.Error(err))
		sleep.For(ctx, time.Second)
	}
}

// appliedAfter has the pauses before brokers are asked again after a change of their dynamic settings. They apply it within a second, or
// much later if /config/changes is long. The short pauses cover a broker that stalls for less than its session.
var appliedAfter = slices.Concat([]time.Duration{100 * time.Millisecond, 400 * time.Millisecond, time.Second},
	slices.Repeat([]time.Duration{2 * time.Second}, 9), []time.Duration{16 * time.Second})

// WatchDynamic asks the brokers for their settings again whenever ZooKeeper has other dynamic values of cluster-wide ones, until the
// session or ctx ends.
func (r *Registry) WatchDynamic(ctx context.Context, s session.Session) {
	stop, followed := func() {}, func(key string) bool { return config.IsClusterWide(key) || key == config.PlacementKey }
	for {
		err := s.WatchBrokerConfigs(ctx, followed, func(dynamic map[string]string) {
			r.mu.Lock()
			same := maps.Equal(r.dynamic, dynamic)
			r.dynamic = dynamic
			r.mu.Unlock()
			if !same {
				stop()
				stop = r.askAgainSoon(ctx)
			}
		})
		if ctx.Err() != nil || errors.Is(err, zkstore.ErrSession) {
			return
		}
		r.Env.Log.Warn("cannot watch /config/brokers", zap.Error(err))
		sleep.For(ctx, time.Second)
	}
}

// askAgainSoon asks all brokers after each pause of appliedAfter. If the session ends before, the next one asks them.
func (r *Registry) askAgainSoon(ctx context.Context) (stop func()) {
	pauses, stop := context.WithCancel(ctx)
	go func() {
		defer stop()
		for _, pause := range appliedAfter {
			waited := sleep.For(pauses, pause)
			r.mu.Lock()
			for one := range r.table.registrations {
				one.outdated = true
			}
			r.mu.Unlock()
			if !waited {
				return
			}
			r.askDue(ctx)
		}
	}()
	return stop
}

// askDue starts the requests for settings that are due.
func (r *Registry) askDue(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.table.due() {
		go func() {
			r.askSettings(ctx, b)
			ended := ctx.Err() != nil
			r.change(b, func(one *registration) { one.asking, one.outdated = false, one.outdated || ended }) // for the next session
			if !ended {
				r.askDue(ctx)
			}
		}()
	}
}

// askSettings reads the settings of a broker. It retries until the broker replies, or its registration or ctx ends.
func (r *Registry) askSettings(ctx context.Context, b cluster.Broker) {
	for wait := askAgain.First; ctx.Err() == nil; wait = askAgain.Next(wait) {
		select {
		case <-ctx.Done():
			return
		case r.slots <- struct{}{}:
		}
		asked := time.Now()
		reply := r.Describe(ctx, b)
		<-r.slots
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
		r.compareKerberos(reply)
	}
	return current
}

// compareKerberos reports each difference between a broker's settings for Kerberos and Baton's once.
func (r *Registry) compareKerberos(b check.Broker) {
	for _, d := range r.Env.Config().CompareKerberos(b.Configs) {
		r.mu.Lock()
		_, known := r.compared[d.Key+"="+d.Theirs]
		r.compared[d.Key+"="+d.Theirs] = b.ID
		r.mu.Unlock()
		if !known {
			r.Env.Log.Warn("setting differs from a broker's",
				zap.String("key", d.Key), zap.String("ours", d.Ours), zap.String("theirs", d.Theirs), zap.Int32("broker", b.ID))
			r.Alarms.Raise(record.Alarm{
				Text: fmt.Sprintf("Baton and broker %d authenticate clients differently: %s; set it for Baton as on the brokers", b.ID, d)})
		}
	}
}
