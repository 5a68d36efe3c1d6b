package compare

import (
	"fmt"
	"slices"
	"time"

	"baton/internal/phrase"
	"baton/isr"
)

// Difference is a decision that Baton would have made differently.
type Difference struct {
	At        time.Time `json:"at"`
	Partition string    `json:"partition"`
	Text      string    `json:"text"`      // what Kafka's controller did, and what Baton does
	Explained bool      `json:"explained"` // it is a known difference between the controllers
	Replicas  []int32   `json:"replicas"`
	Online    []int32   `json:"online"`              // replicas
	Restarted []int32   `json:"restarted,omitempty"` // members of the ISR, since it was written
	Before    Leader    `json:"before"`
	Kafka     Leader    `json:"kafka"`
	Baton     Leader    `json:"baton"`
}

// Leader is the leader and the ISR of a partition.
type Leader struct {
	Leader int32   `json:"leader"` // -1: none
	ISR    []int32 `json:"isr"`
}

// String is a phrase such as "leader 2, ISR [2 3]".
func (l Leader) String() string {
	if l.Leader < 0 {
		return fmt.Sprintf("no leader, ISR %v", l.ISR)
	}
	return fmt.Sprintf("leader %d, ISR %v", l.Leader, l.ISR)
}

func leaderOf(leader int32, members isr.Set) Leader {
	return Leader{leader, append([]int32{}, members...)}
}

func (v *verdict) describe(at time.Time) Difference {
	s := &v.situation
	d := Difference{At: at, Partition: v.id.String(), Explained: v.outcome != unexplained, Replicas: s.assignment.Replicas,
		Online:    isr.Set(s.brokers).Filter(func(b int32) bool { return s.standingOf(b)&online != 0 }),
		Restarted: s.isr.Filter(func(b int32) bool { return s.standingOf(b)&restarted != 0 }),
		Before:    leaderOf(v.before.Leader, v.before.ISR), Kafka: leaderOf(v.after.Leader, v.after.ISR), Baton: leaderOf(v.baton.leader, v.baton.isr)}
	if v.isNew {
		d.Before.Leader = isr.NoLeader
	}
	d.Online = append([]int32{}, d.Online...)
	d.Text = v.sentence(&d)
	return d
}

func (v *verdict) sentence(d *Difference) string {
	brokers := func(ids []int32) string {
		if len(ids) == 1 {
			return "Broker " + phrase.IDs(ids)
		}
		return "Brokers " + phrase.IDs(slices.Sorted(slices.Values(ids)))
	}
	switch {
	case v.outcome == missedRestart:
		baton := "keeps only replicas that have not restarted"
		if v.baton.byLogs {
			baton = "compares the logs first"
		}
		return fmt.Sprintf("%s registered again and may have lost records in a restart, but stayed in the ISR under Kafka's controller; Baton %s.", brokers(d.Restarted), baton)
	case v.outcome == missing:
		return fmt.Sprintf("Kafka's controller has not reacted to a broker that went offline or returned, and has kept %v; Baton decides on %v.",
			d.Before, d.Baton)
	case v.outcome == smallerISR:
		return fmt.Sprintf("All in-sync replicas went offline, and Kafka's controller waits for %s; Baton keeps %s in the ISR, which all have every committed record.",
			phrase.IDs(d.Kafka.ISR), phrase.IDs(d.Baton.ISR))
	case v.outcome == abortedStop:
		left := isr.Set(d.Online).Filter(func(b int32) bool { return (v.isNew || v.before.ISR.Has(b)) && !v.after.ISR.Has(b) })
		return brokers(left) + " left the ISR as in a controlled shutdown, but stayed online: the shutdown may have been aborted."
	case v.baton.is(v.before.Leader, v.before.ISR):
		return fmt.Sprintf("Kafka's controller changed %v to %v; Baton sees no reason.", d.Before, d.Kafka)
	case d.Kafka.Leader >= 0 && d.Baton.Leader == isr.NoLeader && !v.before.ISR.Has(d.Kafka.Leader):
		return fmt.Sprintf("Kafka's controller elected %d, which was not in sync, although unclean elections are not allowed; Baton waits for an in-sync replica.", d.Kafka.Leader)
	}
	return fmt.Sprintf("Kafka's controller decided on %v; Baton on %v.", d.Kafka, d.Baton)
}
