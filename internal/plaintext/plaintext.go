// Package plaintext reads text that was saved with a byte-order mark, for example in UTF-16 by PowerShell's > operator. It returns UTF-8
// without the mark. Text without a mark stays as it is, because a properties file may be in ISO-8859-1.
package plaintext

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Bytes decodes a whole text.
func Bytes(b []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), b) // it replaces invalid characters, and never fails
	return text
}

// NewReader returns a reader that decodes r. It returns nothing before it has read three bytes, or the end.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}

// Check returns an error if decoded data has a zero byte, as binary files and UTF-16 without a mark do.
func Check(text []byte) error {
	if bytes.IndexByte(text, 0) >= 0 {
		return errors.New("expected text, found binary data; UTF-16 needs a byte-order mark")
	}
	return nil
}

// File decodes and checks the content of a file. The error has its name.
func File(name string, content []byte) ([]byte, error) {
	text := Bytes(content)
	if err := Check(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}
