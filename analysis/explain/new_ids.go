package explain

import (
	"fmt"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
)

// A broker that has lost meta.properties generates another id, and keeps its logs. No request shows which id it had, so this is inferred.

// longestSession is the highest zookeeper.session.timeout.ms that ZooKeeper grants by default.
const longestSession = 40 * time.Second

// lastChosenID is the default of reserved.broker.max.id. Generated ids are higher, and each is higher than the one before.
const lastChosenID = 1000

// NewID is a registered broker that is probably an offline one under another id.
type NewID struct {
	Old, New int32
	Logs     int // how many logs with records it has of the old id's partitions
	Replicas int // how many are assigned to the new id
	// Truncates: the old id is forgotten, so leaders may have been elected that lack records of these logs.
	Truncates bool
}

// FindNewIDs returns the brokers that have registered after another one went offline, and that have the logs of most of its partitions with
// records, without being a replica of any. They are sorted by their old ids. omitted counts the replicas by broker that doc leaves out.
func FindNewIDs(doc *snapshot.Document, omitted map[int32]int) (out []NewID) {
	offline, withRecords, logs := map[int32]bool{}, map[int32]int{}, map[int32]map[int32]int{}
	led := map[int32]bool{}
	for _, a := range doc.Away {
		offline[a.ID], logs[a.ID] = true, map[int32]int{}
	}
	for _, p := range doc.AllPartitions() {
		if len(p.Leftovers) == 0 && !slices.ContainsFunc(p.Sizes, func(size int64) bool { return size > 0 }) {
			continue
		}
		for _, old := range p.Replicas {
			if offline[old] {
				withRecords[old]++
				led[old] = led[old] || len(p.Leftovers) > 0 && p.Leader != isr.NoLeader
				for _, l := range p.Leftovers {
					logs[old][l.Broker]++
				}
			}
		}
	}
	for _, a := range doc.Away {
		best := NewID{Old: a.ID, Logs: withRecords[a.ID] / 2}
		for _, id := range ordered.Keys(logs[a.ID]) {
			if logs[a.ID][id] <= best.Logs || !mayBeSame(doc, a, doc.Broker(id)) {
				continue
			}
			// A broker with replicas is usually an ordinary one that has restarted, and has the logs from earlier moves.
			if replicas := omitted[id] + replicasOn(doc, id); replicas == 0 || id > max(a.ID, lastChosenID) {
				best.New, best.Logs, best.Replicas = id, logs[a.ID][id], replicas
			}
		}
		if best.Logs > withRecords[a.ID]/2 {
			best.Truncates = led[a.ID] && doc.BrokerState(a.ID).Is(brokerstate.Forgotten)
			out = append(out, best)
		}
	}
	return out
}

// GeneratedAfter returns the newest broker whose id was generated after that of an offline one, and that has a property.
func GeneratedAfter(doc *snapshot.Document, old snapshot.Away, has func(id int32) bool) (id int32, found bool) {
	for i, b := range doc.Brokers {
		if old.ID > lastChosenID && b.ID > max(old.ID, id) && has(b.ID) && mayBeSame(doc, old, &doc.Brokers[i]) {
			id, found = b.ID, true
		}
	}
	return id, found
}

func replicasOn(doc *snapshot.Document, broker int32) (n int) {
	for _, p := range doc.AllPartitions() {
		if slices.Contains(p.Replicas, broker) {
			n++
		}
	}
	return n
}

// mayBeSame reports whether nothing shows that two brokers have run at the same time.
func mayBeSame(doc *snapshot.Document, old snapshot.Away, b *snapshot.Broker) bool {
	// The old session of a broker that has crashed can outlast its restart.
	if b == nil || !b.Since.IsZero() && b.Since.Before(old.Since.Add(-longestSession)) {
		return false
	}
	for _, p := range doc.AllPartitions() {
		if slices.Contains(p.Replicas, old.ID) && slices.Contains(p.Replicas, b.ID) {
			return false
		}
	}
	return true
}

// Action gives the broker its old id. Kafka refuses to start if meta.properties has another one than its settings.
func (n NewID) Action() Action {
	then := "its logs are then replicas again, and no records are lost"
	do := fmt.Sprintf("if broker %d has the disks of broker %d, stop it, set broker.id=%[2]d in its settings and in meta.properties of "+
		"each log directory, and start it", n.New, n.Old)
	if n.Logs == 0 {
		do = fmt.Sprintf("stop broker %d, mount the disks of broker %d, set broker.id=%[2]d, and start it", n.New, n.Old)
		then = "if these disks are intact, no records are lost. Do so before it gets replicas of its own"
	}
	if n.Truncates {
		then = fmt.Sprintf("but copy its logs first: they delete the records that leaders lack which were elected without broker %d", n.Old)
	}
	if n.Replicas > 0 {
		then += fmt.Sprintf(". Move the %s of broker %d to other brokers before, because that id then stays offline",
			phrase.Many(n.Replicas, "replica"), n.New)
	}
	return Action{Stops: &n.New, Do: do, Then: then}
}
