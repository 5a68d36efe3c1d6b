package brokers

import (
	"time"

	"baton/config"
	"baton/controller/api"
	"baton/kafka/wire"
)

const fetchKey int16 = 1

// SawVersions stores the API versions of a broker.
func (r *Registry) SawVersions(id int32, keys map[int16][2]int16) {
	r.mu.Lock()
	r.table.of(id).fetch = keys[fetchKey][1]
	r.mu.Unlock()
	r.Versions(id, keys)
}

// StrictMinISR reports whether a broker older than 3.7 is online (see partition.NeededISR), and returns the newer ones.
func (r *Registry) StrictMinISR() (strict bool, lenient []int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, b := range r.table.all {
		if wire.StrictMinISR(b.fetch) {
			strict = strict || b.offline.IsZero()
		} else if b.fetch > 0 {
			lenient = append(lenient, id)
		}
	}
	return strict, lenient
}

// UnderMinISR returns how many partitions reject acks=all, by the default of min.insync.replicas.
func (r *Registry) UnderMinISR(st api.Stats) int {
	if strict, _ := r.StrictMinISR(); strict {
		return st.UnderMinISR + st.FewReplicas
	}
	return st.UnderMinISR
}

// Protocols are the inter-broker protocol versions that the controller's decisions depend on.
type Protocols struct {
	Brokers config.IBP // the lowest of the brokers, or that of Baton's files while none is known
	Cluster config.IBP // the lowest of that and the one in Baton's own file
}

// Protocols returns the versions in force.
func (r *Registry) Protocols() Protocols {
	c := r.Env.Config()
	r.mu.Lock()
	defer r.mu.Unlock()
	lowest := r.table.lowest(time.Now(), c.InterBrokerProtocol)
	return Protocols{Brokers: lowest, Cluster: c.Protocol(lowest)}
}
