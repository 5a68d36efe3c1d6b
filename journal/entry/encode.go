package entry

import (
	"encoding/json"
	"fmt"
	"strconv"

	"baton/planner"
)

// Append appends an entry's JSON to b. It panics on years outside 0 to 9999, which times in JSON cannot have and the journal's clock never returns.
func (e *Entry) Append(b []byte) []byte {
	out := *e
	if len(e.topics) > 0 {
		out.Partitions = make(map[string]string, len(e.topics))
		for _, t := range e.topics {
			out.Partitions[t.Name] = string(appendRanges(nil, t.Partitions))
		}
	}
	text, err := json.Marshal(&out)
	if err != nil {
		panic(fmt.Sprintf("entry: %v", err))
	}
	return append(b, text...)
}

// appendRanges appends the numbers of sorted partitions in the form of Entry.Partitions.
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
