package balance

import (
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/partition"
)

// This file tells the verdict whether racks could be more even. The first test is cheap enough for each look at each partition.

// RackMap has the racks of the registered brokers. The zero value has none.
type RackMap struct {
	ids       []int32   // ascending
	racks     []int     // for each id, the index of its rack
	names     []string  // by index
	receivers [][]int32 // by index, the brokers that `balance` gives replicas
	partial   bool      // a broker has no rack
}

// Add adds a registered broker.
func (r *RackMap) Add(id int32, rack string, state brokerstate.State) {
	if r.partial = r.partial || rack == ""; r.partial {
		return
	}
	if !slices.Contains(r.names, rack) {
		r.names, r.receivers = append(r.names, rack), append(r.receivers, nil)
	}
	at, _ := slices.BinarySearch(r.ids, id)
	i := slices.Index(r.names, rack)
	r.ids, r.racks = slices.Insert(r.ids, at, id), slices.Insert(r.racks, at, i)
	if state.May(brokerstate.GetCopies | brokerstate.Keep) {
		r.receivers[i] = append(r.receivers[i], id)
	}
}

// IsCrowded reports whether one of the replicas could move to a rack that has two fewer than its own.
func (r *RackMap) IsCrowded(replicas []int32) bool {
	if r.partial || len(r.receivers) < 2 {
		return false
	}
	var room [8]int
	racks, fullest := room[:0], 0
	for _, id := range replicas {
		at, registered := slices.BinarySearch(r.ids, id)
		if !registered {
			return false
		}
		racks = append(racks, r.racks[at])
		fullest = max(fullest, occurrences(racks, r.racks[at]))
	}
	for rack := 0; fullest > 1 && rack < len(r.receivers); rack++ {
		if occurrences(racks, rack) < fullest-1 &&
			slices.ContainsFunc(r.receivers[rack], func(id int32) bool { return !slices.Contains(replicas, id) }) {
			return true
		}
	}
	return false
}

func occurrences(all []int, x int) (n int) {
	for _, y := range all {
		n += int(oneIf(x == y))
	}
	return n
}

// CrowdedIn counts the crowded partitions of a snapshot that are not being moved or deleted, and names at most named of them.
func CrowdedIn(d *snapshot.Document, named int) (n int, examples []string) {
	var racks RackMap
	for i := range d.Brokers {
		b, rack := &d.Brokers[i], ""
		if b.Rack != nil {
			rack = *b.Rack
		}
		racks.Add(b.ID, rack, d.BrokerState(b.ID))
	}
	for t, p := range d.AllPartitions() {
		if t.Marked || t.Deleting || p.Reassigning() || !racks.IsCrowded(p.Replicas) {
			continue
		}
		if n++; n <= named {
			examples = append(examples, partition.ID{Topic: t.Name, Number: p.Number}.String())
		}
	}
	return n, examples
}

// RackRemedy is what `balance` could do for the racks.
type RackRemedy struct {
	Repairs int    // partitions that get more even
	Refusal string // why it makes no proposal now
}

// RackRemedyOf asks for the proposal of `balance`, with a small part of its search. The snapshot needs all topics.
func RackRemedyOf(d *snapshot.Document) RackRemedy {
	if n, _ := CrowdedIn(d, 0); n == 0 {
		return RackRemedy{}
	}
	p, err := Propose(d, Options{Preview: true, brief: true})
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		return RackRemedy{Refusal: first}
	}
	return RackRemedy{Repairs: p.RackRepairs}
}
