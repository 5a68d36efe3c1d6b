package brokers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// An operator can say that an offline broker will not return (forget/commands.go). From then on, topic deletions do not wait for
// it, and elections wait for it only if they would lose more than the operator has accepted:
//
//   - If no log shows that the online replicas lack records, the best one leads at once.
//   - If they do lack records, it leads at once only in the state in which the operator has seen the partition, and only while the same
//     replicas are online. A loss that shows later has the usual waits, until the operator repeats the command.
//
// ZooKeeper has a record of each forgotten broker, with the logs that are on its disks, so that any later Baton can clean up if it returns
// (forget/returned_brokers.go). Kafka's controller and older Batons do not know that record. The broker may return and fail again under
// them, and have new records then. So after another controller, the record is in doubt: it ends if an ISR shows that the broker was online,
// and it covers only the partitions that have not changed, until nothing else is at stake.

// IdentityOf returns what tells a topic from a later one with its name.
func IdentityOf(t *cluster.Topic) api.TopicIdentity {
	return api.TopicIdentity{ID: t.ID, Created: t.Created}
}

// IsReplacedBy reports whether a topic of the same name is certainly another one.
func IsReplacedBy(ti api.TopicIdentity, t *cluster.Topic) bool {
	if !ti.ID.IsZero() && !t.ID.IsZero() {
		return ti.ID != t.ID
	}
	return ti.Created != 0 && ti.Created != t.Created
}

const (
	// maxForgotten limits the records, because each claim reads them. Beyond it, the oldest one of a broker without replicas is dropped.
	maxForgotten = 100
	// saveForgottenEvery is the least time between two writes that only keep the records up to date.
	saveForgottenEvery api.Millis = 1_000
)

// ForgottenBrokers is the records of the brokers that are forgotten, or have returned and are not cleaned up yet.
type ForgottenBrokers struct {
	base
	records map[int32]*forgottenRecord
	saving  bool
	saveAt  api.Millis // not before
}

type forgottenRecord struct {
	api.ForgottenBroker // without Logs and Stakes
	logs                map[partition.ID]api.HostedLog
	atRisk              map[partition.ID]api.PartitionAtRisk
	doubted             bool // the broker may have been online under another controller
	changed             bool // since the last write
	shortened           bool // the znode has no room for all of it
}

func (fb *ForgottenBrokers) Reset(env *Env) {
	*fb = ForgottenBrokers{base: base{env: env}, records: map[int32]*forgottenRecord{}}
}

// newRecord indexes the logs and the partitions at risk by partition; of two entries for one partition, the later counts. From then on only
// the maps have them, and stored turns them back into lists.
func (fb *ForgottenBrokers) newRecord(b api.ForgottenBroker) *forgottenRecord {
	r := &forgottenRecord{ForgottenBroker: b, logs: map[partition.ID]api.HostedLog{}, atRisk: map[partition.ID]api.PartitionAtRisk{}}
	r.Logs, r.Stakes = nil, nil
	for _, l := range b.Logs {
		r.logs[l.Partition] = l
	}
	for _, s := range b.Stakes {
		r.atRisk[s.Partition] = s
	}
	return r
}

// stored returns the record as ZooKeeper has it.
func (r *forgottenRecord) stored() api.ForgottenBroker {
	out := r.ForgottenBroker
	for _, id := range slices.SortedFunc(maps.Keys(r.logs), partition.Compare) {
		out.Logs = append(out.Logs, r.logs[id])
	}
	for _, id := range slices.SortedFunc(maps.Keys(r.atRisk), partition.Compare) {
		out.Stakes = append(out.Stakes, r.atRisk[id])
	}
	return out
}

// put makes a record count that ZooKeeper has. Topics may have been deleted since it was made.
func (fb *ForgottenBrokers) put(r *forgottenRecord) {
	maps.DeleteFunc(r.atRisk, func(id partition.ID, s api.PartitionAtRisk) bool {
		return fb.env.Image.Partition(id) == nil || IsReplacedBy(s.Of, fb.env.Image.Topic(id.Topic))
	})
	fb.records[r.ID] = r
}

// Load takes over the records at a claim, and marks their brokers as forgotten unless they have returned. A record is doubted if the
// previous controller has not written it. The image has to be complete, because its ISRs show whether a broker was online.
func (fb *ForgottenBrokers) Load(brokers []api.ForgottenBroker, mayBeFromBackup bool) {
	for _, b := range brokers {
		r := fb.newRecord(b)
		hosts := fb.env.Image.HostedBy(b.ID).Len() > 0
		r.doubted = hosts && b.ControllerEpoch+1 != fb.env.Fence.Epoch
		fb.put(r)
		if mayBeFromBackup {
			fb.keepUnnamedLogs(r)
		}
		if r.Returned || fb.env.Image.Broker(b.ID) != nil {
			continue
		}
		r.changed = r.changed || hosts // with this controller epoch, so that the next claim has no doubt
		if id, was := fb.wasInSyncSince(r); was {
			r.Returned = true
			clear(r.atRisk)
			fb.env.NoteBroker(b.ID, fmt.Sprintf("is no longer forgotten: the ISR of %v shows that it was online again", id))
			continue
		}
		fb.addHostedLogs(r, r, true) // the previous Baton may have failed to write that the broker had returned
		fb.env.Image.SetForgotten(b.ID, true)
	}
}

// keepUnnamedLogs drops the logs from a record that the image does not give to its broker, so that they are not deleted. The broker may
// have got these partitions again after a backup was made (kernel/history_backups.go).
func (fb *ForgottenBrokers) keepUnnamedLogs(r *forgottenRecord) {
	before := len(r.logs)
	maps.DeleteFunc(r.logs, func(id partition.ID, l api.HostedLog) bool {
		p := fb.env.Image.Partition(id)
		return p == nil || mayBeOlderThan(l, fb.env.Image.Topic(id.Topic)) || !slices.Contains(p.Assignment.Replicas, r.ID)
	})
	if n := before - len(r.logs); n > 0 {
		r.changed = true
		fb.env.NoteBroker(r.ID, "keeps "+phrase.Many(n, "obsolete log")+", because ZooKeeper may have been restored from a backup")
	}
}

// Tick keeps the logs in the records valid for the next claim.
func (fb *ForgottenBrokers) Tick() {
	for _, r := range fb.records {
		if len(r.logs) > 0 {
			fb.env.BrokerHistory.KeepFresh()
		}
	}
}

// wasInSyncSince returns a partition whose ISR the broker has joined since it was forgotten, which proves that the broker has been online
// meanwhile. An ISR that the operator has seen in the plan, with the same leader epoch, proves nothing.
func (fb *ForgottenBrokers) wasInSyncSince(r *forgottenRecord) (partition.ID, bool) {
	for slot := range fb.env.Image.HostedBy(r.ID).All() {
		t, p := fb.env.Image.At(slot)
		if !p.Known || !p.State.ISR.Has(r.ID) || t.Held != "" {
			continue
		}
		// An earlier Baton may have written a state without a leader, and have ended before it had written the record.
		s, announced := r.atRisk[fb.env.Image.ID(slot)]
		if !announced || s.LeaderEpoch != p.State.LeaderEpoch && (r.doubted || p.State.Leader != isr.NoLeader) {
			return fb.env.Image.ID(slot), true
		}
	}
	return partition.ID{}, false
}

// addHostedLogs adds the broker's replicas to its logs. An older log of the same name stays, because the broker may still have that one.
// But a broker that was online in between may have the present log, which must not be deleted in its place.
// earlier is the record so far, or nil.
func (fb *ForgottenBrokers) addHostedLogs(r, earlier *forgottenRecord, mayHaveBeenOnline bool) {
	for slot := range fb.env.Image.HostedBy(r.ID).All() {
		t, p := fb.env.Image.At(slot)
		id := fb.env.Image.ID(slot)
		switch l, recorded := r.logs[id]; {
		case !recorded || fb.hasPresentLog(r.ID, earlier, id, p):
			r.logs[id] = api.HostedLog{Partition: id, Of: IdentityOf(t), MayBeOlder: recorded && mayBeOlderThan(l, t)}
		case mayHaveBeenOnline && IsReplacedBy(l.Of, t) && !fb.env.Outbox.HasOrphan(r.ID, id):
			l.MayBeReplaced = true
			r.logs[id] = l
		}
	}
}

// mayBeOlderThan reports whether a recorded log may belong to an earlier topic with the name of t.
func mayBeOlderThan(l api.HostedLog, t *cluster.Topic) bool {
	return l.MayBeOlder || IsReplacedBy(l.Of, t)
}

// hasPresentLog reports whether the ISR suggests that a broker has replaced the log in its record. That is no proof: a first ISR can name a
// broker that has failed before it deleted the old log. A state without a leader that the record already knows shows nothing new.
func (fb *ForgottenBrokers) hasPresentLog(broker int32, earlier *forgottenRecord, id partition.ID, p *cluster.Partition) bool {
	if earlier != nil && !earlier.Returned && p.State.Leader == isr.NoLeader {
		if _, isUnchanged := earlier.announced(id, p); isUnchanged {
			return false
		}
	}
	return p.Known && p.State.ISR.Has(broker) && !fb.env.Outbox.HasOrphan(broker, id)
}

// Busy reports whether a record is being written. One at a time is, so that the writes cannot overtake each other.
func (fb *ForgottenBrokers) Busy() bool { return fb.saving }

// Forget writes the record of a broker, which adds to an earlier one, and then makes it count. then gets the result, and whether the broker
// has registered meanwhile. Such a broker is not forgotten, and its record is written again as returned. The caller has to check Busy
// first.
func (fb *ForgottenBrokers) Forget(b api.ForgottenBroker, then func(r api.Result, registered bool)) {
	next, registrations := fb.newRecord(b), fb.env.Image.RegistrationCount()
	old := fb.records[b.ID]
	if old != nil {
		maps.Copy(next.logs, old.logs)
		for id, s := range old.atRisk {
			if _, again := next.atRisk[id]; !again {
				next.atRisk[id] = s
			}
		}
	}
	fb.addHostedLogs(next, old, old != nil && old.Returned)
	fb.write(next, func(r api.Result) {
		registered := fb.env.Image.RegisteredAfter(registrations, b.ID)
		switch {
		case r.Outcome != api.Applied:
		case !registered:
			fb.put(next)
			fb.env.Image.SetForgotten(b.ID, true)
			fb.dropOldest(b.ID)
		case fb.records[b.ID] == nil:
			fb.put(fb.newRecord(api.ForgottenBroker{ID: b.ID}))
			fb.MarkReturned(b.ID)
		default:
			fb.MarkReturned(b.ID)
		}
		then(r, registered)
	})
}

// dropOldest keeps the number of records within maxForgotten, except that of the broker which was just forgotten. Only the record of a
// broker without replicas is dropped, because no election depends on it.
func (fb *ForgottenBrokers) dropOldest(except int32) {
	unused := slices.DeleteFunc(ordered.Keys(fb.records), func(id int32) bool { return id == except || fb.env.Image.HostedBy(id).Len() > 0 })
	if len(fb.records) > maxForgotten && len(unused) > 0 {
		id := slices.MinFunc(unused, func(a, b int32) int { return cmp.Compare(fb.records[a].Since, fb.records[b].Since) })
		clear(fb.records[id].logs)
		clear(fb.records[id].atRisk)
		fb.MarkReturned(id)
	}
}

// write writes a record, and calls then with the result. A doubted record keeps its old controller epoch, so that the next Baton doubts it
// too.
func (fb *ForgottenBrokers) write(r *forgottenRecord, then func(api.Result)) {
	if !r.doubted {
		r.ControllerEpoch = fb.env.Fence.Epoch
	}
	fb.saving, r.changed = true, false
	fb.env.Write(api.SaveForgotten{ForgottenBroker: r.stored()}, func(result api.Result) {
		fb.saving = false
		if result.Outcome == api.Applied && result.Reason != "" && !r.shortened {
			r.shortened = true
			fb.env.Note(api.Note{Kind: api.NoteAlarm, Broker: r.ID, Text: fmt.Sprintf("broker %d is forgotten, but %s. "+
				"If it returns under another Baton, start it with empty disks", r.ID, result.Reason)})
		}
		then(result)
	})
}

// AnswerCalls writes one record that has changed, at the end of a step; this area has no calls. It takes the lowest broker id, so that the
// same events give the same plans. The record of a returned broker is dropped only when ZooKeeper has it as empty.
func (fb *ForgottenBrokers) AnswerCalls() {
	if len(fb.records) == 0 || fb.saving || fb.env.Now < fb.saveAt {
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
	fb.write(r, func(result api.Result) {
		switch {
		case result.Outcome != api.Applied:
			r.changed, fb.saveAt = true, fb.env.Now+kernel.RetrySaveAfter
			fb.env.WriteFailed("", fmt.Sprintf("cannot write /baton/forgotten/%d", r.ID), result)
		case r.changed:
			fb.saveAt = fb.env.Now + saveForgottenEvery
		case r.Returned && len(r.logs)+len(r.atRisk) == 0:
			delete(fb.records, r.ID)
		}
	})
}

func (fb *ForgottenBrokers) ForgetPartition(id partition.ID, _ *cluster.Partition) {
	for _, r := range fb.records {
		if _, had := r.atRisk[id]; had {
			delete(r.atRisk, id)
			r.changed = true
		}
	}
}

// StateApplied keeps what an operator has accepted valid if this controller has written a state without a leader, which adds no records.
func (fb *ForgottenBrokers) StateApplied(c *kernel.Change) {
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

// PassedOver notes that a broker may have records which a new leader lacks, so that the next Baton compares their logs too.
func (fb *ForgottenBrokers) PassedOver(broker int32, id partition.ID) {
	if r := fb.records[broker]; r != nil && !r.Returned {
		if _, recorded := r.atRisk[id]; !recorded {
			r.atRisk[id], r.changed = PassedOverAtRisk(fb.env.Image.Topic(id.Topic), id), true
		}
	}
}

// announced returns what the operator has accepted for a partition in its present state.
func (r *forgottenRecord) announced(id partition.ID, p *cluster.Partition) (api.PartitionAtRisk, bool) {
	s, ok := r.atRisk[id]
	return s, ok && s.LeaderEpoch == p.State.LeaderEpoch
}

// Covers reports whether a forgotten broker may be left out of the election of a partition, unless logs show a loss. If the record is in
// doubt, the broker may have run since, so that holds only for the partitions that the operator has seen in their present state.
func (fb *ForgottenBrokers) Covers(id partition.ID, p *cluster.Partition, broker int32) bool {
	if !fb.env.Image.Forgotten(broker) {
		return false
	}
	r := fb.records[broker]
	if r == nil { // a machine that answers a question has only the image
		return true
	}
	_, ok := r.announced(id, p)
	return ok || !r.doubted
}

// AcceptsLoss reports whether an operator has accepted that a partition loses records which only a forgotten broker has. The consent covers
// only what the operator was shown: the partition's present leader epoch, a risk beyond its last records, and the replicas that were
// online. It lapses if one of these has gone offline or registered again since, because the loss may then be larger.
func (fb *ForgottenBrokers) AcceptsLoss(id partition.ID, p *cluster.Partition, broker int32) bool {
	r := fb.records[broker]
	if r == nil || !fb.env.Image.Forgotten(broker) {
		return false
	}
	s, ok := r.announced(id, p)
	sawLoss := ok && s.Risk > api.LastRecords && len(s.Online) > 0
	hasFailedSince := func(b int32) bool {
		return !fb.env.Image.EligibleForISR(p, b) || fb.env.Image.Broker(b).Epoch > s.NewestBroker
	}
	return sawLoss && !slices.ContainsFunc(s.Online, hasFailedSince)
}

// AllowsUnclean reports whether all in-sync replicas of a partition are forgotten, and an operator has accepted that another one leads.
func (fb *ForgottenBrokers) AllowsUnclean(id partition.ID, p *cluster.Partition) bool {
	return !p.State.ISR.Any(func(b int32) bool { return !fb.Covers(id, p, b) }) &&
		p.State.ISR.Any(func(b int32) bool { return fb.AcceptsLoss(id, p, b) })
}

// Asker describes who has ended the wait of a partition that gets a leader, for the journal. It is nil if no operator has.
func (fb *ForgottenBrokers) Asker(id partition.ID, p *cluster.Partition) *api.Asked {
	for _, b := range p.Assignment.Replicas {
		if r := fb.records[b]; r != nil && fb.env.Image.Forgotten(b) {
			if _, ok := r.announced(id, p); ok {
				return &api.Asked{Cause: fmt.Sprintf("requested with baton forget-broker %d", b), Who: r.Who, Why: r.Why}
			}
		}
	}
	return nil
}

// Doubted returns the forgotten brokers that may have been online under another controller.
func (fb *ForgottenBrokers) Doubted() []int32 {
	return slices.DeleteFunc(ordered.Keys(fb.records), func(id int32) bool { return !fb.records[id].doubted || fb.records[id].Returned })
}

// EndDoubt trusts the record of a doubted broker again, if the operator has seen each partition that is at risk now in its present state.
func (fb *ForgottenBrokers) EndDoubt(broker int32, now []api.PartitionAtRisk) {
	r := fb.records[broker]
	if !slices.ContainsFunc(now, func(s api.PartitionAtRisk) bool {
		_, ok := r.announced(s.Partition, fb.env.Image.Partition(s.Partition))
		return !ok
	}) {
		r.doubted, r.changed = false, true
	}
}

// MarkReturned makes a broker with a record an ordinary one again. It reports whether it was forgotten until now, and whether it is certain
// that no other controller has seen it online.
func (fb *ForgottenBrokers) MarkReturned(broker int32) (wasForgotten, certain bool) {
	r := fb.records[broker]
	wasForgotten, certain = !r.Returned, !r.Returned && !r.doubted
	r.Returned, r.changed, fb.saveAt = true, true, 0
	fb.env.Image.SetForgotten(broker, false)
	return wasForgotten, certain
}

// Has reports whether a broker has a record.
func (fb *ForgottenBrokers) Has(broker int32) bool { return fb.records[broker] != nil }

// Returned returns the brokers that have returned, and are not cleaned up yet.
func (fb *ForgottenBrokers) Returned() []int32 {
	return slices.DeleteFunc(ordered.Keys(fb.records), func(id int32) bool { return !fb.records[id].Returned })
}

// RecordOf returns a copy of a broker's record.
func (fb *ForgottenBrokers) RecordOf(broker int32) api.ForgottenBroker {
	return fb.records[broker].stored()
}

// HasOlderLog reports whether a broker that was forgotten may have a log of an earlier topic of the same name.
func (fb *ForgottenBrokers) HasOlderLog(broker int32, id partition.ID) bool {
	l, ok := fb.LogOf(broker, id)
	return ok && mayBeOlderThan(l, fb.env.Image.Topic(id.Topic))
}

// LogOf returns a log that a broker had when it was forgotten, unless that log is dealt with.
func (fb *ForgottenBrokers) LogOf(broker int32, id partition.ID) (l api.HostedLog, ok bool) {
	if r := fb.records[broker]; r != nil {
		l, ok = r.logs[id]
	}
	return l, ok
}

// DropLog is called when a log of a returned broker is deleted, or is in use again.
func (fb *ForgottenBrokers) DropLog(broker int32, id partition.ID) {
	delete(fb.records[broker].logs, id)
	fb.records[broker].changed = true
}

// DropAtRisk is called when the logs of a returned broker are compared with those of their leaders, or cannot be any more.
func (fb *ForgottenBrokers) DropAtRisk(broker int32) {
	if r := fb.records[broker]; len(r.atRisk) > 0 {
		clear(r.atRisk)
		r.changed = true
	}
}

// Status returns the forgotten brokers, sorted by id.
func (fb *ForgottenBrokers) Status() (out []api.ForgottenStatus) {
	for _, id := range ordered.Keys(fb.records) {
		if r := fb.records[id]; fb.env.Image.Forgotten(id) {
			out = append(out, api.ForgottenStatus{ID: id, Who: r.Who, Why: r.Why, Since: r.Since, Replicas: fb.env.Image.HostedBy(id).Len()})
		}
	}
	return out
}

// PassedOverAtRisk describes a partition which has got a leader without the broker. It accepts nothing, because no state has its epoch.
func PassedOverAtRisk(t *cluster.Topic, id partition.ID) api.PartitionAtRisk {
	return api.PartitionAtRisk{Partition: id, Of: IdentityOf(t), LeaderEpoch: epoch.UnknownLeader, Risk: api.LastRecords}
}
