// Package jsontext reads JSON that a user may have written. Its errors name the line, the column and what was expected there, in the terms
// of JSON and not in those of Go. Valid text costs little more than with encoding/json, because the place is searched only after
// an error.
package jsontext

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Position is a place in a text. Both numbers begin with 1, and columns count characters.
type Position struct{ Line, Column int }

func (p Position) String() string { return fmt.Sprintf("line %d, column %d", p.Line, p.Column) }

func position(data []byte, offset int) Position {
	before := data[:offset]
	breaks := bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r")) - bytes.Count(before, []byte("\r\n"))
	return Position{breaks + 1, utf8.RuneCount(before[bytes.LastIndexAny(before, "\r\n")+1:]) + 1}
}

// Error is a mistake in a text. Only what follows ", found " in its message can have content of the text.
type Error struct {
	Position
	Expected, Found string
	// End is the length of the first document, if only the text after it is wrong. Otherwise it is 0.
	End int
	// Several reports that another document begins after End.
	Several bool
}

func (e *Error) Error() string {
	return fmt.Sprintf("%v: expected %s, found %s", e.Position, e.Expected, e.Found)
}

// Unmarshal is json.Unmarshal. Errors about the text are of type *Error.
func Unmarshal(data []byte, v any) error { return explain(data, v, json.Unmarshal) }

// Strict is Unmarshal for a text in which an unknown key is an error.
func Strict(data []byte, v any) error {
	return explain(data, v, func(data []byte, v any) error {
		if !json.Valid(data) { // a Decoder would ignore the text after the document
			return json.Unmarshal(data, new(json.RawMessage))
		}
		d := json.NewDecoder(bytes.NewReader(data))
		d.DisallowUnknownFields()
		return d.Decode(v)
	})
}

func explain(data []byte, v any, decode func([]byte, any) error) error {
	if err := outOfProportion(data, reflect.TypeOf(v)); err != nil {
		return err
	}
	err := decode(data, v)
	if err == nil {
		return nil
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return syntaxError(data, syntax)
	}
	return search{data, decode}.mistake(whole(data), reflect.TypeOf(v).Elem(), "")
}

// Item returns the position of item i of the list that a key of a valid document has. Like encoding/json, it ignores the case of the key.
func Item(data []byte, key string, i int) Position {
	at := 0
	for m := range whole(data).children() {
		if !strings.EqualFold(m.key, key) {
			continue
		}
		for item := range m.children() {
			if item.index == i {
				at = item.offset
			}
		}
	}
	return position(data, at)
}

const blanks = " \t\r\n"

// expectations translates the ends of the messages of encoding/json.
var expectations = []struct{ context, expected string }{
	{"looking for beginning of object key string", "a key in double quotes"},
	{"after object key:value pair", "a comma or }"},
	{"after object key", "a colon"},
	{"after array element", "a comma or ]"},
	{"in string", "the closing double quote"},
	{"numeric literal", "a digit"},
	{"in literal", "true, false, null, or text in double quotes"},
	{"exceeded max depth", "fewer nested lists and objects"},
}

func syntaxError(data []byte, err *json.SyntaxError) *Error {
	text := bytes.TrimRight(data, blanks)
	if len(text) == 0 {
		return &Error{Position: Position{1, 1}, Expected: "a JSON document", Found: "nothing"}
	}
	if strings.Contains(err.Error(), "unexpected end") {
		return &Error{Position: position(data, len(text)), Expected: "the rest of the JSON document", Found: "the end of the text"}
	}
	r, size := utf8.DecodeLastRune(data[:err.Offset])
	at := int(err.Offset) - size
	e := &Error{Position: position(data, at), Expected: "a value", Found: describe(r)}
	before := bytes.TrimRight(data[:at], blanks)
	switch {
	case strings.Contains(err.Error(), "after top-level value"):
		e.Expected, e.End, e.Several = "the end of the text", len(before), r == '{'
		if e.Several {
			e.Found = "more than one JSON document"
		}
	case (r == ']' || r == '}') && bytes.HasSuffix(before, []byte(",")):
		e.Position, e.Expected, e.Found = position(data, len(before)-1), "no comma before "+string(r), "one"
	case strings.Contains(err.Error(), "escape"): // the offset is that of its end
		e.Position = position(data, max(0, bytes.LastIndexByte(data[:at], '\\')))
		e.Expected, e.Found = `an escape such as \\, \" or \u00e9`, "another one"
	default:
		for _, x := range expectations {
			if strings.Contains(err.Error(), x.context) {
				e.Expected = x.expected
				break
			}
		}
	}
	return e
}

// describe names a character, also one that is invisible or looks like another one.
func describe(r rune) string {
	switch r {
	case '\n', '\r':
		return "the end of the line"
	case '/', '#':
		return strconv.QuoteRune(r) + " (JSON has no comments)"
	case '\'':
		return "a single quote"
	case '“', '”', '„', '‘', '’':
		return "the typographic quote " + string(r)
	}
	return strconv.QuoteRune(r)
}
