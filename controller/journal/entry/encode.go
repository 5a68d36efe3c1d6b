package entry

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"baton/controller/api"
)

// Append appends an entry's JSON to b. It panics on years outside 0 to 9999, which times in JSON cannot have and the journal's clock never returns.
func (e *Entry) Append(b []byte) []byte {
	b = appendJSON(b, e)
	if len(e.topics) == 0 {
		return b
	}
	// A broker failure causes requests with hundreds of thousands of topics in all. A map of them would double the journal's work.
	b = append(b[:len(b)-1], `,"partitions":{`...)
	for _, t := range e.topics {
		if strings.ContainsFunc(t.Name, func(r rune) bool { return r < '-' || r > 'z' || r == '\\' }) {
			b = appendJSON(b, t.Name)
		} else {
			b = append(append(append(b, '"'), t.Name...), '"')
		}
		b = append(appendRanges(append(b, `:"`...), t.Partitions), `",`...)
	}
	return append(b[:len(b)-1], "}}"...)
}

func appendJSON(b []byte, v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("entry: %v", err))
	}
	return append(b, text...)
}

// appendRanges appends the numbers of sorted partitions in the form of Entry.Partitions.
func appendRanges(b []byte, ps []*api.PartitionState) []byte {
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
