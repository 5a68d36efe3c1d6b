package planner

import (
	"maps"
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// Memory is a copy of the state that a machine's decisions depend on. Another machine that resumes from it decides the same. It does not
// contain work in progress: writes, calls, requested elections and pending updates.
type Memory struct {
	ID       int32
	Fence    epoch.Fence
	Settings api.Settings
	// Image has no topics; they are in Topics.
	Image          *cluster.Image
	Topics         []TopicMemory // sorted by name
	UncleanDynamic *bool         // the cluster's dynamic default, nil if not set
	DefaultsBad    string        // why the cluster's dynamic defaults cannot be parsed, empty if they can
	Now            api.Millis    // when the brokers were copied
	// Registered is when brokers registered that did so under this claim. Away has the brokers that went offline under it.
	Registered map[int32]api.Millis
	Away       []api.Away
	Live       LiveMark
	// MayBeRestored: ZooKeeper was restored, or the open job may be from a backup.
	MayBeRestored bool
}

// LiveMark changes whenever the list of live brokers changes, or which of them are shutting down.
type LiveMark struct {
	gen     uint64
	leaving int
}

// TopicMemory is a topic with the other state that the machine has of it.
type TopicMemory struct {
	cluster.Topic
	Marked bool // it is marked for deletion
	// DeletedBy are the brokers that have deleted all their replicas, sorted, while the topic is being deleted.
	DeletedBy []int32
	// DeletionWaitsFor is what delays the deletion, empty if nothing does.
	DeletionWaitsFor string
	Lost             []api.LostLeader // sorted by Number
	Bad              string           // why its znode cannot be parsed; the topic is as it was before
	// Rescues are the offline partitions that log comparison or unclean.recovery.strategy handles, sorted by Number.
	Rescues []api.RescueMemory
	// Forecasts are sorted by Number. Only AddForecasts sets them.
	Forecasts []api.Forecast
	// AwaitsLogs are the sorted numbers of the partitions that get no leader after a restore of ZooKeeper.
	AwaitsLogs []int32
	// OtherTopicID has, by the number of a partition, the brokers that reject it because their log has another topic id.
	OtherTopicID map[int32][]int32
}

// Snapshot copies everything except topics. Its cost does not depend on the number of partitions.
func (m *Machine) Snapshot() Memory {
	out := Memory{
		ID: m.ctx.ID, Fence: m.ctx.Fence, Settings: m.ctx.Settings, Image: m.ctx.Image.WithoutTopics(),
		UncleanDynamic: m.ctx.TopicConfigs.Dynamic(), Now: m.ctx.Now,
		Registered: maps.Clone(m.ctx.RegisteredAt), Live: m.Live(),
		MayBeRestored: m.ctx.UnknownLogs.IsRestored() || m.ctx.BrokerHistory.JobFromBackup(),
	}
	if bad := m.ctx.Unreadable[kernel.ScopeDefaults]; len(bad) > 0 {
		out.DefaultsBad = bad[0].Reason
	}
	for _, id := range slices.Sorted(maps.Keys(m.ctx.OfflineBrokers)) {
		out.Away = append(out.Away, m.ctx.OfflineBrokers[id])
	}
	return out
}

// Live returns the mark of the current brokers.
func (m *Machine) Live() LiveMark {
	mark := LiveMark{gen: m.ctx.Outbox.LiveGeneration()}
	for _, b := range m.ctx.Image.Brokers() {
		if m.ctx.Image.ShuttingDown(b.ID) {
			mark.leaving++
		}
	}
	return mark
}

// TopicNames returns the names of all topics, in no particular order.
func (m *Machine) TopicNames() []string { return m.ctx.Image.TopicNames() }

// SnapshotTopics copies topics until they have limit partitions or more, and returns the remaining names. It skips topics that do not exist
// any more. The limit lets the caller copy a large cluster in several turns, so that no election waits for it.
func (m *Machine) SnapshotTopics(names []string, limit int) (topics []TopicMemory, left []string) {
	for n := 0; len(names) > 0 && n < limit; names = names[1:] {
		t, ok := m.ctx.Image.CopyTopic(names[0])
		if !ok {
			continue
		}
		n += len(t.Partitions)
		topic := TopicMemory{Topic: t, Marked: m.topicDeletions.Queued(&t), Bad: m.ctx.BadTopics[t.Name]}
		topic.DeletedBy, topic.DeletionWaitsFor = m.topicDeletions.Needs(&t)
		topic.OtherTopicID = m.topicIDConflicts.RejectingBrokers(t.Name)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Known && p.State.Leader != isr.NoLeader {
				continue
			}
			id := partition.ID{Topic: t.Name, Number: p.Number}
			if m.restore.AwaitsLogs(id, p) {
				topic.AwaitsLogs = append(topic.AwaitsLogs, p.Number)
			}
			if !p.Known {
				continue
			}
			if l, ok := m.leaderless.LastLeader(id); ok {
				topic.Lost = append(topic.Lost, l)
			}
			if r, ok := m.logComparisons.Memory(id, p); ok {
				topic.Rescues = append(topic.Rescues, r)
			} else if r, ok := m.uncleanRecovery.Memory(id); ok {
				topic.Rescues = append(topic.Rescues, r)
			}
		}
		topics = append(topics, topic)
	}
	return topics, names
}

// Resume returns an active machine with the state in mem. The machine has decided every partition, and the plan is the result. It has no
// pending updates, because it talks to no broker. It owns the image in mem from then on. Commands such as whatif use it, so its timers and
// its comparison of logs are switched off.
func Resume(mem Memory) (*Machine, api.Plan) {
	m := New()
	m.activate(cluster.Broker{ID: mem.ID}, mem.Fence, mem.Settings, mem.Image)
	m.ctx.TopicConfigs.SetDynamic(mem.UncleanDynamic)
	m.rereadAt = math.MaxInt64
	m.leaderElections.RebalanceAt(math.MaxInt64)
	m.logComparisons.Disable()
	if mem.DefaultsBad != "" {
		m.ctx.Unreadable[kernel.ScopeDefaults] = []api.Bad{{Path: kernel.ScopeDefaults, Reason: mem.DefaultsBad}}
	}
	for _, t := range mem.Topics {
		if t.Marked {
			m.topicDeletions.Resume(t.Name)
		}
		if t.Bad != "" {
			m.ctx.BadTopics[t.Name] = t.Bad
		}
		m.ctx.Image.PutTopic(t.Topic)
		m.logComparisons.Resume(t.Name, t.Rescues, t.Forecasts)
	}
	m.ctx.Scheduler.RecheckAll()
	m.settle()
	return m, m.ctx.Plan
}
