package cluster

import "baton/cluster/brokerstate"

// Placement is an occasion on which a broker gets a new replica. The less urgent it is, the more states exclude a broker.
type Placement int

const (
	// Requested is a client's request, which Baton refuses only where Kafka's controller does.
	Requested Placement = iota
	// Automatic is a replica that Baton adds by itself, and that can wait for a better broker.
	Automatic
	// Proposed is a copy that Baton proposes to an operator.
	Proposed
)

var purposes = [...]brokerstate.Purpose{Requested: brokerstate.Receive, Automatic: brokerstate.GetRepairs, Proposed: brokerstate.GetCopies}

// MayReceive reports whether a broker may get a new replica. If not, why continues a sentence about the broker: "is offline".
func (im *Image) MayReceive(id int32, p Placement) (ok bool, why string) {
	why = im.BrokerState(id).WhyNot(purposes[p])
	return why == "", why
}

// Receivers returns the sorted ids of the brokers that may get a new replica.
func (im *Image) Receivers(p Placement) []int32 {
	var ids []int32
	for _, b := range im.Brokers() {
		if ok, _ := im.MayReceive(b.ID, p); ok {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
