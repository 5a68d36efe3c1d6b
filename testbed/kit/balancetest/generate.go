package balancetest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

// Kind is a kind of small cluster.
type Kind string

// Kinds has all kinds.
var Kinds = []Kind{threeBrokers, newBroker, unevenRacks, mixedFactors, fewLarge, unequalDisks, fullDisks, leavingBroker}

const (
	threeBrokers  Kind = "three brokers"
	newBroker     Kind = "new broker"
	unevenRacks   Kind = "uneven racks"
	mixedFactors  Kind = "mixed factors"
	fewLarge      Kind = "few large partitions"
	unequalDisks  Kind = "unequal disks"
	fullDisks     Kind = "full disks"
	leavingBroker Kind = "leaving broker"
)

type generator struct {
	*rand.Rand
	Cluster
	old int // the brokers after these are empty
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

// Small returns a cluster with three to nine brokers.
func Small(kind Kind, seed uint64) *Cluster {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, uint64(slices.Index(Kinds, kind))))}
	brokers, racks, factors, fullest := 4+g.IntN(6), 0, []int{3}, 0.45
	topics, sizes, inequality := 5+g.IntN(6), []int{1, 3, 6, 12, 12}, 1.6
	switch kind {
	case threeBrokers:
		brokers, factors = 3, []int{2, 3}
	case unevenRacks:
		brokers, racks = pick(g, 4, 5, 7, 8), 3
	case mixedFactors:
		racks, factors = pick(g, 2, 2, 3), []int{1, 2, 2, 3, 3}
	case fewLarge:
		topics, sizes, inequality = 2+g.IntN(3), []int{1, 3, 6}, 0.7
	case fullDisks:
		fullest = 0.95
	case leavingBroker:
		g.Empty = []int32{int32(g.IntN(brokers))}
	}
	g.addBrokers(brokers, racks, 1e12)
	if (kind == newBroker || kind == unevenRacks) && brokers > 4 {
		g.old--
	}
	for range topics {
		g.addTopic(pick(g, sizes...), pick(g, factors...), g.traffic(inequality), pick(g, 0.05, 0.3, 0.8))
	}
	if kind == fewLarge {
		g.addTopic(50, 3, 1e-5, 0)
	}
	g.scale(fullest * 1e12)
	for i := 1; kind == unequalDisks && i < brokers; i += 2 {
		g.Brokers[i].Capacity *= 2
	}
	return &g.Cluster
}

// Large returns a cluster with three racks, whose last brokers are empty.
func Large(brokers, empty, partitions int, seed uint64) *Cluster {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 100))}
	g.addBrokers(brokers, 3, 4e12)
	g.old -= empty
	for len(g.Partitions) < partitions {
		g.addTopic(pick(g, 1, 3, 6, 12, 24, 48, 100), 3, g.traffic(1.6), 0.3)
	}
	g.scale(2.4e12)
	return &g.Cluster
}

func (g *generator) addBrokers(n, racks int, capacity int64) {
	for i := range n {
		b := Broker{ID: int32(i), Capacity: capacity}
		if racks > 0 {
			b.Rack = string(rune('a' + i%racks))
		}
		g.Brokers = append(g.Brokers, b)
	}
	g.old = n
}

// traffic returns the relative traffic of a topic's partitions. Few topics have most of it.
func (g *generator) traffic(inequality float64) float64 {
	return math.Exp(min(g.NormFloat64(), 2.5) * inequality)
}

// addTopic places a topic as Kafka does: in turn, and each replica in another rack while there is one.
func (g *generator) addTopic(partitions, factor int, traffic, skew float64) {
	name, hours, start, shift := fmt.Sprint("t", len(g.Partitions)), pick[int64](g, 4, 24, 24, 72, 168), g.IntN(g.old), g.IntN(g.old)
	for i := range partitions {
		first := (start + i) % g.old
		replicas := []int32{int32(first)}
		for k := 0; len(replicas) < factor; k++ {
			id := int32((first + 1 + (shift+i/g.old+k)%(g.old-1)) % g.old)
			rack := g.Brokers[id].Rack
			sharesRack := rack != "" && slices.ContainsFunc(replicas, func(other int32) bool { return g.Brokers[other].Rack == rack })
			if !slices.Contains(replicas, id) && (!sharesRack || k >= g.old) {
				replicas = append(replicas, id)
			}
		}
		in := int64(1e6 * traffic * math.Exp(g.NormFloat64()*skew))
		g.Partitions = append(g.Partitions, Partition{name, int32(i), replicas, in * hours, in})
	}
}

// scale gives the fullest disk so many bytes, and each broker 20 MB/s on average.
func (g *generator) scale(fullest float64) {
	used, in := int64(0), int64(0)
	for _, bytes := range g.used() {
		used = max(used, bytes)
	}
	for _, p := range g.Partitions {
		in += p.In * int64(len(p.Replicas))
	}
	for i := range g.Partitions {
		p := &g.Partitions[i]
		p.Size = int64(float64(p.Size)*fullest/float64(used)) + 1000
		p.In = int64(float64(p.In)*2e7*float64(len(g.Brokers))/float64(in)) + 1
	}
}

// Shaken returns the cluster after each size and each traffic has changed by up to 5 %.
func (c *Cluster) Shaken(seed uint64) *Cluster {
	r, out := rand.New(rand.NewPCG(seed, 200)), *c
	out.Partitions = slices.Clone(c.Partitions)
	for i := range out.Partitions {
		p := &out.Partitions[i]
		p.Size, p.In = p.Size*(950+r.Int64N(101))/1000, p.In*(950+r.Int64N(101))/1000
	}
	return &out
}
