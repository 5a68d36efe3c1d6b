package verdict

import (
	"fmt"
	"slices"
	"time"

	"baton/cluster/restart"
	"baton/internal/topiclist"
)

// This file tells a rolling restart which causes harm clients or redundancy. It uses only what the JSON of a report has.

const (
	recordsLost       = "records-lost"
	replicaIncomplete = "replica-incomplete"
)

// harmful are the kinds that cost redundancy even while all partitions are in sync.
var harmful = []string{brokersOffline, logDirectory, brokerStalled, brokerSilent, replicaIncomplete, unknownLogs, brokerCrashes}

// lagging are the kinds among which a partition changes while the same replica is out of sync. Only their effects count.
var lagging = []string{rollingRestart, catchingUp, replicaStuck}

// isHarmful leaves out missing listeners, because a run that adds one for hours causes that. A run knows which ones a broker had.
func isHarmful(kind string, impact Impact) bool {
	return !slices.Contains(lagging, kind) && kind != listenerMissing && (impact == ClientErrors || slices.Contains(harmful, kind))
}

// isAbout reports whether a cause is only about brokers that are excused.
func (c *Cause) isAbout(excused func(id int32) bool) bool {
	return len(c.Brokers) > 0 && !slices.ContainsFunc(c.Brokers, func(id int32) bool { return !excused(id) })
}

// harm sums up a cause. It names each broker, so that the same trouble on one more broker is new.
func (c *Cause) harm(excused func(id int32) bool) (h restart.Harm) {
	if c.isAbout(excused) {
		return h
	}
	e := c.Effects
	h.Failing = e.Offline + e.Unconfirmed + e.RejectWrites + c.Blocked
	h.Degraded = h.Failing + e.UnderReplicated
	switch {
	case !isHarmful(c.Kind, c.Impact):
	case len(c.Brokers) == 0:
		h.Causes = []string{c.Kind}
	default:
		for _, id := range slices.DeleteFunc(slices.Clone(c.Brokers), excused) {
			h.Causes = append(h.Causes, fmt.Sprint(c.Kind, " ", id))
		}
	}
	return h
}

// omittedHarm returns the harmful kinds for whose causes the report has no room.
func (r *Report) omittedHarm() (kinds []string) {
	for kind, impact := range r.Kinds {
		isShown := slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Kind == kind })
		if !isShown && isHarmful(kind, impact) {
			kinds = append(kinds, kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}

// Harm sums up the causes that harm clients or redundancy, without those of excused brokers.
func (r *Report) Harm(excused func(id int32) bool) restart.Harm {
	sum := restart.Harm{Causes: r.omittedHarm(), LostRecords: r.Counts.LostRecords}
	if len(r.LastLosses) > 0 {
		sum.LastLoss = r.LastLosses[0].When
	}
	for i := range r.Causes {
		h := r.Causes[i].harm(excused)
		sum.Causes, sum.Failing, sum.Degraded = append(sum.Causes, h.Causes...), sum.Failing+h.Failing, sum.Degraded+h.Degraded
	}
	return sum
}

// NewHarm describes a cause that is new or has grown, "" if there is none.
func (r *Report) NewHarm(before restart.Harm, excused func(id int32) bool) string {
	now := r.Harm(excused)
	isNew := func(name string) bool { return !slices.Contains(before.Causes, name) }
	for _, c := range r.Causes {
		if slices.ContainsFunc(c.harm(excused).Causes, isNew) {
			return lower(c.Title)
		}
	}
	for _, c := range r.Causes {
		if h := c.harm(excused); h.Failing > 0 && now.Failing > before.Failing || h.Degraded > 0 && now.Degraded > before.Degraded {
			return lower(c.Title)
		}
	}
	if i := slices.IndexFunc(r.omittedHarm(), isNew); i >= 0 {
		return "the verdict has a new cause of the kind " + r.omittedHarm()[i]
	}
	return ""
}

// LastLoss is the time of a topic's newest loss.
type LastLoss struct {
	Topic string    `json:"topic"`
	When  time.Time `json:"when"`
}

const maxLastLosses = 10

func (f *Facts) lastLosses() (out []LastLoss) {
	seen := map[string]bool{}
	for _, l := range slices.SortedStableFunc(slices.Values(f.Losses), func(a, b Loss) int { return b.When.Compare(a.When) }) {
		if !seen[l.Topic] && len(out) < maxLastLosses {
			seen[l.Topic], out = true, append(out, LastLoss{l.Topic, l.When})
		}
	}
	return out
}

// NewLoss describes the losses if one is new or has grown, "" otherwise. Those that are only possible may be accepted for their topics.
func (r *Report) NewLoss(before restart.Harm, accepted topiclist.Set) string {
	isNew := r.Counts.LostRecords > before.LostRecords
	for i, l := range r.LastLosses {
		isNew = isNew || l.When.After(before.LastLoss) && (!accepted.Has(l.Topic) || i+1 == maxLastLosses)
	}
	switch i := slices.IndexFunc(r.Causes, func(c Cause) bool { return c.Kind == recordsLost }); {
	case !isNew:
		return ""
	case i < 0:
		return "records were lost"
	default:
		return lower(r.Causes[i].Title)
	}
}
