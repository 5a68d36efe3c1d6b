// Package plaintext reads text files that were saved with a byte-order mark or in UTF-16, for example by PowerShell's
// > operator. It returns UTF-8 without a byte-order mark.
package plaintext

import (
	"bytes"
	"encoding/binary"
	"io"
	"unicode/utf16"
	"unicode/utf8"
)

var utf8Mark = []byte{0xef, 0xbb, 0xbf}

// Bytes decodes a whole text. It returns plain UTF-8 unchanged.
func Bytes(b []byte) []byte {
	order, skip := detect(b)
	b = b[skip:]
	if order == nil {
		return b
	}
	out := make([]byte, 0, len(b)/2)
	out, rest := decode(out, b, order, true)
	if len(rest) > 0 {
		out = utf8.AppendRune(out, utf8.RuneError) // incomplete character
	}
	return out
}

// detect returns the byte order of a UTF-16 text, or nil for any other text, and the length of the byte-order mark.
// UTF-16 without a mark is recognised by its first character, which is ASCII in JSON and properties files, so one of
// its two bytes is 0.
func detect(b []byte) (order binary.ByteOrder, skip int) {
	switch {
	case bytes.HasPrefix(b, utf8Mark):
		return nil, len(utf8Mark)
	case len(b) < 2:
		return nil, 0
	case b[0] == 0xff && b[1] == 0xfe:
		return binary.LittleEndian, 2
	case b[0] == 0xfe && b[1] == 0xff:
		return binary.BigEndian, 2
	case b[0] != 0 && b[1] == 0:
		return binary.LittleEndian, 0
	case b[0] == 0 && b[1] != 0:
		return binary.BigEndian, 0
	}
	return nil, 0
}

// decode appends UTF-16 as UTF-8 and returns the remaining bytes: the start of an incomplete character, unless last
// is true.
func decode(dst, b []byte, order binary.ByteOrder, last bool) (out, rest []byte) {
	for len(b) >= 2 {
		r, n := rune(order.Uint16(b)), 2
		if utf16.IsSurrogate(r) {
			if len(b) < 4 && !last {
				break
			}
			pair := rune(utf8.RuneError)
			if len(b) >= 4 {
				pair = utf16.DecodeRune(r, rune(order.Uint16(b[2:])))
			}
			if r = pair; r != utf8.RuneError {
				n = 4
			}
		}
		dst = utf8.AppendRune(dst, r)
		b = b[n:]
	}
	return dst, b
}

// NewReader returns a reader that decodes r.
func NewReader(r io.Reader) io.Reader { return &reader{r: r} }

type reader struct {
	r       io.Reader
	started bool
	order   binary.ByteOrder // nil: the text is not UTF-16 and is passed on unchanged
	in      []byte           // read but not decoded
	out     []byte           // decoded
	buf     []byte
	err     error
}

func (t *reader) Read(p []byte) (int, error) {
	if !t.started {
		t.start()
	}
	for len(t.out) == 0 {
		switch {
		case t.err != nil:
			return 0, t.err
		case t.order == nil:
			return t.r.Read(p)
		}
		t.readMore()
	}
	n := copy(p, t.out)
	t.out = t.out[n:]
	return n, nil
}

// start reads the available data, and more only if it may be an incomplete byte-order mark, because a terminal
// returns one line at a time.
func (t *reader) start() {
	t.started = true
	t.buf = make([]byte, 32<<10)
	t.in = t.fill(t.buf)
	for len(t.in) < len(utf8Mark) && t.err == nil && (bytes.HasPrefix(utf8Mark, t.in) || t.in[0] >= 0xfe) {
		t.in = append(t.in, t.fill(t.buf[len(t.in):])...)
	}
	var skip int
	t.order, skip = detect(t.in)
	t.in = t.in[skip:]
	if t.order == nil {
		t.out, t.in = t.in, nil
		return
	}
	t.decode()
}

func (t *reader) readMore() {
	kept := copy(t.buf, t.in)
	t.in = t.buf[:kept+len(t.fill(t.buf[kept:]))]
	t.decode()
}

func (t *reader) decode() {
	last := t.err != nil
	t.out, t.in = decode(t.out[:0:0], t.in, t.order, last)
	if last && len(t.in) > 0 {
		t.out, t.in = utf8.AppendRune(t.out, utf8.RuneError), nil
	}
}

// fill reads until there is data or an error.
func (t *reader) fill(b []byte) []byte {
	for {
		n, err := t.r.Read(b)
		if t.err = err; n > 0 || err != nil {
			return b[:n]
		}
	}
}
