package snapshot

// Quorum describes the KRaft controllers. One that is also a broker has the same id in both roles.
type Quorum struct {
	// The controllers that vote. With `unknown`, the brokers whose process.roles has controller, or cannot be read.
	Voters []int32 `json:"voters,omitempty"`
	// The voters that have not caught up with the active controller for 5 s.
	Offline []int32 `json:"offline,omitempty"`
	// Why the quorum could not be read.
	Unknown string `json:"unknown,omitempty"`
}

// Needed returns how many voters have to work.
func (q *Quorum) Needed() int { return len(q.Voters)/2 + 1 }
