package topics

import (
	"hash/fnv"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/partition"
)

// RepairTopic replaces Batons in an assignment by brokers. Old brokers that create a topic automatically choose its replicas from the live
// brokers that they know, and Baton is among these. Baton cannot host replicas. A partition gets its first state only after ZooKeeper has
// acknowledged the repaired assignment. A partition that another controller has already given a state keeps its leader and ISR, and gets a
// new leader epoch. The same write adds a missing topic id or missing partitions.
func (tz *TopicZnodes) RepairTopic(t *cluster.Topic) {
	if t.Held != "" || tz.env.TopicWrites.Writing(t.Name) {
		return
	}
	wanted := t.Wanted
	missing := tz.env.TopicWrites.Unfinished(t.Name)
	fixed := kernel.Assignments(t)
	if slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return tz.env.ContainsBaton(p.Assignment.Replicas) }) {
		parts, ok := tz.assignAgain(t)
		if !ok {
			parts, ok = repair(fixed, tz.env.Image)
		}
		if ok {
			fixed, wanted = parts, lacksReplicas(t, parts)
			tz.markSubstitutes(t, parts)
			tz.env.Note(kernel.TopicNote(t.Name, "topic %s was assigned to a Baton: its replicas are assigned to brokers", t.Name))
			if wanted > 0 {
				tz.env.Note(kernel.TopicNote(t.Name, "topic %s has fewer than %d replicas until another broker is online", t.Name, wanted))
			}
		} else if !missing {
			return // no broker is available; the next registration tries again
		}
	} else if !missing {
		return
	}
	tz.env.TopicWrites.Rewrite(t, fixed, wanted, func(api.Result) {})
}

// markSubstitutes marks the brokers that replace a Baton as copies, if another replica has records. They stop no writes, because the
// partition gets no more replicas than it had.
func (tz *TopicZnodes) markSubstitutes(t *cluster.Topic, repaired []api.PartitionRead) {
	for i := range t.Partitions {
		if p := &t.Partitions[i]; p.Known && p.State.ISR.Any(func(b int32) bool { return !tz.env.Image.IsBaton(b) }) {
			tz.env.Jobs.MarkNewCopies(p, partition.RemovedReplicas(&repaired[i].Assignment, p.Assignment))
		}
	}
}

// RepairAll repairs every topic that is assigned to a Baton or lacks its id. It is called whenever a repair may have become possible.
func (tz *TopicZnodes) RepairAll() {
	for _, name := range tz.env.TopicWrites.UnfinishedTopics() {
		tz.RepairTopic(tz.env.Image.Topic(name))
	}
	for _, name := range ordered.Keys(tz.short) {
		tz.addMissingReplicas(tz.env.Image.Topic(name))
	}
	for _, b := range tz.env.Image.Batons() {
		last := ""
		for _, id := range tz.env.Image.PartitionsOn(b) {
			if id.Topic != last {
				last = id.Topic
				tz.RepairTopic(tz.env.Image.Topic(last))
			}
		}
	}
}

// assignAgain assigns all replicas of a new topic again, without Batons. The broker that created the topic has counted Batons among the
// brokers and their racks, so only replacing them would leave an uneven assignment. ok is false if a partition has a state or is about to
// get one, or if there are too few brokers.
func (tz *TopicZnodes) assignAgain(t *cluster.Topic) (parts []api.PartitionRead, ok bool) {
	factor := len(t.Partitions[0].Assignment.Replicas)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if tz.env.StateRewrites.HasLastState(partition.ID{Topic: t.Name, Number: p.Number}) || p.Known || tz.env.Scheduler.ChangeOf(p) != nil ||
			p.StateError() != "" || p.Number != int32(i) || p.Assignment.Reassigning() || len(p.Assignment.Replicas) != factor {
			return nil, false
		}
	}
	places := slices.DeleteFunc(tz.env.usableBrokers(), func(b partition.UsableBroker) bool {
		ok, _ := tz.env.Image.MayReceive(b.ID, cluster.Requested)
		return !ok
	})
	places = tz.env.bestBrokers(places, factor)
	start := fnv.New64a()
	_, _ = start.Write([]byte(t.Name)) // never fails
	lists, err := partition.AssignReplicas(partition.WithoutMixedRacks(places), int32(len(t.Partitions)), int16(factor), start.Sum64())
	if err != nil {
		return nil, false
	}
	avoidFullDisks(tz.env.Image, lists)
	return numberPartitions(lists), true
}

// repair returns the assignment with every Baton replaced by a broker. It prefers brokers that work, then live ones to those that are known
// only by their replicas, then racks that the partition does not use yet, then brokers with the least load of this topic. If no
// broker is left, the replica is dropped. ok is false if a partition would have no replica.
func repair(parts []api.PartitionRead, im *cluster.Image) (out []api.PartitionRead, ok bool) {
	load := map[int32]int{}
	for _, p := range parts {
		for i, b := range p.Assignment.Replicas {
			load[b] += weight(i)
		}
	}
	pool, roomy := im.AssignableBrokers(), substitutes(im)
	for _, p := range parts {
		var fixed []int32
		for i, b := range p.Assignment.Replicas {
			if !im.IsBaton(b) {
				fixed = append(fixed, b)
				continue
			}
			taken := append(slices.Clone(fixed), p.Assignment.Replicas[i:]...)
			if c, found := pickBroker(pool, roomy, taken, load, im); found {
				load[c] += weight(i)
				fixed = append(fixed, c)
			}
		}
		if len(fixed) == 0 {
			return nil, false
		}
		a := p.Assignment
		a.Adding = replaceAdding(a.Adding, a.Replicas, fixed, im)
		a.Removing = slices.DeleteFunc(slices.Clone(a.Removing), im.IsBaton)
		a.Replicas = fixed
		out = append(out, api.PartitionRead{Number: p.Number, Assignment: a})
	}
	return out, true
}

// replaceAdding returns the adding replicas of a repaired assignment. If a Baton was among them, it is removed, and the brokers that the
// repair has put in count as adding, because they have no log yet.
func replaceAdding(adding, before, after []int32, im *cluster.Image) []int32 {
	out := slices.DeleteFunc(slices.Clone(adding), im.IsBaton)
	if len(out) == len(adding) {
		return adding
	}
	for _, b := range after {
		if !slices.Contains(before, b) {
			out = append(out, b)
		}
	}
	return out
}

// weight counts a preferred leader more than a follower, so that leaders are spread evenly.
func weight(position int) int {
	if position == 0 {
		return 1000
	}
	return 1
}

// pickBroker returns the best broker of pool that is not taken. It compares, in this order: whether the broker works and stays, whether its
// rack is new to the partition, whether it is in roomy, and its load. The first of equal brokers wins, so the result is repeatable.
func pickBroker(pool, roomy, taken []int32, load map[int32]int, im *cluster.Image) (int32, bool) {
	best, found := int32(0), false
	var bestKey [4]int
	for _, c := range pool {
		if slices.Contains(taken, c) {
			continue
		}
		key := [4]int{}
		b := im.Broker(c)
		if ok, _ := im.MayReceive(c, cluster.Requested); !ok {
			key[0] = 3
		} else if !im.BrokerState(c).May(brokerstate.BeTrusted) {
			key[0] = 2
		} else if im.BeingEmptied(c) {
			key[0] = 1
		}
		if b != nil && b.HasRack && slices.ContainsFunc(taken, func(t int32) bool {
			o := im.Broker(t)
			return o != nil && o.HasRack && o.Rack == b.Rack
		}) {
			key[1] = 1
		}
		if !slices.Contains(roomy, c) {
			key[2] = 1
		}
		key[3] = load[c]
		if !found || slices.Compare(key[:], bestKey[:]) < 0 {
			best, bestKey, found = c, key, true
		}
	}
	return best, found
}
