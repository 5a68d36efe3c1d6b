package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/unknownlogs"
	"baton/internal/phrase"
	"baton/partition"
)

// An unknown log is either the only copy of records that clients need, or a leftover from long ago. So the first step adopts logs only if
// that takes no leader away, and an adoption is marked if it can cost records.

// unknownTopic is the unknown logs of one topic, and what they mean for it.
type unknownTopic struct {
	name    string
	logs    []unknownlogs.Log
	risk    unknownlogs.Risk
	meaning unknownMeaning
}

// unknownMeaning says what an adoption would do to a topic. The verdict advises on the lowest one first.
type unknownMeaning int

const (
	continues       unknownMeaning = iota // it gives partitions their logs, or cancels an order from a backup
	bringsBack                            // ZooKeeper has neither the settings nor the id of the logs' topic, and no leader serves another one
	addsPartitions                        // the topic has fewer partitions than the logs
	replacesEmpty                         // it takes away a leader that may have no records
	replacesWorking                       // it gives a topic that works another id
	changesNothing                        // the logs lie beside leaders with records
)

func (s *scan) unknownTopicOf(logs []unknownlogs.Log) unknownTopic {
	u := unknownTopic{name: logs[0].Topic, logs: logs, risk: s.f.Unknown.Risks[logs[0].Topic], meaning: changesNothing}
	_, isOther := unknownlogs.OfOtherTopic(logs)
	switch {
	case isOther && u.risk.Works:
		u.meaning = replacesWorking
	case isOther:
		u.meaning = bringsBack
	case u.risk.EmptyLeader:
		u.meaning = replacesEmpty
	case slices.ContainsFunc(logs, func(l unknownlogs.Log) bool { return l.Reason == unknownlogs.NoPartition }):
		u.meaning = addsPartitions
	case slices.ContainsFunc(logs, func(l unknownlogs.Log) bool { return l.Reason.IsOrder() || s.f.Unknown.Held[l.ID()] }):
		u.meaning = continues
	}
	return u
}

// suitsAll reports whether `adopt-logs --all` gives a topic its logs or leaves it out, and needs no decision about it.
func (u *unknownTopic) suitsAll() bool {
	return u.meaning != addsPartitions && u.meaning != replacesEmpty && (u.meaning != continues || len(u.risk.Unlisted) == 0)
}

// unknownLogs has the steps for one topic, and prefers one with an offline partition.
func (s *scan) unknownLogs(c *Cause, examples []partition.ID) {
	var topics []unknownTopic
	for _, logs := range unknownlogs.ByTopic(s.f.Unknown.Logs) {
		topics = append(topics, s.unknownTopicOf(logs))
	}
	rank := func(u unknownTopic) unknownMeaning {
		if len(examples) > 0 && u.name == examples[0].Topic {
			return -1
		}
		return u.meaning
	}
	slices.SortStableFunc(topics, func(a, b unknownTopic) int { return cmp.Compare(rank(a), rank(b)) })
	first := &topics[0]
	c.Title = "Brokers have logs of " + shorten(first.name, maxNamed) + " that ZooKeeper does not know"
	if len(topics) > 1 {
		c.Title = "Brokers have logs of " + phrase.Many(len(topics), "topic") + " that ZooKeeper does not know"
	}
	all := len(topics) > 1 && first.meaning == continues && !slices.ContainsFunc(topics, func(u unknownTopic) bool { return !u.suitsAll() })
	c.Details = append(c.Details, some(phrase.Each(topics, func(u unknownTopic) string { return u.describe(all) }))...)
	c.Details = append(c.Details, "These logs may be the only copy of their records, so Baton keeps them.")
	adopt := s.adoption(c, first)
	if all {
		adopt.Command = phrase.Command("adopt-logs --all")
	}
	hasRivals := func(u unknownTopic) bool { return u.risk.Rivals && u.meaning == continues }
	if first.risk.Rivals || all && slices.ContainsFunc(topics, hasRivals) {
		adopt.Loses = true
		c.Details = append(c.Details, "A log may be from a deleted topic of the same name, and the other replicas truncate theirs if it "+
			"leads. Brokers from 3.0 on rule that out for each log with a file partition.metadata.")
	}
	s.orderSteps(c, first, adopt)
}

// adoption returns the step that adopts the logs of a topic, and adds its risks to the details.
func (s *scan) adoption(c *Cause, u *unknownTopic) explain.Action {
	adopt := explain.Action{Do: "Continue with the records in these logs", Command: phrase.Command("adopt-logs %s", u.name),
		Then: "the brokers that have them become the replicas", Loses: len(u.risk.Unlisted) > 0}
	if ids := u.risk.Unlisted; len(ids) > 0 {
		c.Details = append(c.Details, "The logs of "+brokerNames(ids)+" are in sync, but unknown. They would follow the adopted ones.")
	}
	l, isOther := unknownlogs.OfOtherTopic(u.logs)
	if !isOther {
		return adopt
	}
	adopt.Then = "give the settings that the topic had, because the default retention could delete its records"
	if s.f.Unknown.TopicIDs {
		adopt.Command += " --topic-id ID"
		l.Dir = cmp.Or(l.Dir, s.dirOf(l))
		adopt.Then += fmt.Sprintf("; the id is in %s on broker %d", shorten(l.IDFile(), maxText), l.Broker)
	}
	adopt.Command += " --topic-config KEY=VALUE"
	if slices.ContainsFunc(s.d.Away, func(a snapshot.Away) bool { return s.d.BrokerState(a.ID).May(brokerstate.Return) }) {
		adopt.Loses = true
		c.Details = append(c.Details, "An offline broker may have longer logs, which cannot be adopted afterwards. Start it first.")
	}
	return adopt
}

// dirOf returns the directory of a log by the last measurement of the sizes, or else all that its broker has, as a pattern of the shell.
func (s *scan) dirOf(l unknownlogs.Log) string {
	b := s.d.Broker(l.Broker)
	if b == nil || len(b.LogDirs) == 0 {
		return ""
	}
	if t := s.d.Topic(l.Topic); t != nil && t.Partition(l.Partition) != nil {
		p := t.Partition(l.Partition)
		if i := slices.Index(p.Replicas, l.Broker); i >= 0 && p.Size(i) != snapshot.UnknownSize && p.Dir(i) < len(b.LogDirs) {
			return b.LogDirs[p.Dir(i)].Path
		}
	}
	if len(b.LogDirs) == 1 {
		return b.LogDirs[0].Path
	}
	return "{" + strings.Join(phrase.Each(b.LogDirs, func(d snapshot.LogDir) string { return d.Path }), ",") + "}"
}

// orderSteps puts the step first that destroys least.
func (s *scan) orderSteps(c *Cause, u *unknownTopic, adopt explain.Action) {
	discard := explain.Action{Do: "If these records are not needed, discard them", Then: "the brokers delete the logs",
		Command: phrase.Command("discard-logs %s", u.name), Loses: true}
	save := explain.Action{Do: "Copy these logs from the brokers' disks if you need their records",
		Then: "the topic continues with its present logs, and two logs cannot be merged"}
	c.Steps = []explain.Action{adopt, discard}
	switch u.meaning {
	case continues:
		if offline := slices.DeleteFunc(slices.Clone(u.risk.Unlisted), s.registered); len(offline) > 0 {
			c.Steps, c.restarts = append(startForComparison(offline), c.Steps...), true
		}
	case bringsBack:
		if u.logs[0].Reason == unknownlogs.NoTopic {
			c.Steps[0].Do = "Unless this topic was deleted on purpose, continue with the records in these logs"
		}
	case addsPartitions:
		c.Steps[0].Do = "If the topic had these partitions before the restore, continue with the records in these logs"
		c.Details = append(c.Details, "Until then, producers spread the keys of "+u.name+" over fewer partitions. But the logs may also be "+
			"leftovers of a deleted topic of this name, and partitions cannot be removed again.")
	case replacesEmpty:
		adopt.Do, adopt.Loses = "If the leader of such a partition has no records, continue with these logs instead", true
		c.Details = append(c.Details, "Baton cannot tell whether these logs are leftovers, or have the records that clients need.")
		c.Steps = []explain.Action{save, adopt, discard}
	case replacesWorking:
		adopt.Do, adopt.Loses = "Only if clients need these records instead of the present ones, continue with these logs", true
		c.Details = append(c.Details, "Topic "+u.name+" has leaders with other logs, so these are probably leftovers of a deleted topic. "+
			"But if it was created again after a loss of ZooKeeper's data, they have its records.")
		c.Steps = []explain.Action{save, discard, adopt}
	case changesNothing:
		c.Details = append(c.Details, "The in-sync replicas have their own logs, so these are probably leftovers of an earlier move. "+
			"They are newer only if the partition has moved since the backup.")
		c.Steps = []explain.Action{save, discard}
	}
}

// describe describes the logs of a topic. all says whether the first step is `adopt-logs --all`.
func (u *unknownTopic) describe(all bool) string {
	brokers := make([]int32, len(u.logs))
	for i, l := range u.logs {
		brokers[i] = l.Broker
	}
	slices.Sort(brokers)
	names := slices.Compact(phrase.Each(u.logs, func(l unknownlogs.Log) string { return l.ID().String() }))
	text := fmt.Sprintf("%s on %s: %s.", strings.Join(phrase.Few(names, maxExamples), ", "), brokerNames(slices.Compact(brokers)),
		u.logs[0].Reason.Text())
	if all && u.meaning != continues {
		text += " `adopt-logs --all` leaves out this topic."
	}
	return text
}
