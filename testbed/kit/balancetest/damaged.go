package balancetest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"baton/analysis/snapshot"
)

// Site is a cluster whose brokers have several disks, and may be damaged. It knows what a snapshot only hints at: which directories are
// disks, and how large each replica will be.
type Site struct {
	Empty  []int32 // the brokers that a proposal should empty
	Factor int     // the replication factor that it should give all topics; without both, it should even out the load

	cluster Cluster
	hosts   []host // by broker id
}

type host struct {
	offline, refills bool
	disks            []drive
	diskOf           map[int]int // by the index of a partition
}

type drive struct {
	total, used int64 // when all replicas are in sync
	failed      bool
}

// Damaged returns a site with five to ten brokers in two or three racks, and up to five replicas of a partition.
func Damaged(seed uint64) *Site {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 300))}
	brokers := 5 + g.IntN(6)
	g.addBrokers(brokers, pick(g, 2, 2, 3), 0)
	g.old = max(brokers-g.IntN(3), 5)
	for range 3 + g.IntN(4) {
		g.addTopic(pick(g, 3, 6, 12), pick(g, 2, 3, 4, 4, 5), g.traffic(0.7), 0.3)
	}
	g.scale(pick(g, 0.3e12, 0.5e12, 0.9e12))
	s := &Site{cluster: g.Cluster, hosts: make([]host, brokers)}
	for id := range s.hosts {
		n := pick[int64](g, 1, 2, 4)
		s.hosts[id] = host{disks: slices.Repeat([]drive{{total: 1.2e12 / n}}, int(n)), diskOf: map[int]int{}}
	}
	for i, p := range g.Partitions {
		for _, id := range p.Replicas {
			s.hosts[id].add(i, p.Size, s.hosts[id].emptiest())
		}
	}
	for _, h := range s.hosts {
		for i := range h.disks {
			h.disks[i].total = max(h.disks[i].total, h.disks[i].used)
		}
	}
	s.damage(g)
	return s
}

func (s *Site) damage(g *generator) {
	victims := g.Perm(len(s.hosts))
	s.hosts[victims[0]].refills = g.IntN(3) == 0
	if disks := s.hosts[victims[1]].disks; len(disks) > 1 && g.IntN(2) == 0 {
		disks[g.IntN(len(disks))].failed = true
	}
	switch g.IntN(4) {
	case 0:
		s.Empty, s.hosts[victims[2]].offline = []int32{int32(victims[2])}, g.IntN(3) > 0
	case 1:
		s.Factor = 2 + g.IntN(3)
	default:
		return // balance refuses beside an offline broker
	}
	s.hosts[victims[3]].offline = g.IntN(2) == 0
}

func (h *host) add(partition int, size int64, disk int) {
	h.diskOf[partition] = disk
	h.disks[disk].used += size
}

func (h *host) emptiest() int {
	best := slices.IndexFunc(h.disks, func(d drive) bool { return !d.failed })
	for i, d := range h.disks {
		if !d.failed && d.used < h.disks[best].used {
			best = i
		}
	}
	return best
}

func (h *host) hasLost(partition int) bool { return h.offline || h.disks[h.diskOf[partition]].failed }

// sizeNow returns how much of a replica its broker has. It refills a partition only if another broker has it in sync.
func (s *Site) sizeNow(partition int, id int32) int64 {
	p := &s.cluster.Partitions[partition]
	if s.hosts[id].refills && slices.ContainsFunc(p.Replicas, func(o int32) bool { return o != id && !s.hosts[o].hasLost(partition) }) {
		return p.Size / 10
	}
	return p.Size
}

// Snapshot returns the site as a Baton sees it.
func (s *Site) Snapshot() *snapshot.Document {
	d := s.cluster.Snapshot()
	for id, h := range s.hosts {
		b := &d.Brokers[id]
		b.LogDirs = nil
		for i, disk := range h.disks {
			dir := snapshot.LogDir{Path: fmt.Sprint("/", i), Error: "KAFKA_STORAGE_ERROR"}
			if !disk.failed {
				dir.TotalBytes, dir.UsableBytes, dir.Error = disk.total, disk.total, ""
			}
			b.LogDirs = append(b.LogDirs, dir)
		}
		if h.offline {
			d.Away = append(d.Away, snapshot.Away{ID: b.ID, Rack: *b.Rack})
		}
	}
	for i, p := range s.cluster.Partitions {
		s.fill(d, i, d.Topic(p.Topic).Partition(p.Number))
	}
	d.Brokers = slices.DeleteFunc(d.Brokers, func(b snapshot.Broker) bool { return s.hosts[b.ID].offline })
	return d
}

func (s *Site) fill(d *snapshot.Document, partition int, row *snapshot.Partition) {
	row.Leader, row.ISR, row.Dirs = -1, nil, make([]int32, len(row.Replicas))
	for i, id := range row.Replicas {
		h := &s.hosts[id]
		if h.hasLost(partition) {
			row.Sizes[i], row.Offline = snapshot.UnknownSize, append(row.Offline, id)
			if !h.offline {
				row.FailedDirs = append(row.FailedDirs, id)
			}
			continue
		}
		size, dir := s.sizeNow(partition, id), &d.Brokers[id].LogDirs[h.diskOf[partition]]
		if size == row.Sizes[i] {
			row.ISR = append(row.ISR, id)
			row.Leader = row.ISR[0]
		}
		row.Sizes[i], row.Dirs[i] = size, int32(h.diskOf[partition])
		dir.LogBytes, dir.UsableBytes = dir.LogBytes+size, dir.UsableBytes-size
	}
}

// Space returns the size of a broker's working disks, and the percentage of the fullest one when all replicas are in sync.
func (s *Site) Space(id int32) (capacity, fullest int64) {
	for _, d := range s.hosts[id].disks {
		if !d.failed && !s.hosts[id].offline {
			capacity, fullest = capacity+d.total, max(fullest, (200*d.used/d.total+1)/2)
		}
	}
	return capacity, fullest
}

// Apply carries out a step, or returns the rule that it breaks. dirs has a path or "any" for each replica, or is nil.
func (s *Site) Apply(step Step, dirs []string) error {
	at := slices.IndexFunc(s.cluster.Partitions, func(p Partition) bool { return p.Topic == step.Topic && p.Number == step.Partition })
	p := &s.cluster.Partitions[at]
	if factor := cmp.Or(s.Factor, len(p.Replicas)); len(step.Replicas) != factor {
		return fmt.Errorf("expected %d replicas", factor)
	}
	if s.crowds(p.Replicas, step.Replicas) {
		return errors.New("the partition gets less even over its racks")
	}
	for i, id := range step.Replicas {
		if slices.Contains(p.Replicas, id) {
			continue
		}
		h := &s.hosts[id]
		disk := h.emptiest()
		if dirs != nil && dirs[i] != "any" {
			disk = int(dirs[i][1] - '0')
		}
		h.add(at, p.Size, disk)
		if d := h.disks[disk]; h.hasLost(at) || 100*d.used > 85*d.total {
			return fmt.Errorf("disk %d of broker %d is offline, or has no room: %+v", disk, id, d)
		}
	}
	for _, id := range p.Replicas {
		if h := &s.hosts[id]; !slices.Contains(step.Replicas, id) {
			h.disks[h.diskOf[at]].used -= p.Size
		}
	}
	p.Replicas = step.Replicas
	return nil
}

// crowds reports whether a step puts more replicas into one rack than it has to, or leaves a rack.
func (s *Site) crowds(before, after []int32) bool {
	had, has := s.byRack(before), s.byRack(after)
	if len(after) == len(before) {
		return len(has) < len(had) || slices.Max(slices.Collect(maps.Values(has))) > slices.Max(slices.Collect(maps.Values(had)))
	}
	for _, b := range s.cluster.Brokers { // it could have had a replica instead of a broker in a fuller rack
		if slices.Contains(after, b.ID) || !slices.Contains(before, b.ID) && (len(after) < len(before) || s.hosts[b.ID].offline) {
			continue
		}
		for rack, n := range has {
			if n > has[b.Rack]+1 && (n > had[rack] || len(after) < len(before)) {
				return true
			}
		}
	}
	return false
}

func (s *Site) byRack(replicas []int32) map[string]int {
	counts := map[string]int{}
	for _, id := range replicas {
		counts[s.cluster.Brokers[id].Rack]++
	}
	return counts
}

// Crowded returns the name of a partition that is in sync and could be more even over the racks, or "".
func (s *Site) Crowded() string {
	for i, p := range s.cluster.Partitions {
		if !slices.ContainsFunc(p.Replicas, func(id int32) bool { return s.hosts[id].refills || s.hosts[id].hasLost(i) }) &&
			s.crowds(nil, p.Replicas) {
			return fmt.Sprint(p.Topic, "-", p.Number)
		}
	}
	return ""
}
