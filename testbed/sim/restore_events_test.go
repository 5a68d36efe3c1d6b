package sim

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"baton/internal/ordered"
	"baton/partition"
	"baton/testbed/judge/exemption"
	"baton/testbed/simbroker"
)

// This file has what happens to a cluster before its ZooKeeper is restored.

func (c *restored) events() events {
	return events{{3, c.bounce}, {1, c.drain}, {1, c.replaceBaton}, {1, c.command}, {4, c.moveReplicas}, {3, c.changeLater},
		{1, c.leaveLog}, {1, c.writeIdle}}
}

// leftover is a log for a broker that is no replica of its partition.
type leftover struct {
	replicaOn
	log simbroker.Leftover
}

// keepsOwnLogs reports whether former replicas may keep their logs. Such a log hides a restore that no Baton remembers, so a seed has
// either that or partitions that move altogether.
func (c *restored) keepsOwnLogs() bool { return c.way != fromUnnoticedFiles || c.oneStays }

func (c *restored) keepLog(l leftover, kind string) {
	p, _ := c.history.Partition(l.id)
	if !slices.Contains(p.Replicas, l.broker) && c.machine(l.broker).b.Keep(l.id, l.log) {
		c.trace.add("step: broker %d has a %s: %v, up to offset %d", l.broker, kind, l.id, c.machine(l.broker).b.LogEnd(l.id))
		c.leftovers.Store(l.replicaOn, true)
		c.count(kind, 1)
	}
}

// leaveLog gives a broker a log as if the partition had once been there, or a deleted topic of the same name. That topic is older than
// the backup, so its log cannot be on a replica that the backup names.
func (c *restored) leaveLog(_ context.Context, r *rand.Rand) {
	id := oneOf(r, append(ordered.KeysFunc(c.created, partition.Compare), partition.ID{Topic: laterTopic})...)
	p, _ := c.history.Partition(id)
	free := slices.DeleteFunc(c.running(nil), func(m *machine) bool { return slices.Contains(p.Replicas, m.id) })
	if len(free) == 0 {
		return
	}
	at := replicaOn{id, oneOf(r, free...).id}
	if c.backup.partitions == nil && (id.Topic == laterTopic || r.IntN(2) == 0) {
		var topicID [16]byte
		if c.varies().protocol() >= "2.8" && r.IntN(4) > 0 {
			topicID = [16]byte{1, byte(len(id.Topic))}
		}
		c.keepLog(leftover{at, simbroker.LeftoverOfDeletedTopic(topicID, oneOf[int32](r, 0, 0, 2, 40), oneOf[int64](r, 3, 500))},
			seenOtherLeftover)
	} else if p.Led() && id.Topic != laterTopic && c.keepsOwnLogs() {
		if log, ok := c.machine(p.State.Leader).b.CopyLog(id); ok {
			c.keepLog(leftover{at, log}, seenOwnLeftover)
		}
	}
}

// receivers returns the running brokers that can get a new replica of a partition. One that would continue the log of a deleted topic is
// left out, because its records would be wrong without any restore.
func (c *restored) receivers(id partition.ID) []*machine {
	p, _ := c.history.Partition(id)
	return slices.DeleteFunc(c.running(nil), func(m *machine) bool {
		rejects := m.b.TopicID(id) != [16]byte{} && c.varies().release(int(m.id)) >= "3.0"
		return slices.Contains(p.Replicas, m.id) || exemption.LeftoverContinued.If(m.b.HasLogOfDeletedTopic(id) && !rejects)
	})
}

func (c *restored) noteRejections(id partition.ID, replicas []int32) {
	if slices.ContainsFunc(replicas, func(b int32) bool { return c.machine(b).b.HasLogOfDeletedTopic(id) }) {
		c.rejected = true
		c.count(seenRejection, 1)
	}
}

// moveReplicas replaces one replica with Kafka's tool, or all of them. Some of the brokers that lose their replicas keep the logs, as
// under Kafka's controller if they are offline.
func (c *restored) moveReplicas(ctx context.Context, r *rand.Rand) {
	id := oneOf(r, ordered.KeysFunc(c.created, partition.Compare)...)
	p, _ := c.history.Partition(id)
	others := c.receivers(id)
	if len(others) == 0 || len(p.Adding) > 0 {
		return
	}
	target, at := slices.Clone(p.Replicas), r.IntN(len(p.Replicas))
	if c.oneStays {
		at = 0
	}
	target[at] = oneOf(r, others...).id
	if !c.oneStays && len(others) >= c.mix.minISR && r.IntN(2) == 0 {
		target = nil
		for _, i := range r.Perm(len(others))[:c.mix.minISR] {
			target = append(target, others[i].id)
		}
	}
	percent := oneOf(r, 0, 50, 100, 100)
	for _, b := range p.Replicas {
		if log, ok := c.machine(b).b.CopyLog(id); ok && !slices.Contains(target, b) && r.IntN(100) < percent && c.keepsOwnLogs() {
			c.leftBehind = append(c.leftBehind, leftover{replicaOn{id, b}, log})
		}
	}
	c.noteRejections(id, target)
	c.reassign(ctx, p, target)
	if id.Topic == idleTopic && r.IntN(3) > 0 {
		time.Sleep(c.joinTime())
		c.writeSome(ctx, id)
	}
}

// changeLater creates a topic and writes to it, or deletes it. After an unnoticed restore, Baton would repeat a deletion in the backup.
func (c *restored) changeLater(ctx context.Context, r *rand.Rand) {
	id := partition.ID{Topic: laterTopic}
	if c.history.Topic(laterTopic) != 0 {
		if c.way == fromUnnoticedFiles {
			return
		}
		c.forgetRecords(id)
		c.delete(ctx, laterTopic)
		if time.Sleep(3 * time.Second); c.history.Topic(laterTopic) != 0 || r.IntN(2) == 0 {
			return
		}
	}
	all, replicas := c.receivers(id), []int32(nil)
	for _, i := range r.Perm(len(all))[:min(len(all), 3)] {
		replicas = append(replicas, all[i].id)
	}
	if len(replicas) == 3 {
		c.noteRejections(id, replicas)
		c.create(ctx, laterTopic, [][]int32{replicas})
		c.writeSome(ctx, id)
	}
}

// forgetRecords is called before a topic is deleted. Clients forget its leader epochs, too.
func (c *restored) forgetRecords(id partition.ID) {
	c.clientsKnow.Delete(id)
	c.records.mu.Lock()
	delete(c.records.all, id)
	delete(c.records.last, id)
	c.records.mu.Unlock()
	c.reports.mu.Lock()
	delete(c.reports.committed, id)
	c.reports.mu.Unlock()
}

// writeIdle writes to a partition that has no records in most of its leader epochs.
func (c *restored) writeIdle(ctx context.Context, r *rand.Rand) {
	c.writeSome(ctx, partition.ID{Topic: idleTopic, Number: r.Int32N(2)})
}

func (c *restored) writeSome(ctx context.Context, id partition.ID) {
	writing, stop := context.WithTimeout(ctx, 2*writeEvery)
	defer stop()
	c.keepWriting(writing, id, acksAll)
}
