// Package plaintexttest encodes texts as various editors and shells save them.
package plaintexttest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Variants returns the text in several encodings, with a name for each. No value in the text may contain a line
// break.
func Variants(text string) map[string][]byte {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"byte-order mark":             []byte("\ufeff" + text),
		"Windows line ends":           []byte(windows),
		"UTF-16 LE (PowerShell)":      utf16Bytes("\ufeff"+windows, binary.LittleEndian),
		"UTF-16 BE":                   utf16Bytes("\ufeff"+text, binary.BigEndian),
		"empty lines around it":       []byte("\n\n" + text + "\n\n\n"),
		"empty lines behind the mark": []byte("\ufeff\r\n\r\n" + windows + "\r\n"),
	}
}

func utf16Bytes(text string, order binary.AppendByteOrder) []byte {
	var b []byte
	for _, u := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, u)
	}
	return b
}
