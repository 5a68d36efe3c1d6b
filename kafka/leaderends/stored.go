package leaderends

import (
	"cmp"
	"slices"
	"time"

	"baton/epoch"
	"baton/isr"
	"baton/partition/election"
)

// If the Batons lose power with the brokers, all replicas may lack the same records, and only a sample from a file can prove that. The next
// process treats such a sample like one that it has taken as a standby: the partition's state decides whether it still counts (inherit.go).

// StoredTopic has the high watermarks of a topic.
type StoredTopic struct {
	Name       string            `json:"topic"`
	Created    int64             `json:"czxid"`
	Partitions []StoredPartition `json:"partitions"`
}

// StoredPartition is a high watermark, with the last state that was known then. The keys are short, because a file has many.
type StoredPartition struct {
	Number       int32           `json:"n"`
	End          int64           `json:"hw"`
	Epoch        int32           `json:"in,omitempty"`
	NewestEpoch  int32           `json:"ne,omitempty"`
	NewestOffset int64           `json:"no,omitempty"`
	Leader       int32           `json:"l"`
	LeaderEpoch  epoch.Leader    `json:"le,omitempty"`
	Version      epoch.Partition `json:"v,omitempty"`
}

// Export returns the high watermarks that can prove a loss, sorted.
func (b *Book) Export() (out []StoredTopic) {
	b.mu.Lock()
	for name, t := range b.topics {
		one := StoredTopic{Name: name, Created: t.created}
		for n := range t.of {
			if m := &t.of[n]; m.committed > 1 && !m.doubted && !m.reelected {
				one.Partitions = append(one.Partitions, StoredPartition{Number: int32(n), End: m.committed - 1, Epoch: m.committedIn,
					NewestEpoch: m.newest.Epoch, NewestOffset: m.newest.Offset,
					Leader: m.last.Leader, LeaderEpoch: m.last.LeaderEpoch, Version: m.last.PartitionEpoch})
			}
		}
		if len(one.Partitions) > 0 {
			out = append(out, one)
		}
	}
	b.mu.Unlock()
	slices.SortFunc(out, func(a, b StoredTopic) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// Import fills a new Book with what an earlier process has exported at a time.
func (b *Book) Import(topics []StoredTopic, exported time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range topics {
		for _, p := range t.Partitions {
			if m := b.see(t.Name, t.Created, int(p.Number)+1, 0).find(p.Number); m != nil {
				m.committed, m.committedIn, m.committedAt, m.stored = p.End+1, p.Epoch, b.since(exported), true
				m.newest = election.EpochEntry{Epoch: p.NewestEpoch, Offset: p.NewestOffset}
				m.last.LeaderAndISR = isr.LeaderAndISR{Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.Version}
			}
		}
	}
}
