package scenario

import (
	"slices"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// checkPlan checks, in every step of every scenario, the parts of a plan that the scenarios do not print.
func (w *World) checkPlan(ev api.Event, p api.Plan) {
	for _, x := range p.Writes {
		w.checkDecision(x, p.Decisions)
	}
	for _, r := range p.Requests {
		w.checkRequest(r)
	}
	for _, n := range p.Notes {
		if n.Text == "" && (n.Reason == "" || n.Decision == nil) {
			w.T.Errorf("a note of kind %s says nothing", n.Kind)
		}
	}
	for _, l := range p.Learned {
		noted := slices.ContainsFunc(p.Notes, func(n api.Note) bool { return n.Decision != nil && n.Decision.Seq == l.Seq })
		if noted != (l.What == api.Applied) {
			w.T.Errorf("the write of %v has the result %v after %T, but its note exists: %v", l.ID, l.What, ev, noted)
		}
	}
}

// checkDecision checks that the journal can say why a state is written, and that urgent writes overtake the others.
func (w *World) checkDecision(x api.Write, decisions []*api.Decision) {
	switch x.Body.(type) {
	case api.SetState, api.CreateState:
	default:
		return
	}
	i := slices.IndexFunc(decisions, func(d *api.Decision) bool { return d.Seq == x.Seq })
	if i < 0 {
		w.T.Fatalf("no decision explains the write %s", showWrite(x.Body))
	}
	d := decisions[i]
	if d.Trigger == nil || len(d.Replicas) == 0 && d.Strategy != partition.Refence {
		w.T.Errorf("%v: the decision lacks its trigger or the replicas that were considered: %+v", d.ID, d)
	}
	want, known := map[partition.Strategy]api.Class{
		api.ISRChange: api.ISR, partition.Shrink: api.Offline, partition.Leaderless: api.Offline,
		partition.ControlledShutdown: api.Offline, partition.Initial: api.Topics, partition.PreferredElection: api.Bulk,
	}[d.Strategy]
	if known && x.Class != want {
		w.T.Errorf("%v: a write for %s has class %d, want %d", d.ID, d.Strategy, x.Class, want)
	}
}

// checkRequest checks that a request is sorted, and that a LeaderAndIsr has the addresses of exactly the leaders that it names.
func (w *World) checkRequest(r api.Request) {
	var ids []partition.ID
	var leaders, live []int32
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
			if b := p.State.Leader; b != isr.NoLeader && w.M.View().Image.Broker(b) != nil {
				leaders = append(leaders, b)
			}
		}
	}
	if !slices.IsSortedFunc(ids, partition.Compare) {
		w.T.Errorf("%v to %d is not sorted: %v", r.Kind, r.Broker, ids)
	}
	for _, b := range r.Live {
		live = append(live, b.ID)
	}
	slices.Sort(leaders)
	if leaders = slices.Compact(leaders); r.Kind == api.LeaderAndISR && !slices.Equal(leaders, live) {
		w.T.Errorf("LeaderAndIsr to %d names the leaders %v, and has the addresses of %v", r.Broker, leaders, live)
	}
	if r.Seq <= w.lastRequest {
		w.T.Errorf("%v to %d has the number %d after %d, so a late response could be taken for its own", r.Kind, r.Broker, r.Seq, w.lastRequest)
	}
	w.lastRequest = r.Seq
}
