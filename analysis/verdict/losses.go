package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/loss"
)

// ID returns the partition.
func (l Loss) ID() partition.ID { return partition.ID{Topic: l.Topic, Number: l.Partition} }

// String describes the loss in a sentence without a full stop.
func (l Loss) String() string {
	if resend, is := loss.Entry(l).Outage(); is {
		return fmt.Sprintf("%v may have lost records in an outage that ended at %s: after a power failure, %s", l.ID(), explain.Stamp(l.When),
			sendAgain(resend))
	}
	text := l.describe() + l.missing()
	if l.Election != nil {
		for _, a := range l.Election.Ahead {
			n := int(a.Records)
			text += fmt.Sprintf("; broker %d had %s, which %s acknowledged", a.Broker, phrase.Many(n, "more record"),
				verb(n, "is lost only if it was", "are lost only if they were"))
		}
	}
	return text
}

// missing continues the description with the offsets.
func (l Loss) missing() string {
	switch first, known := loss.Entry(l).First(); {
	case !known:
		return ""
	case first == 0:
		return "; all its records are missing"
	default:
		return fmt.Sprintf("; its records from offset %d on are missing", first)
	}
}

func (l Loss) describe() string {
	text := fmt.Sprintf("%v %s at %s", l.ID(), lost(1, l.Records, l.Exact), explain.Stamp(l.When))
	switch {
	case l.Unclean:
	case l.Election != nil && len(l.Election.Diverged) > 0:
		return text + ": the logs had diverged after a restore of ZooKeeper, and the leader lacks records of " +
			brokerNames(l.Election.Diverged)
	case len(l.passedOver()) > 0:
		return text + ": the leader was elected without the log of " + brokerNames(l.passedOver())
	case l.Records == 0 && l.Election != nil:
		return text + ": all in-sync replicas have lost records, and the leader may lack some, too"
	default:
		return text + ": the replica that became the leader did not have them"
	}
	if text += " in an unclean election"; l.Who != "" {
		text += " by " + l.Who
	}
	if l.Why != "" {
		text += " (" + l.Why + ")"
	}
	return text
}

// passedOver returns the brokers that alone may have lost records, if no log has shown a loss.
func (l Loss) passedOver() []int32 {
	if l.Records > 0 || l.Unclean || l.Election == nil || len(l.Election.Diverged) > 0 {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(l.Election.Uncompared, l.Election.Unmeasured))))
}

func (l Loss) isOutage() bool {
	_, is := loss.Entry(l).Outage()
	return is
}

// sendAgain says what applications should do after an outage. resend is zero if no Baton knows when it began.
func sendAgain(resend time.Time) string {
	if resend.IsZero() {
		return fmt.Sprintf("send again from %.0f minutes before the brokers failed", loss.Unflushed.Minutes())
	}
	return "send again from " + explain.Stamp(resend)
}

// addOutage adds the possible losses of an outage to the cause for all losses, as one line with the earliest time that is safe for each.
// It returns what the owners of the data have to do, empty if there is no outage.
// A time is named only if an unflushed tail explains the losses.
func (c *Cause) addOutage(losses []Loss, more, isTail bool) string {
	var resend time.Time
	ids := map[partition.ID]bool{}
	for _, l := range losses {
		if from, is := loss.Entry(l).Outage(); is {
			if len(ids) == 0 || from.Before(resend) {
				resend = from
			}
			ids[l.ID()] = true
		}
	}
	if len(ids) == 0 {
		return ""
	}
	which := phrase.Many(len(ids), "partition")
	if more {
		which = "at least " + which
	}
	if !isTail {
		c.Details = append(c.Details, "A whole log is missing, or its broker had shut down in order, so this is unlike a power failure, and no "+
			"time to send again from is known. No in-sync replica of "+which+" has kept running, and any of them may lack records.")
		return ""
	}
	title := c.Title
	if c.Title += ": " + sendAgain(resend); len(c.Title) >= maxSummary {
		c.summary = title + "." // the step has the time, too
	}
	c.Details = slices.Insert(c.Details, 0,
		"A log has lost records in an outage, as after a power failure. No in-sync replica of "+which+" has kept running, so all "+
			"their logs may lack the same records, and no comparison can show that.",
		fmt.Sprintf("Kafka does not flush, so records may be lost that were written up to %.0f minutes before the brokers failed. "+
			"If no Baton has seen that moment, it may be much later than this report assumes.", loss.Unflushed.Minutes()))
	return " to " + sendAgain(resend)
}

// describeLosses returns a sentence for each loss. The partitions that were elected without the same brokers share one. Those of an
// outage have none.
func describeLosses(losses []Loss) (texts []string) {
	var order []string
	byBrokers := map[string][]Loss{}
	for _, l := range losses {
		if l.isOutage() {
			continue
		}
		if len(l.passedOver()) == 0 {
			texts = append(texts, l.String()+".")
			continue
		}
		brokers := brokerNames(l.passedOver())
		if byBrokers[brokers] = append(byBrokers[brokers], l); len(byBrokers[brokers]) == 1 {
			order = append(order, brokers)
		}
	}
	for _, brokers := range order {
		same := byBrokers[brokers]
		first := same[len(same)-1]
		if len(same) == 1 {
			texts = append(texts, first.String()+".")
			continue
		}
		text := fmt.Sprintf("%v and %s may have lost records at %s: their leaders were elected without the logs of %s.",
			first.ID(), phrase.Many(len(same)-1, "other partition"), explain.Stamp(first.When), brokers)
		if slices.ContainsFunc(same, func(l Loss) bool { return len(l.Election.Ahead) > 0 }) {
			text += " Some of these logs had more records, which are lost only if they were acknowledged."
		}
		texts = append(texts, text)
	}
	return texts
}

// awaitedLogs returns the brokers whose logs could show that no election has lost records. There are none if a loss is proven, or if no
// log can tell.
func awaitedLogs(losses []Loss) (brokers []int32) {
	for _, l := range losses {
		if l.isOutage() {
			continue
		}
		if len(l.passedOver()) == 0 || l.Election.Doubt || len(l.Election.Unmeasured) > 0 {
			return nil
		}
		brokers = append(brokers, l.Election.Uncompared...)
	}
	slices.Sort(brokers)
	return slices.Compact(brokers)
}

// saveLogsBeforeStart warns in each step that starts brokers, if an election has continued without the log of an offline one. That log may
// be the last copy of some records.
func (f *Facts) saveLogsBeforeStart(c *Cause) {
	if !c.restarts || !strings.HasPrefix(c.Steps[0].Do, "Start ") {
		return
	}
	var brokers []int32
	for _, l := range f.Losses {
		if l.Election != nil {
			brokers = append(brokers, l.Election.Uncompared...)
		}
	}
	if slices.Sort(brokers); len(brokers) > 0 {
		c.Steps[0].Then = "but first copy the logs of " + brokerNames(slices.Compact(brokers)) +
			", because a replica that returns deletes the records that its leader lacks"
	}
}

func lost(partitions int, records int64, exact bool) string {
	text := verb(partitions, "has lost ", "have lost ")
	switch {
	case records == 0:
		return "may have lost records"
	case !exact:
		text += "at least "
	}
	return text + phrase.Many(int(records), "record")
}

// certainLoss returns how many records are lost at least.
func (f *Facts) certainLoss() (records int64, exact bool) {
	entries := make([]loss.Entry, len(f.Losses))
	for i, l := range f.Losses {
		entries[i] = loss.Entry(l)
	}
	records, exact = loss.Certain(entries)
	return records, exact && !f.MoreLosses
}

// lostRecords returns the cause for all losses that no operator has confirmed.
func (f *Facts) lostRecords() []Cause {
	if len(f.Losses) == 0 && !f.MoreLosses {
		return nil
	}
	c := Cause{Kind: recordsLost, Impact: RecordsLost, Title: "Partitions may have lost records"}
	losses := slices.Clone(f.Losses) // the largest first, then the newest
	slices.Reverse(losses)
	slices.SortStableFunc(losses, func(a, b Loss) int { return cmp.Compare(b.Records, a.Records) })
	records, exact := f.certainLoss()
	certain, ids := 0, map[partition.ID]bool{}
	for _, l := range losses {
		if !ids[l.ID()] {
			if c.Examples = append(c.Examples, l.ID().String()); l.Records > 0 {
				certain++
			}
		}
		ids[l.ID()] = true
	}
	if c.Details = some(describeLosses(losses)); len(ids) > 0 {
		n := cmp.Or(certain, len(ids))
		c.Title, c.Since = subject(n, c.Examples)+" "+lost(n, records, exact), f.Losses[0].When
		if n < len(ids) {
			c.Title += ", and " + phrase.Many(len(ids)-n, "other") + " may have lost some"
		}
	}
	ofWrongDisks := f.ofWrongDisks()
	task := c.addOutage(losses, f.MoreLosses, len(ofWrongDisks) == 0)
	if task == "" {
		task = whatIsMissing(losses)
	}
	if f.Cluster != nil && f.Cluster.Topic(snapshot.TransactionsTopic.Name) != nil {
		c.Details = append(c.Details, "A lost marker leaves its transaction open, which blocks consumers with read_committed. The verdict names "+
			"such a partition when it has a proof, and `kafka-transactions.sh find-hanging` searches for them.")
	}
	c.Steps = step("Tell the owners of the data"+task+", then confirm the loss", "", phrase.Command("confirm-loss --all"))
	if brokers := awaitedLogs(losses); len(brokers) > 0 {
		detail, next := "A replica that returns deletes the records that its leader lacks.", "In any case,"
		if !slices.ContainsFunc(losses, Loss.isOutage) {
			detail, next = "No log shows a loss. This ends by itself if "+brokerNames(brokers)+verb(len(brokers), " returns", " return")+
				" while Baton is the controller, and the leaders have all records. "+detail, "Otherwise"
		}
		c.Details = append(c.Details, detail)
		c.Steps[0].Do = "Start " + brokerNames(brokers) + " if you can, but copy " + verb(len(brokers), "its", "their") + " logs first. " +
			next + " tell the owners of the data" + task + ", then confirm the possible loss"
	}
	c.Examples = phrase.Few(c.Examples, maxExamples)
	if f.MoreLosses {
		c.Details = append(c.Details, "There were more losses than this list has room for: `baton history` has them.")
	} else if len(ids) == 1 {
		c.Steps[0].Command = phrase.Command("confirm-loss %s", phrase.Quote(c.Examples[0]))
	}
	f.addWaysBack(&c, ofWrongDisks)
	return []Cause{c}
}

// RiskyTime is how long an election that may have lost records is a warning. Nothing shows later whether it has.
const RiskyTime = time.Hour

// riskyElections returns the cause for the elections of Kafka's controller that may have lost records.
func (f *Facts) riskyElections() []Cause {
	recent := slices.DeleteFunc(slices.Clone(f.Risky), func(e RiskyElection) bool { return f.Now.Sub(e.At) >= RiskyTime })
	if len(recent) == 0 {
		return nil
	}
	c := Cause{Kind: "risky-election", Impact: Unknown, Title: "Kafka's controller may have lost records", Since: recent[0].At,
		Until: recent[len(recent)-1].At.Add(RiskyTime),
		Steps: step("See which partitions are affected, and search the logs of their brokers for \"Truncating\"", "", phrase.Command("compare"))}
	c.Examples = phrase.Few(slices.Compact(slices.Sorted(slices.Values(
		phrase.Each(recent, func(e RiskyElection) string { return e.Partition })))), maxExamples)
	c.Details = []string{"It has elected replicas that had restarted or were not in sync, without comparing the logs. If such a leader " +
		"lacked records, as after a power failure, the other replicas have deleted them. Baton would have compared the logs first.",
		"Baton does not read logs while it watches, so it cannot count the records. This warning ends by itself at " + clock(c.Until) + "."}
	return []Cause{c}
}
