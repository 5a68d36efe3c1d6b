package entry

import (
	"bytes"
	"encoding/json"
	"strconv"
)

// ParseBrief parses an entry for Events, many times as fast as Parse. The result has no Considered and no successful Outcomes, of its Decisions it
// has what Events needs, and its Alike rows are not added to the others.
func ParseBrief(text []byte) (Entry, error) {
	_, kind, ok := head(text)
	switch {
	case !ok:
	case kind == Decided && (bytes.Contains(text, []byte(`"measured":[`)) || bytes.Contains(text, []byte(`"lost":`))):
	case kind == Decided:
		if e, ok := briefDecisions(text); ok {
			return e, nil
		}
	case kind == Learned && !bytes.Contains(text, []byte(`"result":"`+Conflict+`"`)) && !bytes.Contains(text, []byte(`"result":"`+Failed+`"`)):
		return parseBefore(text, `,"outcomes":[`)
	}
	var e Entry
	err := json.Unmarshal(text, &e)
	return e, err
}

// parseBefore parses the keys before a given one. Texts of users cannot contain it, because their quotation marks are escaped.
func parseBefore(text []byte, key string) (e Entry, err error) {
	if before, _, ok := bytes.Cut(text, []byte(key)); ok {
		text = append(before[:len(before):len(before)], '}')
	}
	err = json.Unmarshal(text, &e)
	return e, err
}

// briefDecisions parses an entry of the kind Decided, if it has the form of Append.
func briefDecisions(text []byte) (e Entry, ok bool) {
	_, rest, ok := bytes.Cut(text, []byte(`,"decisions":[`))
	if !ok {
		return e, false
	}
	key := `,"decisions":[`
	if bytes.Contains(text[:len(text)-len(rest)], []byte(`,"considered":[`)) {
		key = `,"considered":[`
	}
	e, err := parseBefore(text, key)
	if err != nil {
		return e, false
	}
	rest, alike, hasAlike := bytes.Cut(rest, []byte(`],"alike":`))
	if hasAlike && json.Unmarshal(bytes.TrimSuffix(alike, []byte("}")), &e.Alike) != nil {
		return e, false
	}
	c := cursor{text: rest}
	for c.skipTo(`{"partition":"`) {
		d := Decision{Partition: c.quoted()}
		c.expect(`,"write":`)
		d.Write = uint64(c.number())
		c.expect(`,"strategy":"`)
		d.Strategy = c.quoted()
		if bytes.HasPrefix(c.text, []byte(`,"new":true`)) {
			c.expect(`,"new":true`)
			d.New = true
		}
		c.expect(`,"from":{"leader":`)
		d.From = c.state()
		c.skipTo(`,"to":{"leader":`)
		d.To = c.state()
		e.Decisions = append(e.Decisions, d)
	}
	return e, !c.failed && len(e.Decisions) > 0
}

// cursor reads a text. After the first surprise it has failed, and returns zero values.
type cursor struct {
	text   []byte
	ids    []int32 // memory for ISRs
	failed bool
}

func (c *cursor) skipTo(s string) bool {
	_, rest, ok := bytes.Cut(c.text, []byte(s))
	c.text = rest
	return ok && !c.failed
}

func (c *cursor) expect(s string) {
	rest, ok := bytes.CutPrefix(c.text, []byte(s))
	c.text, c.failed = rest, c.failed || !ok
}

func (c *cursor) quoted() string {
	value, rest, ok := bytes.Cut(c.text, []byte(`"`))
	c.text, c.failed = rest, c.failed || !ok
	return string(value)
}

func (c *cursor) number() int64 {
	end := 0
	for end < len(c.text) && (c.text[end] == '-' || c.text[end] >= '0' && c.text[end] <= '9') {
		end++
	}
	n, err := strconv.ParseInt(string(c.text[:end]), 10, 64)
	c.text, c.failed = c.text[end:], c.failed || err != nil
	return n
}

// state reads the leader and the ISR.
func (c *cursor) state() (s State) {
	s.Leader = int32(c.number())
	c.expect(`,"leaderEpoch":`)
	c.number()
	c.expect(`,"isr":[`)
	first := len(c.ids)
	for !c.failed && !bytes.HasPrefix(c.text, []byte("]")) {
		if len(c.ids) > first {
			c.expect(",")
		}
		c.ids = append(c.ids, int32(c.number()))
	}
	s.ISR = c.ids[first:len(c.ids):len(c.ids)]
	return s
}
