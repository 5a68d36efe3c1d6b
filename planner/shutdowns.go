package planner

import (
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/news"
	"baton/internal/waits"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// shutdowns is the controlled shutdowns that brokers have requested.
type shutdowns struct {
	base
	calls []*shutdownCall
	// refused has the partitions that a broker led as their only in-sync replica when its last request was answered, by broker.
	refused map[int32]*refusedShutdown
}

type refusedShutdown struct {
	epoch epoch.Broker
	led   cluster.Slots
}

func (sd *shutdowns) reset(m *Machine) {
	*sd = shutdowns{base: base{m}, refused: map[int32]*refusedShutdown{}}
}

// status returns a replica's status for decisions. A leader whose shutdown was refused counts as alive until it asks again, as with
// Kafka's controller. If it gave way to the first follower that joins, the ISR would have one member again, although the broker may not
// stop at all.
func (sd *shutdowns) status(p *cluster.Partition, b int32) partition.ReplicaStatus {
	s := sd.m.image.ReplicaStatus(p, b)
	if s != partition.ShuttingDown || p.State.Leader != b || p.Assignment.Reassigning() || sd.m.image.Restarted(p, b) {
		return s
	}
	if r := sd.refused[b]; r != nil && !sd.m.staleEpoch(b, r.epoch) && r.led.Has(p.Slot()) {
		return partition.Alive
	}
	return s
}

// noteRefusal keeps the partitions for which a broker has no successor.
func (sd *shutdowns) noteRefusal(c *shutdownCall, remaining []partition.ID) {
	r := &refusedShutdown{epoch: c.epoch}
	for _, id := range remaining {
		if p := sd.m.image.Partition(id); len(p.State.ISR) == 1 {
			r.led.Add(p.Slot())
		}
	}
	sd.refused[c.broker] = r
}

// anyWaits reports whether a broker waits for the answer.
func (sd *shutdowns) anyWaits() bool { return len(sd.calls) > 0 }

// ControlledShutdown (API 7, v1–3): a broker asks the controller to move its leaders, before it stops.
type ControlledShutdown struct {
	Broker      int32
	BrokerEpoch epoch.Broker // epoch.UnknownBroker in version 1 of the request, which has no broker epoch
}

func (ControlledShutdown) call() {}

// ControlledShutdownReply lists the partitions that the broker still leads.
type ControlledShutdownReply struct {
	Err       *kerr.Error
	Remaining []partition.ID
}

func (ControlledShutdownReply) reply() {}

// shutdownCall is one request for a controlled shutdown. It is answered when the broker leads no partition that another replica could lead, and the
// brokers know the new leaders.
type shutdownCall struct {
	token  uint64
	broker int32
	epoch  epoch.Broker
	reread bool // the states of the remaining partitions were read again, which happens once

	led         cluster.Slots // the partitions that the broker led when it asked; after writtenAt, only those that have moved
	unconfirmed cluster.Slots // the broker's partitions whose leaders may not know yet that it stops
	writtenAt   Millis        // when ZooKeeper had acknowledged all changes, 0: not yet
}

// shutdownWait is how long a broker that shuts down waits for other brokers, after ZooKeeper has acknowledged the new leaders. If it stopped before they
// lead, its clients would lose their connections with requests in flight, instead of being told to look for the new leader. It may take until
// the next tick. Brokers that are not connected do not count.
const shutdownWait Millis = waits.ShutdownMS

// controlledShutdown marks a broker as shutting down. The decisions about its partitions then elect other leaders, and remove the broker from the
// ISRs.
func (sd *shutdowns) controlledShutdown(token uint64, c ControlledShutdown) {
	b := sd.m.image.Broker(c.Broker)
	switch {
	case b == nil:
		sd.m.reply(token, ControlledShutdownReply{Err: kerr.BrokerNotAvailable})
		return
	case c.BrokerEpoch != epoch.UnknownBroker && c.BrokerEpoch != b.Epoch:
		// A larger epoch belongs to a registration that was not read yet. The broker sends the request again.
		sd.m.plan.RereadBrokers = c.BrokerEpoch > b.Epoch
		sd.m.reply(token, ControlledShutdownReply{Err: kerr.StaleBrokerEpoch})
		return
	}
	if !sd.m.image.ShuttingDown(c.Broker) {
		sd.m.image.SetShuttingDown(c.Broker)
		sd.m.noteNews(c.Broker, news.ShuttingDown, "is shutting down")
	}
	delete(sd.refused, c.Broker)
	sd.m.outbox.QueueMetadataOf(c.Broker)
	sd.m.scheduler.recheckAllOn(c.Broker)
	sd.m.stateReads.replicasStop(c.Broker)
	sd.m.outbox.StopFollowers(c.Broker)
	call := &shutdownCall{token: token, broker: c.Broker, epoch: b.Epoch, unconfirmed: sd.m.image.HostedBy(c.Broker).Clone()}
	for slot := range call.unconfirmed.All() {
		if _, p := sd.m.image.At(slot); p.Known && p.State.Leader == c.Broker {
			call.led.Add(slot)
		}
	}
	sd.calls = append(sd.calls, call)
}

func (sd *shutdowns) forgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, c := range sd.calls {
		c.led.Remove(p.Slot())
		c.unconfirmed.Remove(p.Slot())
	}
	for _, r := range sd.refused {
		r.led.Remove(p.Slot())
	}
}

func (sd *shutdowns) answerCalls() {
	open := sd.calls[:0]
	for _, c := range sd.calls {
		if sd.m.staleEpoch(c.broker, c.epoch) {
			sd.m.reply(c.token, ControlledShutdownReply{Err: kerr.BrokerNotAvailable})
			continue
		}
		if c.writtenAt > 0 && !sd.delivered(c) {
			open = append(open, c)
			continue
		}
		remaining, busy := sd.stillLed(c.broker)
		if busy {
			open = append(open, c)
			continue
		}
		if len(remaining) > 0 && sd.m.settings.LeadersWriteISR && !c.reread {
			c.reread = true // the ISR may have expanded since: in a rolling restart this has just happened
			sd.m.stateReads.readStates(remaining)
			open = append(open, c)
			continue
		}
		if c.writtenAt == 0 && !sd.written(c) {
			open = append(open, c)
			continue
		}
		sd.noteRefusal(c, remaining)
		sd.m.reply(c.token, ControlledShutdownReply{Remaining: remaining})
	}
	sd.calls = open
}

// written notes that ZooKeeper has acknowledged the new leaders, and reports whether they are delivered already.
func (sd *shutdowns) written(c *shutdownCall) bool {
	c.writtenAt = max(sd.m.now, 1)
	for _, slot := range c.led.List() {
		if _, p := sd.m.image.At(slot); p.State.Leader == c.broker { // no other replica can lead it
			c.led.Remove(slot)
			c.unconfirmed.Remove(slot)
		}
	}
	return sd.delivered(c)
}

// delivered reports whether the new leaders have confirmed that they lead, the broker knows that it does not, and all other brokers know it;
// or whether shutdownWait has passed.
func (sd *shutdowns) delivered(c *shutdownCall) bool {
	return sd.m.now-c.writtenAt >= shutdownWait || sd.m.outbox.ConfirmedByLeaders(&c.unconfirmed) && sd.m.outbox.KnownToAll(&c.led)
}

// stillLed returns the partitions with more than one replica that a broker leads. busy is true if a state of the broker's partitions is being
// written, or one that it leads is being read.
func (sd *shutdowns) stillLed(broker int32) (led []partition.ID, busy bool) {
	hosted := sd.m.image.HostedBy(broker)
	if sd.m.scheduler.anyBusy(hosted) || sd.m.topicWrites.writesTopicOn(broker) {
		return nil, true
	}
	for slot := range hosted.All() {
		t, p := sd.m.image.At(slot)
		if p.Known && p.State.Leader == broker && len(p.VisibleAssignment().Replicas) > 1 && t.Held == "" {
			id := sd.m.image.ID(slot)
			if sd.m.stateReads.reading(id) {
				return nil, true
			}
			led = append(led, id)
		}
	}
	slices.SortFunc(led, partition.Compare)
	return led, false
}
