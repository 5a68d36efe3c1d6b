package znode

import (
	"cmp"
	"slices"
	"time"

	"baton/cluster"
	"baton/cluster/restart"
	"baton/epoch"
)

// Interruption says that a Baton has fenced a broker's controller while that may have been in the middle of an event.
type Interruption struct {
	BrokerEpoch     epoch.Broker     `json:"brokerEpoch"`
	ControllerEpoch epoch.Controller `json:"controllerEpoch"` // the broker's, at the first interruption
}

// Interruptions is the content of /baton/interrupted, by broker id.
type Interruptions map[int32]Interruption

// Among returns the brokers that have not registered again since they were interrupted.
func (all Interruptions) Among(registered []cluster.Broker) (ids []int32) {
	for _, b := range registered {
		if i, ok := all[b.ID]; ok && i.BrokerEpoch == b.Epoch {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// LogStart is the start of a follower's log, which is later than that of its leader's.
type LogStart struct {
	Topic     string `json:"topic"`
	Created   int64  `json:"created"` // the czxid of the topic's znode
	Partition int32  `json:"partition"`
	Broker    int32  `json:"broker"`
	Offset    int64  `json:"offset"`
}

// Host says where a broker ran last. ZooKeeper forgets that with the broker's registration.
type Host struct {
	Name string `json:"host"`
	Rack string `json:"rack,omitempty"`
	// Address is that of its inter-broker listener.
	Address string `json:"address,omitempty"`
	// Listeners are the sorted names of those that it has had, as long as any broker has them.
	Listeners []string `json:"listeners,omitempty"`
}

// WithListeners returns the host with some more listeners, and without those that are not in use.
func (h Host) WithListeners(more []string, inUse map[string]bool) Host {
	all := slices.DeleteFunc(slices.Concat(h.Listeners, more), func(name string) bool { return !inUse[name] })
	h.Listeners = slices.Compact(slices.Sorted(slices.Values(all)))
	return h
}

// Returns is the content of /baton/returns: how often in a row Batons have taken the role back from a broker, and when they did last.
type Returns struct {
	Count int       `json:"count"`
	Last  time.Time `json:"last"`
}

type record[T any] struct {
	Version int `json:"version"`
	Data    T   `json:"data"`
}

func DecodeRecord[T any](data []byte) (T, error) {
	var r record[T]
	err := decodeOwn(data, &r, &r.Version)
	return r.Data, err
}

// EncodeRecord returns version 1 of a znode that has a value below the key "data".
func EncodeRecord[T any](v T) []byte { return MustJSON(record[T]{1, v}) }
func DecodeRestart(data []byte) (restart.Record, error) {
	r, err := DecodeRecord[restart.Record](data)
	return r, cmp.Or(err, r.Check())
}
