package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// predictedElection is the expected result of an election.
type predictedElection struct {
	Partition string `json:"partition"`
	From      int32  `json:"from"` // -1: none
	To        int32  `json:"to"`   // -1: it depends on logs that are not known
	// Loses: the new leader may lack acknowledged records.
	Loses bool `json:"loses"`

	id     partition.ID
	inSync bool
}

func (m predictedElection) to() string {
	if m.To == isr.NoLeader {
		return "not known yet"
	}
	return fmt.Sprint(m.To)
}

// answer is what the active Baton would do about an election.
type answer struct {
	refused string // why it would elect no replica
	leader  int32  // of an unclean election; -1 if it does not know the logs yet
	loses   bool
}

// predict returns the results that elections would have now. Where the active Baton has not answered, they follow from Kafka's rule and
// the brokers' metadata. The metadata does not show which broker is shutting down, so the real result can differ.
func predict(unclean bool, ids []partition.ID, current []partitionInfo, answers map[partition.ID]answer) (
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
		move := predictedElection{Partition: id.String(), From: p.Leader, To: next, Loses: !slices.Contains(p.ISR, next), id: id}
		baton, answered := answers[id]
		if unclean && answered {
			move.To, move.Loses, ok = baton.leader, baton.loses, true
		} else if unclean && p.Leader == isr.NoLeader && !move.Loses {
			move.To, move.Loses = isr.NoLeader, true // by Kafka's rule it would have a leader, so the controller follows another one
		}
		switch move.inSync = slices.Contains(p.ISR, move.To); {
		case p.Leader == next && p.Leader != isr.NoLeader && ok:
			e.NotNeeded, e.Error = true, "ELECTION_NOT_NEEDED"
		case ok && baton.refused != "" && unclean:
			e.Error, e.Message = "ELIGIBLE_LEADERS_NOT_AVAILABLE", baton.refused
		case ok && baton.refused != "":
			e.Error, e.Message = "PREFERRED_LEADER_NOT_AVAILABLE", baton.refused
		case ok:
			moves = append(moves, move)
		case unclean:
			e.Error, e.Message = "ELIGIBLE_LEADERS_NOT_AVAILABLE", fmt.Sprintf("replicas %v, offline replicas %v", p.Replicas, p.Offline)
		default:
			e.Error, e.Message = "PREFERRED_LEADER_NOT_AVAILABLE", fmt.Sprintf("ISR %v, replicas %v, offline replicas %v", p.ISR, p.Replicas, p.Offline)
		}
		results = append(results, e)
	}
	return results, moves
}

// activeSnapshot returns the active Baton's snapshot of some topics, which is empty if that Baton does not answer. An address may name
// another cluster than that of the Baton on this host.
func (g *electCommands) activeSnapshot(ctx context.Context, topics []string) *snapshot.Document {
	if g.src.cluster == nil {
		if d, err := g.reader.takeSnapshot(ctx, topics...); err == nil && !d.Controller.Watching {
			return d
		}
	}
	return &snapshot.Document{}
}

// uncleanAnswers returns what unclean elections of offline partitions would do.
func (g *electCommands) uncleanAnswers(ctx context.Context, offline []partitionInfo) map[partition.ID]answer {
	if len(offline) == 0 {
		return nil
	}
	ids := make([]partition.ID, len(offline))
	for i := range offline {
		ids[i] = offline[i].ID
	}
	return uncleanAnswersIn(g.activeSnapshot(ctx, topicsOf(&electFlags{}, ids)), ids)
}

// uncleanAnswersIn makes the elections on a copy of the cluster.
func uncleanAnswersIn(d *snapshot.Document, ids []partition.ID) map[partition.ID]answer {
	w, err := whatif.Open(d, whatif.Options{})
	if err != nil || w.Elect(api.Unclean, ids...) != nil {
		return nil
	}
	out := map[partition.ID]answer{}
	for _, id := range ids {
		if w.Partition(id) == nil {
			continue
		}
		switch p := d.Topic(id.Topic).Partition(id.Number); {
		case w.Led(id) && !p.AwaitsLogs:
			out[id] = answer{leader: w.Partition(id).State.Leader, loses: w.Why(id) == partition.Unclean}
		case p.Rescue != nil && p.Rescue.Comparing && len(p.Offline) < len(p.Replicas):
			out[id] = answer{leader: isr.NoLeader, loses: true}
		default:
			out[id] = answer{refused: fmt.Sprintf("replicas %v, offline replicas %v; see %s", p.Replicas, p.Offline, phrase.Explain(id.String()))}
		}
	}
	return out
}

// refusalsIn returns why the active Baton would refuse preferred elections.
func refusalsIn(d *snapshot.Document) map[partition.ID]answer {
	out := map[partition.ID]answer{}
	for t, p := range d.AllPartitions() {
		if len(p.Replicas) == 0 || p.Leader == p.Replicas[0] {
			continue
		}
		id, first := partition.ID{Topic: t.Name, Number: p.Number}, p.Replicas[0]
		state := d.BrokerState(first) &^ brokerstate.Demoted // the election ends a demotion
		if why := state.WhyNot(brokerstate.Lead); why != "" {
			out[id] = answer{refused: fmt.Sprintf("broker %d %s", first, why)}
		} else if partition.Gaps(p.Gaps).Has(first) {
			out[id] = answer{refused: fmt.Sprintf("replica %d lacks its oldest records", first)}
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
		switch {
		case !m.Loses:
		case m.To == isr.NoLeader || m.inSync:
			loss = ": records that the new leader does not have are lost"
		default:
			loss = fmt.Sprintf(", which is not in sync: records that broker %d does not have are lost", m.To)
		}
		_, _ = fmt.Fprintf(w, "  %s: %s -> %s%s\n", m.Partition, leader(m.From), m.to(), loss)
	}
	if more := len(o.Moves) - maxShown; more > 0 {
		_, _ = fmt.Fprintf(w, "  and %d more; -o json has all\n", more)
	}
}
