package entry

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"baton/cluster/news"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
	"baton/partition/unclean"
)

const (
	// maxRows limits the rows of an entry, because a crash can lose the last entry.
	maxRows = 500
	// maxRefused limits the partitions in the entry of a response.
	maxRefused = 100
)

// OfDecisions returns entries for the decisions of one step. Decisions in the same entry have the same trigger and request.
func OfDecisions(epoch int32, ds []*api.Decision) []Entry {
	var out []Entry
	lists, seen := map[string]int{}, map[string]int{}
	var key []byte
	for len(ds) > 0 {
		first := ds[0]
		rows := 1
		for rows < min(len(ds), maxRows) && ds[rows].Trigger == first.Trigger && ds[rows].Asked == first.Asked {
			rows++
		}
		e := Entry{Kind: Decided, Epoch: epoch, Trigger: first.Trigger.Event, Detail: first.Trigger.Detail, About: first.Trigger.About}
		if first.Asked != nil {
			e.Cause, e.Who, e.Why = first.Asked.Cause, first.Asked.Who, first.Asked.Why
			if first.Asked.ByJob {
				e.About = &news.About{What: news.Job}
			}
		}
		clear(lists)
		clear(seen)
		var repeated alikeBuilder
		for _, d := range ds[:rows] {
			key = replicasKey(key[:0], d.Replicas)
			replicasEnd := len(key)
			key = decisionKey(key, d)
			if index, ok := seen[string(key)]; ok && len(d.Measured) == 0 && d.Loss == nil {
				repeated.add(d.ID, d.Seq, index)
				continue
			}
			var lost *int64
			if d.Loss != nil {
				lost = new(d.Loss.Records)
			} else if len(d.Measured) == 0 {
				seen[string(key)] = len(e.Decisions)
			}
			list, ok := lists[string(key[:replicasEnd])]
			if !ok {
				list = len(e.Considered)
				lists[string(key[:replicasEnd])] = list
				e.Considered = append(e.Considered, replicas(d.Replicas))
			}
			e.Decisions = append(e.Decisions, Decision{Partition: name(d.ID), Write: d.Seq, Strategy: string(d.Strategy), New: d.New,
				From: state(d.From), To: state(d.To), Unclean: d.Unclean, Replicas: list, Measured: measured(d.Measured), Lost: lost})
		}
		e.Alike = repeated.finish()
		out, ds = append(out, e), ds[rows:]
	}
	return out
}

// replicasKey appends the content of a list of replicas to key, so that equal lists have equal keys.
func replicasKey(key []byte, all []partition.Considered) []byte {
	key = append(key, byte(len(all)), byte(len(all)>>8))
	for _, c := range all {
		key = append(binary.LittleEndian.AppendUint32(key, uint32(c.ID)), boolByte(c.InISR), byte(c.Standing), byte(c.Verdict))
	}
	return key
}

// decisionKey appends the content of a decision to key, except its replicas and the measured logs.
func decisionKey(key []byte, d *api.Decision) []byte {
	key = append(key, boolByte(d.New))
	for _, s := range [...]*partition.State{&d.From, &d.To} {
		key = binary.LittleEndian.AppendUint32(key, uint32(s.Leader))
		key = binary.LittleEndian.AppendUint32(key, uint32(s.LeaderEpoch))
		key = binary.LittleEndian.AppendUint32(key, uint32(s.PartitionEpoch))
		key = append(key, boolByte(s.Recovery == isr.Recovering), byte(len(s.ISR)), byte(len(s.ISR)>>8))
		for _, id := range s.ISR {
			key = binary.LittleEndian.AppendUint32(key, uint32(id))
		}
	}
	return append(append(append(key, d.Strategy...), 0), d.Unclean...)
}

func boolByte(b bool) byte {
	if b {
		return 1
	}
	return 0
}

func replicas(all []partition.Considered) []Replica {
	out := make([]Replica, len(all))
	for i, c := range all {
		out[i] = Replica{c.ID, c.InISR, c.Standing.String(), c.Verdict.String()}
	}
	return out
}

// measured returns the logs that were compared. Replicas whose log could not be measured did not influence the decision.
func measured(live []unclean.Candidate) (out []Measured) {
	for _, c := range live {
		if l := c.Log; l != nil {
			out = append(out, Measured{c.ID, l.Start, l.End, l.Last.Min, l.Last.Max})
		}
	}
	return out
}

func state(s partition.State) State {
	members := s.ISR
	if members == nil {
		members = isr.Set{}
	}
	return State{Leader: s.Leader, Epoch: int32(s.LeaderEpoch), ISR: members, Version: int32(s.PartitionEpoch), Recovering: s.Recovery == isr.Recovering}
}

func name(id partition.ID) string { return id.Topic + "-" + strconv.Itoa(int(id.Number)) }

// OfOutcomes returns entries for the results of writes.
func OfOutcomes(epoch int32, ls []api.DecisionResult) []Entry {
	var out []Entry
	for part := range slices.Chunk(ls, maxRows) {
		e := Entry{Kind: Learned, Epoch: epoch}
		seen := map[api.DecisionResult]int{}
		var repeated alikeBuilder
		for _, l := range part {
			id, seq := l.ID, l.Seq
			l.ID, l.Seq = partition.ID{}, 0
			if index, ok := seen[l]; ok {
				repeated.add(id, seq, index)
				continue
			}
			seen[l] = len(e.Outcomes)
			e.Outcomes = append(e.Outcomes, Outcome{Partition: name(id), Write: seq, Result: [...]string{Applied, Conflict, Failed}[l.What], Version: l.Version,
				MS: int64(l.Took), Reason: l.Reason})
		}
		e.Alike = repeated.finish()
		out = append(out, e)
	}
	return out
}

// OfRequest returns the entry for a request to a broker. Its Partitions are empty until Append has encoded them and Parse reads them.
func OfRequest(epoch int32, r api.Request) Entry {
	return Entry{Kind: Sent, Epoch: epoch, Broker: r.Broker, Request: r.Kind.String(), ID: r.Seq, Delete: r.Delete, topics: r.Topics}
}

// OfAnswer returns the entry for a broker's response, which came ms milliseconds after the request.
func OfAnswer(epoch int32, a api.BrokerReplied, ms int64) Entry {
	e := Entry{Kind: Answered, Epoch: epoch, Broker: a.Broker, Request: a.Kind.String(), ID: a.Seq, Code: a.Code, MS: ms}
	for _, p := range a.Partitions {
		if p.Code != 0 && len(e.Refused) < maxRefused {
			if e.Refused == nil {
				e.Refused = map[string]int16{}
			}
			e.Refused[name(p.ID)] = p.Code
		}
	}
	return e
}

// OfGap returns the entry for some steps that were not written between two times. 0 is an unknown number.
func OfGap(steps int, from, until time.Time) Entry {
	what := "steps"
	if steps > 0 {
		what = number(steps, "step", "steps")
	}
	return Entry{Kind: Dropped, Count: steps, MS: until.Sub(from).Milliseconds(),
		Text: fmt.Sprintf("%s of the controller between %s and %s, which the journal lacks because the disk failed or was too slow", what,
			from.UTC().Format(time.RFC3339), until.UTC().Format(time.RFC3339))}
}

// OfNote returns the note's line of the log. ok is false if other entries have the same information.
func OfNote(n api.Note) (note Note, ok bool) {
	if n.Kind == api.NoteElection || n.Kind == api.NoteISRChange && n.Strategy != "" {
		return note, false
	}
	note = Note{Kind: string(n.Kind), Text: n.Line(), About: n.About}
	if r := n.Returned; n.Kind == api.NoteReturned && r != nil && r.Lost > 0 {
		note.About = &news.About{What: news.Loss, Count: int(r.Lost)}
	}
	if n.Partition.Topic != "" {
		note.Partition = name(n.Partition)
	}
	return note, true
}
