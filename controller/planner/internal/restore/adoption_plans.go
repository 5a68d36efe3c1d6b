package restore

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/topicsettings"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/topics"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// This file decides which replicas the partitions of an adoption get. Nothing in it changes the machine.

// planAdoptions returns an adoption for each topic of some sorted logs, and adds them to the plan of a call. A topic that lacks its id or
// settings refuses a call that names it, and is only left out of a call for all topics.
func (lc *LogCommands) planAdoptions(c *logCall, logs []unknownlogs.Log) (adoptions map[string]*adoption, refusal string) {
	adoptions = map[string]*adoption{}
	for _, of := range unknownlogs.ByTopic(logs) {
		a := &adoption{name: of[0].Topic, version: noTopic, holders: map[int32]isr.Set{}, empty: map[int32]bool{}}
		if t := lc.env.Image.Topic(a.name); t != nil {
			a.id, a.version, a.parts = t.ID, t.Version, kernel.Assignments(t)
		}
		if why := lc.identify(c, a, of); why != "" && c.Topic != "" {
			return nil, why
		} else if why != "" {
			c.leaveOut(wholeTopic, "Topic %s is left out. `baton adopt-logs %[1]s` says what it needs.", a.name)
		} else if lc.assign(c, a, of); len(a.logs) > 0 {
			adoptions[a.name], c.plan.Logs = a, append(c.plan.Logs, a.logs...)
		}
	}
	if len(adoptions) == 0 {
		return nil, c.withNote("no log can be adopted")
	}
	return adoptions, ""
}

// identify gives an adoption the settings and the id of a topic that ZooKeeper does not know. It returns what is wrong with them. Neither
// is ever guessed: brokers reject a log with another id, and the default retention could delete its records.
func (lc *LogCommands) identify(c *logCall, a *adoption, logs []unknownlogs.Log) (refusal string) {
	first, isOther := unknownlogs.OfOtherTopic(logs)
	lastID, removed := lc.env.RemovedTopics.IDOf(a.name)
	id := cmp.Or(lastID, cluster.TopicID(c.ID()))
	lacksID, needs := lc.env.Settings.TopicIDs && id.IsZero(), ""
	if lacksID {
		needs = fmt.Sprintf(". Give its id with --topic-id: it is in %s on broker %d", first.IDFile(), first.Broker)
		if lc.env.Settings.ReusesOldLogs {
			needs += ". Kafka 2.8 writes that file late: if no log of the topic has it, take a new id from `kafka-storage.sh random-uuid`"
		}
	}
	switch other := lc.env.Image.TopicByID(id); {
	case logs[len(logs)-1].Partition >= topics.MaxNewPartitions:
		return fmt.Sprintf("%v has too high a number for a partition", logs[len(logs)-1].ID())
	case !removed && c.Topic == "" && !lc.env.Restore.active && len(lc.env.RemovedTopics.Names()) > 0:
		return "it was not removed" // the verdict advises --all for the removed topics, which is no consent to adopt older leftovers
	case !isOther && c.Settings == nil && c.TopicID == "":
		return ""
	case c.Settings == nil && !removed:
		return "the settings of topic " + a.name + " are unknown, and the default retention could delete its records. " +
			"Give them with --topic-config KEY=VALUE, or accept the defaults with --default-config" + needs
	case !isOther && c.TopicID == "":
		id = a.id
	case lacksID:
		return "brokers reject topic " + a.name + " with any other id than that of its logs" + needs
	case !lc.env.Settings.TopicIDs && c.TopicID != "":
		return "topics have no ids below inter-broker protocol 2.8"
	case other != nil && other.Name != a.name:
		return fmt.Sprintf("topic %s has the id %v", other.Name, id)
	case first.Reason == unknownlogs.OtherID && id == a.id:
		return fmt.Sprintf("broker %d rejects the id %v: its own is in %s", first.Broker, id, first.IDFile())
	}
	if a.changesID, a.id = id != a.id, id; c.Settings == nil {
		c.note("Topic %s keeps its settings in /config/topics. If they were removed, too, it needs --topic-config.", a.name)
		return ""
	}
	a.configs = []api.TopicConfig{}
	values := map[string]*string{}
	for _, key := range ordered.Keys(c.Settings) {
		values[key] = new(c.Settings[key])
		a.configs = append(a.configs, api.TopicConfig{Name: key, Value: values[key]})
	}
	if err := topicsettings.Validate(values, lc.env.Settings.Inherited); err != nil {
		return "invalid settings: " + err.Error()
	}
	return ""
}

// assign gives each partition with unknown logs the brokers that have them as its replicas. The topic's other partitions stay, and missing
// numbers become empty partitions, because Kafka allows no gaps. Each risk is noted in the plan, which is all that the operator approves.
func (lc *LogCommands) assign(c *logCall, a *adoption, logs []unknownlogs.Log) {
	if removed := lc.env.RemovedTopics.Of(a.name); removed != nil { // it continues with its last states
		a.parts, a.logs = removed.Assignments(), logs
		return
	}
	byNumber := map[int32][]unknownlogs.Log{}
	for _, of := range unknownlogs.ByPartition(logs) {
		if of = lc.withoutOlder(c, a, of); len(of) > 0 {
			byNumber[of[0].Partition] = of
		}
	}
	var parts, gaps []api.PartitionRead
	hasRivals := false
	for _, n := range ordered.Keys(byNumber) {
		if replicas := lc.replicasOf(c, a, byNumber[n]); replicas != nil {
			parts = append(parts, api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: replicas}})
			a.logs = append(a.logs, byNumber[n]...)
			hasRivals = lc.noteRivals(c, byNumber[n], a.holders[n]) || hasRivals
			c.plan.Assignments = append(c.plan.Assignments, unknownlogs.Assignment{Topic: a.name, Partition: n, Replicas: replicas})
		}
	}
	if len(parts) == 0 {
		return
	}
	a.parts = topics.WithMissing(parts, a.parts)
	for n := range parts[len(parts)-1].Number {
		if kernel.IndexOf(a.parts, n) < 0 {
			gaps = append(gaps, api.PartitionRead{Number: n, Assignment: parts[int(n)%len(parts)].Assignment})
		}
	}
	if a.parts = topics.WithMissing(a.parts, gaps); len(gaps) > 0 {
		c.note("No broker lists a log for %s of topic %s, which will be empty.", phrase.Many(len(gaps), "partition"), a.name)
	}
	if hasRivals {
		c.note("A log of topic %s without a topic id may be from a deleted topic of that name. If it leads, the other replicas "+
			"truncate theirs. So copy the logs first, or remove those that are older than the topic.", a.name)
	}
	t := lc.env.Image.Topic(a.name)
	if silent := lc.silentBrokers(c); len(silent) > 0 {
		c.note("Topic %s may have longer logs on %s. They cannot be adopted afterwards, so clients would lose their newest records: "+
			"start all brokers first if you can.", a.name, phrase.Brokers(silent))
	}
	if t != nil && lc.env.TopicDeletions.Queued(t) {
		c.note("The deletion of topic %s is cancelled.", a.name)
	}
	if t != nil && a.changesID {
		lc.noteReplacedLogs(c, t, logs)
	}
}

// withoutOlder takes the logs of a partition that is about to get a leader from its in-sync replicas, and leaves out those of other
// brokers. One of them could win the election, and the in-sync replicas would truncate their records.
func (lc *LogCommands) withoutOlder(c *logCall, a *adoption, logs []unknownlogs.Log) []unknownlogs.Log {
	id, re := logs[0].ID(), lc.env.Restore
	if p := lc.env.Image.Partition(id); a.changesID || !re.leadsWithoutUnknown(id, p) || re.isRunning(p) {
		return logs
	}
	c.leaveOut(besideLeader, "The logs of %v outside of its assignment are left out, because its in-sync replicas have their own. "+
		"Copy them if you need their records, and then run `baton discard-logs`.", id)
	return slices.DeleteFunc(slices.Clone(logs), func(l unknownlogs.Log) bool { return !l.Reason.IsOrder() })
}

// noteRivals reports whether the election among some candidates could prefer a log of a deleted topic, and adds what it would lose to the
// plan.
func (lc *LogCommands) noteRivals(c *logCall, logs []unknownlogs.Log, candidates isr.Set) bool {
	id := logs[0].ID()
	rivals := candidates.Filter(func(b int32) bool { return c.bytesOf(b, id) > 0 })
	if !areRivals(logs, len(rivals)) {
		return false
	}
	c.putAtStake(id, rivals, false)
	return true
}

// noteReplacedLogs adds to the plan that the logs with the present id of a topic become unknown logs.
func (lc *LogCommands) noteReplacedLogs(c *logCall, t *cluster.Topic, adopted []unknownlogs.Log) {
	led := false
	for i := range t.Partitions {
		p, id := &t.Partitions[i], partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}
		present := isr.Set(p.Assignment.Replicas).Filter(func(b int32) bool {
			_, is := slices.BinarySearchFunc(adopted, unknownlogs.Log{Topic: t.Name, Partition: p.Number, Broker: b}, unknownlogs.Compare)
			return !is
		})
		serves := lc.env.Image.HasLeader(p) && present.Has(p.State.Leader)
		c.putAtStake(id, present, serves)
		led = led || serves
	}
	if led {
		c.note("Logs with the present id of topic %s become unknown logs: they stay, but clients cannot read them. "+
			"Its partitions lose their leaders.", t.Name)
	}
}

// putAtStake adds the largest log of some brokers to the records that the plan makes unreadable.
func (c *logCall) putAtStake(id partition.ID, brokers isr.Set, certain bool) {
	var bytes int64
	for _, b := range brokers {
		bytes = max(bytes, c.bytesOf(b, id))
	}
	if bytes > 0 {
		c.plan.AtStake = append(c.plan.AtStake, unknownlogs.Stake{Topic: id.Topic, Partition: id.Number, Bytes: bytes, Certain: certain})
	}
}

// replicasOf returns the replicas of one partition, and notes its holders. It returns nil if the logs cannot be adopted. The holders become
// the ISR among which the comparison of logs elects. Each broker with a log stays a replica, and the replication factor does not fall. Two
// logs cannot be merged, so it leaves out a partition whose leader has other records, or whose in-sync replica may have some and has not
// answered.
func (lc *LogCommands) replicasOf(c *logCall, a *adoption, logs []unknownlogs.Log) []int32 {
	id := logs[0].ID()
	var holders isr.Set
	for _, l := range slices.SortedStableFunc(slices.Values(logs), func(x, y unknownlogs.Log) int { return cmp.Compare(y.Bytes, x.Bytes) }) {
		holders = append(holders, l.Broker)
	}
	p := lc.env.Image.Partition(id)
	if p == nil || !p.Known {
		a.holders[id.Number] = holders
		// The preferred leaders take turns among the largest logs.
		turn := int(id.Number) % len(holders)
		if c.bytesOf(holders[turn], id) < c.bytesOf(holders[0], id) { // Kafka's controller would elect the first one
			turn = 0
		}
		return slices.Concat(holders[turn:], holders[:turn])
	}
	assigned := isr.Set(p.Assignment.Replicas)
	replicas := kernel.Union(assigned.Filter(func(b int32) bool { return c.bytesOf(b, id) != noLog }), holders)
	replicas = kernel.Union(replicas, assigned)[:max(len(replicas), len(p.Assignment.TargetReplicas()))]
	hasRecords := func(b int32) bool { return c.bytesOf(b, id) > 0 }
	switch runs := lc.env.Restore.isRunning(p); {
	case runs && !holders.Any(func(b int32) bool { return !p.IsVisibleOn(b) }) && (!a.changesID || holders.Has(p.State.Leader)):
		// The leader has these records.
	case a.changesID:
		a.holders[id.Number] = holders
	case !runs && p.State.ISR.Any(func(b int32) bool { return c.loads[b] == nil && !lc.env.Restore.isGivenUp(b) }):
		weight := besideLeader
		if holders.Any(hasRecords) {
			weight = offlineWithout
		}
		c.leaveOut(weight, "%v is left out, because an in-sync replica may have other records. "+
			"Start its broker, or run `baton forget-broker`. Keep its log on %s.", id, phrase.Brokers(holders))
		return nil
	case !runs:
		a.holders[id.Number] = replicas.Filter(func(b int32) bool { return c.bytesOf(b, id) >= 0 })
		others := holders.Filter(func(b int32) bool { return hasRecords(b) && !assigned.Has(b) })
		if slices.Sort(others); len(others) > 0 && assigned.Any(hasRecords) {
			c.note("%v has records on %s, and also on %s. If they were written separately, only one history stays: copy the logs first.",
				id, phrase.Brokers(assigned.Filter(hasRecords)), phrase.Brokers(others))
		}
		if unlisted := p.State.ISR.Filter(func(b int32) bool { return c.bytesOf(b, id) == mayHaveLog }); len(unlisted) > 0 {
			c.note("%v may have other records on %s, whose logs cannot all be listed. They are lost when that replica returns "+
				"and follows the adopted log: copy its log first.", id, phrase.Brokers(unlisted))
		}
	case !holders.Any(hasRecords):
		c.leaveOut(besideLeader, "%v is left out, because it has a leader, and its unknown logs are empty. "+
			"Run `baton discard-logs` for them.", id)
		return nil
	case c.bytesOf(p.State.Leader, id) == 0:
		a.holders[id.Number], a.empty[id.Number] = holders, true
		c.note("%v has an empty leader. Stop its producers first: what they write during the command is lost.", id)
	default:
		c.leaveOut(besideLeader, "%v is left out, because its leader has records, and two logs cannot be merged. "+
			"Copy the unknown logs if you need their records, and then run `baton discard-logs`. "+
			"It covers the whole topic, so adopt the logs of its other partitions first.", id)
		return nil
	}
	return replicas
}

// The results of bytesOf that are no size.
const noLog, mayHaveLog int64 = -1, -2

// bytesOf returns the size of a broker's log, noLog if it certainly has none, and mayHaveLog if it has not listed all its logs.
func (c *logCall) bytesOf(broker int32, id partition.ID) int64 {
	load := c.loads[broker]
	if load == nil {
		return mayHaveLog
	}
	if l, has := load.Logs[id]; has {
		return l.Size
	}
	if load.HasFailedDir {
		return mayHaveLog
	}
	return noLog
}
