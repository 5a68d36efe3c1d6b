package znode

import (
	"sync"

	"baton/epoch"
	"baton/partition"
)

// maxCachedStates limits the cache. A cluster has far fewer different contents.
const maxCachedStates = 1000

// StateCache keeps decoded states by the content of their znodes. Thousands of partitions have the same content. It is decoded once,
// and they share the ISR, which is never changed in place. The zero value is ready; methods may be called from any goroutine.
type StateCache struct {
	mu     sync.Mutex
	states map[string]partition.State // only valid ones, at most maxCachedStates; their PartitionEpoch has no meaning
}

// state is DecodeState with the cache.
func (c *StateCache) state(data []byte, version int32) (partition.State, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if state, ok := c.states[string(data)]; ok {
		state.PartitionEpoch = epoch.Partition(version)
		return state, nil
	}
	state, err := DecodeState(data, version)
	if err != nil {
		return state, err
	}
	if c.states == nil || len(c.states) == maxCachedStates {
		c.states = map[string]partition.State{}
	}
	state.ISR = state.ISR[:len(state.ISR):len(state.ISR)] // append copies it
	c.states[string(data)] = state
	return state, nil
}
