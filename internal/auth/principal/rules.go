package principal

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"baton/internal/javastring"
)

// Rules are the rules of ssl.principal.mapping.rules. A nil *Rules is the rule DEFAULT.
type Rules struct {
	rules []rule
}

// rule replaces every match of a pattern that matches the whole name. DEFAULT has no pattern.
type rule struct {
	pattern     *pattern
	replacement string
	letterCase  string // L, U or empty
}

// Kafka's SslPrincipalMapper separates and parses the rules with the same expressions.
const ruleSyntax = `(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?).*?|(?:.*?)`

var (
	ruleSeparator = regexp.MustCompile(`\s*(` + ruleSyntax + `)\s*(?:,\s*|$)`)
	ruleParser    = regexp.MustCompile(`\A(?:` + ruleSyntax + `)`)
)

// ParseRules reads ssl.principal.mapping.rules. Without a text, the rules are DEFAULT.
func ParseRules(text string) (*Rules, error) {
	if text == "" || text == "DEFAULT" {
		return nil, nil
	}
	r, patterns := &Rules{}, &budget{}
	for _, match := range ruleSeparator.FindAllStringSubmatch(javastring.Trim(text), -1) {
		one := match[1]
		parts := ruleParser.FindStringSubmatch(one)
		switch {
		case parts[0] != one:
			return nil, fmt.Errorf("invalid rule %q: expected DEFAULT or RULE:pattern/replacement/, with L or U or nothing at the end, "+
				`and \/ for each slash in the pattern and in the replacement`, one)
		case parts[1] != "":
			r.rules = append(r.rules, rule{})
		case one != "":
			p, err := patterns.compile(parts[2])
			if err != nil {
				return nil, fmt.Errorf("rule %q: %w", one, err)
			}
			r.rules = append(r.rules, rule{p, parts[3], parts[4]})
		}
	}
	return r, nil
}

// Apply returns the name that the first matching rule gives to a distinguished name. ok is false if the authentication has to fail: no rule
// matches, or the one that does has an invalid replacement.
func (r *Rules) Apply(dn string) (name string, ok bool) {
	if r == nil {
		return dn, true
	}
	for _, rule := range r.rules {
		if rule.pattern == nil {
			return dn, true
		}
		if matches, known := rule.pattern.matches(dn); !known {
			return "", false
		} else if matches {
			return rule.apply(dn)
		}
	}
	return "", false
}

func (r rule) apply(dn string) (string, bool) {
	name, ok := r.pattern.replace(dn, literalReferences(r.replacement, r.pattern.find.NumSubexp()), true)
	if !ok {
		return "", false
	}
	return inCase(name, r.letterCase)
}

// replace replaces the first match or all of them, as Java's replaceFirst and replaceAll: after a match that ends the name there can be an empty one.
func (p *pattern) replace(dn, replacement string, all bool) (string, bool) {
	template, ok := parseReplacement(replacement, p.find)
	if !ok {
		return "", false
	}
	var b strings.Builder
	copied := 0
	for from := 0; from <= len(dn); {
		m := p.findFrom(dn, from)
		if m == nil {
			break
		}
		b.WriteString(dn[copied:m[0]])
		for _, part := range template {
			if part.group < 0 {
				b.WriteString(part.text)
			} else if start := m[2*part.group]; start >= 0 {
				b.WriteString(dn[start:m[2*part.group+1]])
			}
		}
		if copied, from = m[1], m[1]; !all {
			break
		}
		if m[0] == m[1] {
			next, n := utf8.DecodeRuneInString(dn[from:])
			if next > 0xffff {
				return "", false // Java finds another match in the middle of this character
			}
			from += max(n, 1)
		}
	}
	b.WriteString(dn[copied:])
	return b.String(), true
}

// inCase applies the L or U at the end of a rule.
func inCase(name, letterCase string) (_ string, known bool) {
	switch letterCase {
	case "L":
		return toLower(name)
	case "U":
		return toUpper(name), true
	}
	return name, true
}

var reference = regexp.MustCompile(`\$([0-9]+)`)

// literalReferences escapes references to groups that the pattern does not have. Kafka does the same, with the same two exceptions: a pattern
// without groups, and more than one such reference. Both let the authentication fail.
func literalReferences(replacement string, groups int) string {
	if groups == 0 {
		return replacement
	}
	out := replacement
	for _, m := range reference.FindAllStringSubmatchIndex(replacement, -1) {
		digits := replacement[m[2]:m[3]]
		if digits[0] == '0' {
			continue
		}
		n, err := strconv.ParseInt(digits, 10, 32)
		if err != nil {
			return "$" // Java has an exception
		}
		for int(n) > groups && n >= 10 {
			n /= 10
		}
		if int(n) > groups {
			out = out[:m[0]] + `\` + out[m[0]:]
		}
	}
	return out
}

// part of a replacement: the text of a group, or literal text if group is negative.
type part struct {
	group int
	text  string
}

// parseReplacement reads a replacement of Java's Matcher. ok is false where Java has an exception.
func parseReplacement(text string, p *regexp.Regexp) (parts []part, ok bool) {
	groups := p.NumSubexp()
	for len(text) > 0 {
		switch c := text[0]; {
		case c == '\\' && len(text) == 1, c == '$' && len(text) == 1:
			return nil, false
		case c == '\\':
			_, n := utf8.DecodeRuneInString(text[1:])
			parts, text = append(parts, part{-1, text[1 : 1+n]}), text[1+n:]
		case c == '$' && text[1] == '{':
			name, rest, found := strings.Cut(text[2:], "}")
			group := p.SubexpIndex(name)
			if !found || group < 0 {
				return nil, false
			}
			parts, text = append(parts, part{group, ""}), rest
		case c == '$':
			group, n := int(text[1])-'0', 2
			if group < 0 || group > 9 || group > groups {
				return nil, false
			}
			for ; n < len(text) && text[n] >= '0' && text[n] <= '9' && group*10+int(text[n]-'0') <= groups; n++ {
				group = group*10 + int(text[n]-'0')
			}
			parts, text = append(parts, part{group, ""}), text[n:]
		default:
			n := strings.IndexAny(text, `\$`)
			if n < 0 {
				n = len(text)
			}
			parts, text = append(parts, part{-1, text[:n]}), text[n:]
		}
	}
	return parts, true
}
