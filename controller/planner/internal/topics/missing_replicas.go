package topics

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/partition"
)

// A broker that creates a topic itself counts the active Baton among the live brokers. So it creates a topic with three replicas while only
// two brokers are online, which Kafka refuses without Baton. The topic starts with two replicas, because its clients wait for it. Its znode
// keeps how many it should have, for the next controller, and the missing ones are added when another broker is online. That ends as soon
// as somebody else writes the znode or requests a reassignment of the topic: then the number of replicas is intended.
//
// The znode keeps that number until the copies are complete, so the next Baton knows that they are Baton's (jobs/unfinished.go).

// lacksReplicas returns the replication factor that a repaired topic should reach when more brokers are online. It is 0 if the repair has
// shortened no partition, and the topic lacked no replicas before. repaired has the partitions in the order of t.
func lacksReplicas(t *cluster.Topic, repaired []api.PartitionRead) int {
	most, lacks := 0, t.Wanted > 0
	for i := range t.Partitions {
		was, is := t.Partitions[i].Assignment.TargetReplicas(), repaired[i].Assignment.TargetReplicas()
		most, lacks = max(most, len(was)), lacks || len(is) < len(was)
	}
	if !lacks {
		return 0
	}
	return max(most, t.Wanted)
}

// noteWanted follows how many replicas the partitions of a topic should have.
func (tz *TopicZnodes) noteWanted(t *cluster.Topic) {
	if t.Wanted > 0 {
		tz.short[t.Name] = true
	} else {
		delete(tz.short, t.Name)
		delete(tz.copyAlarms, t.Name)
	}
}

// AdoptCopies marks the missing replicas that the previous active Baton has begun to add.
func (tz *TopicZnodes) AdoptCopies() {
	for _, name := range ordered.Keys(tz.short) {
		t := tz.env.Image.Topic(name)
		for i := range t.Partitions {
			tz.env.Jobs.AdoptCopies(&t.Partitions[i], t.Partitions[i].Assignment.Adding)
		}
	}
}

// addMissingReplicas adds replicas that a topic lacks since it was created, on brokers that are online now. Partitions with a state get
// them by a reassignment, so that they copy the records first. The znode keeps the intended number while any partition lacks a replica or
// is still copying, and a last write removes it. No copy is added that could stop the partition's writes.
func (tz *TopicZnodes) addMissingReplicas(t *cluster.Topic) {
	if t == nil || t.Held != "" || tz.env.TopicWrites.Writing(t.Name) || tz.env.TopicWrites.Delayed(t) {
		return
	}
	pool := slices.DeleteFunc(tz.env.Image.Receivers(cluster.Automatic), func(b int32) bool {
		return !tz.env.Image.BrokerState(b).May(brokerstate.BeTrusted) // a stalled broker would not copy the records
	})
	roomy, load, leads := substitutes(tz.env.Image), map[int32]int{}, map[int32]int{}
	for i := range t.Partitions {
		target := t.Partitions[i].Assignment.TargetReplicas()
		for n, b := range target {
			load[b] += weight(n)
		}
		leads[target[0]]++
	}
	parts, added, wanted := kernel.Assignments(t), 0, 0
	for i := range t.Partitions {
		p := &t.Partitions[i]
		target := slices.Clone(p.Assignment.TargetReplicas())
		for len(target) < t.Wanted && tz.canAddReplica(p) {
			b, ok := pickBroker(pool, roomy, target, load, tz.env.Image)
			if !ok || tz.stopsWrites(t, p, b) {
				break
			}
			// The others lead everything, so the new one becomes the preferred leader of its share.
			if first := target[0]; leads[b]+1 < leads[first] {
				target = slices.Insert(target, 0, b)
				leads[b], leads[first] = leads[b]+1, leads[first]-1
			} else {
				target = append(target, b)
			}
			load[b]++
			added++
		}
		switch {
		case len(target) == len(p.Assignment.TargetReplicas()):
		case p.Known:
			parts[i].Assignment = p.Assignment.ReassignTo(target)
			tz.env.Jobs.MarkNewCopies(p, parts[i].Assignment.Adding)
		default:
			parts[i].Assignment = partition.Assignment{Replicas: target}
		}
		if len(target) < t.Wanted || len(parts[i].Assignment.Adding) > 0 {
			wanted = t.Wanted
		}
	}
	if added == 0 && wanted > 0 {
		return
	}
	if added > 0 {
		tz.env.Note(kernel.TopicNote(t.Name, "topic %s was created while too few brokers were online: its missing replicas are added (%d)",
			t.Name, added))
	}
	tz.env.TopicWrites.Rewrite(t, parts, wanted, func(r api.Result) {
		switch r.Outcome {
		case api.Conflict:
			tz.env.TopicWrites.Outdated(t.Name, t.Version)
		case api.Failed:
			tz.env.TopicWrites.RetryLater(t.Name)
		default:
		}
	})
}

// stopsWrites reports whether a copy may stop the writes of a partition. If it would, an operator has to decide.
func (tz *TopicZnodes) stopsWrites(t *cluster.Topic, p *cluster.Partition, receiver int32) bool {
	if !p.Known {
		return false
	}
	mayStop, proven := tz.env.Jobs.CopyStopsWrites(t.Name, p, receiver)
	if proven && !tz.copyAlarms[t.Name] {
		tz.copyAlarms[t.Name] = true
		tz.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Partition: partition.ID{Topic: t.Name, Number: -1}, Text: fmt.Sprintf("topic %s "+
			"does not get its missing replicas: it has fewer than min.insync.replicas, so a copy would stop its writes. Lower that setting to "+
			"%d until it has %d replicas, or reassign the topic", t.Name, len(p.Assignment.Replicas), t.Wanted)})
	}
	return mayStop
}

// canAddReplica reports whether a partition can get another replica now. Without a leader, none could copy the records.
func (tz *TopicZnodes) canAddReplica(p *cluster.Partition) bool {
	return p.StateError() == "" && tz.env.Scheduler.ChangeOf(p) == nil && !p.Assignment.Reassigning() &&
		!tz.env.ContainsBaton(p.Assignment.Replicas) &&
		(!p.Known || tz.env.Image.HasLeader(p))
}
