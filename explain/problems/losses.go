package problems

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"baton/explain"
	"baton/internal/base/phrase"
	"baton/partition"
)

// ID returns the partition.
func (l Loss) ID() partition.ID { return partition.ID{Topic: l.Topic, Number: l.Partition} }

// String describes the loss in a sentence without a full stop.
func (l Loss) String() string {
	text := fmt.Sprintf("%v %s at %s", l.ID(), lost(1, l.Records, l.Exact), explain.Stamp(l.When))
	if !l.Unclean {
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

// lostRecords returns the cause for all losses that no operator has confirmed.
func (f *Facts) lostRecords() []Cause {
	if len(f.Losses) == 0 && !f.MoreLosses {
		return nil
	}
	c := Cause{Kind: "records-lost", Impact: RecordsLost, Title: "Partitions may have lost records",
		Steps: step("Tell the owners of the data, then confirm the loss", "", "controller confirm-loss --all")}
	losses := slices.Clone(f.Losses) // the largest first, then the newest
	slices.Reverse(losses)
	slices.SortStableFunc(losses, func(a, b Loss) int { return cmp.Compare(b.Records, a.Records) })
	var texts []string
	records, certain, exact, ids := int64(0), 0, !f.MoreLosses, map[partition.ID]bool{}
	for _, l := range losses {
		if !ids[l.ID()] {
			if c.Examples = append(c.Examples, l.ID().String()); l.Records > 0 {
				certain++
			}
		}
		texts, records, exact, ids[l.ID()] = append(texts, l.String()+"."), records+l.Records, exact && l.Exact, true
	}
	if c.Details = some(texts); len(ids) > 0 {
		n := cmp.Or(certain, len(ids))
		c.Title, c.Since = subject(n, c.Examples)+" "+lost(n, records, exact), f.Losses[0].When
		if n < len(ids) {
			c.Title += ", and " + phrase.Many(len(ids)-n, "other") + " may have lost some"
		}
	}
	c.Examples = phrase.Few(c.Examples, maxExamples)
	if f.MoreLosses {
		c.Details = append(c.Details, "There were more losses than this list has room for: `controller history` has them.")
	} else if len(ids) == 1 {
		c.Steps[0].Command = "controller confirm-loss " + phrase.Quote(c.Examples[0])
	}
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
		Steps: step("See which partitions are affected, and search the logs of their brokers for \"Truncating\"", "", "controller compare")}
	c.Examples = phrase.Few(slices.Compact(slices.Sorted(slices.Values(
		phrase.Each(recent, func(e RiskyElection) string { return e.Partition })))), maxExamples)
	c.Details = []string{"It has elected replicas that had restarted or were not in sync, without comparing the logs. If such a leader " +
		"lacked records, as after a power failure, the other replicas have deleted them. Baton would have compared the logs first.",
		"Baton does not read logs while it watches, so it cannot count the records. This warning ends by itself at " + clock(c.Until) + "."}
	return []Cause{c}
}
