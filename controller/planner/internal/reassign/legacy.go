package reassign

import (
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/partition"
)

// legacy is the content of /admin/reassign_partitions, by which tools before Kafka 2.5 request reassignments. An entry stays there until
// its reassignment is complete, because the tools watch for that.
type legacy struct {
	zxid       int64 // the mzxid of the znode when it was last read
	version    int32
	topics     map[string]map[int32][]int32 // the target replicas, by topic and partition
	needsWrite bool                         // entries were dropped that the znode still has
	writing    bool
	retryAt    api.Millis
}

// LegacyRead handles the znode's content, unless it is older than the last one. An entry that this controller has just removed must not
// start again.
func (rs *Reassignments) LegacyRead(r api.LegacyReassignments) {
	l := &rs.legacy
	if !r.Exists || r.Zxid <= l.zxid {
		if !r.Exists && !l.writing {
			l.topics, l.needsWrite = map[string]map[int32][]int32{}, false
		}
		return
	}
	l.zxid, l.version, l.needsWrite = r.Zxid, r.Version, len(r.Items) == 0 || len(r.Invalid) > 0
	for _, why := range r.Invalid[:min(len(r.Invalid), maxInvalidNamed)] {
		rs.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Text: pathReassign + ": ignored an invalid entry: " + why})
	}
	if more := len(r.Invalid) - maxInvalidNamed; more > 0 {
		rs.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Text: fmt.Sprintf("%s: ignored %d more invalid entries", pathReassign, more)})
	}
	l.topics = map[string]map[int32][]int32{}
	if refused := rs.refuseBatons(r.Items); refused != nil {
		rs.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Text: pathReassign + ": " + refused.Text})
		r.Items, l.needsWrite = rs.onlyBegun(r.Items), true
	}
	missing := 0
	for _, it := range r.Items {
		if rs.env.Image.Topic(it.ID.Topic) == nil {
			l.needsWrite = true
			missing++
			if missing <= maxInvalidNamed {
				rs.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Partition: it.ID,
					Text: fmt.Sprintf("%s: %v is not reassigned: the topic does not exist", pathReassign, it.ID)})
			}
			continue
		}
		if l.topics[it.ID.Topic] == nil {
			l.topics[it.ID.Topic] = map[int32][]int32{}
			rs.dropPace(it.ID.Topic)
		}
		l.topics[it.ID.Topic][it.ID.Number] = it.Replicas
		rs.env.Scheduler.Recheck(it.ID)
	}
	if more := missing - maxInvalidNamed; more > 0 {
		rs.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1,
			Text: fmt.Sprintf("%s: %d more partitions are not reassigned: their topics do not exist", pathReassign, more)})
	}
}

// onlyBegun returns the entries that a controller has begun. Their reassignments continue, and the tools watch the znode for their end.
func (rs *Reassignments) onlyBegun(entries []api.Reassignment) []api.Reassignment {
	return slices.DeleteFunc(slices.Clone(entries), func(r api.Reassignment) bool {
		p := rs.env.Image.Partition(r.ID)
		return p == nil || !p.Assignment.Reassigning() || !slices.Equal(p.Assignment.TargetReplicas(), r.Replicas)
	})
}

// supersede drops an entry because the API has requested something else since.
func (l *legacy) supersede(id partition.ID) {
	if _, ok := l.topics[id.Topic][id.Number]; ok {
		l.drop(id)
	}
}

func (l *legacy) drop(id partition.ID) {
	delete(l.topics[id.Topic], id.Number)
	if len(l.topics[id.Topic]) == 0 {
		delete(l.topics, id.Topic)
	}
	l.needsWrite = true
}

// startLegacy puts the changes that the znode requests and that are possible now into parts, which is the next content of the topic's
// znode. It drops the entries that are complete, and with an alarm those that are refused.
func (rs *Reassignments) startLegacy(t *cluster.Topic, parts []api.PartitionRead) (changed bool) {
	entries := rs.legacy.topics[t.Name]
	for _, number := range ordered.Keys(entries) {
		target, id := entries[number], partition.ID{Topic: t.Name, Number: number}
		var planned *partition.Assignment
		if i := kernel.IndexOf(parts, number); i >= 0 {
			planned = &parts[i].Assignment
		}
		switch state, why := rs.checkEntry(t, t.Partition(number), planned, target); state {
		case entryWaits:
			rs.delayed[t.Name] = struct{}{}
		case entryStarts:
			*planned, changed = planned.ReassignTo(target), true
		case entryRuns:
		case entryComplete:
			rs.legacy.drop(id)
		case entryRefused:
			rs.legacy.drop(id)
			rs.env.Note(api.Note{Kind: api.NoteAlarm, Broker: -1, Partition: id,
				Text: fmt.Sprintf("%s: %v is not reassigned: %s", pathReassign, id, why)})
		}
	}
	return changed
}

// entryState is how far an entry of the znode is.
type entryState int

const (
	entryWaits    entryState = iota // the assignment cannot change now, so the next tick checks it again
	entryStarts                     // its reassignment can be written now
	entryRuns                       // the partition has this target, and ZooKeeper does not have the end of its reassignment yet
	entryComplete                   // ZooKeeper has only the target
	entryRefused
)

// checkEntry returns the state of an entry, with the reason if it is refused. It changes nothing. planned is the assignment that the next
// write of the topic has so far, or nil if the partition does not exist.
//
// A refusal is final, so the risk for records is judged only when nothing makes the entry wait. Like Kafka's controller, it does not check
// whether the target's brokers are online: the reassignment waits for them.
func (rs *Reassignments) checkEntry(t *cluster.Topic, p *cluster.Partition, planned *partition.Assignment,
	target []int32) (_ entryState, whyRefused string) {
	switch {
	case planned == nil:
		return entryRefused, "the partition does not exist"
	case len(target) == 0:
		return entryRefused, "the target has no replicas"
	case rs.env.ContainsBaton(target): // it may have registered its id after the znode was read
		return entryRefused, fmt.Sprintf("the target %v names a Baton, which cannot host replicas", target)
	}
	hasTarget, isWritten := slices.Equal(planned.TargetReplicas(), target), planned.Equal(p.Assignment)
	switch {
	case hasTarget && isWritten && !planned.Reassigning():
		return entryComplete, ""
	case hasTarget:
		return entryRuns, ""
	case !isWritten || !rs.canReassign(p):
		return entryWaits, ""
	}
	next := planned.ReassignTo(target)
	switch risk := rs.riskOf(p, next); {
	case rs.risksUnknownLog(p, next):
		return entryWaits, ""
	case rs.env.TopicDeletions.Queued(t):
		return entryRefused, "its topic is marked for deletion"
	case risk != noRisk:
		return entryRefused, risk.clause(next)
	}
	return entryStarts, ""
}

// maxInvalidNamed is how many invalid entries are listed.
const maxInvalidNamed = 20

const pathReassign = "/admin/reassign_partitions"

// shrinkLegacy removes completed entries from the znode, and deletes it when it is empty. The write demands the version that was read, so
// that it cannot overwrite a tool's newer request.
func (rs *Reassignments) shrinkLegacy() {
	l := &rs.legacy
	if !l.needsWrite || l.writing || l.retryAt > rs.env.Now {
		return
	}
	w := api.SetLegacyReassignments{Version: l.version}
	for _, topic := range ordered.Keys(l.topics) {
		for _, number := range slices.Sorted(maps.Keys(l.topics[topic])) {
			w.Left = append(w.Left, api.Reassignment{ID: partition.ID{Topic: topic, Number: number}, Replicas: l.topics[topic][number]})
		}
	}
	l.writing, l.needsWrite = true, false
	zxid := l.zxid
	rs.env.Write(w, func(r api.Result) {
		l.writing = false
		switch r.Outcome {
		case api.Applied:
			if l.zxid == zxid { // otherwise a newer version was read meanwhile
				l.version = r.Version
			}
		case api.Conflict: // the znode was replaced; its watch brings the new content
		case api.Failed:
			l.needsWrite, l.retryAt = true, rs.env.Now+rs.env.Settings.RetryAfter
			rs.env.WriteFailed("", pathReassign, r)
		}
	})
}
