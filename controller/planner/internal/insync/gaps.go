package insync

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/partition"
)

// The image has the replicas that lack their oldest records; see partition.Gap. Each term begins with those that the previous one has
// recorded (kernel/history_replicas.go), and reads the logs again (kernel/log_starts.go).

// Gaps follows which replicas lack their oldest records. It has no state besides the image.
type Gaps struct{ base }

// GapsRead puts into the image which replicas lack their oldest records, so that elections avoid them, and records that for the next Baton.
// A result counts only if the topic and the gap are still those from before the read. It ends an election's wait only if the broker has not
// registered again since.
func (gs *Gaps) GapsRead(e api.GapsRead) {
	if len(e.Silent) > 0 {
		gs.env.LogStarts.BrokersSilent(e.Silent)
	}
	for _, r := range e.Replicas {
		t, p := gs.env.Image.Topic(r.ID.Topic), gs.env.Image.Partition(r.ID)
		if p == nil || t.Created != r.Created || p.Gaps().Of(r.Broker) != r.Was {
			continue // the topic was recreated, or an election has turned the gap into a loss
		}
		if b := gs.env.Image.Broker(r.Broker); b != nil && cmp.Or(r.BrokerEpoch, b.Epoch) == b.Epoch {
			gs.env.LogStarts.StartRead(r.ID, p, r.Broker)
		}
		if r.Is == r.Was { // nearly always
			gs.reportLeadersGap(r.ID, p)
			continue
		}
		gaps := slices.DeleteFunc(slices.Clone(p.Gaps()), func(g partition.Gap) bool { return g.Broker == r.Broker })
		text := "no longer lacks records that the leader keeps"
		if r.Is.To > 0 {
			gaps = append(gaps, r.Is)
			slices.SortFunc(gaps, func(a, b partition.Gap) int { return cmp.Compare(a.Broker, b.Broker) })
			text = fmt.Sprintf("lacks its oldest records, from offset %d to %d, and is elected last", r.Is.From, r.Is.To-1)
		}
		if gaps.Has(r.Broker) != p.Gaps().Has(r.Broker) {
			gs.env.Note(api.Note{Kind: api.NoteGap, Partition: r.ID, Broker: r.Broker, Text: fmt.Sprintf("%v: replica %d %s", r.ID, r.Broker, text)})
			gs.env.Scheduler.Recheck(r.ID) // the end of a job's step depends on it
		}
		p.SetGaps(gaps)
		gs.env.BrokerHistory.RecordReplicasOf(p)
		gs.env.LeaderElections.RefuseElections(r.ID)
		gs.reportLeadersGap(r.ID, p)
	}
}

// BrokerAnswered reports the gaps of the leaders that have just accepted LeaderAndIsr.
func (gs *Gaps) BrokerAnswered(broker int32) {
	recorded := gs.env.BrokerHistory.RecordedPartitions()
	for slot := range recorded.All() {
		if _, p := gs.env.Image.At(slot); p.State.Leader == broker {
			gs.reportLeadersGap(gs.env.Image.ID(slot), p)
		}
	}
}

// StateApplied reports a possible loss if a replica with a gap is elected, because this term may end before its broker answers. It does so,
// too, if a leader is replaced whose gap has not become a loss. It may have led all the same, and then its followers have deleted these
// records, which no later comparison shows. The gap stays, because they may as well still have them.
func (gs *Gaps) StateApplied(c *kernel.Change, p *cluster.Partition) {
	if p.State.Leader == c.From.Leader {
		return
	}
	if g := p.Gaps().Of(c.From.Leader); g.To > 0 {
		gs.noteRisk(c.ID, g, "may have led")
	}
	if g := p.Gaps().Of(p.State.Leader); g.To > 0 {
		gs.noteRisk(c.ID, g, "is about to lead")
	}
}

// isCurrent reports whether a gap was read under the present registration of its broker.
func (gs *Gaps) isCurrent(g partition.Gap) bool {
	b := gs.env.Image.Broker(g.Broker)
	return b != nil && b.Epoch == g.Epoch
}

func (gs *Gaps) noteRisk(id partition.ID, g partition.Gap, role string) {
	g.Possible = true
	gs.noteLoss(id, g, fmt.Sprintf("records may be lost: replica %d was elected without its oldest records, from offset %d to %d, and %s",
		g.Broker, g.From, g.To-1, role))
}

// reportLeadersGap turns the gap of a leader into a loss. A broker that has restarted may have been refilled, so its log is read first.
// One that has not accepted LeaderAndIsr may have crashed or stalled. Then it never leads, and the other replicas keep their records.
func (gs *Gaps) reportLeadersGap(id partition.ID, p *cluster.Partition) {
	g := p.Gaps().Of(p.State.Leader)
	if g.To == 0 {
		return
	}
	leads := gs.env.Outbox.HasAccepted(g.Broker, p.Slot()) && !slices.Contains(p.FailedDirBrokers(), g.Broker)
	if !gs.isCurrent(g) || !leads {
		return
	}
	p.SetGaps(p.Gaps().Above(g.To))
	gs.env.BrokerHistory.RecordReplicasOf(p)
	lost, doubt := "are lost", ""
	if g.Possible {
		lost, doubt = "may be lost", ", which an earlier retention may have deleted"
	}
	gs.noteLoss(id, g, fmt.Sprintf("records %s: replica %d has become the leader without its oldest records, from offset %d to %d%s",
		lost, g.Broker, g.From, g.To-1, doubt))
}

func (gs *Gaps) noteLoss(id partition.ID, g partition.Gap, text string) {
	gs.env.Note(api.Note{Kind: api.NoteGapLost, Partition: id, Broker: g.Broker, Gap: &g, About: &news.About{What: news.Loss},
		Text: fmt.Sprintf("%v: %s", id, text)})
}
