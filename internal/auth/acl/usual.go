package acl

import (
	"strings"
	"unicode/utf8"
)

// parseUsual reads a znode's content if it looks as Kafka writes it: without spaces, escaped characters and other keys. It is fifty times
// as fast as the JSON decoder, and after each reconnect all ACLs are read. ok is false for everything else, such as errors.
func parseUsual(data string) (entries []Entry, ok bool) {
	if !utf8.ValidString(data) {
		return nil, false
	}
	p, end := parser{data}, "]}"
	if !p.skip(`{"version":1,"acls":[`) {
		if end = `],"version":1}`; !p.skip(`{"acls":[`) { // Kafka 3.9
			return nil, false
		}
	}
	entries = make([]Entry, 0, strings.Count(data, "{")-1)
	for more := !p.skip(end); more; {
		e, ok := p.entry()
		if !ok {
			return nil, false
		}
		entries = append(entries, e)
		if more = p.skip(","); !more && !p.skip(end) {
			return nil, false
		}
	}
	return entries, p.rest == ""
}

type parser struct{ rest string }

func (p *parser) skip(text string) (ok bool) {
	p.rest, ok = strings.CutPrefix(p.rest, text)
	return ok
}

// text reads a string.
func (p *parser) text() (s string, ok bool) {
	if !p.skip(`"`) {
		return "", false
	}
	for i := range len(p.rest) {
		switch c := p.rest[i]; {
		case c == '"':
			s, p.rest = p.rest[:i], p.rest[i+1:]
			return s, true
		case c == '\\' || c < ' ':
			return "", false
		}
	}
	return "", false
}

// entry reads an object with the four keys in any order.
func (p *parser) entry() (e Entry, ok bool) {
	var operation, permission string
	found := 0
	for i := range 4 {
		if !p.skip([]string{"{", ","}[min(i, 1)]) {
			return e, false
		}
		key, keyed := p.text()
		if !keyed || !p.skip(":") {
			return e, false
		}
		value, ok := p.text()
		if !ok {
			return e, false
		}
		switch key {
		case "principal":
			e.Principal = value
			found |= 1
		case "host":
			e.Host = value
			found |= 2
		case "operation":
			operation = value
			found |= 4
		case "permissionType":
			permission = value
			found |= 8
		}
	}
	if found != 15 || !p.skip("}") {
		return e, false
	}
	unknown, err := e.set(operation, permission)
	return e, unknown == "" && err == nil
}
