package coresim

import (
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// unable is for how long a process cannot create some logs, as one that has no memory maps left.
type unable struct {
	until api.Millis
	which uint64
}

// unableNow decides it for a process that starts. It takes nothing from the simulation's random numbers, so that what else happens stays the same.
func (s *sim) unableNow(broker int32) unable {
	r := rng{s.seed<<20 ^ uint64(s.now)<<4 ^ uint64(broker)}
	if s.healed || s.now == 0 || !r.chance(30) {
		return unable{}
	}
	return unable{until: s.now + r.between(1_000, 20_000), which: r.next()}
}

func (p *process) cannotCreate(id partition.ID) bool {
	s := p.b.s
	if s.healed || s.now >= p.unable.until || p.parts[id] != nil {
		return false
	}
	r := rng{p.unable.which ^ uint64(id.Number) ^ uint64(id.Topic[0])<<8}
	return r.chance(25)
}

// rejects processes a LeaderAndIsr in which a log cannot be created, leaders first. The leader epochs before that partition are stored, and
// nobody follows; the whole request is rejected.
func (p *process) rejects(r api.Request) bool {
	rejected := false
	for _, t := range r.Topics {
		for _, ps := range t.Partitions {
			rejected = rejected || p.cannotCreate(partition.ID{Topic: t.Name, Number: ps.Number})
		}
	}
	if !rejected {
		return false
	}
	p.b.s.mark("request-rejected")
	for _, leads := range []bool{true, false} {
		for _, t := range r.Topics {
			for _, ps := range t.Partitions {
				id := partition.ID{Topic: t.Name, Number: ps.Number}
				switch {
				case (ps.State.Leader == p.b.id) != leads:
				case p.cannotCreate(id):
					return true
				case p.take(id, ps) == 0 && !leads && ps.State.Leader != isr.NoLeader:
					p.parts[id].following = false
				}
			}
		}
	}
	return true
}
