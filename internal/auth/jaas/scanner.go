package jaas

import "fmt"

type kind int

const (
	end    kind = iota
	word        // letters, digits, . - _ $ *
	quoted      // in quotes
	number      // Java rejects a number without quotes
	symbol      // any other character
)

type token struct {
	kind     kind
	text     string
	line     int
	unclosed bool // a quoted text that ends with its line
}

func (t token) is(s rune) bool { return t.kind == symbol && t.text == string(s) }

// describe names the token for an error, with its text only if that cannot be secret.
func (t token) describe(show bool) string {
	switch {
	case t.kind == end:
		return "the end of the file"
	case t.is('#'):
		return "# (comments begin with //)"
	case t.is('{'), t.is('}'), t.is(';'), t.is('='):
		return t.text
	case t.kind == number:
		return "a number without quotes"
	case show:
		return fmt.Sprintf("%.80q", t.text)
	case t.kind == word:
		return "another word"
	case t.kind == quoted:
		return "a text in quotes"
	}
	return "a character that needs quotes"
}

// scanner splits a file into tokens as Java's StreamTokenizer does.
type scanner struct {
	rest []rune
	line int
	// single: texts can also be in single quotes.
	single bool
}

func (s *scanner) peek(i int) rune {
	if i >= len(s.rest) {
		return -1
	}
	return s.rest[i]
}

// skip drops n characters and counts their lines. \r\n is one line.
func (s *scanner) skip(n int) {
	for i := range n {
		if c := s.rest[i]; c == '\n' || c == '\r' && s.peek(i+1) != '\n' {
			s.line++
		}
	}
	s.rest = s.rest[n:]
}

func isSpace(c rune) bool { return c >= 0 && c <= ' ' }

func isDigit(c rune) bool { return c >= '0' && c <= '9' }

func isWord(c rune) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '$' || c == '_' || c == '*' || c >= 160
}

func isNewline(c rune) bool { return c == '\n' || c == '\r' }

// space skips white space and comments. A single / also begins a comment, because StreamTokenizer's default is that.
func (s *scanner) space() {
	for {
		switch c := s.peek(0); {
		case isSpace(c):
			s.skip(1)
		case c == '/' && s.peek(1) == '*':
			n := 2
			for n < len(s.rest) && (s.rest[n] != '*' || s.peek(n+1) != '/') {
				n++
			}
			s.skip(min(n+2, len(s.rest)))
		case c == '/':
			n := 1
			for n < len(s.rest) && !isNewline(s.rest[n]) {
				n++
			}
			s.skip(n)
		default:
			return
		}
	}
}

func (s *scanner) next() token {
	s.space()
	t := token{line: s.line}
	c := s.peek(0)
	switch {
	case c < 0:
		return t
	case c == '"', s.single && c == '\'':
		t.kind = quoted
		t.text, t.unclosed = s.quoted(c)
		return t
	case isDigit(c) || (c == '-' || c == '.') && (isDigit(s.peek(1)) || s.peek(1) == '.'):
		t.kind = number
	case isWord(c):
		t.kind = word
	default:
		t.kind, t.text = symbol, string(c)
		s.skip(1)
		return t
	}
	n := 1
	for c := s.peek(n); isDigit(c) || c == '.' || c == '-' || t.kind == word && isWord(c); c = s.peek(n) {
		n++
	}
	t.text = string(s.rest[:n])
	s.skip(n)
	return t
}

// escapes are the characters with a meaning after \. Others stand for themselves, digits are octal.
var escapes = map[rune]rune{'a': 7, 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': 11}

// quoted reads a text in quotes. Like Java, it ends a text without a closing quote at the end of the line.
func (s *scanner) quoted(quote rune) (text string, unclosed bool) {
	var out []rune
	n := 1
	for {
		c := s.peek(n)
		if c < 0 || isNewline(c) {
			s.skip(n)
			return string(out), true
		}
		n++
		if c == quote {
			s.skip(n)
			return string(out), false
		}
		if c == '\\' && n < len(s.rest) {
			c = s.rest[n]
			n++
			if e, ok := escapes[c]; ok {
				c = e
			} else if c >= '0' && c <= '7' {
				c, n = s.octal(n - 1)
			}
		}
		out = append(out, c)
	}
}

// octal reads up to three octal digits at n, of which the value is at most 0377.
func (s *scanner) octal(n int) (value rune, after int) {
	digits := 2
	if s.rest[n] <= '3' {
		digits = 3
	}
	for range digits {
		c := s.peek(n)
		if c < '0' || c > '7' {
			break
		}
		value = value<<3 + c - '0'
		n++
	}
	return value, n
}
