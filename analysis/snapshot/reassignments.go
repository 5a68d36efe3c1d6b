package snapshot

import "slices"

// Reassignment is the progress of the reassignments of a topic that are no steps of the job.
type Reassignment struct {
	Topic      string `json:"topic"`
	Partitions int    `json:"partitions"` // that are being reassigned
	Adding     int    `json:"adding"`     // new replicas
	InSync     int    `json:"inSync"`     // those of them that have joined the ISR
	// The size of the leader's log for each new replica; absent if a leader's size is unknown.
	Bytes       int64   `json:"bytes,omitempty"`
	CopiedBytes int64   `json:"copiedBytes,omitempty"` // what the new replicas had of that in the last round of measurements
	Offline     []int32 `json:"offline,omitempty"`     // brokers with a new replica that are offline
	CatchingUp  []int32 `json:"catchingUp,omitempty"`  // other brokers with a new replica that is not in sync
}

// Reassignments returns the reassignments that other tools have started, by topic.
func (d *Document) Reassignments() (out []Reassignment) {
	for i := range d.Topics {
		t := &d.Topics[i]
		r, measured := Reassignment{Topic: t.Name}, true
		for j := range t.Partitions {
			if p := &t.Partitions[j]; p.Reassigning() && !p.Step.Runs() {
				measured = r.add(d, p) && measured
			}
		}
		if !measured {
			r.Bytes, r.CopiedBytes = 0, 0
		}
		if r.Partitions > 0 {
			out = append(out, r)
		}
	}
	return out
}

// add counts the new replicas of a partition. It reports whether their sizes are known.
func (r *Reassignment) add(d *Document, p *Partition) bool {
	r.Partitions++
	size := p.SizeOn(p.Leader)
	for _, id := range p.Adding {
		copied := min(max(p.SizeOn(id), 0), size)
		switch {
		case slices.Contains(p.ISR, id):
			r.InSync, copied = r.InSync+1, size
		case d.Broker(id) == nil:
			r.Offline = withBroker(r.Offline, id)
		default:
			r.CatchingUp = withBroker(r.CatchingUp, id)
		}
		r.Adding, r.Bytes, r.CopiedBytes = r.Adding+1, r.Bytes+size, r.CopiedBytes+copied
	}
	return size != UnknownSize || len(p.Adding) == 0
}

// withBroker adds an id to a sorted set.
func withBroker(ids []int32, id int32) []int32 {
	if i, found := slices.BinarySearch(ids, id); !found {
		return slices.Insert(ids, i, id)
	}
	return ids
}

// Reassigning reports whether replicas are being added or removed.
func (p *Partition) Reassigning() bool { return len(p.Adding)+len(p.Removing) > 0 }

// SizeOn returns the bytes of the replica on a broker, or UnknownSize.
func (p *Partition) SizeOn(broker int32) int64 {
	if i := slices.Index(p.Replicas, broker); i >= 0 {
		return p.Size(i)
	}
	return UnknownSize
}
