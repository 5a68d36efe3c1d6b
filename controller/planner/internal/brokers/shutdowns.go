package brokers

import (
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/waits"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Shutdowns is the controlled shutdowns that brokers have requested.
type Shutdowns struct {
	base
	calls []*shutdownCall
	// refused has the partitions that a broker led as their only in-sync replica when its last request was answered, by broker.
	refused map[int32]*refusedShutdown
}

type refusedShutdown struct {
	epoch epoch.Broker
	led   cluster.Slots
}

func (sd *Shutdowns) Reset(env *Env) {
	*sd = Shutdowns{base: base{env: env}, refused: map[int32]*refusedShutdown{}}
}

// Status returns a replica's status for decisions. A leader whose shutdown was refused counts as alive until it asks again, as with
// Kafka's controller. If it gave way to the first follower that joins, the ISR would have one member again, although the broker may not
// stop at all. An in-sync replica that has restarted counts as restarted, also while it shuts down.
func (sd *Shutdowns) Status(p *cluster.Partition, b int32) partition.ReplicaStatus {
	s := sd.env.Image.ReplicaStatus(p, b)
	if s == partition.ShuttingDown && p.State.ISR.Has(b) && sd.env.Image.Restarted(p, b) {
		return partition.Restarted
	}
	if s != partition.ShuttingDown || p.State.Leader != b || p.Assignment.Reassigning() {
		return s
	}
	if r := sd.refused[b]; r != nil && !sd.env.StaleEpoch(b, r.epoch) && r.led.Has(p.Slot()) {
		return partition.Alive
	}
	return s
}

// noteRefusal keeps the partitions for which a broker has no successor.
func (sd *Shutdowns) noteRefusal(c *shutdownCall, remaining []partition.ID) {
	r := &refusedShutdown{epoch: c.epoch}
	for _, id := range remaining {
		if p := sd.env.Image.Partition(id); len(p.State.ISR) == 1 {
			r.led.Add(p.Slot())
		}
	}
	sd.refused[c.broker] = r
}

// AnyWaits reports whether a broker waits for the answer to its ControlledShutdown.
func (sd *Shutdowns) AnyWaits() bool { return len(sd.calls) > 0 }

// shutdownCall is one request for a controlled shutdown. It is answered when the broker leads no partition that another replica could lead,
// and the brokers know the new leaders.
type shutdownCall struct {
	token  uint64
	broker int32
	epoch  epoch.Broker
	reread bool // the states of the remaining partitions were read again, which happens once

	led         cluster.Slots // the partitions that the broker led when it asked; after writtenAt, only those that have moved
	unconfirmed cluster.Slots // the broker's partitions whose leaders may not know yet that it stops
	writtenAt   api.Millis    // when ZooKeeper had acknowledged all changes, 0: not yet
}

// shutdownWait is how long a broker that shuts down waits for other brokers, after ZooKeeper has acknowledged the new leaders. If it
// stopped before they lead, its clients would lose their connections with requests in flight, instead of being told to look for the new
// leader. It may take until the next tick. Brokers that are not connected do not count.
const shutdownWait api.Millis = waits.ShutdownMS

// ControlledShutdown marks a broker as shutting down. The decisions about its partitions then elect other leaders, and remove the broker
// from the ISRs. A request of another registration is refused, because it would take the leaders from a broker that is not stopping.
// AnswerCalls sends the reply.
func (sd *Shutdowns) ControlledShutdown(token uint64, c api.ControlledShutdown) {
	b := sd.env.Image.Broker(c.Broker)
	switch {
	case b == nil:
		sd.env.Reply(token, api.ControlledShutdownReply{Err: kerr.BrokerNotAvailable})
		return
	case c.BrokerEpoch != epoch.UnknownBroker && c.BrokerEpoch != b.Epoch:
		// A larger epoch belongs to a registration that was not read yet. The broker sends the request again.
		sd.env.Plan.RereadBrokers = c.BrokerEpoch > b.Epoch
		sd.env.Reply(token, api.ControlledShutdownReply{Err: kerr.StaleBrokerEpoch})
		return
	}
	if !sd.env.Image.ShuttingDown(c.Broker) {
		sd.env.Image.SetShuttingDown(c.Broker)
		sd.env.NoteNews(c.Broker, news.ShuttingDown, "is shutting down")
	}
	delete(sd.refused, c.Broker)
	sd.env.StateReads.ReplicasStop(c.Broker)
	sd.env.Outbox.QueueShutdown(c.Broker)
	call := &shutdownCall{token: token, broker: c.Broker, epoch: b.Epoch, unconfirmed: sd.env.Image.HostedBy(c.Broker).Clone()}
	for slot := range call.unconfirmed.All() {
		if _, p := sd.env.Image.At(slot); p.Known && p.State.Leader == c.Broker {
			call.led.Add(slot)
		}
	}
	sd.env.Pace.BeginShutdown(c.Broker, &call.led)
	sd.calls = append(sd.calls, call)
}

// ForgetPartition removes a deleted partition from all sets, because another partition will get its slot.
func (sd *Shutdowns) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, c := range sd.calls {
		c.led.Remove(p.Slot())
		c.unconfirmed.Remove(p.Slot())
	}
	for _, r := range sd.refused {
		r.led.Remove(p.Slot())
	}
}

// AnswerCalls answers the brokers whose controlled shutdown has come as far as it can.
func (sd *Shutdowns) AnswerCalls() { sd.calls = slices.DeleteFunc(sd.calls, sd.answer) }

// answer takes a call through its waits, and reports whether it has answered it. The call waits until ZooKeeper has the new leaders, and
// then until the brokers know them. What the broker still leads is found again after the second wait, because it may have changed.
func (sd *Shutdowns) answer(c *shutdownCall) (answered bool) {
	if sd.env.StaleEpoch(c.broker, c.epoch) {
		sd.env.Reply(c.token, api.ControlledShutdownReply{Err: kerr.BrokerNotAvailable})
		return true
	}
	if c.writtenAt > 0 && !sd.delivered(c) {
		return false
	}
	remaining, busy := sd.stillLed(c.broker)
	switch {
	case busy:
		return false
	case len(remaining) > 0 && sd.env.Settings.LeadersWriteISR && !c.reread:
		c.reread = true // the ISR may have expanded since: in a rolling restart this has just happened
		sd.env.StateReads.ReadStates(remaining)
		return false
	case c.writtenAt == 0:
		sd.noteWritten(c)
		if !sd.delivered(c) {
			return false
		}
	}
	sd.noteRefusal(c, remaining)
	sd.env.Reply(c.token, api.ControlledShutdownReply{Remaining: remaining})
	return true
}

// noteWritten notes that ZooKeeper has acknowledged the new leaders. The partitions that the broker keeps are not awaited.
func (sd *Shutdowns) noteWritten(c *shutdownCall) {
	c.writtenAt = max(sd.env.Now, 1)
	for _, slot := range c.led.List() {
		if _, p := sd.env.Image.At(slot); p.State.Leader == c.broker { // no other replica can lead it
			c.led.Remove(slot)
			c.unconfirmed.Remove(slot)
		}
	}
}

// delivered reports whether the new leaders have confirmed that they lead, the broker knows that it does not, and all other brokers know
// it; or whether shutdownWait has passed.
func (sd *Shutdowns) delivered(c *shutdownCall) bool {
	return sd.env.Now-c.writtenAt >= shutdownWait || sd.env.Outbox.Leaders.HaveConfirmed(&c.unconfirmed) && sd.env.Outbox.KnownToAll(&c.led)
}

// stillLed returns the partitions with more than one replica that a broker leads. busy is true if a state of the broker's partitions is
// being written or waits for its portion, or one that it leads is being read. The list is not final then, so the reply has to wait.
func (sd *Shutdowns) stillLed(broker int32) (led []partition.ID, busy bool) {
	hosted := sd.env.Image.HostedBy(broker)
	if sd.env.Scheduler.AnyBusy(hosted) || sd.env.Pace.AnyWaits(hosted) || sd.env.TopicWrites.WritesTopicOn(broker) {
		return nil, true
	}
	for slot := range hosted.All() {
		t, p := sd.env.Image.At(slot)
		if p.Known && p.State.Leader == broker && len(p.VisibleAssignment().Replicas) > 1 && t.Held == "" {
			id := sd.env.Image.ID(slot)
			if sd.env.StateReads.Reading(id) {
				return nil, true
			}
			led = append(led, id)
		}
	}
	slices.SortFunc(led, partition.Compare)
	return led, false
}

func (sd *Shutdowns) DropBroker(id int32) { delete(sd.refused, id) }
