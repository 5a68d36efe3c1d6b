package jsontext

// This file keeps the memory of a decoded document in proportion to its text. Decoders give each element of a list its whole size, even if
// it is {}, null or of a wrong type, so a few megabytes could take gigabytes.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"
)

const (
	// maxGrowth is how many bytes of memory the lists may take for each byte of text, without its blanks. A snapshot needs about four.
	maxGrowth = 16
	// freeMemory is what they may take beyond that, so that a short text gets the error that names its mistake.
	freeMemory = 4 << 20
	// shortText is a length at which no text is out of proportion.
	shortText = 4 << 10
	// maxNesting is the limit of encoding/json.
	maxNesting = 10_000

	expectedContent, foundEmpty = "lists whose elements have all their keys", "thousands of elements that are almost empty"
)

// Proportionate returns a reader that fails as soon as a JSON text would take far more memory as a T than it has bytes. It does not check
// the syntax. Unmarshal and Strict refuse the same texts.
func Proportionate[T any](r io.Reader) io.Reader {
	return &weighingReader{r: r, scale: newScale(reflect.TypeFor[T]())}
}

type weighingReader struct {
	r     io.Reader
	scale *scale
	err   error
}

func (w *weighingReader) Read(p []byte) (n int, _ error) {
	if w.err == nil {
		n, w.err = w.r.Read(p)
		if fit := w.scale.add(p[:n]); fit < n {
			n, w.err = fit, fmt.Errorf("expected %s, found %s", expectedContent, foundEmpty)
		}
	}
	return n, w.err
}

// outOfProportion returns the error for a whole text, or nil.
func outOfProportion(data []byte, t reflect.Type) *Error {
	if len(data) > shortText {
		if fit := newScale(t).add(data); fit < len(data) {
			return &Error{Position: position(data, fit), Expected: expectedContent, Found: foundEmpty}
		}
	}
	return nil
}

// shape says where a type has lists. It is nil for a value that a decoder skips, or that has no parts.
type shape struct {
	size    int    // of an element of a list
	element *shape // of a list or a map
	fields  map[string]*shape
}

func shapeOf(t reflect.Type, known map[reflect.Type]*shape) *shape {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if s := known[t]; s != nil || decodesItself(t) {
		return s
	}
	s := &shape{}
	switch t.Kind() {
	case reflect.Slice:
		s.size = int(t.Elem().Size())
		if t.Elem().Kind() == reflect.Pointer {
			s.size += int(t.Elem().Elem().Size())
		}
		fallthrough
	case reflect.Map:
		known[t] = s
		s.element = shapeOf(t.Elem(), known)
	case reflect.Struct:
		known[t], s.fields = s, map[string]*shape{}
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name = cmp.Or(name, f.Name); f.IsExported() && s.fields[name] == nil {
				s.fields[name] = shapeOf(f.Type, known)
			}
		}
	default:
		return nil
	}
	return s
}

// inside returns the shape of a part. key is as the document spells it.
func (s *shape) inside(key []byte) *shape {
	switch {
	case s == nil:
		return nil
	case s.fields == nil:
		return s.element
	}
	if field, ok := s.fields[string(key)]; ok {
		return field
	}
	var wanted string
	_ = json.Unmarshal([]byte(`"`+string(key)+`"`), &wanted) // a wrong escape is reported with the other errors of syntax
	for name, field := range s.fields {
		if field != nil && strings.EqualFold(name, wanted) {
			return field
		}
	}
	return nil
}

// scale follows a text that arrives in pieces.
type scale struct {
	open              []*shape // the document as the element of a map, then the lists and objects that have not ended
	credit            int      // bytes of memory that are left
	inString, escaped bool
	key               []byte // the beginning of the last string
}

func newScale(t reflect.Type) *scale {
	return &scale{open: []*shape{{element: shapeOf(t, map[reflect.Type]*shape{})}}, credit: freeMemory}
}

// add returns how many bytes of the next piece are in proportion.
func (s *scale) add(piece []byte) int {
	for i, b := range piece {
		if b > ' ' {
			s.credit += maxGrowth
		}
		if s.inString {
			s.inString, s.escaped = s.escaped || b != '"', !s.escaped && b == '\\'
			if s.inString && len(s.key) < maxKeyText {
				s.key = append(s.key, b)
			}
			continue
		}
		switch b {
		case '"':
			s.inString, s.key = true, s.key[:0]
		case ']', '}':
			s.open = s.open[:max(len(s.open)-1, 1)]
		case '[', '{':
			if len(s.open) <= maxNesting { // otherwise the decoder refuses the text
				s.open = append(s.open, s.open[len(s.open)-1].inside(s.key))
			}
		case ',': // the first element of a list is free, because the list itself needs a key
			if in := s.open[len(s.open)-1]; in != nil {
				if s.credit -= in.size; s.credit < 0 {
					return i
				}
			}
		}
	}
	return len(piece)
}
