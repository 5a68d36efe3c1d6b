package zkstore

import (
	"context"
	"maps"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/zkstore/jute"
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

// ReadInterruptions reads /baton/interrupted.
func (s *Session) ReadInterruptions(ctx context.Context) (Interruptions, error) {
	all, _, err := readOwn(ctx, s, pathInterrupted, decodeRecord[Interruptions])
	return all, err
}

// AddInterruption records a broker before a claim, because the claiming Baton may end at any point. It drops the entries of registrations
// that have ended. The write has the broker's fence, so a Baton that has lost the race for the role adds nothing afterwards.
func (s *Session) AddInterruption(ctx context.Context, b cluster.Broker, its epoch.Fence, registered []cluster.Broker) error {
	return s.updateFenced(ctx, "recording the interruption", its, pathInterrupted, func(n znode) ([]jute.MultiOp, error) {
		old, err := decodeOwnZnode(pathInterrupted, n, decodeRecord[Interruptions])
		lasting := old.Among(registered)
		if err != nil || slices.Contains(lasting, b.ID) {
			return nil, err
		}
		all := Interruptions{b.ID: {b.Epoch, its.Epoch}}
		for _, id := range lasting {
			all[id] = old[id]
		}
		return []jute.MultiOp{s.opPut(pathInterrupted, n, mustJSON(record[Interruptions]{1, all}))}, nil
	})
}

// DropInterruption removes the entry for a controller epoch whose broker has resigned in time. An entry for an earlier one stays.
func (s *Session) DropInterruption(ctx context.Context, e epoch.Controller) error {
	return changeRecord(ctx, s, pathInterrupted, func(all *Interruptions) {
		maps.DeleteFunc(*all, func(_ int32, i Interruption) bool { return i.ControllerEpoch == e })
	})
}
