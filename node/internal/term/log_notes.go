package term

import (
	"time"

	"baton/cluster"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// maxLogNotes limits the partitions with notes in memory. The journal has all of them.
const maxLogNotes = 10_000

// logNote is a text about the logs of a partition's replicas.
type logNote struct {
	text string
	// formerLeader is the broker whose log the text describes as it was before the partition went offline, with its broker epoch of that
	// time. It is isr.NoLeader if the text stays true.
	formerLeader int32
	brokerEpoch  epoch.Broker
}

// logNoteNow returns a note about an event. It has the time, because the replicas may have changed since.
func logNoteNow(text string) logNote {
	return logNote{text: time.Now().UTC().Format("2006-01-02 15:04:05Z") + ": " + text, formerLeader: isr.NoLeader}
}

// outdated reports whether the partition has a leader and the former leader is online again: its log is the leader's then, or is truncated
// to it.
func (r *logNote) outdated(p *cluster.Partition, registered map[int32]epoch.Broker) bool {
	return r.formerLeader != isr.NoLeader && p.State.Leader != isr.NoLeader && registered[r.formerLeader] > r.brokerEpoch
}

func (t *Term) logNote(id partition.ID, r logNote) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.logNotes[id] != nil || len(t.logNotes) < maxLogNotes {
		t.logNotes[id] = append(t.logNotes[id], r)
	}
}

func (t *Term) forgetLogNotes(id partition.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.logNotes, id)
}

// LogNotes returns, for the topics in mem, the notes of this term that are still true, and the last known end of each leader's log.
func (t *Term) LogNotes(mem *planner.Memory) map[partition.ID][]string {
	registered := map[int32]epoch.Broker{} // the last registration of each broker
	for _, a := range mem.Away {
		registered[a.Broker] = a.Epoch
	}
	for _, b := range mem.Image.Brokers() {
		registered[b.ID] = b.Epoch
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	out := map[partition.ID][]string{}
	for i := range mem.Topics {
		topic := &mem.Topics[i]
		if topic.Deleting {
			continue // its partitions have no leaders any more
		}
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			id := partition.ID{Topic: topic.Name, Number: p.Number}
			for _, r := range t.logNotes[id] {
				if !r.outdated(p, registered) {
					out[id] = append(out[id], r.text)
				}
			}
		}
		for number, l := range t.samples.Led(topic.Name) {
			id := partition.ID{Topic: topic.Name, Number: number}
			out[id] = append(out[id], l.String())
		}
	}
	return out
}
