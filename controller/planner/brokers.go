package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/outbox"
)

// brokersChanged compares /brokers/ids with the image. A higher broker epoch means that the broker has registered again, however fast that
// was. The partitions that it led get another leader, and it leaves the ISR of the others, as its replicas have the status Restarted until
// a state is decided that takes the new registration into account. A registration that cannot be read does not count as offline.
func (m *Machine) brokersChanged(e api.BrokersChanged) {
	m.ctx.SetUnreadable(kernel.ScopeBrokers, e.Bad)
	seen := map[int32]bool{}
	for _, b := range e.Brokers {
		if m.ctx.Image.IsBaton(b.ID) {
			continue
		}
		seen[b.ID] = true
		old := m.ctx.Image.Broker(b.ID)
		switch {
		case old == nil:
			m.ctx.Outbox.LiveChanged()
			m.brokerRegistered(b, m.ctx.Outbox.Everything())
			m.ctx.NoteNews(b.ID, news.Registered, "registered")
		case old.Epoch < b.Epoch:
			m.ctx.Outbox.LiveChanged()
			m.brokerRegistered(b, m.ctx.Outbox.Everything())
			m.ctx.StateReads.ReplicasStop(b.ID)
			m.ctx.NoteNews(b.ID, news.RegisteredAgain, fmt.Sprintf("registered again: broker epoch %d -> %d", old.Epoch, b.Epoch))
		case old.Epoch > b.Epoch:
			// The list was read before the one that the image is from. A newer one follows.
		case !sameAddress(*old, b):
			m.ctx.Outbox.LiveChanged()
			m.ctx.Image.PutBroker(b)
			m.ctx.Plan.Channels = append(m.ctx.Plan.Channels, api.ChannelChange{Broker: b})
			m.ctx.NoteBroker(b.ID, "changed its endpoints or rack")
		}
	}
	for _, b := range m.ctx.Image.Brokers() {
		if !seen[b.ID] && !slices.Contains(e.BadIDs, b.ID) {
			m.ctx.Outbox.LiveChanged()
			m.brokerOffline(b.ID)
		}
	}
	for _, id := range m.ctx.Image.SetUnreadableBrokers(e.BadIDs) {
		m.ctx.Scheduler.RecheckAllOn(id)
		if m.ctx.Image.Broker(id) != nil {
			continue
		}
		if slices.Contains(e.BadIDs, id) {
			m.ctx.BrokerHistory.BrokerRegistered(id)
		} else {
			m.ctx.BrokerHistory.BrokerOffline(id)
		}
	}
	m.topicZnodes.RepairAll()
	m.topicDeletions.RecheckAll()
}

func sameAddress(a, b cluster.Broker) bool {
	return slices.Equal(a.Endpoints, b.Endpoints) && a.Rack == b.Rack && a.HasRack == b.HasRack
}

// brokerRegistered handles a new registration. The broker is sent everything, and the other brokers are sent that its replicas are online.
// The order matters: the image gets the broker first, and the outbox then builds its queue from the image. The areas after that withhold
// replicas or add deletions in this queue, before any request is sent.
func (m *Machine) brokerRegistered(b cluster.Broker, all *outbox.Everything) {
	if m.ctx.Image.IsBaton(b.ID) {
		return
	}
	m.suspicions.RegistrationEnded(b.ID)
	m.logComparisons.BrokerRegistered(b)
	m.ctx.Image.PutBroker(b)
	m.ctx.LogStarts.BrokerRegistered(b.ID)
	m.ctx.Successors.RegistrationEnded(b.ID)
	// This needs the entry that the next line deletes.
	m.isrChanges.BrokerRegistered(b.ID, m.ctx.OfflineBrokers[b.ID])
	delete(m.ctx.OfflineBrokers, b.ID)
	m.ctx.RegisteredAt[b.ID] = m.ctx.Now
	m.ctx.Outbox.Register(b, all, m.reassignments.DeletedOn(b.ID))
	m.passedOver.BrokerRegistered(b.ID)
	if _, claims := m.ctx.Event.(api.Claimed); !claims { // a claim checks all partitions
		m.ctx.BrokerHistory.BrokerRegistered(b.ID)
		m.registrations.BrokerRegistered(b.ID)
		m.stalls.RegistrationEnded(b.ID)
		m.ctx.Scheduler.RecheckAllOn(b.ID)
	}
	m.reassignments.BrokerRegistered(b.ID)
	m.ctx.Outbox.DeleteOrphansOn(b.ID)
	m.returnedBrokers.BrokerRegistered(b.ID)
	m.ctx.Plan.Channels = append(m.ctx.Plan.Channels, api.ChannelChange{Broker: b})
}

// brokerOffline handles the end of a registration: it closes the channel, and has the broker's partitions decided. The calls before
// RemoveBroker still need the registration and its marks, and those after it have to see the broker offline.
func (m *Machine) brokerOffline(id int32) {
	m.ctx.Plan.Channels = append(m.ctx.Plan.Channels, api.ChannelChange{Broker: *m.ctx.Image.Broker(id), Close: true})
	m.ctx.OfflineBrokers[id] = api.Away{Broker: id, Epoch: m.ctx.Image.Broker(id).Epoch, At: m.ctx.Now, Leaving: m.ctx.Image.ShuttingDown(id)}
	delete(m.ctx.RegisteredAt, id)
	m.ctx.BrokerHistory.BrokerOffline(id)
	m.suspicions.RegistrationEnded(id)
	m.stalls.RegistrationEnded(id)
	m.logComparisons.RegistrationEnded(id)
	m.ctx.LogStarts.BrokerOffline(id)
	m.ctx.Successors.RegistrationEnded(id)
	m.ctx.Image.RemoveBroker(id)
	m.ctx.Outbox.Unregister(id)
	m.ctx.Outbox.QueueMetadataOf(id)
	m.ctx.Scheduler.RecheckAllOn(id)
	m.ctx.StateReads.ReplicasStop(id)
	m.isrChanges.BrokerOffline(id)
	m.ctx.NoteNews(id, news.Offline, "is offline")
}

// logDirFailed sends the brokers a LeaderAndIsr request with all their replicas. Their responses have KAFKA_STORAGE_ERROR for the replicas
// in the failed log directory. The notification names only the broker, so there is no other way to find them.
func (m *Machine) logDirFailed(e api.LogDirFailed) {
	for _, b := range e.Brokers {
		if m.ctx.Outbox.Registered(b) {
			m.ctx.Outbox.QueueReplicasOf(b)
			m.jobs.LogDirFailed(b)
			m.ctx.NoteBroker(b, "reported a failed log directory")
		}
	}
	m.ctx.SetUnreadable(kernel.ScopeLogDirs, e.Bad)
	m.ctx.Notifications.DeleteNotifications(e.Paths)
}
