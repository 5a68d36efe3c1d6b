package principal

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// pattern is a regular expression of Java. The same text can have another meaning in Go, so translator writes it anew.
type pattern struct {
	find  *regexp.Regexp
	whole *regexp.Regexp // for a whole name
	next  *regexp.Regexp // for what follows the first character; it is group 1

	// These parts of an expression have results that Go cannot give, or that depend on the version of Java, for some names.
	lineEnd  bool // $ also matches before a line terminator at the end
	lines    bool // (?m)
	boundary bool // \b and \B, for names that are not in ASCII
}

const lineTerminators = "\n\r\u0085\u2028\u2029"

func (b *budget) compile(text string) (*pattern, error) {
	t := translator{last: -1}
	for _, token := range tokens.FindAllString(text, -1) {
		if err := t.translate(token); err != nil {
			return nil, err
		}
	}
	if len(t.open) > 0 {
		return nil, errors.New("invalid pattern: a ( without a )")
	}
	if err := b.add(t.out.String()); err != nil {
		return nil, err
	}
	for _, e := range []struct {
		to            **regexp.Regexp
		before, after string
	}{{&t.find, "", ""}, {&t.whole, `\A(?:`, `)\z`}, {&t.next, `\A(?s:.)(?s:.*?)(`, `)`}} {
		var err error
		if *e.to, err = regexp.Compile(e.before + t.out.String() + e.after); err != nil {
			return nil, fmt.Errorf("invalid pattern: %w", err)
		}
	}
	return &t.pattern, nil
}

// matches reports whether the pattern matches the whole name. known is false if Java might decide otherwise.
func (p *pattern) matches(name string) (matches, known bool) {
	last, _ := utf8.DecodeLastRuneInString(name)
	if p.lineEnd && name != "" && strings.ContainsRune(lineTerminators, last) ||
		p.lines && (name == "" || strings.ContainsAny(name, lineTerminators)) ||
		p.boundary && strings.ContainsFunc(name, func(r rune) bool { return r >= utf8.RuneSelf }) {
		return false, false
	}
	return p.whole.MatchString(name), true
}

// findFrom returns the first match that begins at an index or later, with its groups.
func (p *pattern) findFrom(name string, from int) []int {
	if from == 0 {
		return p.find.FindStringSubmatchIndex(name)
	}
	// The character before it is needed for ^ and \b.
	_, n := utf8.DecodeLastRuneInString(name[:from])
	m := p.next.FindStringSubmatchIndex(name[from-n:])
	if m == nil {
		return nil
	}
	m = m[2:]
	for i := range m {
		if m[i] >= 0 {
			m[i] += from - n
		}
	}
	return m
}

const (
	oneCharacter = `\\x\{[[:xdigit:]]+\}|\\x[[:xdigit:]]{2}|\\u[[:xdigit:]]{4}|\\?.`
	groupStart   = `\((?:\?(?:<[A-Za-z][A-Za-z0-9]*>|[ims-]*[:)]|<?.?))?`
	repetition   = `(?:[*+?]|\{[0-9]+(?:,[0-9]*)?\})[?+]?`
	brackets     = `\[\^?(?:\\.|[^\\])(?:\\.|[^\\\]])*\]`
)

var (
	// tokens splits any text into the parts of a pattern, and ranges the text within brackets.
	tokens = regexp.MustCompile(`(?s)` + groupStart + `|` + repetition + `|` + brackets + `|` + oneCharacter)
	ranges = regexp.MustCompile(`(?s)\\[dDwWsS]|&&|(` + oneCharacter + `)(?:-(` + oneCharacter + `))?`)

	// The classes that are also within brackets. Go's \s does not have the vertical tab.
	classes  = map[string]string{`\d`: `\d`, `\D`: `\D`, `\w`: `\w`, `\W`: `\W`, `\s`: `\t-\r `, `\S`: `\x{0}-\x{8}\x{e}-\x{1f}!-\x{10ffff}`}
	anchors  = map[string]string{"^": `\A`, `\A`: `\A`, "$": `\z`, `\Z`: `\z`, `\z`: `\z`, `\b`: `\b`, `\B`: `\B`}
	controls = map[string]rune{`\t`: '\t', `\n`: '\n', `\r`: '\r', `\f`: '\f', `\a`: '\a', `\e`: 0x1b}
)

// translator writes an expression of Java as one of Go, token by token. The result has no flags, because those of Go have other meanings.
type translator struct {
	pattern
	flags
	out  strings.Builder
	open []group // the innermost one last
	last int     // where the part of out begins that a repetition would repeat; -1: there is none
}

type flags struct{ ignoreCase, dotAll bool }

// group is a group that has not ended yet.
type group struct {
	start int   // in out
	outer flags // they apply again after it
}

func unsupported(what, instead string) error {
	return fmt.Errorf("Baton does not support %s in a pattern: %s", what, instead) //nolint:staticcheck // a name
}

func (t *translator) translate(token string) error {
	last := t.last
	t.last = t.out.Len()
	switch {
	case token == "|":
		t.last = -1
		t.out.WriteString(token)
	case token[0] == '(':
		t.last = -1
		return t.beginGroup(token)
	case token == ")":
		if len(t.open) == 0 {
			return errors.New("invalid pattern: a ) without a (")
		}
		g := t.open[len(t.open)-1]
		t.open, t.flags, t.last = t.open[:len(t.open)-1], g.outer, g.start
		t.out.WriteString(token)
	case strings.Contains("*+?{", token[:1]):
		t.last = -1
		return t.repeat(token, last)
	case anchors[token] != "":
		t.lineEnd = t.lineEnd || token == "$" || token == `\Z`
		t.boundary = t.boundary || token == `\b` || token == `\B`
		t.out.WriteString(anchors[token])
	case token == "." && t.dotAll:
		t.out.WriteString(`(?s:.)`)
	case token == ".":
		t.out.WriteString(`[^` + lineTerminators + `]`)
	case token == "[", token == "[^]":
		return errors.New("invalid pattern: a [ without a ]")
	case strings.HasPrefix(token, "[^"):
		return t.class("[^", token[2:len(token)-1])
	case token[0] == '[':
		return t.class("[", token[1:len(token)-1])
	default:
		return t.class("[", token)
	}
	return nil
}

// beginGroup translates the start of a group, or flags for the rest of the group that they are in.
func (t *translator) beginGroup(token string) error {
	g := group{t.out.Len(), t.flags}
	switch end := token[len(token)-1]; {
	case token == "(":
	case end == '=', end == '!':
		return unsupported("look-around, as (?=, (?!, (?<= and (?<!",
			"match the text itself in a group that the replacement does not use, or write several rules, of which the first match wins")
	case token == "(?>":
		return unsupported(token, "write (?: instead")
	case end == '>' && token != "(?<>":
		if strings.Contains(t.out.String(), token) {
			return fmt.Errorf("invalid pattern: two groups have the name %s", token[3:len(token)-1])
		}
	case strings.HasPrefix(token, "(?<"):
		return errors.New("invalid pattern: expected (?<name>, with letters and digits")
	case end != ':' && end != ')':
		return unsupported("this group with (?", "only the flags i, m and s")
	default:
		on, off, _ := strings.Cut(token, "-")
		t.ignoreCase = (t.ignoreCase || strings.Contains(on, "i")) && !strings.Contains(off, "i")
		t.dotAll = (t.dotAll || strings.Contains(on, "s")) && !strings.Contains(off, "s")
		t.lines = t.lines || strings.Contains(token, "m")
		if end == ')' {
			return nil
		}
		token = "(?:"
	}
	t.open = append(t.open, g)
	t.out.WriteString(token)
	return nil
}

// repeat translates a repetition of what out has from an index on.
func (t *translator) repeat(token string, from int) error {
	switch {
	case token == "{", token[0] == '{' && from < 0: // Java accepts some of them, and ignores them
		return unsupported("a { that is not {n}, {n,} or {n,m} after something to repeat", `write \{ for the character`)
	case from < 0:
		return fmt.Errorf(`invalid pattern: %c has nothing to repeat; write \%[1]c for the character`, token[0])
	case strings.HasSuffix(token[1:], "+"):
		return unsupported("possessive quantifiers, as *+ and ++", "leave out the second +")
	}
	// Java repeats a group that can be empty once more, so that $1 is empty.
	if token[0] != '?' && isEmptyGroup(t.out.String()[from:]) {
		return unsupported("the repetition of a group that can be empty", "write (a*) instead of (a*)*")
	}
	t.out.WriteString(token)
	return nil
}

// isEmptyGroup reports whether a part of a pattern has a group, and matches the empty text. compile reports an invalid or too large one.
func isEmptyGroup(part string) bool {
	if new(budget).add(part) != nil {
		return false
	}
	p, err := regexp.Compile(`\A` + part + `\z`)
	return err == nil && p.NumSubexp() > 0 && p.MatchString("")
}

// class translates the text within brackets, or a single character.
func (t *translator) class(bracket, text string) error {
	t.out.WriteString(bracket)
	for _, m := range ranges.FindAllStringSubmatch(text, -1) {
		if m[0] == "&&" || m[1] == "[" || m[2] == "[" {
			return unsupported("[ and && within brackets", `list the characters; write \[ for the character`)
		}
		if class, ok := classes[m[0]]; ok {
			t.out.WriteString(class)
			continue
		}
		low, err := character(m[1])
		if err != nil {
			return err
		}
		high, err := character(cmp.Or(m[2], m[1]))
		if err != nil {
			return err
		}
		t.characters(low, high)
	}
	t.out.WriteString("]")
	return nil
}

// character returns the character that a match of oneCharacter stands for.
func character(text string) (rune, error) {
	rest, escaped := strings.CutPrefix(text, `\`)
	switch c, size := utf8.DecodeRuneInString(rest); {
	case rest == "":
		return 0, errors.New("invalid pattern: nothing follows the last backslash")
	case size < len(rest):
		n, err := strconv.ParseInt(strings.Trim(rest[1:], "{}"), 16, 32)
		return rune(n), err
	case controls[text] != 0:
		return controls[text], nil
	case escaped && (c >= '1' && c <= '9' || c == 'k'):
		return 0, unsupported("back-references, as "+text, "write the text itself, with one rule for each")
	case escaped && (c == '0' || c|0x20 >= 'a' && c|0x20 <= 'z'):
		return 0, unsupported(text, "write the characters themselves, as in [A-Za-z]")
	default:
		return c, nil
	}
}

// characters writes a range within brackets. Without their case, Java compares the letters of ASCII, and Go also others.
func (t *translator) characters(low, high rune) {
	fmt.Fprintf(&t.out, `\x{%x}-\x{%x}`, low, high)
	if !t.ignoreCase {
		return
	}
	for _, letters := range [][2]rune{{'a', 'z'}, {'A', 'Z'}} {
		if from, to := max(low, letters[0]), min(high, letters[1]); from <= to {
			fmt.Fprintf(&t.out, `\x{%x}-\x{%x}`, from^0x20, to^0x20)
		}
	}
}
