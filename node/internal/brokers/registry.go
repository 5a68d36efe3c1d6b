package brokers

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
	"baton/epoch"
	"baton/node/internal/process"
	"baton/node/internal/record"
)

// Options are what a Registry needs.
type Options struct {
	Env    process.Env
	Alarms *record.Alarms
	// Describe requests the settings and the API versions of a broker.
	Describe func(context.Context, cluster.Broker) check.Broker
	// Versions is told the API versions of a broker, and nil when that broker is offline.
	Versions func(broker int32, keys map[int16][2]int16)
}

// Registry is safe for concurrent use, and returns copies.
type Registry struct {
	Options
	changed process.Signal
	slots   chan struct{} // for the requests for settings that run

	mu    sync.Mutex
	table table
	// dynamic is the last result of WatchBrokerConfigs.
	dynamic map[string]string
	// compared has the differences between the brokers' Kerberos settings and Baton's that were reported, each with the last broker.
	compared map[string]int32
}

// New returns a registry without brokers. Watch fills it.
func New(o Options) *Registry {
	return &Registry{Options: o, slots: make(chan struct{}, asksAtOnce), compared: map[string]int32{}}
}

// Changed returns a channel that is closed when brokers have registered, gone offline or replied.
func (r *Registry) Changed() <-chan struct{} { return r.changed.Changed() }

// Registered returns the registered brokers by id. Without a session, these are the last ones that were read.
func (r *Registry) Registered() (out []cluster.Broker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for one := range r.table.registrations {
		out = append(out, one.Broker)
	}
	slices.SortFunc(out, func(a, b cluster.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Facts is what the brokers mean for a claim of this Baton.
type Facts struct {
	Barriers []check.Barrier
	// IDInUse says so if a broker is registered with the id of this Baton, and is "" otherwise.
	IDInUse string
	Unasked bool // a registered broker has not been asked for its settings yet
	Shown   bool // one has shown them, now or earlier
}

// Facts returns what the brokers mean for a claim now. principal is Baton's own one, which the remedy of a barrier may name.
func (r *Registry) Facts(principal string) Facts {
	r.mu.Lock()
	defer r.mu.Unlock()
	reported := r.table.reported(time.Now())
	reported.Principal = principal
	f := Facts{Barriers: reported.Barriers(r.Env.Config()), Unasked: r.table.unasked(), Shown: r.table.everShown()}
	if b := r.table.all[r.Env.ID()]; b != nil && b.registration != nil {
		f.IDInUse = fmt.Sprintf("a broker is registered with the id of this Baton, %d: change one of the two ids", r.Env.ID())
	}
	return f
}

// HasPolicy reports whether the brokers have a rule for new topics that Baton would break.
func (r *Registry) HasPolicy() bool {
	return slices.ContainsFunc(r.Facts("").Barriers, func(b check.Barrier) bool { return b.Kind == check.PolicyBarrier })
}

// Authorizer returns the kind of the brokers' authorizer, and why Baton cannot decide like it with a configuration.
func (r *Registry) Authorizer(c *config.Config) (kind config.AuthorizerKind, problem string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.authorizer(time.Now(), c)
}

// Logins compares the brokers' logins with Baton's.
func (r *Registry) Logins() Logins {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.table.compareLogins(time.Now(), r.Env.Config())
}

// SessionTimeout returns zookeeper.session.timeout.ms of a broker, 0 if it is unknown.
func (r *Registry) SessionTimeout(id int32) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b := r.table.all[id]; b != nil && b.settings != nil {
		return b.settings.session
	}
	return 0
}

// LongestSessionTimeout returns the longest session time-out of the brokers, 0 if none is known.
func (r *Registry) LongestSessionTimeout() (longest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.table.all {
		if b.settings != nil {
			longest = max(longest, b.settings.session)
		}
	}
	return longest
}

// Sent records that a registration of a broker is sent a request by this process as the controller.
func (r *Registry) Sent(id int32, e epoch.Broker) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.table.of(id).served = e
}

// LastServed returns the broker epoch to which this process has sent the last request, 0 if there was none.
func (r *Registry) LastServed(id int32) epoch.Broker {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b := r.table.all[id]; b != nil {
		return b.served
	}
	return 0
}

// Address returns a broker's address on a listener, "" if the broker does not have it. A connection to that reports an error.
func Address(b cluster.Broker, listener string) string {
	e, ok := b.Endpoint(listener)
	if !ok {
		return ""
	}
	return e.Address()
}
