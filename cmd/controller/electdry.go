package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"baton/internal/base/phrase"
	"baton/internal/model/brokerstate"
	"baton/isr"
	"baton/partition"
	"baton/snapshot"
)

// predictedElection is the expected result of an election.
type predictedElection struct {
	Partition string `json:"partition"`
	From      int32  `json:"from"` // -1: none
	To        int32  `json:"to"`
	// Loses: the new leader is not in sync.
	Loses bool `json:"loses"`
}

// predict returns the results that elections would have now, by Baton's own election code and the brokers' metadata. The metadata does
// not show which broker is shutting down, so the real result can differ.
func predict(unclean bool, ids []partition.ID, current []partitionInfo, refused map[partition.ID]string) (
	results []electionResult, moves []predictedElection,
) {
	at := make(map[partition.ID]*partitionInfo, len(current))
	for i := range current {
		at[current[i].ID] = &current[i]
	}
	for _, id := range ids {
		e, p := electionResult{ID: id}, at[id]
		if p == nil {
			e.Error, e.Message = "UNKNOWN_TOPIC_OR_PARTITION", "The partition does not exist."
			results = append(results, e)
			continue
		}
		next, ok := p.elect(unclean)
		switch {
		case p.Leader == next && ok:
			e.NotNeeded, e.Error = true, "ELECTION_NOT_NEEDED"
		case ok && refused[id] != "":
			e.Error, e.Message = "PREFERRED_LEADER_NOT_AVAILABLE", refused[id]
		case ok:
			moves = append(moves, predictedElection{id.String(), p.Leader, next, !slices.Contains(p.ISR, next)})
		case unclean:
			e.Error, e.Message = "ELIGIBLE_LEADERS_NOT_AVAILABLE", fmt.Sprintf("replicas %v, offline replicas %v", p.Replicas, p.Offline)
		default:
			e.Error, e.Message = "PREFERRED_LEADER_NOT_AVAILABLE", fmt.Sprintf("ISR %v, replicas %v, offline replicas %v", p.ISR, p.Replicas, p.Offline)
		}
		results = append(results, e)
	}
	return results, moves
}

// refusals asks the running Baton why it would refuse preferred elections. Without its answer, the prediction uses only the metadata.
func (a *app) refusals(ctx context.Context, f *electFlags, unclean bool, named []partition.ID) map[partition.ID]string {
	if unclean || a.cluster != nil {
		return nil
	}
	cl, err := a.client()
	if err != nil {
		return nil
	}
	topics := topicsOf(f, named)
	d, err := callWithTimeout(ctx, a, func(ctx context.Context) (*snapshot.Document, error) { return cl.Snapshot(ctx, topics...) })
	if err != nil || d.Controller.Watching {
		return nil
	}
	return refusalsIn(d)
}

func refusalsIn(d *snapshot.Document) map[partition.ID]string {
	out := map[partition.ID]string{}
	for t, p := range d.AllPartitions() {
		if len(p.Replicas) == 0 || p.Leader == p.Replicas[0] {
			continue
		}
		id, first := partition.ID{Topic: t.Name, Number: p.Number}, p.Replicas[0]
		state := d.BrokerState(first) &^ brokerstate.Demoted // the election ends a demotion
		if why := state.WhyNot(brokerstate.Lead); why != "" {
			out[id] = fmt.Sprintf("broker %d %s", first, why)
		} else if partition.Gaps(p.Gaps).Has(first) {
			out[id] = fmt.Sprintf("replica %d lacks its oldest records", first)
		}
	}
	return out
}

// elect returns the leader after an election. ok is false if no replica can be elected.
func (p *partitionInfo) elect(unclean bool) (leader int32, ok bool) {
	in := partition.Input{Replicas: p.Replicas, Current: isr.LeaderAndISR{Leader: p.Leader, ISR: p.ISR}, AllowUnclean: unclean, Standing: func(id int32) partition.ReplicaStatus {
		if slices.Contains(p.Offline, id) {
			return partition.Offline
		}
		return partition.Alive
	}}
	if !unclean {
		if len(p.Replicas) > 0 && p.Leader == p.Replicas[0] {
			return p.Leader, true
		}
		next, ok := partition.ElectPreferred(in)
		return next.Leader, ok
	}
	next, _ := partition.Elect(in)
	return next.Leader, next.Leader != isr.NoLeader
}

// plan prints the new leaders, the first maxShown line by line.
func (o electOutput) plan(w io.Writer) {
	_, _ = fmt.Fprintf(w, "Plan (%s): new leaders for %s.\n", o.Type, phrase.Count(len(o.Moves), "partition"))
	for _, m := range o.Moves[:min(len(o.Moves), maxShown)] {
		loss := ""
		if m.Loses {
			loss = fmt.Sprintf(", which is not in sync: records that broker %d does not have are lost", m.To)
		}
		_, _ = fmt.Fprintf(w, "  %s: %s -> %d%s\n", m.Partition, leader(m.From), m.To, loss)
	}
	if more := len(o.Moves) - maxShown; more > 0 {
		_, _ = fmt.Fprintf(w, "  and %d more; -o json has all\n", more)
	}
}
