package usage

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/partition"
)

const (
	// maxLeftovers limits the leftovers that a snapshot names.
	maxLeftovers = 100
	// stalledAfter is how long a future replica may keep its size before it counts as a leftover.
	stalledAfter = 10 * time.Minute
)

// FillBrokers adds the directories of the brokers to a snapshot. capacity returns the configured size of a broker's disks, or 0.
func (h *History) FillBrokers(d *snapshot.Document, capacity func(broker int32) int64) {
	if h == nil {
		return
	}
	d.Load = &snapshot.Load{Since: cmp.Or(h.since, h.taken).UTC(), Taken: h.taken.UTC()}
	for i := range d.Brokers {
		b := &d.Brokers[i]
		b.LogDirs, b.LoadError, _ = h.Broker(b.ID)
		b.CapacityBytes = capacity(b.ID)
		if len(b.LogDirs) > 0 {
			b.MovesLogs, b.FutureLogs = h.brokers[b.ID].movesLogs, h.futureLogs(b.ID)
		}
		// The broker has read the figures of one file system at different moments. The fullest counts, as it does for a job.
		for _, disk := range b.Disks() {
			for _, dir := range disk.Dirs {
				if disk.Reported {
					b.LogDirs[dir].UsableBytes = disk.Total - disk.Used
				}
			}
		}
	}
}

func (h *History) futureLogs(broker int32) (out []snapshot.FutureLog) {
	b := h.brokers[broker]
	for _, id := range slices.SortedFunc(maps.Keys(b.futures), partition.Compare) {
		f, at := b.futures[id], h.find(h.partsOf(id.Topic), id.Number)
		out = append(out, snapshot.FutureLog{Topic: id.Topic, Partition: id.Number, Path: b.dirs[f.dir].Path, Bytes: f.size,
			Stopped: b.at.Sub(f.since) >= stalledAfter || at < 0 || on(h.replicasOf(at), broker) == nil})
	}
	return out
}

// FillPartitions adds the sizes and the traffic of the partitions, after FillBrokers. If the snapshot has all topics, it also adds the logs
// that belong to none of their replicas.
func (h *History) FillPartitions(d *snapshot.Document) {
	if h.FillSizes(d); h != nil && d.Only == nil {
		h.fillLeftovers(d, reportedBrokers(d))
	}
}

func reportedBrokers(d *snapshot.Document) map[int32]bool {
	reported := map[int32]bool{}
	for i := range d.Brokers {
		reported[d.Brokers[i].ID] = len(d.Brokers[i].LogDirs) > 0
	}
	return reported
}

// FillSizes is FillPartitions without the list of the largest leftovers, for a snapshot that leaves out some partitions of its topics.
func (h *History) FillSizes(d *snapshot.Document) {
	if h == nil {
		return
	}
	reported := reportedBrokers(d)
	for i := range d.Topics {
		t := &d.Topics[i]
		if len(t.Partitions) == 0 {
			continue
		}
		parts := h.partsOf(t.Name)
		for j := range t.Partitions {
			if at := h.find(parts, t.Partitions[j].Number); at >= 0 {
				h.fillPartition(&t.Partitions[j], at, reported)
				t.Partitions[j].Leftovers = h.leftoversOf(t, t.Partitions[j].Number, at, reported)
			}
		}
	}
}

func (h *History) fillPartition(p *snapshot.Partition, at int, reported map[int32]bool) {
	p.BytesIn, p.RecentBytesIn = int64(h.parts[at].day+0.5), int64(h.parts[at].recent+0.5)
	p.LastBytesIn = int64(h.parts[at].last + 0.5)
	p.Sizes = make([]int64, len(p.Replicas))
	for i, id := range p.Replicas {
		r := on(h.replicasOf(at), id)
		if r == nil || !reported[id] {
			p.Sizes[i] = snapshot.UnknownSize
			continue
		}
		p.Sizes[i] = r.size()
		if r.dir != 0 && p.Dirs == nil {
			p.Dirs = make([]int32, len(p.Replicas))
		}
		if p.Dirs != nil {
			p.Dirs[i] = int32(r.dir)
		}
	}
}

// leftoversOf returns the leftovers of one partition that have records. Proposals need them all, and not only the cluster's largest.
func (h *History) leftoversOf(t *snapshot.Topic, number int32, at int, reported map[int32]bool) (out []snapshot.Leftover) {
	for _, r := range h.replicasOf(at) {
		if r.size() > 0 && !mayHaveReplica(t, number, r.broker) && reported[r.broker] {
			out = append(out, snapshot.Leftover{Broker: r.broker, Topic: t.Name, Partition: number, Path: h.brokers[r.broker].dirs[r.dir].Path,
				Bytes: r.size()})
		}
	}
	return out
}

func (h *History) fillLeftovers(d *snapshot.Document, reported map[int32]bool) {
	var all []snapshot.Leftover
	add := func(id partition.ID, broker int32, dir int, size int64, future bool) {
		all = append(all, snapshot.Leftover{Broker: broker, Topic: id.Topic, Partition: id.Number, Path: h.brokers[broker].dirs[dir].Path,
			Bytes: size, Future: future})
	}
	var t *snapshot.Topic
	for id, at := range h.all {
		if t == nil || t.Name != id.Topic {
			t = d.Topic(id.Topic)
		}
		for _, r := range h.replicasOf(at) {
			if reported[r.broker] && !mayHaveReplica(t, id.Number, r.broker) {
				add(id, r.broker, int(r.dir), r.size(), false)
			}
		}
	}
	for broker, b := range h.brokers {
		for id, f := range b.futures {
			if reported[broker] && b.at.Sub(f.since) >= stalledAfter {
				add(id, broker, f.dir, f.size, true)
			}
		}
	}
	slices.SortFunc(all, func(a, b snapshot.Leftover) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.Topic, b.Topic),
			cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Path, b.Path))
	})
	for _, l := range all {
		d.Load.LeftoverBytes += l.Bytes
	}
	d.Load.Leftovers, d.Load.LeftoverCount = slices.Clone(all[:min(len(all), maxLeftovers)]), len(all)
}

// mayHaveReplica reports whether a broker's log can be a replica. That includes the logs of a topic whose znode is invalid: an operator
// must never be told that they are not needed. t may be nil.
func mayHaveReplica(t *snapshot.Topic, number, broker int32) bool {
	if t == nil {
		return false
	}
	p := t.Partition(number)
	return t.Unreadable != "" || t.Deleting || p != nil && slices.Contains(p.Replicas, broker)
}
