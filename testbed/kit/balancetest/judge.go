package balancetest

import (
	"fmt"
	"math"
	"slices"
)

// Step gives a partition other replicas.
type Step struct {
	Topic     string
	Partition int32
	Replicas  []int32
}

// Apply returns the cluster after the steps and the bytes that they copy, or the first rule that a step breaks.
func (c *Cluster) Apply(steps []Step) (after *Cluster, copied int64, err error) {
	after = &Cluster{Brokers: c.Brokers, Partitions: slices.Clone(c.Partitions), Empty: c.Empty}
	unchanged, brokers, used := map[string]*Partition{}, map[int32]Broker{}, c.used()
	for i := range after.Partitions {
		p := &after.Partitions[i]
		unchanged[fmt.Sprint(p.Topic, "-", p.Number)] = p
	}
	for _, b := range c.Brokers {
		brokers[b.ID] = b
	}
	rack := func(id int32) any { return brokers[id].Rack }
	for _, s := range steps {
		name := fmt.Sprint(s.Topic, "-", s.Partition)
		p := unchanged[name]
		delete(unchanged, name)
		switch {
		case p == nil:
			return nil, 0, fmt.Errorf("%s is unknown, or has two steps", name)
		case slices.Equal(s.Replicas, p.Replicas):
			return nil, 0, fmt.Errorf("the step of %s changes nothing", name)
		case distinct(s.Replicas, func(id int32) any { return id }) != len(p.Replicas) || len(s.Replicas) != len(p.Replicas):
			return nil, 0, fmt.Errorf("%s gets %v instead of %v", name, s.Replicas, p.Replicas)
		case distinct(s.Replicas, rack) < distinct(p.Replicas, rack):
			return nil, 0, fmt.Errorf("%s loses a rack with %v", name, s.Replicas)
		}
		for _, id := range s.Replicas {
			if b, online := brokers[id]; !slices.Contains(p.Replicas, id) {
				used[id], copied = used[id]+p.Size, copied+p.Size
				if !online || b.Capacity > 0 && 100*used[id] > 85*b.Capacity {
					return nil, 0, fmt.Errorf("broker %d is offline, or has no room for %s", id, name)
				}
			}
		}
		for _, id := range p.Replicas {
			if !slices.Contains(s.Replicas, id) {
				used[id] -= p.Size
			}
		}
		p.Replicas = s.Replicas
	}
	for _, id := range c.Empty {
		if used[id] > 0 {
			return nil, 0, fmt.Errorf("broker %d is not empty", id)
		}
	}
	return after, copied, nil
}

func distinct(ids []int32, key func(int32) any) int {
	seen := map[any]bool{}
	for _, id := range ids {
		seen[key(id)] = true
	}
	return len(seen)
}

// Bytes returns the size of all replicas.
func (c *Cluster) Bytes() (sum int64) {
	for _, p := range c.Partitions {
		sum += p.Size * int64(len(p.Replicas))
	}
	return sum
}

// measure is one of the five loads.
type measure struct {
	weight                      func(*Partition) float64
	ofLeader, count, byCapacity bool
}

var (
	size     = measure{weight: func(p *Partition) float64 { return float64(p.Size) }, byCapacity: true}
	measures = []measure{size, {weight: traffic}, {weight: each, count: true}, {weight: traffic, ofLeader: true},
		{weight: each, ofLeader: true, count: true}}
)

func traffic(p *Partition) float64 { return float64(p.In) }
func each(*Partition) float64      { return 1 }

// Outside returns how many loads of the brokers that stay are more than 10 % from their fair share.
func (c *Cluster) Outside() (n int) {
	for _, m := range measures {
		has := map[int32]float64{}
		for i := range c.Partitions {
			for j, id := range c.Partitions[i].Replicas {
				if j == 0 || !m.ofLeader {
					has[id] += m.weight(&c.Partitions[i])
				}
			}
		}
		for id, share := range c.shares(m) {
			isNext := m.count && math.Abs(has[id]-share) < 1-1e-6
			if !isNext && math.Abs(has[id]-share) > share*(0.1+1e-7) {
				n++
			}
		}
	}
	return n
}

// LeastBytes returns what has to be copied at least to bring all disks into their bands.
func (c *Cluster) LeastBytes() int64 {
	gives, gets, used := 0.0, 0.0, c.used()
	for id, share := range c.shares(size) {
		gives, gets = gives+max(float64(used[id])-1.1*share, 0), gets+max(0.9*share-float64(used[id]), 0)
	}
	return int64(max(gives, gets))
}

// shares pours a load into the racks, and then into their brokers, like water into vessels with lids.
func (c *Cluster) shares(m measure) map[int32]float64 {
	racks := map[string][]Broker{}
	for _, b := range c.Brokers {
		if !slices.Contains(c.Empty, b.ID) {
			if m.ofLeader {
				b.Rack = ""
			}
			racks[b.Rack] = append(racks[b.Rack], b)
		}
	}
	one, total, least, most := 0.0, 0.0, 0.0, map[string]float64{}
	for i := range c.Partitions {
		w, factor := m.weight(&c.Partitions[i]), len(c.Partitions[i].Replicas)
		if m.ofLeader {
			factor = 1
		}
		if one, total = one+w, total+w*float64(factor); factor >= len(racks) {
			least += w
		}
		for rack, members := range racks {
			most[rack] += w * float64(min(len(members), max(factor-len(racks), 0)+1))
		}
	}
	ofBroker := func(b Broker, level float64) float64 {
		if m.byCapacity && b.Capacity > 0 {
			level *= float64(b.Capacity) / float64(c.Brokers[0].Capacity)
		}
		return min(level, one)
	}
	sum := func(brokers []Broker, level float64) (sum float64) {
		for _, b := range brokers {
			sum += ofBroker(b, level)
		}
		return sum
	}
	ofRack := func(rack string, level float64) float64 { return min(max(sum(racks[rack], level), least), most[rack]) }
	rackLevel := solve(total, func(level float64) (all float64) {
		for rack := range racks {
			all += ofRack(rack, level)
		}
		return all
	})
	out := map[int32]float64{}
	for rack, members := range racks {
		level := solve(ofRack(rack, rackLevel), func(level float64) float64 { return sum(members, level) })
		for _, b := range members {
			out[b.ID] = ofBroker(b, level)
		}
	}
	return out
}

// solve returns where a rising function reaches a value.
func solve(value float64, f func(float64) float64) float64 {
	low, high := 0.0, 100*value
	for range 60 {
		if mid := (low + high) / 2; f(mid) < value*(1-1e-12) {
			low = mid
		} else {
			high = mid
		}
	}
	return high
}
