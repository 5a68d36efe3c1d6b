package phrase

import (
	"strings"
	"unicode"
)

// Names of topics, racks, hosts and users come from ZooKeeper, brokers and clients, and may contain anything.

// Printable replaces the characters that a terminal obeys instead of showing them, so that a text stays on its line.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// Quote makes a name one word of a shell command, because operators paste the commands that Baton prints.
func Quote(name string) string {
	special := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._-:/,=@%+", r)
	}
	if name != "" && !strings.ContainsFunc(name, special) && name[0] != '-' && name[0] != '=' {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// QuoteWords is Quote for an argument of several words. It prefers double quotes.
func QuoteWords(text string) string {
	if strings.ContainsAny(text, "$`\"\\!") {
		return Quote(text)
	}
	return `"` + text + `"`
}
