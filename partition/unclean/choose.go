// Package unclean compares the logs of an offline partition's replicas. It decides which replica loses the fewest
// records as leader, and estimates how many are lost. The caller measures the logs.
//
// The ranking of logs, and the rules of the election after an outage, are those of the controller: see partition/election.
package unclean

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"baton/epoch"
	"baton/partition/election"
)

// Candidate is a live replica with its measured log.
type Candidate struct {
	ID int32
	// Epoch is the broker epoch at the measurement. The log can differ after a restart.
	Epoch epoch.Broker
	// Log is nil if the replica could not be measured. Silent is the reason.
	Log    *election.Log
	Silent string
	// History is empty unless the last epochs of the candidates' logs differ.
	History    election.History
	Unread     string // why History could not be read
	High       int64  // the replica's own high watermark
	InSync     bool   // it is in the ISR, and that is not from a backup of ZooKeeper
	Follows    bool   // its process knows a leader or was sent one, so the log may still grow
	Trust      election.Trust
	StaleBelow int32 // records of earlier leader epochs that contradict this log were never committed; see WithSample
	SampledEnd int64 // a sample vouches for the log up to this offset
}

// WithSample adds what follows from a high watermark that was read from a leader, which may be nil. A log that ends in that leader's epoch
// is a part of its log. A replica with a higher high watermark has followed that leader, or a later one. And a record of a later leader
// below the high watermark shows that an election has given up the sampled records. That loss is final, so the newer record prevails.
func (c Candidate) WithSample(s *election.HighWatermark) Candidate {
	if s == nil || c.Log == nil {
		return c
	}
	if c.High > s.End {
		if c.StaleBelow = s.Epoch + 1; c.Log.Last.Max < s.Epoch {
			c.StaleBelow++ // the sampled leader had no older record above its high watermark, so it was a later one
		}
	}
	if c.Log.Last == election.KnownEpoch(s.Epoch) {
		c.SampledEnd = min(s.End, c.Log.End)
	}
	if at, found := c.firstRecordAfter(s.Epoch); found && at < s.End {
		c.SampledEnd = at + 1
	}
	c.High = max(c.High, c.SampledEnd)
	return c
}

// firstRecordAfter returns the lowest offset at which the log is known to have a record of a later leader epoch than the given one.
func (c Candidate) firstRecordAfter(leaderEpoch int32) (offset int64, found bool) {
	if c.Log.IsEmpty() || c.Log.Last.Min <= leaderEpoch {
		return 0, false
	}
	if i := slices.IndexFunc(c.History, func(e election.EpochEntry) bool { return e.Epoch > leaderEpoch }); i >= 0 {
		return c.History[i].Offset, true
	}
	return c.Log.End - 1, true
}

// logsOf returns the measured logs for the ranking.
func logsOf(live []Candidate) (logs election.Logs) {
	for _, c := range live {
		if c.Log != nil {
			logs.All = append(logs.All, election.ReplicaLog{ID: c.ID, Log: *c.Log, History: c.History, High: c.High, StaleBelow: c.StaleBelow,
				SampledEnd: c.SampledEnd, InSync: c.InSync, Trust: c.Trust})
		}
	}
	return logs
}

// NeedsHistories reports whether the choice among these replicas depends on the histories of their logs.
func NeedsHistories(live []Candidate) bool { return logsOf(live).NeedsHistories() }

// Selection says which candidate to elect.
type Selection struct {
	By SelectBy
	ID int32 // the broker id for ByID
}

// SelectBy is the criterion of a Selection.
type SelectBy int

const (
	// Longest: the replica that loses the fewest records.
	Longest SelectBy = iota
	// First: the most preferred live replica, as in Kafka's unclean elections.
	First
	// ByID: the replica on a given broker.
	ByID
)

// ParseSelection parses "longest", "first" or a broker id.
func ParseSelection(s string) (Selection, error) {
	switch s {
	case "longest":
		return Selection{By: Longest}, nil
	case "first":
		return Selection{By: First}, nil
	}
	id, err := strconv.ParseInt(s, 10, 32)
	if err != nil || id < 0 {
		return Selection{}, fmt.Errorf("%q: expected longest, first or a broker's id", s)
	}
	return Selection{By: ByID, ID: int32(id)}, nil
}

// Choice is the result of choosing a candidate.
type Choice struct {
	// Leader is -1 if no replica can be elected, even if data loss is accepted.
	Leader int32
	// Doubts are the reasons why data loss has to be accepted first. Without doubts, it is certain that no other live
	// replica has more records.
	Doubts []string
}

// Choose selects one of the live replicas, which are given in preference order.
func Choose(live []Candidate, which Selection) Choice {
	out := Choice{Leader: -1}
	if len(live) == 0 {
		return Choice{Leader: -1, Doubts: []string{"no replica is live"}}
	}
	chosen := &live[0]
	switch which.By {
	case ByID:
		i := slices.IndexFunc(live, func(c Candidate) bool { return c.ID == which.ID })
		if i < 0 {
			return Choice{Leader: -1, Doubts: []string{fmt.Sprintf("%d is not a live replica", which.ID)}}
		}
		chosen = &live[i]
	case Longest:
		if chosen = longest(live); chosen == nil {
			return Choice{Leader: -1, Doubts: append([]string{"no live replica could be measured, so none can be called the longest"}, unmeasured(live)...)}
		}
	}
	out.Leader = chosen.ID
	out.Doubts = doubts(live, chosen)
	return out
}

// ChooseAutomatically is Choose by the longest log for an election that no operator has asked for. copyOf tells the unfinished copies.
// One that was not measured is a doubt, like any such replica.
func ChooseAutomatically(live []Candidate, copyOf func(int32) election.Copy) Choice {
	isCopy := func(c Candidate) bool { return c.Log != nil && copyOf(c.ID) != election.NoCopy }
	out := Choose(slices.DeleteFunc(slices.Clone(live), isCopy), Selection{By: Longest})
	if len(out.Doubts) > 0 {
		return out
	}
	logs := logsOf(live)
	for i := range logs.All {
		logs.All[i].Copy = copyOf(logs.All[i].ID)
	}
	best, _ := logs.Best()
	return Choice{Leader: best.ID}
}

// longest returns the candidate with the best log, nil if no log was measured.
func longest(live []Candidate) *Candidate {
	best, _ := logsOf(live).Best()
	if best == nil {
		return nil
	}
	return &live[slices.IndexFunc(live, func(c Candidate) bool { return c.ID == best.ID })]
}

func doubts(live []Candidate, chosen *Candidate) []string {
	out := unmeasured(live)
	if chosen.Log == nil {
		return out // without a log there is nothing to compare
	}
	logs := logsWith(*chosen, live)
	for _, c := range live {
		if c.Log == nil || c.ID == chosen.ID {
			continue
		}
		switch logs.Order(chosen.ID, c.ID) {
		case election.Behind:
			out = append(out, fmt.Sprintf("%d has more: %s, and %d has %s", c.ID, describeLog(*c.Log), chosen.ID, describeLog(*chosen.Log)))
		case election.Unknown:
			out = append(out, fmt.Sprintf("epoch unknown: %d may have more than %d (%s, and %s)", c.ID, chosen.ID, describeLog(*c.Log), describeLog(*chosen.Log)))
		}
	}
	return out
}

// logsWith is logsOf for a measured candidate that need not be among the live ones.
func logsWith(c Candidate, live []Candidate) election.Logs {
	others := slices.DeleteFunc(slices.Clone(live), func(o Candidate) bool { return o.ID == c.ID })
	return logsOf(append(others, c))
}

func unmeasured(live []Candidate) []string {
	var out []string
	for _, c := range live {
		if c.Log == nil {
			out = append(out, strings.TrimSuffix(fmt.Sprintf("%d could not be measured: %s", c.ID, c.Silent), ": "))
		}
	}
	return out
}

// DescribeLogs lists the measured logs in one line.
func DescribeLogs(live []Candidate) string {
	out := unmeasured(live)
	for _, c := range live {
		if c.Log != nil {
			out = append(out, fmt.Sprintf("%d has %s", c.ID, describeLog(*c.Log)))
		}
	}
	return strings.Join(out, "; ")
}

func describeLog(l election.Log) string {
	if l.End == l.Start && !l.Last.Known() {
		return fmt.Sprintf("no records, offset %d", l.End)
	}
	return fmt.Sprintf("last epoch %v, end %d", l.Last, l.End)
}
