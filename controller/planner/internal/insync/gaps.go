package insync

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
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
			gs.ReportLeadersGap(r.ID, p)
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
		gs.ReportLeadersGap(r.ID, p)
	}
}

// ReportLeadersGap turns the gap of a leader into a loss. A broker that has restarted may have been refilled, so its log is read first.
// So is that of a broker without a connection. It may have crashed, and then it never leads, and the other replicas keep their records.
func (gs *Gaps) ReportLeadersGap(id partition.ID, p *cluster.Partition) {
	g := p.Gaps().Of(p.State.Leader)
	if g.To == 0 {
		return
	}
	if b := gs.env.Image.Broker(g.Broker); b == nil || b.Epoch != g.Epoch || !gs.env.Outbox.Connected(g.Broker) {
		return
	}
	p.SetGaps(p.Gaps().Above(g.To))
	gs.env.BrokerHistory.RecordReplicasOf(p)
	lost, doubt := "are lost", ""
	if g.Possible {
		lost, doubt = "may be lost", ", which an earlier retention may have deleted"
	}
	gs.env.Note(api.Note{Kind: api.NoteGapLost, Partition: id, Broker: g.Broker, Gap: new(g), About: &news.About{What: news.Loss},
		Text: fmt.Sprintf("%v: records %s: replica %d has become the leader without its oldest records, from offset %d to %d%s",
			id, lost, g.Broker, g.From, g.To-1, doubt)})
}
