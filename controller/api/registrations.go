package api

import (
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// Registrations is the content of /baton/registrations.
//
// A claim recognizes a restarted replica by a registration that is newer than the partition's state. But a broker may register just before
// ZooKeeper applies a state that was decided without knowing that. Such a state hides the restart from the next Baton. So a state counts as
// newer than a registration only if this record lists that registration.
type Registrations struct {
	// ControllerEpoch is that of the last Baton that has kept the record. It says nothing about the states of later controllers.
	ControllerEpoch epoch.Controller
	// Brokers has the registrations that no state hides.
	Brokers map[int32]epoch.Broker
}

// SaveRegistrations writes /baton/registrations.
type SaveRegistrations struct{ Registrations }

func (SaveRegistrations) write() {}

// HiddenRestarts returns, by broker, the partitions whose state may have been decided without knowing the registration of that in-sync
// replica. It leaves out partitions without a leader, because all their replicas count as restarted after a claim.
func (r *Registrations) HiddenRestarts(c *Claimed) map[int32][]partition.ID {
	unlisted, hidden := map[int32]epoch.Broker{}, map[int32][]partition.ID{}
	for _, b := range c.Brokers {
		if r.Brokers[b.ID] != b.Epoch {
			unlisted[b.ID] = b.Epoch
		}
	}
	if len(unlisted) == 0 || r.ControllerEpoch == 0 {
		return nil
	}
	for i := range c.States {
		s := &c.States[i]
		if s.State.ControllerEpoch > r.ControllerEpoch || s.State.Leader == isr.NoLeader {
			continue
		}
		for _, b := range s.State.ISR {
			if registered, ok := unlisted[b]; ok && registered < epoch.Broker(s.Zxid) {
				hidden[b] = append(hidden[b], s.ID)
			}
		}
	}
	return hidden
}

// AfterClaim returns the record that has to be in ZooKeeper before the new controller writes a state.
func (r *Registrations) AfterClaim(c *Claimed) Registrations {
	next, hidden := r.Next(c.Fence.Epoch, c.BadIDs), r.HiddenRestarts(c)
	for _, b := range c.Brokers {
		if len(hidden[b.ID]) == 0 {
			next.Brokers[b.ID] = b.Epoch
		}
	}
	return next
}

// Next begins a new record. It keeps the entries of unreadable registrations, because these may still be the same.
func (r *Registrations) Next(e epoch.Controller, unreadable []int32) Registrations {
	next := Registrations{ControllerEpoch: e, Brokers: map[int32]epoch.Broker{}}
	for _, b := range unreadable {
		if registered, ok := r.Brokers[b]; ok {
			next.Brokers[b] = registered
		}
	}
	return next
}
