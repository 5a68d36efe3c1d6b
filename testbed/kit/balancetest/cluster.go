// Package balancetest builds snapshots with load, and judges proposals. It shares no code with package balance.
package balancetest

import (
	"cmp"
	"slices"
	"time"

	"baton/analysis/snapshot"
)

// Baton is the id of the active Baton in the snapshots.
const Baton = 2000001

// Cluster is the short form of a snapshot.
type Cluster struct {
	Brokers    []Broker
	Partitions []Partition
	Empty      []int32 // the brokers that a proposal should empty; nil: it should even out the load
}

// Broker is an online broker with one disk.
type Broker struct {
	ID       int32
	Rack     string
	Capacity int64 // 0: unknown
}

// Partition is a partition whose replicas are in sync.
type Partition struct {
	Topic    string
	Number   int32
	Replicas []int32
	Size, In int64
}

// Add adds partitions of one size and traffic to a topic, one for each list of replicas.
func (c *Cluster) Add(topic string, size, in int64, replicas ...[]int32) *Cluster {
	number := int32(0)
	for _, p := range c.Partitions {
		if p.Topic == topic {
			number++
		}
	}
	for i, list := range replicas {
		c.Partitions = append(c.Partitions, Partition{topic, number + int32(i), list, size, in})
	}
	return c
}

// WithRacks returns a cluster without partitions that has one broker for each rack that is given. The ids begin at 1.
func WithRacks(capacity int64, racks ...string) *Cluster {
	c := &Cluster{}
	for i, rack := range racks {
		c.Brokers = append(c.Brokers, Broker{int32(i + 1), rack, capacity})
	}
	return c
}

// Snapshot returns the cluster after two days of observation. Replicas on brokers that the cluster lacks are offline.
func (c *Cluster) Snapshot() *snapshot.Document {
	now := time.Date(2026, 1, 3, 12, 0, 0, 0, time.UTC)
	d := &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Taken: now, Batons: []int32{Baton},
		Controller: snapshot.Controller{ID: Baton, Name: "one", Epoch: 1, Since: now},
		Load:       &snapshot.Load{Since: now.Add(-48 * time.Hour), Taken: now}}
	used := c.used()
	for _, b := range c.Brokers {
		row := snapshot.Broker{ID: b.ID, Epoch: 1, LogDirs: []snapshot.LogDir{{Path: "/data", TotalBytes: b.Capacity,
			UsableBytes: max(b.Capacity-used[b.ID], 0)}}}
		if b.Rack != "" {
			row.Rack = &b.Rack
		}
		d.Brokers = append(d.Brokers, row)
	}
	online := map[int32]bool{}
	for _, b := range c.Brokers {
		online[b.ID] = true
	}
	byTopic := func(a, b Partition) int { return cmp.Compare(a.Topic, b.Topic) }
	for _, p := range slices.SortedStableFunc(slices.Values(c.Partitions), byTopic) {
		if len(d.Topics) == 0 || d.Topics[len(d.Topics)-1].Name != p.Topic {
			d.Topics = append(d.Topics, snapshot.Topic{Name: p.Topic, MinISR: snapshot.Setting[int32]{Value: 1, From: snapshot.FromStatic}})
		}
		t := &d.Topics[len(d.Topics)-1]
		t.Partitions = append(t.Partitions, p.row(online))
	}
	return d
}

func (p *Partition) row(online map[int32]bool) snapshot.Partition {
	row := snapshot.Partition{Number: p.Number, Replicas: p.Replicas, BytesIn: p.In}
	for _, id := range p.Replicas {
		if online[id] {
			row.ISR, row.Sizes = append(row.ISR, id), append(row.Sizes, p.Size)
		} else {
			row.Offline, row.Sizes = append(row.Offline, id), append(row.Sizes, snapshot.UnknownSize)
		}
	}
	if len(row.ISR) == 0 {
		row.Leader, row.ISR = -1, p.Replicas[:1]
	} else {
		row.Leader = row.ISR[0]
	}
	return row
}

func (c *Cluster) used() map[int32]int64 {
	used := map[int32]int64{}
	for _, p := range c.Partitions {
		for _, id := range p.Replicas {
			used[id] += p.Size
		}
	}
	return used
}
