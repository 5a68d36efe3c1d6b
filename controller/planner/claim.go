package planner

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/restore"
	"baton/controller/planner/internal/topics"
	"baton/internal/phrase"
)

// claim builds the image from what was read after the claim. Brokers are sent the list of live brokers first, then LeaderAndIsr for their
// own partitions, then UpdateMetadata for all. Each phase says what it needs from those before it. No partition is decided here: all are
// marked as pending at the end.
func (m *Machine) claim(c api.Claimed) {
	if m.active {
		m.resign(false) // claimed again without having lost the role in between
	}
	m.reset()
	// No area may see the orders from a backup.
	restore.DropOrders(&c)
	c.Self.ID = c.ID
	m.activate(c.Self, c.Fence, c.Settings, cluster.NewImage(append([]int32{c.ID}, c.Batons...)))
	m.rereadAt, m.ctx.ClaimedAt = m.ctx.Now+30_000, m.ctx.Now
	m.leaderElections.RebalanceAt(m.ctx.Now + elections.FirstRebalance)
	m.ctx.TopicConfigs.DefaultsChanged(c.Defaults)
	m.enableFeatures()
	m.topicDeletions.SetMarkers(c.Deleting) // before the topics: those that are marked for deletion get no leaders
	m.loadBrokers(&c)
	m.ctx.BrokerSettings.Update()
	m.loadTopics(&c)
	m.registerBrokers(&c)
	m.loadRecords(&c)
	m.topicZnodes.RepairAll()
	m.reassignments.LegacyRead(c.Reassigning)
	m.ctx.Scheduler.RecheckAll()
	known := slices.Clone(m.ctx.Image.OfflineHosts())
	for _, b := range m.ctx.Image.Brokers() {
		known = append(known, b.ID)
	}
	m.ctx.Note(api.Note{Kind: api.NoteBroker, Broker: -1, About: &news.About{What: news.Claim, Brokers: known},
		Text: fmt.Sprintf("claimed the controller role, %v: %s, %s, %s", c.Fence, phrase.Count(len(c.Brokers), "broker"),
			phrase.Count(m.ctx.Image.TopicCount(), "topic"), phrase.Count(m.ctx.Image.PartitionCount(), "partition"))})
}

// loadBrokers puts the registered brokers and their marks into the image, and settles which ids are those of Batons. The topics need both,
// because an assignment that names a Baton is repaired.
func (m *Machine) loadBrokers(c *api.Claimed) {
	for _, b := range c.Brokers {
		if !m.ctx.Image.IsBaton(b.ID) {
			m.ctx.Image.PutBroker(b) // repairs of assignments choose among these brokers
		}
	}
	m.ctx.Image.SetUnreadableBrokers(c.BadIDs)
	m.drains.Load(c.Drained)
	m.stalls.Load(c.Demoted)
	m.jobs.Expect(c.JobOpen || c.JobThrottles)
	m.inSyncOnBatons(c.States)
}

// loadTopics completes the image with the topics and their states. The removed topics come first, because one that exists again continues
// with its old id. Renumber changes the slots, so it precedes all that is kept by slot.
func (m *Machine) loadTopics(c *api.Claimed) {
	m.removedTopics.LoadRemoved(c.Removed)
	states := topics.IndexStates(c.States)
	m.leaderless.NoteOfflineAtClaim(c.States)
	oldestFirst := slices.Clone(c.Topics)
	// Of two topics with one id, the older one keeps it.
	slices.SortStableFunc(oldestFirst, func(a, b api.TopicRead) int { return cmp.Compare(a.Created, b.Created) })
	partitions := 0
	for i := range oldestFirst {
		partitions += len(oldestFirst[i].Partitions)
	}
	m.ctx.Image.Reserve(partitions)
	for _, t := range oldestFirst {
		m.topicZnodes.ApplyTopicZnode(t, states)
	}
	m.ctx.Image.Renumber()
}

// registerBrokers opens a channel to each broker, and queues the complete image for it. The records of forgotten brokers come first,
// because one that has returned has to delete its obsolete logs before it is sent a partition.
func (m *Machine) registerBrokers(c *api.Claimed) {
	m.forgottenBrokers.Load(c.Forgotten, kernel.MayBeFromBackup(c.History))
	m.ctx.SetUnreadable(kernel.ScopeBrokers, c.BadBrokers)
	for _, text := range c.Alarms {
		m.ctx.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Text: text})
	}
	m.ctx.Outbox.LiveChanged()
	all := m.ctx.Outbox.Everything()
	for i := range c.States {
		all.LastWrite = max(all.LastWrite, c.States[i].Zxid)
	}
	for _, b := range c.Brokers {
		m.brokerRegistered(b, all)
	}
	clear(m.ctx.RegisteredAt) // it is unknown when these brokers registered
}

// loadRecords continues with what earlier Batons have stored. It needs the complete image and the brokers' queues. The history comes first,
// because the other records are judged by it. The restore comes last, because it holds partitions by the restarts and removals that the
// others have found.
func (m *Machine) loadRecords(c *api.Claimed) {
	m.ctx.BrokerHistory.Load(c.History)
	m.ctx.BrokerHistory.LoadDeletions(c.History, func(topic string) bool { return m.removedTopics.Of(topic) != nil })
	m.passedOver.Load(c.PassedOver)
	if c.JobOpen {
		m.ctx.BrokerHistory.DoubtJob()
	}
	m.reassignments.LoadRemovals(c.History)
	m.jobs.LoadCopies()
	m.topicZnodes.AdoptCopies()
	m.ctx.Outbox.NoteLeaders()
	m.registrations.Load(c) // afterwards, because a leader whose restart is only possible may still lead
	m.restore.Load(c.Restore)
	m.coldStart.Load()
}
