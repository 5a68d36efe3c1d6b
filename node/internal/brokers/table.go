// Package brokers keeps one record for each broker that this process has seen, in any role: its registration, host, settings and versions.
// Each Baton reads the settings when a broker registers, so that a claim does not wait for brokers.
package brokers

import (
	"cmp"
	"iter"
	"slices"
	"strconv"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/config"
	"baton/epoch"
	"baton/zkstore/znode"
)

// countsOffline is how long the settings of an offline broker count. Brokers restart during an upgrade or a migration. A broker that was
// removed permanently must not prevent claims.
const countsOffline = 30 * time.Minute

// table has the records. It does no I/O and reads no clock.
type table struct {
	all    map[int32]*broker
	listed bool // /brokers/ids has been read
	logins Logins

	restarts restarts
	inForce  *Settings // nil: it has to be made again
	// answers are the last ones of registered brokers. They stay while none has any.
	answers []config.Answer
}

// broker is what is known of one broker id. It is kept while the broker is offline; see dropDeparted.
type broker struct {
	registration *registration // nil while the broker is not registered
	offline      time.Time     // since when it is missing in /brokers/ids; zero: it is not
	host         znode.Host
	last         cluster.Broker // its last registration
	settings     *settings      // nil if it has never replied
	fetch        int16          // its highest version of Fetch; 0: unknown
	served       epoch.Broker   // the last registration to which this process has sent a request as the controller
}

// registration is what ends with a broker's znode.
type registration struct {
	cluster.Broker
	outdated bool      // its settings have to be requested
	asking   bool      // they are being requested
	tried    bool      // a request for its settings has had a result
	shown    bool      // a request has returned them
	denied   bool      // none has, and the last one was denied
	accepted time.Time // when the test began that has last found it reachable again
}

// settings are a broker's relevant settings, from its last reply.
type settings struct {
	// Broker is the last reply with settings. Denied is that of the last reply, and Epoch its registration.
	check.Broker
	protocol *config.IBP   // nil: unknown
	session  time.Duration // zookeeper.session.timeout.ms, 0: unknown
}

// of returns the record of a broker, which it creates if there is none.
func (t *table) of(id int32) *broker {
	if t.all == nil {
		t.all = map[int32]*broker{}
	}
	if t.all[id] == nil {
		t.all[id] = &broker{}
	}
	return t.all[id]
}

// current returns a registration, or nil if it has ended.
func (t *table) current(b cluster.Broker) *registration {
	if known := t.all[b.ID]; known != nil && known.registration != nil && known.registration.Epoch == b.Epoch {
		return known.registration
	}
	return nil
}

// registrations iterates over the registered brokers.
func (t *table) registrations(yield func(*registration) bool) {
	for _, b := range t.all {
		if b.registration != nil && !yield(b.registration) {
			return
		}
	}
}

// update stores the registered brokers. It returns the ids of those that have gone offline.
func (t *table) update(registered []cluster.Broker, listener string, now time.Time) (offline []int32) {
	t.listed, t.logins, t.inForce = true, Logins{}, nil
	online := map[int32]bool{}
	for _, b := range registered {
		r := cmp.Or(t.current(b), &registration{outdated: true})
		r.Broker, online[b.ID] = b, true
		e, _ := b.Endpoint(listener)
		known := t.of(b.ID)
		known.last = b
		known.registration, known.offline = r, time.Time{}
		known.host = znode.Host{Name: e.Host, Rack: b.Rack, Address: Address(b, listener), Listeners: known.host.Listeners}
	}
	t.noteListeners()
	for id, b := range t.all {
		if !online[id] && b.offline.IsZero() {
			b.registration, b.offline, offline = nil, now, append(offline, id)
		}
	}
	t.collectAnswers()
	return offline
}

// due returns the brokers whose settings have to be requested now, and notes that they are.
func (t *table) due() (ask []cluster.Broker) {
	for r := range t.registrations {
		if r.outdated && !r.asking {
			r.outdated, r.asking, ask = false, true, append(ask, r.Broker)
		}
	}
	slices.SortFunc(ask, func(a, b cluster.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return ask
}

// learn stores the reply of a registration, or that there is none. It returns false if the registration has ended.
func (t *table) learn(reply check.Broker) (current bool) {
	r := t.current(reply.Broker)
	if r == nil {
		return false
	}
	if r.tried = true; reply.Configs == nil && (r.shown || r.denied || !reply.Denied) {
		return true // a process keeps the settings that it has shown, and a failure says nothing new
	}
	r.shown, r.denied = reply.Configs != nil, reply.Configs == nil
	b := t.all[reply.ID]
	s := settings{Broker: reply}
	if r.denied && b.settings != nil { // that shows only that the broker has an authorizer
		s = *b.settings
		s.Denied, s.Epoch = true, reply.Epoch
	}
	if ibp, err := config.ParseIBP(reply.Configs[config.ProtocolKey]); err == nil {
		s.protocol = &ibp
	}
	if ms := s.number("zookeeper.session.timeout.ms"); ms > 0 {
		s.session = time.Duration(ms) * time.Millisecond
	}
	b.settings, t.logins, t.inForce = &s, Logins{}, nil
	t.collectAnswers()
	return true
}

// number returns the value of a setting, 0 if it is unknown.
func (s *settings) number(key string) int {
	n, _ := strconv.Atoi(s.Configs[key])
	return n
}

// unasked reports whether there is a registered broker without a result. It is true before the first list of brokers.
func (t *table) unasked() bool {
	for r := range t.registrations {
		if !r.tried {
			return true
		}
	}
	return !t.listed
}

// deniedByAll reports whether registered brokers deny their settings, and none has returned them.
func (t *table) deniedByAll() (denied bool) {
	for r := range t.registrations {
		if r.shown {
			return false
		}
		denied = denied || r.denied
	}
	return denied
}

// counting iterates over the brokers whose settings count.
func (t *table) counting(now time.Time) iter.Seq2[int32, *settings] {
	return func(yield func(int32, *settings) bool) {
		for id, b := range t.all {
			if b.settings != nil && (b.offline.IsZero() || now.Sub(b.offline) < countsOffline) && !yield(id, b.settings) {
				return
			}
		}
	}
}
