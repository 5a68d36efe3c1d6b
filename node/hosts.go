package node

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/planner"
	"baton/zkstore"
)

// Brokers support Fetch v16 since 3.7.
const (
	fetchKey     int16 = 1
	fetchSince37 int16 = 16
)

// batonMemory is how long a Baton that is offline is remembered.
const batonMemory = 24 * time.Hour

// hosts is what this process has seen of brokers and Batons, in any role. ZooKeeper forgets where they ran just when an operator needs to know.
type hosts struct {
	mu sync.Mutex
	// brokers has every broker that this process has seen. batons loses a Baton batonMemory after it went offline.
	brokers map[int32]seenBroker
	batons  map[int32]seenBaton
}

type seenBroker struct {
	zkstore.Host
	offline time.Time // since when; zero: it is registered
	fetch   int16     // its highest version of Fetch; 0: unknown
}

type seenBaton struct {
	zkstore.Member
	offline time.Time
}

func newHosts() *hosts { return &hosts{brokers: map[int32]seenBroker{}, batons: map[int32]seenBaton{}} }

// sawBrokers stores the registered brokers.
func (h *hosts) sawBrokers(brokers []cluster.Broker, listener string, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, b := range h.brokers {
		b.offline = cmp.Or(b.offline, now)
		h.brokers[id] = b
	}
	for _, b := range brokers {
		e, _ := b.Endpoint(listener)
		h.brokers[b.ID] = seenBroker{Host: zkstore.Host{Name: e.Host, Rack: b.Rack}, fetch: h.brokers[b.ID].fetch}
	}
}

// sawVersions stores the API versions of a broker.
func (h *hosts) sawVersions(broker int32, keys map[int16][2]int16) {
	h.mu.Lock()
	defer h.mu.Unlock()
	b := h.brokers[broker]
	b.fetch = keys[fetchKey][1]
	h.brokers[broker] = b
}

// sawBatons stores the registered Batons.
func (h *hosts) sawBatons(members []zkstore.Member, now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, b := range h.batons {
		b.offline = cmp.Or(b.offline, now)
		h.batons[id] = b
	}
	for _, m := range members {
		h.batons[m.ID] = seenBaton{Member: m}
	}
}

func (h *hosts) allBrokers() map[int32]seenBroker {
	h.mu.Lock()
	defer h.mu.Unlock()
	return maps.Clone(h.brokers)
}

// allBatons returns the Batons by id.
func (h *hosts) allBatons(now time.Time) []seenBaton {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.batons, func(_ int32, b seenBaton) bool { return !b.offline.IsZero() && now.Sub(b.offline) > batonMemory })
	return slices.SortedFunc(maps.Values(h.batons), func(a, b seenBaton) int { return cmp.Compare(a.ID, b.ID) })
}

// registered returns the hosts of the registered brokers.
func (h *hosts) registered() map[int32]zkstore.Host {
	out := map[int32]zkstore.Host{}
	for id, b := range h.allBrokers() {
		if b.offline.IsZero() && b.Name != "" {
			out[id] = b.Host
		}
	}
	return out
}

// strictMinISR reports whether a broker older than 3.7 is online (see partition.NeededISR), and returns the newer ones.
func (h *hosts) strictMinISR() (strict bool, lenient []int32) {
	for id, b := range h.allBrokers() {
		if b.fetch >= fetchSince37 {
			lenient = append(lenient, id)
		} else if b.fetch > 0 && b.offline.IsZero() {
			strict = true
		}
	}
	return strict, lenient
}

// underMinISR returns how many partitions reject acks=all, by the default of min.insync.replicas.
func (h *hosts) underMinISR(st planner.Stats) int {
	if strict, _ := h.strictMinISR(); strict {
		return st.UnderMinISR + st.FewReplicas
	}
	return st.UnderMinISR
}

// addOffline adds the brokers that went offline while this Baton was not active. began is time 0 of mem.
func (h *hosts) addOffline(mem *planner.Memory, began time.Time) {
	for id, b := range h.allBrokers() {
		if !b.offline.IsZero() && mem.Image.Broker(id) == nil && !slices.Contains(mem.Image.UnreadableBrokers(), id) &&
			!slices.ContainsFunc(mem.Away, func(a planner.Away) bool { return a.Broker == id }) {
			mem.Away = append(mem.Away, planner.Away{Broker: id, At: planner.Millis(b.offline.Sub(began).Milliseconds()), Watched: true})
		}
	}
}
