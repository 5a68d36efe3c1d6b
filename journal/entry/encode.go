package entry

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"baton/planner"
)

// Append appends an entry's JSON to b, with the same bytes as encoding/json, which takes several times as long: a broker failure can cause
// some hundred entries of 500 rows each. It panics on years outside 0 to 9999, which times in JSON cannot have and the journal's clock never
// returns.
func (e *Entry) Append(b []byte) []byte {
	b = append(b, '{')
	if e.Origin != "" {
		b = append(appendString(append(b, `"origin":`...), e.Origin), ',')
	}
	b = strconv.AppendUint(append(b, `"seq":`...), e.Seq, 10)
	b = appendTime(append(b, `,"at":`...), e.At)
	b = appendString(append(b, `,"kind":`...), string(e.Kind))
	b = optionalInt(b, `,"epoch":`, e.Epoch)
	b = optional(b, `,"trigger":`, e.Trigger)
	b = optional(b, `,"detail":`, e.Detail)
	b = optional(b, `,"cause":`, e.Cause)
	b = optional(b, `,"who":`, e.Who)
	b = optional(b, `,"why":`, e.Why)
	b = optionalRows(b, `,"considered":`, e.Considered, func(b []byte, list *[]Replica) []byte { return rows(b, *list, appendReplica) })
	b = optionalRows(b, `,"decisions":`, e.Decisions, appendDecision)
	b = optionalRows(b, `,"outcomes":`, e.Outcomes, appendOutcome)
	b = optionalRows(b, `,"alike":`, e.Alike, appendAlike)
	b = optionalInt(b, `,"broker":`, e.Broker)
	b = optional(b, `,"request":`, e.Request)
	if e.ID != 0 {
		b = strconv.AppendUint(append(b, `,"id":`...), e.ID, 10)
	}
	b = optionalMap(b, `,"partitions":`, e.Partitions, appendString)
	if len(e.topics) > 0 {
		b = appendTopics(append(b, `,"partitions":`...), e.topics)
	}
	b = optionalBool(b, `,"delete":`, e.Delete)
	b = optionalInt(b, `,"code":`, e.Code)
	b = optionalMap(b, `,"refused":`, e.Refused, func(b []byte, code int16) []byte { return strconv.AppendInt(b, int64(code), 10) })
	b = optionalInt(b, `,"ms":`, e.MS)
	b = optionalRows(b, `,"notes":`, e.Notes, appendNote)
	b = optional(b, `,"text":`, e.Text)
	b = optional(b, `,"error":`, e.Error)
	b = optionalInt(b, `,"count":`, e.Count)
	if len(e.Compared) > 0 {
		b = append(append(b, `,"compared":`...), e.Compared...)
	}
	return append(b, '}')
}

func appendDecision(b []byte, d *Decision) []byte {
	b = appendString(append(b, `{"partition":`...), d.Partition)
	b = strconv.AppendUint(append(b, `,"write":`...), d.Write, 10)
	b = appendString(append(b, `,"strategy":`...), d.Strategy)
	b = optionalBool(b, `,"new":`, d.New)
	b = appendState(append(b, `,"from":`...), &d.From)
	b = appendState(append(b, `,"to":`...), &d.To)
	b = optional(b, `,"unclean":`, d.Unclean)
	b = strconv.AppendInt(append(b, `,"replicas":`...), int64(d.Replicas), 10)
	b = optionalRows(b, `,"measured":`, d.Measured, appendMeasured)
	return append(b, '}')
}

func appendState(b []byte, s *State) []byte {
	b = strconv.AppendInt(append(b, `{"leader":`...), int64(s.Leader), 10)
	b = strconv.AppendInt(append(b, `,"leaderEpoch":`...), int64(s.Epoch), 10)
	b = rows(append(b, `,"isr":`...), s.ISR, func(b []byte, id *int32) []byte { return strconv.AppendInt(b, int64(*id), 10) })
	b = strconv.AppendInt(append(b, `,"version":`...), int64(s.Version), 10)
	b = optionalBool(b, `,"recovering":`, s.Recovering)
	return append(b, '}')
}

func appendReplica(b []byte, r *Replica) []byte {
	b = strconv.AppendInt(append(b, `{"id":`...), int64(r.ID), 10)
	b = strconv.AppendBool(append(b, `,"inIsr":`...), r.InISR)
	b = appendString(append(b, `,"stood":`...), r.Stood)
	b = appendString(append(b, `,"verdict":`...), r.Verdict)
	return append(b, '}')
}

func appendMeasured(b []byte, m *Measured) []byte {
	b = strconv.AppendInt(append(b, `{"id":`...), int64(m.ID), 10)
	b = strconv.AppendInt(append(b, `,"logStart":`...), m.Start, 10)
	b = strconv.AppendInt(append(b, `,"logEnd":`...), m.End, 10)
	b = strconv.AppendInt(append(b, `,"lastEpochMin":`...), int64(m.EpochMin), 10)
	b = strconv.AppendInt(append(b, `,"lastEpochMax":`...), int64(m.EpochMax), 10)
	return append(b, '}')
}

func appendOutcome(b []byte, o *Outcome) []byte {
	b = appendString(append(b, `{"partition":`...), o.Partition)
	b = strconv.AppendUint(append(b, `,"write":`...), o.Write, 10)
	b = appendString(append(b, `,"result":`...), o.Result)
	b = strconv.AppendInt(append(b, `,"version":`...), int64(o.Version), 10)
	b = strconv.AppendInt(append(b, `,"ms":`...), o.MS, 10)
	b = optional(b, `,"reason":`, o.Reason)
	return append(b, '}')
}

func appendAlike(b []byte, a *Alike) []byte {
	b = appendString(append(b, `{"topic":`...), a.Topic)
	b = strconv.AppendUint(append(b, `,"write":`...), a.Write, 10)
	b = appendString(append(b, `,"rows":`...), a.Rows)
	return append(b, '}')
}

// appendTopics appends the ranges of each topic's partitions in the form of Entry.Partitions. The partitions must be sorted.
func appendTopics(b []byte, topics []planner.TopicStates) []byte {
	b = append(b, '{')
	for i, t := range topics {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(appendRanges(append(appendString(b, t.Name), ':', '"'), t.Partitions), '"')
	}
	return append(b, '}')
}

func appendRanges(b []byte, ps []*planner.PartitionState) []byte {
	for i := 0; i < len(ps); {
		j := i
		for j+1 < len(ps) && ps[j+1].Number == ps[j].Number+1 {
			j++
		}
		if i > 0 {
			b = append(b, ',')
		}
		b = strconv.AppendInt(b, int64(ps[i].Number), 10)
		if j > i {
			b = strconv.AppendInt(append(b, '-'), int64(ps[j].Number), 10)
		}
		i = j + 1
	}
	return b
}

func appendNote(b []byte, n *Note) []byte {
	b = appendString(append(b, `{"kind":`...), n.Kind)
	b = optional(b, `,"partition":`, n.Partition)
	b = appendString(append(b, `,"text":`...), n.Text)
	return append(b, '}')
}

// rows appends a list. A nil list is null, as in encoding/json.
func rows[T any](b []byte, list []T, one func([]byte, *T) []byte) []byte {
	if list == nil {
		return append(b, "null"...)
	}
	b = append(b, '[')
	for i := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = one(b, &list[i])
	}
	return append(b, ']')
}

// The following functions omit empty values, like omitempty in encoding/json.

func optional(b []byte, field, value string) []byte {
	if value == "" {
		return b
	}
	return appendString(append(b, field...), value)
}

func optionalInt[T int | int16 | int32 | int64](b []byte, field string, value T) []byte {
	if value == 0 {
		return b
	}
	return strconv.AppendInt(append(b, field...), int64(value), 10)
}

func optionalBool(b []byte, field string, value bool) []byte {
	if !value {
		return b
	}
	return append(append(b, field...), "true"...)
}

func optionalRows[T any](b []byte, field string, list []T, one func([]byte, *T) []byte) []byte {
	if len(list) == 0 {
		return b
	}
	return rows(append(b, field...), list, one)
}

func optionalMap[V any](b []byte, field string, m map[string]V, one func([]byte, V) []byte) []byte {
	if len(m) == 0 {
		return b
	}
	b = append(append(b, field...), '{')
	for i, key := range slices.Sorted(maps.Keys(m)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = one(append(appendString(b, key), ':'), m[key])
	}
	return append(b, '}')
}

// appendString quotes a string. Few strings have characters to escape; it leaves those to encoding/json.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c >= 0x7f || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			text, err := json.Marshal(s)
			if err != nil {
				panic(fmt.Sprintf("entry: %v", err)) // any string is JSON
			}
			return append(b, text...)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func appendTime(b []byte, t time.Time) []byte {
	if y := t.Year(); y < 0 || y > 9999 {
		panic(fmt.Sprintf("entry: the year %d", y))
	}
	return append(t.AppendFormat(append(b, '"'), time.RFC3339Nano), '"')
}
