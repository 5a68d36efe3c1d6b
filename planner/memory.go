package planner

import (
	"maps"
	"math"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/recovery"
)

// Memory is a copy of the state that a machine's decisions depend on. Another machine that resumes from it decides the same. It does not contain
// work in progress: writes, calls, requested elections and pending updates.
type Memory struct {
	ID       int32
	Fence    epoch.Fence
	Settings Settings
	// Image has no topics; they are in Topics.
	Image          *cluster.Image
	Topics         []TopicMemory // sorted by name
	UncleanDynamic *bool         // the cluster's dynamic default, nil if not set
	DefaultsBad    string        // why the cluster's dynamic defaults cannot be parsed, empty if they can
	Now            Millis        // when the brokers were copied
	// Registered is when brokers registered that did so under this claim. Away has the brokers that went offline under it.
	Registered map[int32]Millis
	Away       []Away
	Live       LiveMark
}

// LiveMark changes whenever the list of live brokers changes, or which of them are shutting down.
type LiveMark struct {
	gen     uint64
	leaving int
}

// Away is a broker that went offline under this claim and has not registered since.
type Away struct {
	Broker  int32
	Epoch   epoch.Broker // the broker epoch of the registration that ended
	At      Millis
	Leaving bool // it had requested a controlled shutdown
	Watched bool // another controller was active then, so Leaving is unknown
}

// TopicMemory is a topic with the other state that the machine has of it.
type TopicMemory struct {
	cluster.Topic
	Marked bool // it is marked for deletion
	// DeletedBy are the brokers that have deleted all their replicas, sorted, while the topic is being deleted.
	DeletedBy []int32
	// DeletionWaitsFor is what delays the deletion, empty if nothing does.
	DeletionWaitsFor string
	Lost             []LostLeader // sorted by Number
	Bad              string       // why its znode cannot be parsed; the topic is as it was before
	// Rescues are the offline partitions that log comparison or unclean.recovery.strategy handles, sorted by Number.
	Rescues []RescueMemory
}

// RescueMemory is why log comparison or unclean.recovery.strategy has not elected a leader yet.
type RescueMemory struct {
	Number int32
	// Until is when the wait for members of the ISR ends, 0 if there is none.
	Until Millis
	// Live are the replicas as they were measured last, and At is when; empty if they were not measured yet.
	Live []recovery.Candidate
	At   Millis
	Why  string // why no leader is elected yet; empty while logs are measured or the election is under way
	// Comparing: the in-sync replicas have restarted, and the replicas' logs are compared.
	Comparing bool
	// AfterLoss: some log in the cluster has lost records, so the wait is the long one.
	AfterLoss bool
	// MayLackRecords: nothing shows that an online replica has all records, which also makes the wait the long one.
	MayLackRecords bool
}

// LostLeader is the last leader of a partition that went offline under this claim.
type LostLeader struct {
	Number int32
	Leader int32 // the last leader
	At     Millis
}

// Snapshot copies everything except topics. Its cost does not depend on the number of partitions.
func (m *Machine) Snapshot() Memory {
	out := Memory{
		ID: m.id, Fence: m.fence, Settings: m.settings, Image: m.image.WithoutTopics(), UncleanDynamic: m.topicConfigs.dynamic(), Now: m.now,
		Registered: maps.Clone(m.registeredAt), Live: m.Live(),
	}
	if bad := m.unreadable[scopeDefaults]; len(bad) > 0 {
		out.DefaultsBad = bad[0].Reason
	}
	for _, id := range slices.Sorted(maps.Keys(m.offlineBrokers)) {
		out.Away = append(out.Away, m.offlineBrokers[id])
	}
	return out
}

// Live returns the mark of the current brokers.
func (m *Machine) Live() LiveMark {
	mark := LiveMark{gen: m.outbox.LiveGeneration()}
	for _, b := range m.image.Brokers() {
		if m.image.ShuttingDown(b.ID) {
			mark.leaving++
		}
	}
	return mark
}

// TopicNames returns the names of all topics, in no particular order.
func (m *Machine) TopicNames() []string { return m.image.TopicNames() }

// SnapshotTopics copies topics until they have limit partitions or more, and returns the remaining names. It skips topics that do not exist any
// more.
func (m *Machine) SnapshotTopics(names []string, limit int) (topics []TopicMemory, left []string) {
	for n := 0; len(names) > 0 && n < limit; names = names[1:] {
		t, ok := m.image.CopyTopic(names[0])
		if !ok {
			continue
		}
		n += len(t.Partitions)
		topic := TopicMemory{Topic: t, Marked: m.topicDeletions.queued(&t), Bad: m.badTopics[t.Name]}
		topic.DeletedBy, topic.DeletionWaitsFor = m.topicDeletions.needs(&t)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if !p.Known || p.State.Leader != isr.NoLeader {
				continue
			}
			id := partition.ID{Topic: t.Name, Number: p.Number}
			if l, ok := m.leaderless.lastLeader(id); ok {
				topic.Lost = append(topic.Lost, l)
			}
			if r, ok := m.logComparisons.memory(id, p); ok {
				topic.Rescues = append(topic.Rescues, r)
			} else if r, ok := m.uncleanRecovery.memory(id); ok {
				topic.Rescues = append(topic.Rescues, r)
			}
		}
		topics = append(topics, topic)
	}
	return topics, names
}

// Resume returns an active machine with the state in mem. The machine has decided every partition, and the plan is the result. It has no pending
// updates, because it talks to no broker. It owns the image in mem from then on.
func Resume(mem Memory) (*Machine, Plan) {
	m := New()
	m.activate(cluster.Broker{ID: mem.ID}, mem.Fence, mem.Settings, mem.Image)
	m.topicConfigs.setDynamic(mem.UncleanDynamic)
	m.rereadAt = math.MaxInt64
	m.leaderElections.rebalanceAt(math.MaxInt64)
	m.logComparisons.disable()
	if mem.DefaultsBad != "" {
		m.unreadable[scopeDefaults] = []Bad{{scopeDefaults, mem.DefaultsBad}}
	}
	for _, t := range mem.Topics {
		if t.Marked {
			m.topicDeletions.resume(t.Name)
		}
		if t.Bad != "" {
			m.badTopics[t.Name] = t.Bad
		}
		m.image.PutTopic(t.Topic)
	}
	m.scheduler.recheckAll()
	m.settle()
	return m, m.plan
}
