package entry

import (
	"bytes"
	"strconv"
	"time"
)

// Parsing the JSON of a journal of 64 MB takes seconds. So most entries are selected by their text, which has the keys in the order of Append.

// head returns the time and the kind of an entry on disk. ok is false if the text has another form.
func head(text []byte) (at time.Time, kind Kind, ok bool) {
	_, rest, ok := bytes.Cut(text, []byte(`,"at":"`))
	stamp, rest, ok2 := bytes.Cut(rest, []byte(`","kind":"`))
	if !ok || !ok2 || len(stamp) > len(time.RFC3339Nano) {
		return at, "", false
	}
	at, err := time.Parse(time.RFC3339Nano, string(stamp))
	return at, Kind(quoted(rest)), err == nil
}

// mentions reports whether the text of an entry is about a topic, or about one of its partitions.
func mentions(text []byte, kind Kind, topic string, partition *int32) bool {
	isWanted := func(number []byte) bool { return len(number) > 0 && len(bytes.Trim(number, "0123456789")) == 0 }
	if partition != nil {
		want := strconv.Itoa(int(*partition))
		isWanted = func(number []byte) bool { return string(number) == want }
	}
	// "orders-3": of a decision, a result, a note or a rejected partition, but not the name of a topic
	if after(text, `"`+topic+"-", func(before, rest []byte) bool {
		return isWanted(quoted(rest)) && !bytes.HasSuffix(before, []byte(`"topic":`))
	}) {
		return true
	}
	// "topic":"orders","write":7,"rows":"0 3:1+2": of Alike
	if after(text, `"topic":"`+topic+`",`, func(_, rest []byte) bool {
		_, rest, ok := bytes.Cut(rest, []byte(`"rows":"`))
		for row := range bytes.SplitSeq(quoted(rest), []byte(" ")) {
			if i := bytes.IndexAny(row, ":+"); i >= 0 {
				row = row[:i]
			}
			if ok && isWanted(row) {
				return true
			}
		}
		return false
	}) {
		return true
	}
	// "orders":"0-3,7": of a request
	return kind == Sent && after(text, `"`+topic+`":"`, func(_, rest []byte) bool { return partition == nil || containsNumber(string(quoted(rest)), *partition) })
}

// after calls f with the text before and after each prefix until f returns true.
func after(text []byte, prefix string, f func(before, rest []byte) bool) bool {
	for {
		before, rest, ok := bytes.Cut(text, []byte(prefix))
		if !ok || f(before, rest) {
			return ok
		}
		text = rest
	}
}

// quoted returns the text before the next quotation mark.
func quoted(text []byte) []byte {
	value, _, _ := bytes.Cut(text, []byte(`"`))
	return value
}

// TimeOf returns the time of an entry on disk, zero if its text has another form.
func TimeOf(text []byte) time.Time {
	at, _, _ := head(text)
	return at
}
