package planner

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/topics"
	"baton/partition"
)

// Watched returns the cluster as it was read from ZooKeeper while another controller is active. Nothing is decided or repaired. ZooKeeper
// does not show failed log directories, nor which brokers are shutting down. bad are the invalid znodes.
func Watched(c *api.Claimed) (mem Memory, bad []api.Bad) {
	im := cluster.NewImage(append([]int32{c.ID}, c.Batons...))
	for _, b := range c.Brokers {
		im.PutBroker(b)
	}
	im.SetUnreadableBrokers(c.BadIDs)
	for _, b := range c.Forgotten {
		im.SetForgotten(b.ID, !b.Returned)
	}
	mem = Memory{ID: c.ID, Fence: c.Fence, Settings: c.Settings, Image: im, UncleanDynamic: c.Defaults.Unclean, DefaultsBad: c.Defaults.Bad}
	bad = slices.Concat(c.BadBrokers, c.BadOwn)
	marked := map[string]bool{}
	for _, name := range c.Deleting {
		marked[name] = c.Settings.DeleteTopics
	}
	states := topics.IndexStates(c.States)
	for _, read := range c.Topics {
		if read.Bad != "" {
			bad = append(bad, api.Bad{Path: "/brokers/topics/" + read.Name, Reason: read.Bad})
			continue
		}
		t := TopicMemory{Topic: cluster.Topic{Name: read.Name, ID: read.ID, Version: read.Version, Created: read.Created,
			Partitions: make([]cluster.Partition, len(read.Partitions))}, Marked: marked[read.Name]}
		reassigning := false
		for i, pr := range read.Partitions {
			p, id := &t.Partitions[i], partition.ID{Topic: read.Name, Number: pr.Number}
			p.Number, p.Assignment, p.Decided = pr.Number, im.InternAssignment(pr.Assignment), im.RegistrationCount()
			reassigning = reassigning || p.Assignment.Reassigning()
			switch s := states.Of(id); {
			case s == nil:
			case s.Bad != "":
				p.SetStateError(s.Bad)
				bad = append(bad, api.Bad{Path: kernel.StatePath(id), Reason: s.Bad})
			default:
				p.Known, p.State = s.Exists, s.State
			}
		}
		if t.Marked && !reassigning {
			t.Deleting, t.Held = true, deletion.BeingDeleted
		}
		mem.Topics = append(mem.Topics, t)
	}
	slices.SortFunc(mem.Topics, func(a, b TopicMemory) int { return cmp.Compare(a.Name, b.Name) })
	return mem, bad
}
