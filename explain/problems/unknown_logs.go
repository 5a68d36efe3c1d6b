package problems

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/explain"
	"baton/internal/base/phrase"
	"baton/internal/model/brokerstate"
	"baton/internal/model/unknown"
	"baton/isr"
	"baton/partition"
	"baton/snapshot"
)

// This file has the causes for logs that ZooKeeper does not know, and for the wait after its restore.

const (
	restoreWaits = "restore-waits"
	unknownLogs  = "unknown-logs"
)

// unknownOf returns the unknown logs of a partition.
func (f *Facts) unknownOf(id partition.ID) []unknown.Log {
	logs := f.Unknown.Logs
	from, _ := slices.BinarySearchFunc(logs, id, func(l unknown.Log, id partition.ID) int { return partition.Compare(l.ID(), id) })
	to := from
	for to < len(logs) && logs[to].ID() == id {
		to++
	}
	return logs[from:to]
}

// excuseDirs keeps the verdict from blaming a disk: the image has a replica with another topic id as one in a failed directory.
func (f *Facts) excuseDirs() {
	if len(f.Unknown.Logs) == 0 {
		return
	}
	for t, p := range f.Cluster.AllPartitions() {
		for _, l := range f.unknownOf(partition.ID{Topic: t.Name, Number: p.Number}) {
			p.FailedDirs = slices.DeleteFunc(slices.Clone(p.FailedDirs), func(b int32) bool { return b == l.Broker })
		}
	}
}

// awaitsListings reports whether the list of unknown logs is incomplete, so that no command about them works yet.
func (f *Facts) awaitsListings() bool {
	return f.Unknown.Wait != nil && len(f.Unknown.Wait.Brokers) > 0
}

// unknownOrigin returns one of these kinds if it explains the problem of a partition.
func (f *Facts) unknownOrigin(t *snapshot.Topic, p *snapshot.Partition) (kind string) {
	id := partition.ID{Topic: t.Name, Number: p.Number}
	_, absent := slices.BinarySearchFunc(f.Unknown.Absent, id, partition.Compare)
	switch logs, held := f.unknownOf(id), f.Unknown.Held[id]; {
	case absent, held && f.Unknown.Wait != nil && (len(logs) == 0 || f.awaitsListings()):
		return restoreWaits
	case held && len(f.Unknown.Logs) > 0,
		slices.ContainsFunc(logs, func(l unknown.Log) bool { return l.Reason == unknown.OtherID || l.Reason == unknown.Deletion }):
		return unknownLogs
	case p.Reassigning() && p.Leader != isr.NoLeader && slices.Contains(f.Unknown.Orders, t.Name):
		return restoreWaits
	}
	return ""
}

// addUnknown adds the causes even if no partition suffers from them.
func (s *scan) addUnknown() {
	if s.f.Unknown.Wait != nil || len(s.f.Unknown.Absent)+len(s.f.Unknown.Orders) > 0 {
		s.damageOf(origin{kind: restoreWaits})
	}
	if len(s.f.Unknown.Logs) > 0 && !s.f.awaitsListings() {
		s.damageOf(origin{kind: unknownLogs})
	}
}

func (s *scan) restoreWaits(c *Cause) {
	w := s.f.Unknown.Wait
	c.Title = "ZooKeeper was restored, and elections wait for the brokers' logs"
	c.Details = append(c.Details, "Replicas may have moved since the backup, so any broker may have the only copy of a partition.")
	if u := s.f.Unknown; len(u.Absent) > 0 {
		names := strings.Join(phrase.Few(phrase.Each(u.Absent, partition.ID.String), maxExamples), ", ")
		c.Details = append(c.Details, "No online replica has a log of "+names+". Such a partition stays offline until you start or forget "+
			brokerNames(u.MayHaveAbsent)+".")
	}
	if u := s.f.Unknown; len(u.Orders) > 0 {
		c.Details = append(c.Details, "The deletion or reassignment of "+strings.Join(phrase.Few(u.Orders, maxExamples), ", ")+
			" is from the backup, and would delete logs on "+brokerNames(u.OrdersAwait)+" that Baton has not seen.")
		if w == nil && len(u.Absent) == 0 {
			c.Title = "A restored deletion or reassignment waits for a broker's logs"
			s.startOrForget(c, u.OrdersAwait, "the deletion or reassignment then stops waiting for it")
			return
		}
	}
	if w == nil {
		s.startOrForget(c, s.f.Unknown.MayHaveAbsent, "these partitions then start empty")
		return
	}
	c.Details = append(c.Details, some(w.Errors)...)
	switch offline := slices.DeleteFunc(slices.Clone(w.Brokers), s.registered); {
	case len(offline) > 0:
		c.Steps, c.restarts = startForComparison(offline), true
	case len(w.Brokers) > 0:
		c.Steps = step("Wait for the list of logs from "+brokerNames(w.Brokers), "Baton needs Describe on the cluster for that", "")
	default:
		c.Details = append(c.Details, "In "+phrase.Many(w.Missing, "partition")+", an in-sync replica has no log. It has moved to a broker "+
			"that the backup does not know, or it was deleted.")
		c.Steps = step("Start the brokers that were added after the backup", "Baton then compares the logs", "")
	}
	c.Steps = append(c.Steps, explain.Action{Do: "If no other broker will start, end the wait", Loses: true,
		Then: "partitions continue with the logs that are known", Command: "controller adopt-logs --stop-waiting"})
	if w.LeftMS > 0 {
		c.Until = s.f.Now.Add(time.Duration(w.LeftMS) * time.Millisecond).UTC()
		c.Details = append(c.Details, "Elections wait until "+clock(c.Until)+" at the latest.")
	}
}

func startForComparison(offline []int32) []explain.Action {
	return step("Start "+brokerNames(offline), "Baton then compares the logs", "")
}

// startOrForget has the steps for brokers whose logs are still unknown after the wait.
func (s *scan) startOrForget(c *Cause, brokers []int32, loss string) {
	offline := slices.DeleteFunc(slices.Clone(brokers), s.registered)
	if len(offline) == 0 {
		c.Steps = step("Check that Baton can list all logs of "+brokerNames(brokers),
			"that needs Describe on the cluster, and working log directories", "controller load")
		return
	}
	forget := explain.Action{Do: fmt.Sprintf("If broker %d will not return, forget it", offline[0]), Then: loss, Loses: true,
		Command: fmt.Sprint("controller forget-broker ", offline[0])}
	c.Steps, c.restarts = append(startForComparison(offline), forget), true
}

// unknownLogs has the steps for one topic, and prefers one with an offline partition.
func (s *scan) unknownLogs(c *Cause, examples []partition.ID) {
	topics := unknown.ByTopic(s.f.Unknown.Logs)
	if i := slices.IndexFunc(topics, func(of []unknown.Log) bool { return len(examples) > 0 && of[0].Topic == examples[0].Topic }); i > 0 {
		topics[0], topics[i] = topics[i], topics[0]
	}
	name := topics[0][0].Topic
	c.Title = "Brokers have logs of " + shorten(name, maxNamed) + " that ZooKeeper does not know"
	if len(topics) > 1 {
		c.Title = "Brokers have logs of " + phrase.Many(len(topics), "topic") + " that ZooKeeper does not know"
	}
	c.Details = append(c.Details, some(phrase.Each(topics, describeUnknown))...)
	c.Details = append(c.Details, "These logs may be the only copy of their records, so Baton keeps them.")
	adopt := explain.Action{Do: "Continue with the records in these logs", Command: "controller adopt-logs " + name,
		Then: "the brokers that have them become the replicas"}
	if l, isOther := unknown.OfOtherTopic(topics[0]); isOther {
		adopt.Then = "give the settings that the topic had, because the default retention could delete its records"
		if s.f.Unknown.TopicIDs {
			adopt.Command += " --topic-id ID"
			adopt.Then += fmt.Sprintf("; the id is in %s on broker %d", shorten(l.IDFile(), maxText), l.Broker)
		}
		adopt.Command += " --topic-config KEY=VALUE"
		if slices.ContainsFunc(s.d.Away, func(a snapshot.Away) bool { return s.d.BrokerState(a.ID).May(brokerstate.Return) }) {
			adopt.Loses = true
			c.Details = append(c.Details, "An offline broker may have longer logs, which cannot be adopted afterwards. Start it first.")
		}
	} else if len(topics) > 1 {
		adopt.Command = "controller adopt-logs --all"
	}
	discard := explain.Action{Do: "If these records are not needed, discard them", Then: "the brokers delete the logs",
		Command: "controller discard-logs " + name, Loses: true}
	c.Steps = []explain.Action{adopt, discard}
	allHave := func(r unknown.Reason) bool {
		return !slices.ContainsFunc(topics[0], func(l unknown.Log) bool { return l.Reason != r })
	}
	save := explain.Action{Do: "Copy these logs from the brokers' disks if you need their records",
		Then: "the topic continues with the adopted logs, and two logs cannot be merged"}
	cameLate := allHave(unknown.NotAssigned) && len(examples) == 0 // their partitions have leaders
	if cameLate {
		adopt.Do = "If the leader of such a partition has no records, continue with these logs instead"
	}
	switch chosen := s.f.Unknown.Chosen[name]; {
	case cameLate && chosen:
		c.Steps = []explain.Action{save, discard, adopt}
	case cameLate:
		save.Do, save.Then = "Otherwise, copy these logs from the brokers' disks if you need their records", "two logs cannot be merged"
		c.Steps = []explain.Action{adopt, save, discard}
	case allHave(unknown.OtherID) && chosen: // clients would no longer get the adopted records
		adopt.Do, adopt.Loses = "Only to undo the adoption, continue with these logs instead", true
		c.Steps = []explain.Action{save, discard, adopt}
	case allHave(unknown.OtherID): // Baton does not know the adoptions before a failover
		c.Details = append(c.Details, "If an earlier adoption has brought back the topic's records, another one would undo it. "+
			"Then copy these logs if you need them, and discard them.")
	}
}

// describeUnknown describes the logs of one topic.
func describeUnknown(logs []unknown.Log) string {
	brokers := make([]int32, len(logs))
	for i, l := range logs {
		brokers[i] = l.Broker
	}
	slices.Sort(brokers)
	names := slices.Compact(phrase.Each(logs, func(l unknown.Log) string { return l.ID().String() }))
	return fmt.Sprintf("%s on %s: %s.", strings.Join(phrase.Few(names, maxExamples), ", "), brokerNames(slices.Compact(brokers)),
		logs[0].Reason.Text())
}
