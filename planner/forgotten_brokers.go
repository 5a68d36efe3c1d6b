package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// An operator can say that an offline broker will not return (forget_commands.go). From then on, topic deletions do not wait for it, and
// elections wait for it only if they would lose more than the operator has accepted:
//
//   - If no log shows that the online replicas lack records, the best one leads at once.
//   - If they do lack records, it leads at once only in the state in which the operator has seen the partition, and only while the same
//     replicas are online. A loss that shows later has the usual waits, until the operator repeats the command.
//
// ZooKeeper has a record of each forgotten broker, with the logs that are on its disks, so that any later Baton can clean up if it returns
// (returned_brokers.go). Kafka's controller and older Batons do not know that record. The broker may return and fail again under them, and
// have new records then. So after another controller, the record is in doubt: it ends if an ISR shows that the broker was online, and it
// covers only the partitions that have not changed, until nothing else is at stake.

// ForgottenBroker is the content of /baton/forgotten/<id>.
type ForgottenBroker struct {
	ID       int32
	Who, Why string // the operator and the reason
	Since    int64  // Unix time in ms, by the clock of the Baton that received the command
	// ControllerEpoch is that of the last controller which has known that the broker has no records but those of Stakes.
	ControllerEpoch epoch.Controller
	// Returned: the broker has registered again, and is an ordinary broker. Logs and Stakes have what is left to do.
	Returned bool
	Logs     []HostedLog       // sorted by partition
	Stakes   []PartitionAtRisk // the partitions at risk, sorted
}

// HostedLog is a log on the disks of a forgotten broker.
type HostedLog struct {
	Partition partition.ID
	Of        TopicIdentity
}

// TopicIdentity tells a topic from earlier and later ones of the same name.
type TopicIdentity struct {
	ID      cluster.TopicID // zero below inter-broker protocol 2.8
	Created int64           // the czxid of its znode, 0 if that is unknown
}

func identityOf(t *cluster.Topic) TopicIdentity { return TopicIdentity{t.ID, t.Created} }

// isReplacedBy reports whether a topic of the same name is certainly another one.
func isReplacedBy(ti TopicIdentity, t *cluster.Topic) bool {
	if !ti.ID.IsZero() && !t.ID.IsZero() {
		return ti.ID != t.ID
	}
	return ti.Created != 0 && ti.Created != t.Created
}

// SaveForgotten writes /baton/forgotten/<id>. It deletes the znode if the broker has returned and nothing is left to do. If the znode
// has no room for everything, the write is applied without the rest, and the Reason of its Result says so.
type SaveForgotten struct{ ForgottenBroker }

func (SaveForgotten) write() {}

// Done reports whether the znode is deleted.
func (w SaveForgotten) Done() bool { return w.Returned && len(w.Logs)+len(w.Stakes) == 0 }

const (
	// maxForgotten limits the records, because each claim reads them. Beyond it, the oldest one of a broker without replicas is dropped.
	maxForgotten = 100
	// saveForgottenEvery is the least time between two writes that only keep the records up to date.
	saveForgottenEvery Millis = 1_000
)

// forgottenBrokers is the records of the brokers that are forgotten, or have returned and are not cleaned up yet.
type forgottenBrokers struct {
	base
	records map[int32]*forgottenRecord
	saving  bool
	saveAt  Millis // not before
}

type forgottenRecord struct {
	ForgottenBroker // without Logs and Stakes
	logs            map[partition.ID]TopicIdentity
	atRisk          map[partition.ID]PartitionAtRisk
	doubted         bool // the broker may have been online under another controller
	changed         bool // since the last write
	shortened       bool // the znode has no room for all of it
}

func (fb *forgottenBrokers) reset(m *Machine) {
	*fb = forgottenBrokers{base: base{m}, records: map[int32]*forgottenRecord{}}
}

func (fb *forgottenBrokers) newRecord(b ForgottenBroker) *forgottenRecord {
	r := &forgottenRecord{ForgottenBroker: b, logs: map[partition.ID]TopicIdentity{}, atRisk: map[partition.ID]PartitionAtRisk{}}
	r.Logs, r.Stakes = nil, nil
	for _, l := range b.Logs {
		r.logs[l.Partition] = l.Of
	}
	for _, s := range b.Stakes {
		r.atRisk[s.Partition] = s
	}
	return r
}

// stored returns the record as ZooKeeper has it.
func (r *forgottenRecord) stored() ForgottenBroker {
	out := r.ForgottenBroker
	for _, id := range slices.SortedFunc(maps.Keys(r.logs), partition.Compare) {
		out.Logs = append(out.Logs, HostedLog{id, r.logs[id]})
	}
	for _, id := range slices.SortedFunc(maps.Keys(r.atRisk), partition.Compare) {
		out.Stakes = append(out.Stakes, r.atRisk[id])
	}
	return out
}

// put makes a record count that ZooKeeper has. Topics may have been deleted since it was made.
func (fb *forgottenBrokers) put(r *forgottenRecord) {
	maps.DeleteFunc(r.atRisk, func(id partition.ID, s PartitionAtRisk) bool {
		return fb.m.image.Partition(id) == nil || isReplacedBy(s.Of, fb.m.image.Topic(id.Topic))
	})
	fb.records[r.ID] = r
}

// load handles the records at a claim. The image has to be complete.
func (fb *forgottenBrokers) load(brokers []ForgottenBroker) {
	for _, b := range brokers {
		r := fb.newRecord(b)
		hosts := fb.m.image.HostedBy(b.ID).Len() > 0
		r.doubted = hosts && b.ControllerEpoch+1 != fb.m.fence.Epoch
		fb.put(r)
		if r.Returned || fb.m.image.Broker(b.ID) != nil {
			continue
		}
		r.changed = hosts // with this controller epoch, so that the next claim has no doubt
		if id, was := fb.wasInSyncSince(r); was {
			r.Returned = true
			clear(r.atRisk)
			fb.m.noteBroker(b.ID, fmt.Sprintf("is no longer forgotten: the ISR of %v shows that it was online again", id))
			continue
		}
		if r.doubted {
			fb.addHostedLogs(r)
		}
		fb.m.image.SetForgotten(b.ID, true)
	}
}

// wasInSyncSince returns a partition whose ISR the broker has joined since it was forgotten.
func (fb *forgottenBrokers) wasInSyncSince(r *forgottenRecord) (partition.ID, bool) {
	for slot := range fb.m.image.HostedBy(r.ID).All() {
		t, p := fb.m.image.At(slot)
		if !p.Known || !p.State.ISR.Has(r.ID) || t.Held != "" {
			continue
		}
		// An earlier Baton may have written a state without a leader, and have ended before it had written the record.
		s, announced := r.atRisk[fb.m.image.ID(slot)]
		if !announced || s.LeaderEpoch != p.State.LeaderEpoch && (r.doubted || p.State.Leader != isr.NoLeader) {
			return fb.m.image.ID(slot), true
		}
	}
	return partition.ID{}, false
}

// addHostedLogs adds the broker's replicas to its logs. An older log of the same name stays, because the broker still has that one.
// But a broker that has returned in between and is in sync has the present log, which must not be deleted in its place.
func (fb *forgottenBrokers) addHostedLogs(r *forgottenRecord) {
	for slot := range fb.m.image.HostedBy(r.ID).All() {
		t, p := fb.m.image.At(slot)
		if _, known := r.logs[fb.m.image.ID(slot)]; !known || p.Known && p.State.ISR.Has(r.ID) {
			r.logs[fb.m.image.ID(slot)] = identityOf(t)
		}
	}
}

// busy reports whether a record is being written. One at a time is, so that the writes cannot overtake each other.
func (fb *forgottenBrokers) busy() bool { return fb.saving }

// forget writes the record of a broker, which adds to an earlier one, and then makes it count. then gets the result, and whether the broker
// has registered meanwhile.
func (fb *forgottenBrokers) forget(b ForgottenBroker, then func(r Result, registered bool)) {
	next, registrations := fb.newRecord(b), fb.m.image.RegistrationCount()
	if old := fb.records[b.ID]; old != nil {
		maps.Copy(next.logs, old.logs)
		for id, s := range old.atRisk {
			if _, again := next.atRisk[id]; !again {
				next.atRisk[id] = s
			}
		}
	}
	fb.addHostedLogs(next)
	fb.write(next, func(r Result) {
		registered := fb.m.image.RegisteredAfter(registrations, b.ID)
		switch {
		case r.Outcome != Applied:
		case !registered:
			fb.put(next)
			fb.m.image.SetForgotten(b.ID, true)
			fb.dropOldest(b.ID)
		case fb.records[b.ID] == nil:
			fb.put(fb.newRecord(ForgottenBroker{ID: b.ID}))
			fb.markReturned(b.ID)
		default:
			fb.markReturned(b.ID)
		}
		then(r, registered)
	})
}

// dropOldest keeps the number of records within maxForgotten, except that of the broker which was just forgotten.
func (fb *forgottenBrokers) dropOldest(except int32) {
	unused := slices.DeleteFunc(ordered.Keys(fb.records), func(id int32) bool { return id == except || fb.m.image.HostedBy(id).Len() > 0 })
	if len(fb.records) > maxForgotten && len(unused) > 0 {
		id := slices.MinFunc(unused, func(a, b int32) int { return cmp.Compare(fb.records[a].Since, fb.records[b].Since) })
		clear(fb.records[id].logs)
		clear(fb.records[id].atRisk)
		fb.markReturned(id)
	}
}

func (fb *forgottenBrokers) write(r *forgottenRecord, then func(Result)) {
	if !r.doubted {
		r.ControllerEpoch = fb.m.fence.Epoch
	}
	fb.saving, r.changed = true, false
	fb.m.write(SaveForgotten{r.stored()}, func(result Result) {
		fb.saving = false
		if result.Outcome == Applied && result.Reason != "" && !r.shortened {
			r.shortened = true
			fb.m.note(Note{Kind: NoteAlarm, Broker: r.ID, Text: fmt.Sprintf("broker %d is forgotten, but %s. "+
				"If it returns under another Baton, start it with empty disks", r.ID, result.Reason)})
		}
		then(result)
	})
}

// answerCalls writes a record that has changed.
func (fb *forgottenBrokers) answerCalls() {
	if len(fb.records) == 0 || fb.saving || fb.m.now < fb.saveAt {
		return
	}
	var r *forgottenRecord
	for _, other := range fb.records {
		if other.changed && (r == nil || other.ID < r.ID) {
			r = other
		}
	}
	if r == nil {
		return
	}
	fb.write(r, func(result Result) {
		switch {
		case result.Outcome != Applied:
			r.changed, fb.saveAt = true, fb.m.now+retrySaveAfter
			fb.m.writeFailed("", fmt.Sprintf("cannot write /baton/forgotten/%d", r.ID), result)
		case r.changed:
			fb.saveAt = fb.m.now + saveForgottenEvery
		case r.Returned && len(r.logs)+len(r.atRisk) == 0:
			delete(fb.records, r.ID)
		}
	})
}

func (fb *forgottenBrokers) forgetPartition(id partition.ID, _ *cluster.Partition) {
	for _, r := range fb.records {
		if _, had := r.atRisk[id]; had {
			delete(r.atRisk, id)
			r.changed = true
		}
	}
}

// stateApplied keeps what an operator has accepted valid if this controller has written a state without a leader, which adds no records.
func (fb *forgottenBrokers) stateApplied(c *change) {
	if c.To.Leader != isr.NoLeader {
		return
	}
	for _, r := range fb.records {
		if s, ok := r.atRisk[c.ID]; ok && s.LeaderEpoch == c.From.LeaderEpoch {
			s.LeaderEpoch = c.To.LeaderEpoch
			r.atRisk[c.ID], r.changed = s, true
		}
	}
}

// passedOver notes that a broker may have records which a new leader lacks, so that the next Baton compares their logs too.
func (fb *forgottenBrokers) passedOver(broker int32, id partition.ID) {
	if r := fb.records[broker]; r != nil && !r.Returned {
		if _, known := r.atRisk[id]; !known {
			r.atRisk[id], r.changed = passedOverAtRisk(fb.m.image.Topic(id.Topic), id), true
		}
	}
}

// announced returns what the operator has accepted for a partition in its present state.
func (r *forgottenRecord) announced(id partition.ID, p *cluster.Partition) (PartitionAtRisk, bool) {
	s, ok := r.atRisk[id]
	return s, ok && s.LeaderEpoch == p.State.LeaderEpoch
}

// covers reports whether the election of a partition need not wait for a broker unless logs show a loss.
func (fb *forgottenBrokers) covers(id partition.ID, p *cluster.Partition, broker int32) bool {
	if !fb.m.image.Forgotten(broker) {
		return false
	}
	r := fb.records[broker]
	if r == nil { // a machine that answers a question has only the image
		return true
	}
	_, ok := r.announced(id, p)
	return ok || !r.doubted
}

// acceptsLoss reports whether an operator has accepted that a partition loses records which only a forgotten broker has.
func (fb *forgottenBrokers) acceptsLoss(id partition.ID, p *cluster.Partition, broker int32) bool {
	r := fb.records[broker]
	if r == nil || !fb.m.image.Forgotten(broker) {
		return false
	}
	s, ok := r.announced(id, p)
	return ok && s.Risk > LastRecords && len(s.Online) > 0 && !slices.ContainsFunc(s.Online, func(b int32) bool {
		return !fb.m.image.EligibleForISR(p, b) || fb.m.image.Broker(b).Epoch > s.NewestBroker
	})
}

// allowsUnclean reports whether all in-sync replicas of a partition are forgotten, and an operator has accepted that another one leads.
func (fb *forgottenBrokers) allowsUnclean(id partition.ID, p *cluster.Partition) bool {
	return !p.State.ISR.Any(func(b int32) bool { return !fb.covers(id, p, b) }) &&
		p.State.ISR.Any(func(b int32) bool { return fb.acceptsLoss(id, p, b) })
}

// asker describes who has ended the wait of a partition that gets a leader, for the journal. It is nil if no operator has.
func (fb *forgottenBrokers) asker(id partition.ID, p *cluster.Partition) *Asked {
	for _, b := range p.Assignment.Replicas {
		if r := fb.records[b]; r != nil && fb.m.image.Forgotten(b) {
			if _, ok := r.announced(id, p); ok {
				return &Asked{Cause: fmt.Sprintf("requested with controller forget-broker %d", b), Who: r.Who, Why: r.Why}
			}
		}
	}
	return nil
}

// doubted returns the forgotten brokers that may have been online under another controller.
func (fb *forgottenBrokers) doubted() []int32 {
	return slices.DeleteFunc(ordered.Keys(fb.records), func(id int32) bool { return !fb.records[id].doubted || fb.records[id].Returned })
}

// endDoubt does so if everything that is at stake now was announced.
func (fb *forgottenBrokers) endDoubt(broker int32, now []PartitionAtRisk) {
	r := fb.records[broker]
	if !slices.ContainsFunc(now, func(s PartitionAtRisk) bool {
		_, ok := r.announced(s.Partition, fb.m.image.Partition(s.Partition))
		return !ok
	}) {
		r.doubted, r.changed = false, true
	}
}

// markReturned makes a broker an ordinary one again. It reports whether it was forgotten until now, and no other controller can have
// seen it online.
func (fb *forgottenBrokers) markReturned(broker int32) (wasForgotten, certain bool) {
	r := fb.records[broker]
	wasForgotten, certain = !r.Returned, !r.Returned && !r.doubted
	r.Returned, r.changed, fb.saveAt = true, true, 0
	fb.m.image.SetForgotten(broker, false)
	return wasForgotten, certain
}

// has reports whether a broker has a record.
func (fb *forgottenBrokers) has(broker int32) bool { return fb.records[broker] != nil }

// returned returns the brokers that have returned, and are not cleaned up yet.
func (fb *forgottenBrokers) returned() []int32 {
	return slices.DeleteFunc(ordered.Keys(fb.records), func(id int32) bool { return !fb.records[id].Returned })
}

// recordOf returns a copy of a broker's record.
func (fb *forgottenBrokers) recordOf(broker int32) ForgottenBroker {
	return fb.records[broker].stored()
}

// hasOlderLog reports whether a broker that was forgotten has a log of an earlier topic of the same name.
func (fb *forgottenBrokers) hasOlderLog(broker int32, id partition.ID) bool {
	of, ok := fb.logOf(broker, id)
	return ok && isReplacedBy(of, fb.m.image.Topic(id.Topic))
}

// logOf returns the topic of a log that a broker had when it was forgotten, unless that log is dealt with.
func (fb *forgottenBrokers) logOf(broker int32, id partition.ID) (of TopicIdentity, ok bool) {
	if r := fb.records[broker]; r != nil {
		of, ok = r.logs[id]
	}
	return of, ok
}

// dropLog is called when a log of a returned broker is deleted, or is in use again.
func (fb *forgottenBrokers) dropLog(broker int32, id partition.ID) {
	delete(fb.records[broker].logs, id)
	fb.records[broker].changed = true
}

// dropAtRisk is called when the logs of a returned broker are compared with those of their leaders, or cannot be any more.
func (fb *forgottenBrokers) dropAtRisk(broker int32) {
	if r := fb.records[broker]; len(r.atRisk) > 0 {
		clear(r.atRisk)
		r.changed = true
	}
}

// ForgottenStatus is a forgotten broker.
type ForgottenStatus struct {
	ID       int32
	Who, Why string
	Since    int64 // Unix time in ms
	Replicas int   // partitions that are still assigned to it
}

// status returns the forgotten brokers, sorted by id.
func (fb *forgottenBrokers) status() (out []ForgottenStatus) {
	for _, id := range ordered.Keys(fb.records) {
		if r := fb.records[id]; fb.m.image.Forgotten(id) {
			out = append(out, ForgottenStatus{ID: id, Who: r.Who, Why: r.Why, Since: r.Since, Replicas: fb.m.image.HostedBy(id).Len()})
		}
	}
	return out
}
