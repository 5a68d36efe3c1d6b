package verdict

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/unknownlogs"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// This file finds the partitions that suffer from logs which ZooKeeper does not know, and has the cause for the wait after its restore.
// unknown_logs_steps.go has the cause for the logs.

const (
	restoreWaits = "restore-waits"
	unknownLogs  = "unknown-logs"
)

// unknownOf returns the unknown logs of a partition.
func (f *Facts) unknownOf(id partition.ID) []unknownlogs.Log {
	logs := f.Unknown.Logs
	from, _ := slices.BinarySearchFunc(logs, id, func(l unknownlogs.Log, id partition.ID) int { return partition.Compare(l.ID(), id) })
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
		slices.ContainsFunc(logs, func(l unknownlogs.Log) bool {
			return l.Reason == unknownlogs.OtherID || l.Reason == unknownlogs.Deletion
		}):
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
		start := explain.Action{Do: "If brokers were added after the backup, start them", Then: "Baton then compares the logs"}
		c.Steps = append(deleteAgain(w.WithoutLogs), start)
	}
	c.Steps = append(c.Steps, explain.Action{Do: "If no other broker will start, end the wait", Loses: true,
		Then: "partitions continue with the logs that are known", Command: phrase.Command("adopt-logs --stop-waiting")})
	if w.LeftMS > 0 {
		c.Until = s.f.Now.Add(time.Duration(w.LeftMS) * time.Millisecond).UTC()
		c.Details = append(c.Details, "Elections wait until "+clock(c.Until)+" at the latest.")
	}
}

// deleteAgain returns the step for topics of which no broker has a log.
func deleteAgain(topics []string) []explain.Action {
	if len(topics) == 0 {
		return nil
	}
	names := strings.Join(phrase.Few(topics, maxExamples), ", ")
	return step("If "+names+verb(len(topics), " was", " were")+" deleted after the backup, repeat that deletion",
		"no broker that Baton knows has a log of "+verb(len(topics), "this topic", "these topics"),
		"kafka-topics.sh --bootstrap-server BROKER --delete --topic "+phrase.Quote(strings.ReplaceAll(topics[0], ".", `\.`)))
}

func startForComparison(offline []int32) []explain.Action {
	return step("Start "+brokerNames(offline), "Baton then compares the logs", "")
}

// startOrForget has the steps for brokers whose logs are still unknown after the wait.
func (s *scan) startOrForget(c *Cause, brokers []int32, loss string) {
	offline := slices.DeleteFunc(slices.Clone(brokers), s.registered)
	if len(offline) == 0 {
		c.Steps = step("Check that Baton can list all logs of "+brokerNames(brokers),
			"that needs Describe on the cluster, and working log directories", phrase.Command("load"))
		return
	}
	forget := explain.Action{Do: fmt.Sprintf("If broker %d will not return, forget it", offline[0]), Then: loss, Loses: true,
		Command: phrase.Command("forget-broker %d", offline[0])}
	c.Steps, c.restarts = append(startForComparison(offline), forget), true
}
