package simbroker

import (
	"maps"
	"slices"

	"baton/partition"
)

// Known is what a broker knows about a partition.
type Known struct {
	Leader, LeaderEpoch int32
	ISR                 []int32 // from the metadata cache; of a leader, the committed ISR
	// Role is the replica's role: "", "leads" or "follows".
	Role string
}

// Knowledge is what a broker knows from control requests, and the logs that it has.
type Knowledge struct {
	Controller int32 // the controller id that clients get, -1 for none
	Live       []int32
	Cache      map[partition.ID]Known // from UpdateMetadata
	Replicas   map[partition.ID]Known // from LeaderAndIsr: this broker's replicas
	Logs       []partition.ID         // in working directories, in no particular order
	Futures    []partition.ID         // logs that AlterReplicaLogDirs has begun to move, in no particular order
}

// Knowledge returns a copy of what the broker knows. ok is false if it is not running.
func (b *Broker) Knowledge() (k Knowledge, ok bool) {
	return inspect(b, func(p *process) Knowledge {
		m := Knowledge{Controller: p.cache.controller, Cache: map[partition.ID]Known{}, Replicas: map[partition.ID]Known{}}
		m.Live = slices.Sorted(maps.Keys(p.cache.live))
		m.Futures = slices.Collect(maps.Keys(p.opts.Disk.futures))
		for id, ps := range p.cache.partitions {
			m.Cache[id] = Known{Leader: ps.Leader, LeaderEpoch: ps.LeaderEpoch, ISR: slices.Clone(ps.ISR)}
		}
		for id, r := range p.parts {
			k := Known{Leader: r.leader, LeaderEpoch: r.leaderEpoch}
			switch r.role {
			case leading:
				k.Role, k.ISR = "leads", slices.Clone(r.isr)
			case following:
				k.Role = "follows"
			}
			m.Replicas[id] = k
		}
		for _, dir := range p.opts.Disk.dirs {
			if !dir.failed {
				m.Logs = slices.AppendSeq(m.Logs, maps.Keys(dir.logs))
			}
		}
		return m
	})
}

// HasWorkingLog reports whether a directory that works has a log of the partition. One that has failed may have another.
func (b *Broker) HasWorkingLog(id partition.ID) bool {
	return readDisk(b, func(d *Disk) bool {
		return slices.ContainsFunc(d.dirs, func(dir *logDir) bool { return !dir.failed && dir.logs[id] != nil })
	})
}

// Hosted is the state of one replica.
type Hosted struct {
	LeaderEpoch    int32
	Leads, Follows bool
	Copies         bool // it lacks old records that it has to copy; see Options.LogSize
	Failed         bool // its log is in a failed directory
}

// Replicas returns the replicas that the broker has been sent, and those whose log is in a failed directory. ok is false if it is not
// running.
func (b *Broker) Replicas() (all map[partition.ID]Hosted, ok bool) {
	return inspect(b, func(p *process) map[partition.ID]Hosted {
		all := make(map[partition.ID]Hosted, len(p.parts))
		for id, r := range p.parts {
			all[id] = Hosted{LeaderEpoch: r.leaderEpoch, Leads: r.role == leading, Follows: r.role == following,
				Copies: r.log != nil && r.log.missing > 0, Failed: r.offline} // its log would have to be in the failed directory
		}
		for _, dir := range p.opts.Disk.dirs {
			if !dir.failed {
				continue
			}
			for id := range dir.logs {
				if _, used := p.opts.Disk.find(id); used.failed {
					h := all[id]
					h.Failed = true
					all[id] = h
				}
			}
		}
		return all
	})
}

// Leads returns the partitions that the broker leads, with the leader epochs, and those whose log is in a failed directory. ok is false if it
// is not running.
func (b *Broker) Leads() (epochs map[partition.ID]int32, failed map[partition.ID]bool, ok bool) {
	all, ok := b.Replicas()
	if !ok {
		return nil, nil, false
	}
	epochs, failed = map[partition.ID]int32{}, map[partition.ID]bool{}
	for id, h := range all {
		if h.Leads {
			epochs[id] = h.LeaderEpoch
		}
		if h.Failed {
			failed[id] = true
		}
	}
	return epochs, failed, true
}
