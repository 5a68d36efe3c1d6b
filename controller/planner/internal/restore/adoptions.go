package restore

import (
	"cmp"

	"baton/cluster"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/topics"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// adoption makes the unknown logs of a topic its replicas:
//
//  1. A deletion of the topic is cancelled.
//  2. The settings are written. Brokers have loaded the logs with their defaults, and change that only after a notification.
//  3. Empty leaders are taken away. After a failover, an adopted replica would follow such a leader, and truncate its log.
//  4. The topic's znode gets the id and the replicas.
//  5. Each partition gets a state without a leader, whose ISR is the brokers with logs. The comparison of logs elects one of them.
//
// Nothing is stored of an adoption. After a failover, a log is either still unknown, or takes part in that comparison.
type adoption struct {
	name      string
	logs      []unknownlogs.Log
	id        cluster.TopicID
	changesID bool
	version   int32 // of the topic's znode in the plan
	parts     []api.PartitionRead
	configs   []api.TopicConfig // nil: the settings stay
	holders   map[int32]isr.Set // the next ISR of each partition that has yet to get its state
	empty     map[int32]bool    // the partitions that have a running leader without records

	nextAt  api.Millis // never during a write
	written adoptionStage
	done    bool // it has succeeded or failed
}

// adoptionStage is the last write of an adoption that ZooKeeper has acknowledged.
type adoptionStage uint8

const (
	nothingWritten adoptionStage = iota
	settingsWritten
	topicWritten // the logs are replicas from now on, even if the adoption fails
)

const (
	noTopic int32 = -1 // the version of a znode that does not exist
	// settingsApplyIn is the brokers' time to read the settings.
	settingsApplyIn api.Millis = 2_000
)

// advanceAdoptions takes the next step of each adoption, and answers the call when all have ended or its time is up. Only the logs of ended
// adoptions whose topic was written stop being unknown.
func (lc *LogCommands) advanceAdoptions(c *logCall) {
	var adopted []unknownlogs.Log
	open := false
	for _, name := range ordered.Keys(c.adoptions) {
		a := c.adoptions[name]
		if !a.done && lc.env.Now >= a.nextAt {
			lc.advance(c, a)
		}
		if open = open || !a.done; a.done && a.written == topicWritten {
			adopted = append(adopted, a.logs...)
		}
	}
	switch {
	case open && lc.env.Now < c.until:
		return
	case open || c.failure != "":
		lc.reply(kerr.RequestTimedOut, cmp.Or(c.failure, "ZooKeeper has not acknowledged all writes in time"))
	default:
		lc.reply(nil, "")
	}
	lc.env.Restore.resolved(adopted)
}

// advance takes the next step of an adoption. The cases are the steps of the type's comment, and must keep their order. An empty case
// waits.
func (lc *LogCommands) advance(c *logCall, a *adoption) {
	switch t := lc.env.Image.Topic(a.name); {
	case a.isOvertaken(t):
		a.done, c.failure = true, "topic "+a.name+" has changed meanwhile"
	case lc.env.TopicDeletions.Has(a.name):
		lc.env.TopicDeletions.Cancel(a.name)
	case a.configs != nil && a.written == nothingWritten:
		a.nextAt = kernel.Never
		lc.env.Write(api.SetTopicConfig{Topic: a.name, Configs: a.configs}, func(r api.Result) {
			if a.nextAt = lc.env.Now + settingsApplyIn; c.succeeded(a, r) {
				a.written = settingsWritten
			}
		})
	case lc.env.TopicWrites.Writing(a.name):
	case a.written != topicWritten && lc.awaitLeaderless(a, t):
	case a.written != topicWritten:
		lc.writeTopic(c, a)
	case len(a.holders) > 0:
		lc.writeStates(a, t)
	case !lc.env.StateRewrites.RewritesTopic(a.name):
		a.done = true
		lc.env.Note(kernel.TopicNote(a.name, "an operator has adopted %s of topic %s", phrase.Many(len(a.logs), "unknown log"), a.name))
	}
}

// isOvertaken reports whether another writer has changed or deleted the topic since the plan. t is nil if the topic does not exist.
func (a *adoption) isOvertaken(t *cluster.Topic) bool {
	if t == nil {
		return a.written == topicWritten || a.version != noTopic
	}
	return t.Deleting || a.written != topicWritten && t.Version != a.version
}

// awaitLeaderless holds the partitions with an empty leader, and reports whether one of them may still have it.
func (lc *LogCommands) awaitLeaderless(a *adoption, t *cluster.Topic) (waits bool) {
	for _, n := range ordered.Keys(a.empty) {
		if p := t.Partition(n); p != nil && lc.env.Restore.Holds(t, p) {
			waits = waits || p.State.Leader != isr.NoLeader || lc.env.Scheduler.ChangeOf(p) != nil
		}
	}
	return waits
}

// ReplacesEmptyLeader reports whether an adoption is about to give a partition records that its in-sync replicas lack.
func (lc *LogCommands) ReplacesEmptyLeader(id partition.ID) bool {
	return lc.adopts(id) && lc.call.adoptions[id.Topic].empty[id.Number]
}

// succeeded reports whether an adoption may continue after a write. A failed write ends it.
func (c *logCall) succeeded(a *adoption, r api.Result) bool {
	if r.Outcome != api.Applied {
		a.done, c.failure = true, "cannot write topic "+a.name+": "+cmp.Or(r.Reason, "it has changed meanwhile")
	}
	return !a.done
}

// writeTopic creates the topic's znode, or replaces the version of the plan. The image gets the new replicas and their states in the same
// step, so that no rule decides a partition with the new replicas and the old ISR.
func (lc *LogCommands) writeTopic(c *logCall, a *adoption) {
	a.nextAt = kernel.Never
	written := func(r api.Result, exists bool) {
		if a.nextAt = 0; !c.succeeded(a, r) {
			return
		}
		if a.written = topicWritten; !exists {
			return
		}
		read := api.TopicRead{Name: a.name, Version: r.Version, ID: a.id, FreshID: lc.env.TopicWrites.NewID(a.name), Partitions: a.parts}
		lc.env.TopicZnodes.ApplyTopicZnode(read, nil)
		if t := lc.env.Image.Topic(a.name); t != nil {
			lc.env.TopicIDConflicts.NoteNew(a.name)
			lc.writeStates(a, t)
			lc.env.TopicZnodes.TopicSettled(a.name)
		}
	}
	if a.version == noTopic {
		lc.env.TopicWrites.StartCreating(a.name)
		w := api.CreateTopic{Name: a.name, ID: a.id, Partitions: a.parts, Configs: a.configs, KeepsConfig: a.configs == nil}
		lc.env.Write(w, func(r api.Result) {
			written(r, lc.env.TopicWrites.FinishCreating(a.name))
			lc.env.TopicZnodes.ApplyEarlyRead(a.name)
		})
		return
	}
	var seq uint64
	seq = lc.env.Write(api.SetTopic{Name: a.name, Version: a.version, ID: a.id, Partitions: a.parts}, func(r api.Result) {
		written(r, lc.env.TopicWrites.Finish(a.name, seq))
		lc.env.Scheduler.RecheckTopic(a.name)
	})
	lc.env.TopicWrites.Start(a.name, seq)
}

// writeStates has a state without a leader written for each partition, with the holders of its logs as the ISR. Its leader epoch and
// version are very likely higher than those that brokers and clients know. A partition with a write in flight stays in a.holders for the
// next tick.
func (lc *LogCommands) writeStates(a *adoption, t *cluster.Topic) {
	for n, holders := range a.holders {
		id, p := partition.ID{Topic: a.name, Number: n}, t.Partition(n)
		if p == nil || lc.env.Scheduler.ChangeOf(p) != nil {
			continue
		}
		next := &cluster.Partition{Known: true, Decided: lc.env.Image.RegistrationCount()}
		next.State.Leader, next.State.LeaderEpoch, next.State.ISR = isr.NoLeader, lc.env.Findings.SkipEpochs(p.State.LeaderEpoch), holders
		next.State.PartitionEpoch = p.State.PartitionEpoch + 1
		if !lc.env.Restore.active { // brokers forget the version when they restart for a restore
			next.State.PartitionEpoch += topics.UnknownVersions
		}
		lc.env.StateRewrites.KeepLastState(id, next)
		lc.env.Findings.outdated.Add(p.Slot())
		lc.env.Findings.oldISRs.Add(p.Slot())
		lc.env.Scheduler.Recheck(id)
		delete(a.holders, n)
	}
}

// ChangesID reports whether an adoption gives a topic the id that its znode has.
func (lc *LogCommands) ChangesID(t api.TopicRead) bool {
	if lc.call == nil {
		return false
	}
	a := lc.call.adoptions[t.Name]
	return a != nil && a.changesID && a.id == t.ID
}
