package znode

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"baton/internal/jsontext"
	"baton/internal/plaintext"
	"baton/partition"
)

// Object is a JSON object. Only the keys that Baton uses are checked, strictly: a wrong type is an error, an unknown key is not.
// Kafka does the same. It also reads UTF-8 and UTF-16 with a byte-order mark, which tools on Windows may write.
type Object map[string]json.RawMessage

// decoder reads the keys of an object. It keeps the first error, so that its caller checks it once, at the end. After an error, the values that
// it returns have no meaning.
type decoder struct {
	Object
	err error
}

const (
	kindInt     = "a 32-bit integer"
	kindLong    = "a 64-bit integer"
	kindString  = "a string"
	kindObject  = "an object"
	kindInts    = "a list of 32-bit integers"
	kindStrings = "a list of strings"
)

func newDecoder(data []byte) *decoder {
	d := &decoder{}
	if len(data) == 0 {
		d.mismatch("a JSON object", "nothing")
	} else if err := jsontext.Unmarshal(plaintext.Bytes(data), &d.Object); err != nil || d.Object == nil {
		d.mismatch("a JSON object", Excerpt(data)+syntaxMistake(data, err))
	}
	return d
}

// syntaxMistake says where a text stops being JSON. It is empty for valid JSON of another type, which the excerpt shows.
func syntaxMistake(data []byte, err error) string {
	if err == nil || json.Valid(plaintext.Bytes(data)) {
		return ""
	}
	return ": " + err.Error()
}

// versioned is newDecoder for an object with a version from lo to hi. It accepts a missing version, as Kafka ignores it where this is used.
func versioned(data []byte, lo, hi int32) *decoder {
	d := newDecoder(data)
	v := optional(d, "version", kindInt, lo)
	if v < lo || v > hi {
		want := fmt.Sprint("version ", lo)
		if lo != hi {
			want += fmt.Sprint(" to ", hi)
		}
		d.fail(&mismatchError{want: want, found: fmt.Sprint(v), public: true})
	}
	return d
}

// lenient returns a decoder of the same object whose errors do not count.
func (d *decoder) lenient() *decoder { return &decoder{Object: d.Object} }

// fail records an error, unless there is one already. err may be nil.
func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = err
	}
}

// mismatchError keeps the content of a znode apart from what was expected, so that WithoutContent can omit it.
type mismatchError struct {
	want, found string
	public      bool // found cannot be a credential
}

func (e *mismatchError) Error() string {
	if e.found == "" {
		return "expected " + e.want
	}
	return "expected " + e.want + ", found " + e.found
}

// mismatch records an error. want must have nothing of the content.
func (d *decoder) mismatch(want, found string) { d.fail(&mismatchError{want: want, found: found}) }

// expected records an error that begins with this word.
func (d *decoder) expected(format string, args ...any) {
	d.fail(fmt.Errorf("expected "+format, args...))
}

// expect is expected, unless ok.
func (d *decoder) expect(ok bool, format string, args ...any) {
	if !ok {
		d.expected(format, args...)
	}
}

// decoded returns a value if the decoder has no error.
func decoded[T any](d *decoder, v T) (T, error) {
	if d.err != nil {
		var zero T
		return zero, d.err
	}
	return v, nil
}

// field decodes a key. Null counts as missing; encoding/json would return a zero.
func field[T any](d *decoder, key, kind string) (v T, ok bool) {
	raw, ok := d.Object[key]
	if !ok || bytes.Equal(raw, []byte("null")) {
		return v, false
	}
	if err := json.Unmarshal(raw, &v); err != nil {
		d.mismatch(fmt.Sprintf("%q to be %s", key, kind), Excerpt(raw))
		return v, false
	}
	return v, true
}

// optional returns absent if the key is missing.
func optional[T any](d *decoder, key, kind string, absent T) T {
	if v, ok := field[T](d, key, kind); ok {
		return v
	}
	return absent
}

func required[T any](d *decoder, key, kind string) T {
	v, ok := field[T](d, key, kind)
	if !ok {
		d.mismatch(fmt.Sprintf("a key %q with %s", key, kind), "none")
	}
	return v
}

// number and text return the values of required keys.
func (d *decoder) number(key string) int32 { return required[int32](d, key, kindInt) }

func (d *decoder) text(key string) string { return required[string](d, key, kindString) }

// partition decodes an entry of a list of partitions.
func (d *decoder) partition() partition.ID {
	return partition.ID{Topic: d.text("topic"), Number: d.number("partition")}
}

// ids decodes a list of broker ids. Elements are pointers because a null element would otherwise become broker 0.
func (d *decoder) ids(raw json.RawMessage, what string) []int32 {
	var list []*int32
	if err := json.Unmarshal(raw, &list); err != nil {
		d.expected("%s to be %s, found %s", what, kindInts, Excerpt(raw))
		return nil
	}
	out := make([]int32, 0, len(list))
	for _, p := range list {
		switch {
		case p == nil || *p < 0:
			d.expected("%s to hold ids of 0 and more, found %s", what, Excerpt(raw))
			return nil
		case slices.Contains(out, *p):
			d.expected("%s to hold distinct ids, found %s", what, Excerpt(raw))
			return nil
		}
		out = append(out, *p)
	}
	return out
}

// decodeOwn decodes version 1 of a znode that only Batons write. version points into the struct v.
func decodeOwn(data []byte, v any, version *int) error {
	switch err := jsontext.Unmarshal(data, v); {
	case *version > 1: // its other keys may have other types
		return fmt.Errorf("expected \"version\" 1, found %d, which a later release has written", *version)
	case err != nil:
		return fmt.Errorf("expected JSON, found %s: %w", Excerpt(data), err)
	case *version != 1:
		return fmt.Errorf("expected \"version\" 1, found %d", *version)
	}
	return nil
}

// Excerpt shortens a value for an error message.
func Excerpt(b []byte) string {
	const limit = 60
	if len(b) > limit {
		return strconv.Quote(string(b[:limit])) + fmt.Sprintf("… (%d bytes)", len(b))
	}
	return strconv.Quote(string(b))
}

// WithoutContent removes the content from an error about a znode that can have credentials. An error of an unknown type may have
// content anywhere, so none of its text stays.
func WithoutContent(err error) error {
	switch e, ok := errors.AsType[*mismatchError](err); {
	case err == nil:
		return nil
	case !ok:
		return errors.New("invalid content")
	case e.public:
		return e
	default:
		return &mismatchError{want: e.want}
	}
}

// MustJSON encodes values whose encoding cannot fail: strings, integers and lists of them.
func MustJSON(v any) []byte {
	b := &bytes.Buffer{}
	enc := json.NewEncoder(b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic(err)
	}
	return bytes.TrimRight(b.Bytes(), "\n")
}

// ErrorText is empty for nil.
func ErrorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
