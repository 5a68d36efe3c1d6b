package phrase

import (
	"strings"
)

// Shorten returns at most limit characters of a text. The last one is "…" if some are left out.
func Shorten(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit-1]) + "…"
	}
	return text
}

// ShortenBytes keeps at most limit bytes of a text, and adds "…" if it has more. It reads no further, so the text may be of any size.
func ShortenBytes(text string, limit int) string {
	if len(text) > limit {
		return strings.ToValidUTF8(text[:limit], "") + "…"
	}
	return text
}

// Abridge leaves out the middle of a message that is longer than any that Baton writes by itself, because it repeats its input. The
// beginning says what has failed, and the end why.
func Abridge(message string) string {
	const limit, head, tail = 8000, 600, 400
	if len(message) <= limit {
		return message
	}
	return ShortenBytes(message, head) + " (" + Many(len(message)-head-tail, "more byte") + ") …" +
		strings.ToValidUTF8(message[len(message)-tail:], "")
}
