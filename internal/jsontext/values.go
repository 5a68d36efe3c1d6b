package jsontext

// This file finds the value of a well-formed document that cannot be decoded. encoding/json has no offset for an unknown key or an invalid
// time, so the search decodes ever smaller parts of the document.

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"iter"
	"reflect"
	"strconv"
	"strings"

	"baton/internal/phrase"
)

// value is a part of a well-formed document.
type value struct {
	text   []byte
	offset int // in the document
	// In an object or a list, it has a key or an index. start is the offset of the key.
	key          string
	index, start int
}

func whole(data []byte) value {
	text := bytes.TrimLeft(data, blanks)
	return value{text: bytes.TrimRight(text, blanks), offset: len(data) - len(text)}
}

// children returns the members of an object, or the items of a list.
func (v value) children() iter.Seq[value] {
	return func(yield func(value) bool) {
		d := json.NewDecoder(bytes.NewReader(v.text))
		open, _ := d.Token() // the text is well-formed
		if _, nested := open.(json.Delim); !nested {
			return
		}
		for i := 0; d.More(); i++ {
			child := value{index: i, start: v.offset + len(v.text) - len(bytes.TrimLeft(v.text[d.InputOffset():], blanks+","))}
			if open == json.Delim('{') {
				key, _ := d.Token()
				child.key, _ = key.(string)
			}
			if d.Decode((*json.RawMessage)(&child.text)) != nil {
				return
			}
			child.offset = v.offset + int(d.InputOffset()) - len(child.text)
			if !yield(child) {
				return
			}
		}
	}
}

type search struct {
	data   []byte
	decode func([]byte, any) error
}

func (s search) fits(text []byte, t reflect.Type) bool {
	return s.decode(text, reflect.New(t).Interface()) == nil
}

// mistake returns the first mistake in a value that does not fit its type. key is that of the nearest member around it.
func (s search) mistake(v value, t reflect.Type, key string) *Error {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch k := t.Kind(); {
	case decodesItself(t):
	case v.text[0] == '[' && (k == reflect.Slice || k == reflect.Array):
		for item := range v.children() {
			if !s.fits(item.text, t.Elem()) {
				return s.mistake(item, t.Elem(), key)
			}
		}
	case v.text[0] == '{' && (k == reflect.Struct || k == reflect.Map):
		for m := range v.children() {
			if alone := fmt.Appendf(nil, "{%s}", s.data[m.start:m.offset+len(m.text)]); !s.fits(alone, t) {
				return s.memberMistake(m, t)
			}
		}
	}
	e := &Error{Position: position(s.data, v.offset), Expected: expected(t, v.text), Found: found(v.text)}
	if key != "" {
		e.Expected += " for " + shorten(strconv.Quote(key))
	}
	return e
}

// memberMistake is mistake for a member of an object of type t.
func (s search) memberMistake(m value, t reflect.Type) *Error {
	wrongKey := &Error{Position: position(s.data, m.start), Found: shorten(strconv.Quote(m.key))}
	if t.Kind() == reflect.Map {
		if !s.fits(m.text, t.Elem()) {
			return s.mistake(m, t.Elem(), m.key)
		}
		wrongKey.Expected = "a key with " + expected(t.Key(), nil)
		return wrongKey
	}
	var keys []string
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" || f.Anonymous && name == "" {
			continue
		}
		if name = cmp.Or(name, f.Name); strings.EqualFold(name, m.key) {
			return s.mistake(m, f.Type, name)
		}
		keys = append(keys, name)
	}
	wrongKey.Expected = "one of the keys " + strings.Join(keys, ", ")
	return wrongKey
}

func decodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// expected describes the values of a type to the author of a text that is none of them.
func expected(t reflect.Type, text []byte) string {
	zero, quotes := reflect.Zero(t), ""
	if bytes.HasPrefix(text, []byte(`"`)) {
		quotes = " without quotes"
	}
	switch k := t.Kind(); {
	case t.String() == "time.Time":
		return `a time such as "2025-01-31T08:00:00Z"`
	case decodesItself(t):
		return "a valid value"
	case k == reflect.Bool:
		return "true or false" + quotes
	case k == reflect.String:
		return "text in double quotes"
	case zero.CanFloat(), (zero.CanInt() || zero.CanUint()) && quotes != "":
		return "a number" + quotes
	case zero.CanInt():
		return fmt.Sprintf("a whole number of at most %d bits", t.Bits())
	case zero.CanUint():
		return fmt.Sprintf("a whole number of 0 or more, of at most %d bits", t.Bits())
	case k == reflect.Slice, k == reflect.Array:
		return "a list in [ ]"
	}
	return "an object in { }"
}

func found(text []byte) string {
	switch text[0] {
	case '{':
		return "an object"
	case '[':
		return "a list"
	case '"':
		var s string
		_ = json.Unmarshal(text, &s) // it is well-formed
		return shorten(strconv.Quote(s))
	}
	return shorten(string(text))
}

func shorten(text string) string { return phrase.ShortenBytes(text, 60) }
