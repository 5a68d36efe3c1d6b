package config

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"baton/internal/plaintext"
)

// maxFileBytes limits the size of a properties file, so that a wrong path (a log, a device) fails instead of filling the
// memory.
const maxFileBytes = 1 << 20

// Property is a key with its value and the line on which it starts, counted from 1.
type Property struct {
	Key, Value string
	Line       int
}

// SyntaxError is a line that is not valid in a properties file.
type SyntaxError struct {
	File   string
	Line   int
	Reason string
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Reason) }

// ParseProperties reads Java .properties text as java.util.Properties.load(InputStream) does, which is how a broker
// reads its server.properties: bytes are ISO-8859-1, '#' and '!' start comment lines, '=', ':' or white space ends
// the key, '\' escapes (\t \n \r \f \uXXXX, any other character stands for itself) and joins lines. "${...}" stays
// as it is: Kafka resolves it by config providers. Unlike Java, ParseProperties also reads files that begin with a
// byte-order mark, with the same result as for the same text in UTF-8. Two more differences from Java do not matter: half
// of a surrogate pair becomes U+FFFD, and a last line of a single '\' does not define an empty key. Keys are returned in
// order of first appearance; a later duplicate replaces value and line. name is used only in errors; the error is a
// *SyntaxError or the reader's.
func ParseProperties(r io.Reader, name string) ([]Property, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxFileBytes+1))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(data) > maxFileBytes {
		return nil, fmt.Errorf("%s: not a properties file: larger than %d bytes", name, maxFileBytes)
	}
	if data, err = plaintext.File(name, data); err != nil {
		return nil, err
	}
	return parseProperties(data, name, false)
}

// parseProperties parses the text of a properties file. utf8Text tells that it is in UTF-8, not in ISO-8859-1.
func parseProperties(data []byte, name string, utf8Text bool) ([]Property, error) {
	var out []Property
	index := make(map[string]int)
	sc := lineScanner{rest: data}
	for {
		text, line, ok := sc.logical()
		if !ok {
			return out, nil
		}
		rawKey, rawValue := splitKey(text)
		key, keyErr := unescape(rawKey, utf8Text)
		value, valueErr := unescape(rawValue, utf8Text)
		if err := cmp.Or(keyErr, valueErr); err != nil {
			return nil, &SyntaxError{File: name, Line: line, Reason: err.Error()}
		}
		p := Property{Key: key, Value: value, Line: line}
		if i, dup := index[key]; dup {
			out[i] = p
			continue
		}
		index[key] = len(out)
		out = append(out, p)
	}
}

// lineScanner returns logical lines: without comments and blank lines, and with continued lines joined.
type lineScanner struct {
	rest []byte
	line int // number of the last physical line
}

// physical returns the next line without its terminator (\n, \r or \r\n).
func (s *lineScanner) physical() ([]byte, bool) {
	if len(s.rest) == 0 {
		return nil, false
	}
	s.line++
	end := bytes.IndexAny(s.rest, "\r\n")
	if end < 0 {
		end = len(s.rest)
	}
	text := s.rest[:end]
	s.rest = bytes.TrimPrefix(bytes.TrimPrefix(s.rest[end:], []byte("\r")), []byte("\n"))
	return text, true
}

func (s *lineScanner) logical() (text []byte, line int, ok bool) {
	for {
		raw, ok := s.physical()
		if !ok {
			return nil, 0, false
		}
		part := trimLeft(raw)
		if len(part) == 0 || part[0] == '#' || part[0] == '!' {
			continue
		}
		if len(part) == 1 && part[0] == '\\' {
			continue // does not continue on the next line, which may be a comment
		}
		line = s.line
		text = nil
		for continued(part) {
			text = append(text, part[:len(part)-1]...)
			next, _ := s.physical() // empty at the end of the file
			// # or ! at the start of a continuation line is text, not a comment.
			part = trimLeft(next)
		}
		text = append(text, part...)
		if len(text) > 0 {
			return text, line, true
		}
	}
}

// continued reports whether a line ends in an odd number of backslashes. An even number is escaped backslashes.
func continued(b []byte) bool {
	return (len(b)-len(bytes.TrimRight(b, `\`)))%2 == 1
}

// blanks are the white space of a properties file.
const blanks = " \t\f"

func trimLeft(b []byte) []byte { return bytes.TrimLeft(b, blanks) }

// splitKey splits at the first separator that is not escaped: white space, which may contain one '=' or ':'.
func splitKey(b []byte) (key, value []byte) {
	end := 0
	for end < len(b) && strings.IndexByte(blanks+"=:", b[end]) < 0 {
		if b[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(b))
	rest := trimLeft(b[end:])
	if len(rest) > 0 && (rest[0] == '=' || rest[0] == ':') {
		rest = trimLeft(rest[1:])
	}
	return b[:end], rest
}

// unescape decodes ISO-8859-1 or UTF-8 and escapes. It collects UTF-16 units because \uXXXX names units: a character
// outside the basic plane is written as two of them.
func unescape(b []byte, utf8Text bool) (string, error) {
	units := make([]uint16, 0, len(b))
	for i := 0; i < len(b); i++ {
		if utf8Text && b[i] >= utf8.RuneSelf {
			r, n := utf8.DecodeRune(b[i:])
			units = utf16.AppendRune(units, r)
			i += n - 1
			continue
		}
		if b[i] != '\\' {
			units = append(units, uint16(b[i]))
			continue
		}
		i++
		if i == len(b) {
			break
		}
		switch c := b[i]; c {
		case 't':
			units = append(units, '\t')
		case 'n':
			units = append(units, '\n')
		case 'r':
			units = append(units, '\r')
		case 'f':
			units = append(units, '\f')
		case 'u':
			digits := b[i+1 : min(i+5, len(b))]
			u, err := strconv.ParseUint(string(digits), 16, 16)
			if err != nil || len(digits) < 4 {
				return "", fmt.Errorf(`malformed \u escape: expected four hexadecimal digits after \u`)
			}
			units = append(units, uint16(u))
			i += 4
		default:
			if utf8Text && c >= utf8.RuneSelf {
				i-- // the loop decodes the character
				continue
			}
			units = append(units, uint16(c))
		}
	}
	return string(utf16.Decode(units)), nil
}

// misread returns the text that the file has in UTF-8 if that differs from value, which was read as ISO-8859-1; otherwise "".
func misread(value string) string {
	var b []byte
	for _, r := range value {
		if r > 0xff {
			return ""
		}
		b = append(b, byte(r))
	}
	if len(b) == len(value) || !utf8.Valid(b) { // ASCII, or valid only as ISO-8859-1
		return ""
	}
	return string(b)
}

// asUTF8 decodes the sequences of UTF-8 in a value that was read as ISO-8859-1. Other characters stay, such as those of escapes.
func asUTF8(value string) string {
	var out []rune
	for rest := []rune(value); len(rest) > 0; {
		var b []byte
		for _, r := range rest[:min(len(rest), utf8.UTFMax)] {
			if r > unicode.MaxLatin1 {
				break
			}
			b = append(b, byte(r))
		}
		r, n := utf8.DecodeRune(b)
		if n <= 1 {
			r, n = rest[0], 1
		}
		out, rest = append(out, r), rest[n:]
	}
	return string(out)
}

// misreadHint says how to write a value that a file has in UTF-8. It is empty for any other value.
func misreadHint(key, value string) string {
	meant := misread(value)
	if meant == "" {
		return ""
	}
	return cmp.Or(invisibleHint(meant), fmt.Sprintf("because Kafka reads properties files as ISO-8859-1; write %s=%s", key, escape(meant)))
}

// invisibleHint names a character that an editor does not show, such as a no-break space from a web page. It is empty if there is none.
func invisibleHint(text string) string {
	for _, r := range text {
		if r >= utf8.RuneSelf && !unicode.IsPrint(r) {
			return fmt.Sprintf("because it has the invisible character %U; remove it, or type a plain space", r)
		}
	}
	return ""
}

// escape writes a value for a properties file: backslashes twice, and control characters and those outside of ASCII as \uXXXX.
func escape(s string) string {
	var b strings.Builder
	for _, u := range utf16.Encode([]rune(s)) {
		switch {
		case u == '\\':
			b.WriteString(`\\`)
		case u >= ' ' && u < 0x7f:
			b.WriteByte(byte(u))
		default:
			fmt.Fprintf(&b, `\u%04x`, u)
		}
	}
	return b.String()
}
