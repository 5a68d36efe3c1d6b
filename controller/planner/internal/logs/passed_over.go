package logs

import (
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/outbox"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/loss"
)

// After an unclean election, the replicas that were in sync before may have records that no other replica has. Such a replica truncates its
// log as soon as it is sent its new leader. So when its broker is online again, the outbox withholds the replica, and its log is compared
// with the new leader's first. The same is done after an election that has stopped waiting for a replica's log. Until then the election
// counts as a possible loss; see package loss. Of the records that the leader lacks, only those below a high watermark are certainly lost:
// a leader is nearly always ahead of its followers, and each failover truncates such records.
//
// Another controller records none of its elections. So after it, each returning replica outside the ISR is compared, and only a certain
// loss is reported.

// PassedOver is the replicas that may have records which the leader lacked at its election, and have not been compared with it since.
type PassedOver struct {
	base
	byBroker map[int32]map[partition.ID]passedAt // the partitions in which each broker was passed over; no set is empty
	// missed has the brokers that may have truncated such logs before the claim, in partitions that the record of losses does not list.
	missed map[int32]bool
	// proposed has the elections with a loss whose states are not acknowledged. They are recorded before they are written.
	proposed map[partition.ID]loss.Election
}

// passedAt is the first election that has passed a replica over.
type passedAt struct {
	epoch   epoch.Leader // of the state before it
	vouched int64        // see loss.Election
	// mayHaveTruncated: its broker may have been online since, under another controller. Then its log can still prove a loss, but not that
	// there is none.
	mayHaveTruncated bool
	// unrecorded: no such election is known, but another controller may have made one. epoch is not set.
	unrecorded bool
}

func (po *PassedOver) Reset(env *Env) {
	*po = PassedOver{base: base{env: env}, byBroker: map[int32]map[partition.ID]passedAt{}, missed: map[int32]bool{},
		proposed: map[partition.ID]loss.Election{}}
}

func (po *PassedOver) ForgetPartition(id partition.ID, _ *cluster.Partition) {
	delete(po.proposed, id)
	for _, b := range po.brokersOf(id) {
		po.remove(b, id)
	}
}

// brokersOf returns the sorted brokers that were passed over in a partition.
func (po *PassedOver) brokersOf(id partition.ID) (brokers []int32) {
	for b, ids := range po.byBroker {
		if _, passed := ids[id]; passed {
			brokers = append(brokers, b)
		}
	}
	slices.Sort(brokers)
	return brokers
}

// StateProposed is called before a state is written.
func (po *PassedOver) StateProposed(c *kernel.Change) {
	if c.Loss != nil {
		po.proposed[c.ID] = c.Loss.Election
	}
}

// StateApplied keeps which replicas an election has passed over. The log of one that a reassignment has removed is never compared.
func (po *PassedOver) StateApplied(c *kernel.Change, p *cluster.Partition) {
	if e, recorded := po.proposed[c.ID]; recorded && c.Loss == nil && e.LeaderEpoch == int32(c.From.LeaderEpoch) {
		po.env.Note(api.Note{Kind: api.NoteUnmade, Partition: c.ID, Broker: -1, Returned: &api.Returned{SinceEpoch: c.From.LeaderEpoch},
			Text: fmt.Sprintf("%v: the election that was recorded as a possible loss has not taken place", c.ID)})
	}
	if delete(po.proposed, c.ID); c.Loss != nil {
		for _, b := range c.Loss.Uncompared {
			po.Add(b, c.ID, c.Loss.Election)
		}
	}
	for _, b := range po.brokersOf(c.ID) {
		if !p.IsVisibleOn(b) {
			po.env.Outbox.Release(b, c.ID)
			po.removed(b, c.ID)
		}
	}
}

// clockSkew is how much the clock of an earlier Baton may differ from that of ZooKeeper.
const clockSkew api.Millis = 30_000

// Load continues with the replicas that earlier Batons have passed over. It is too late for those whose brokers are online. An entry
// without a topic stands for partitions that the record had no room for: each one counts whose ISR has changed since the election, and
// lacks the broker. A log that may have been truncated meanwhile must never clear a possible loss.
func (po *PassedOver) Load(replicas []api.PassedOverReplica) {
	im := po.env.Image
	for _, r := range replicas {
		electedAt := po.env.Now - api.Millis(r.AgeMS)
		mayHaveTruncated := po.env.BrokerHistory.OfflineSince(r.Broker) > electedAt
		switch p := im.Partition(r.ID); {
		case r.ID.Topic == "" && mayHaveTruncated:
			po.missed[r.Broker] = true
		case r.ID.Topic == "":
			for _, id := range im.PartitionsOn(r.Broker) {
				p := im.Partition(id)
				if p.Known && api.Millis(p.ISRSince)*1000 >= electedAt-clockSkew && !p.State.ISR.Has(r.Broker) && p.IsVisibleOn(r.Broker) {
					po.Add(r.Broker, id, loss.Election{LeaderEpoch: int32(p.State.LeaderEpoch)})
				}
			}
		case p == nil || im.Topic(r.ID.Topic).Created != r.Election.Created:
		case im.Broker(r.Broker) != nil:
			po.note(r.Broker, r.ID, "is online again: the number of lost records is unknown: "+returnedUnseen,
				api.Returned{SinceEpoch: epoch.Leader(r.Election.LeaderEpoch)})
		case mayHaveTruncated: // that controller may also have elected a shorter log, so the leader vouches for nothing
			po.add(r.Broker, r.ID, passedAt{epoch: epoch.Leader(r.Election.LeaderEpoch), mayHaveTruncated: true})
		default:
			po.Add(r.Broker, r.ID, r.Election)
		}
	}
}

const returnedUnseen = "it may have truncated its log under another controller"

// Add has the log of a replica compared with its leader's before it follows.
func (po *PassedOver) Add(broker int32, id partition.ID, e loss.Election) {
	po.add(broker, id, passedAt{epoch: epoch.Leader(e.LeaderEpoch), vouched: e.Vouched})
}

// add notes a replica that was passed over, and withholds its leader if its broker is online. After several elections, the first one's
// epoch and the weakest proof count.
func (po *PassedOver) add(broker int32, id partition.ID, at passedAt) {
	if po.env.Settings.MeasureReturned <= 0 {
		return
	}
	if po.byBroker[broker] == nil {
		po.byBroker[broker] = map[partition.ID]passedAt{}
	}
	if first, passedBefore := po.byBroker[broker][id]; first.unrecorded {
		at.vouched = 0
	} else if passedBefore { // the leader may have lost records since
		at = passedAt{epoch: first.epoch, vouched: min(first.vouched, at.vouched),
			mayHaveTruncated: first.mayHaveTruncated || at.mayHaveTruncated}
	}
	po.byBroker[broker][id] = at
	if !at.unrecorded {
		po.env.ForgottenBrokers.PassedOver(broker, id)
	}
	if po.env.Outbox.Registered(broker) { // its log could not be measured, or it has registered during the write of the election
		po.withhold(broker, id)
	}
}

// PartitionsOf returns the partitions whose logs on a broker still have to be compared, in any order.
func (po *PassedOver) PartitionsOf(broker int32) []partition.ID {
	return slices.Collect(maps.Keys(po.byBroker[broker]))
}

// BrokerRegistered delays LeaderAndIsr for the partitions in whose elections a broker was passed over.
func (po *PassedOver) BrokerRegistered(broker int32) {
	for _, id := range ordered.KeysFunc(po.byBroker[broker], partition.Compare) {
		po.withhold(broker, id)
	}
	if po.env.BrokerHistory.IsUncompared(broker) {
		po.addUnrecorded(broker)
	}
}

// addUnrecorded has all logs of a broker compared that an election of another controller may have passed over.
func (po *PassedOver) addUnrecorded(broker int32) {
	for _, id := range po.env.Image.PartitionsOn(broker) {
		_, passed := po.byBroker[broker][id]
		p := po.env.Image.Partition(id)
		if !passed && p.Known && p.State.LeaderEpoch > 0 && !p.State.WasInSync(broker) && p.IsVisibleOn(broker) {
			po.add(broker, id, passedAt{unrecorded: true})
		}
	}
	if len(po.byBroker[broker]) == 0 {
		po.env.BrokerHistory.LogsCompared(broker)
	}
}

// withhold keeps a replica from learning its leader, which would make it truncate the log that has yet to be compared.
func (po *PassedOver) withhold(broker int32, id partition.ID) {
	if p := po.env.Image.Partition(id); p != nil && p.IsVisibleOn(broker) {
		po.env.Outbox.WithholdReplica(broker, p.Slot())
	} else {
		po.removed(broker, id)
	}
}

// LogsOpened starts to compare the logs that a broker has opened with those of their leaders. Each replica is released only with the
// answer, because it truncates its log as soon as it follows the leader, and the proof of a loss would be gone.
func (po *PassedOver) LogsOpened(f outbox.LogsOpened) {
	ask, registration := api.Ask{Broker: *po.env.Image.Broker(f.Broker)}, po.env.Outbox.Registration(f.Broker)
	for _, id := range f.IDs {
		s := po.env.Image.Partition(id).State
		ask.Logs = append(ask.Logs, api.AskedLog{ID: id, Epoch: s.LeaderEpoch, Leader: po.env.Image.Broker(s.Leader)})
	}
	po.env.Measurements.Measure([]api.Ask{ask}, f.Within, func(logs []api.MeasuredLog) {
		if po.env.Outbox.Registration(f.Broker) != registration {
			return // the broker is offline, or has registered again
		}
		hasRecords := slices.ContainsFunc(logs, func(l api.MeasuredLog) bool { return l.Log != nil && l.Log.End > 0 })
		for _, got := range logs {
			if po.env.Outbox.Release(f.Broker, got.ID) {
				po.compared(got, hasRecords)
			}
		}
	})
}

// WithholdingEnded handles a replica that is sent its leader without a comparison.
func (po *PassedOver) WithholdingEnded(f outbox.WithholdingEnded) {
	if f.Why == "" {
		po.removed(f.Broker, f.ID)
		return
	}
	po.notMeasured(f.Broker, f.ID, f.Why)
}

// compared reports which records the replica has and the leader does not have. An empty log may be on a new disk, unless the leader's was
// empty too and the broker has other records. Only records below a high watermark are reported as certainly lost. Intact lets the possible
// loss end, so it needs proof that this log has neither lost records nor can get more.
func (po *PassedOver) compared(got api.MeasuredLog, hasRecords bool) {
	if got.Log == nil {
		po.notMeasured(got.Broker, got.ID, got.Silent)
		return
	}
	if po.leaderHasFailed(po.env.Image.Partition(got.ID)) {
		po.notMeasured(got.Broker, got.ID, "its leader has failed meanwhile") // and may have lost records that this replica brings back
		return
	}
	at, more := po.byBroker[got.Broker][got.ID], max(got.Log.End-got.Parted, 0)
	if election.Era(int32(po.env.Image.Partition(got.ID).State.LeaderEpoch)) > election.Era(int32(at.epoch))+1 {
		got.LeastLost = 0 // that is the loss of a later election than the one that has passed this replica over
	}
	if at.mayHaveTruncated && more == 0 && got.LeastLost == 0 {
		po.notMeasured(got.Broker, got.ID, returnedUnseen)
		return
	}
	text := fmt.Sprintf("the leader has all records of its log, which ends at %d", got.Log.End)
	// A leader with an older disk has other records at the offsets of committed ones. The era of the replica's last record does not show
	// that these were given up: an in-sync replica has no record of the current era until a producer writes one.
	isRefuted := got.High > got.Parted
	if more > 0 && got.Parted < at.vouched && !isRefuted {
		more, text = 0, fmt.Sprintf("the leader has all its committed records; those from offset %d on were never committed", got.Parted)
	}
	lost := max(min(got.High-got.Parted, more), got.LeastLost)
	if at.unrecorded && lost > 0 { // the election was after its last record
		po.byBroker[got.Broker][got.ID] = passedAt{epoch: epoch.Leader(max(got.Log.Last.Min, 0))}
	}
	if lost > 0 && !po.env.Settings.ChecksTopicIDs() && po.env.Outbox.MayHaveOrphan(got.Broker, got.ID) {
		po.report(got.Broker, got.ID, "is online again: it had records that the leader lacks, which may be those of a deleted topic",
			api.Returned{Measured: true, Beyond: max(more, lost), Intact: true, MayBeForeign: true})
		return
	}
	beyond, intact := max(more-lost, 0), (got.Log.End > 0 || got.LeaderWasEmpty && hasRecords) && lost <= more
	switch {
	case lost > more:
		text = fmt.Sprintf("at least %d records are lost for good: its own log has lost records too, and ends at %d", lost, got.Log.End)
	case beyond > 0:
		text = fmt.Sprintf("it had %s that the leader lacks, from offset %d on: %d certainly lost, and %d lost only if acknowledged",
			phrase.Count(int(more), "record"), got.Parted, lost, beyond)
	case lost > 0:
		text = fmt.Sprintf("%d records are lost, offsets %d to %d", lost, got.Parted, got.Log.End-1)
	}
	if got.WasSent { // after an unclean election, the old leader acknowledges records until it is sent its successor
		intact, text = false, text+". It has kept running, so it may still get more"
	}
	r := api.Returned{Measured: true, Lost: lost, Beyond: beyond, Intact: intact}
	if lost > got.LeastLost {
		r.Range.End = got.Parted + lost
	}
	po.report(got.Broker, got.ID, "is online again: "+text, r)
}

func (po *PassedOver) leaderHasFailed(p *cluster.Partition) bool {
	return p.State.Leader == isr.NoLeader || po.env.Image.Restarted(p, p.State.Leader)
}

func (po *PassedOver) notMeasured(broker int32, id partition.ID, why string) {
	po.report(broker, id, "is online again: the number of lost records is unknown: "+why, api.Returned{})
}

func (po *PassedOver) removed(broker int32, id partition.ID) {
	po.report(broker, id, "is no replica any more: the number of lost records is unknown", api.Returned{})
}

// report notes the result for a replica that was passed over, and forgets the replica, so that each is reported once.
func (po *PassedOver) report(broker int32, id partition.ID, text string, r api.Returned) {
	at, passed := po.byBroker[broker][id]
	if !passed {
		return
	}
	if r.SinceEpoch = at.epoch; !at.unrecorded {
		po.note(broker, id, text, r)
	}
	po.remove(broker, id)
}

func (po *PassedOver) note(broker int32, id partition.ID, text string, r api.Returned) {
	p := po.env.Image.Partition(id)
	r.MayLead = !r.Measured && p != nil && p.IsVisibleOn(broker) && (p.State.Leader == broker || po.leaderHasFailed(p))
	r.Text = fmt.Sprintf("replica %d was passed over in an election and %s", broker, text)
	po.env.Note(api.Note{Kind: api.NoteReturned, Partition: id, Broker: broker, Returned: &r, Text: fmt.Sprintf("%v: %s", id, r.Text)})
}

// remove forgets that a broker was passed over in the election of a partition's leader.
func (po *PassedOver) remove(broker int32, id partition.ID) {
	if delete(po.byBroker[broker], id); len(po.byBroker[broker]) > 0 {
		return
	}
	if po.env.Outbox.Registered(broker) {
		po.env.BrokerHistory.LogsCompared(broker)
	}
	if delete(po.byBroker, broker); !po.missed[broker] {
		po.env.Note(api.Note{Kind: api.NoteAllCompared, Broker: broker,
			Text: fmt.Sprintf("no log of broker %d waits for a comparison with its leader's any more", broker)})
	}
}

func (po *PassedOver) DropBroker(id int32) {
	delete(po.byBroker, id)
	delete(po.missed, id)
}

func (po *PassedOver) Verify(v *kernel.Violations) {
	for _, ids := range po.byBroker {
		v.Require(len(ids) > 0 && kernel.InImage(po.env.Image, ids), "a broker was passed over for no partition of the image")
	}
}
