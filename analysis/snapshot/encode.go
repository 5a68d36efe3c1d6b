package snapshot

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	fastjson "github.com/segmentio/encoding/json"

	"baton/internal/jsontext"
	"baton/internal/phrase"
	"baton/internal/plaintext"
)

// maxBytes limits the size of a document. One million partitions need a quarter of it.
const maxBytes = 1 << 30

// Encode writes a document with one line per topic, without holding the whole text in memory.
func (d *Document) Encode(w io.Writer) error {
	head := *d
	head.Topics = []Topic{}
	text, err := json.Marshal(head)
	if err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	out := bufio.NewWriterSize(w, 1<<16)
	text, ok := bytes.CutSuffix(text, []byte(`]}`)) // topics is the last key
	if !ok {
		return errors.New("snapshot: the document does not end with its topics")
	}
	_, _ = out.Write(text) // Flush returns the error
	for i := range d.Topics {
		if text, err = json.Marshal(&d.Topics[i]); err != nil {
			return fmt.Errorf("snapshot: topic %s: %w", d.Topics[i].Name, err)
		}
		if i > 0 {
			_ = out.WriteByte(',')
		}
		_ = out.WriteByte('\n')
		_, _ = out.Write(text)
	}
	_, _ = out.WriteString("]}\n")
	if err := out.Flush(); err != nil {
		return fmt.Errorf("snapshot: %w", err)
	}
	return nil
}

// Decode reads and validates a document.
func Decode(r io.Reader) (*Document, error) {
	limited := &io.LimitedReader{R: r, N: maxBytes}
	text, err := readText(jsontext.Proportionate[Document](plaintext.NewReader(limited)))
	switch err = cmp.Or(plaintext.Check(text), err); {
	case limited.N == 0:
		return nil, fmt.Errorf("snapshot: larger than %d bytes", maxBytes)
	case err != nil:
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	d, err := unmarshal(text)
	if err != nil {
		return nil, fmt.Errorf("snapshot: %w", err)
	}
	if err := d.valid(); err != nil {
		return nil, errors.New("snapshot: " + phrase.Abridge(err.Error()))
	}
	return d, nil
}

// unmarshal reads a text with a mistake a second time, so that the error has its line and column.
func unmarshal(text []byte) (*Document, error) {
	if d := unmarshalQuickly(text); d != nil {
		return d, nil
	}
	d := &Document{}
	err := jsontext.Unmarshal(text, d)
	if e, ok := errors.AsType[*jsontext.Error](err); ok && e.End > 0 && !e.Several { // a warning that was redirected into the same file
		err = jsontext.Unmarshal(text[:e.End], d)
	}
	return d, err
}

// unmarshalQuickly returns nil for a text with a mistake, or without topics. With encoding/json, reading a large cluster takes longer than
// its proposal.
func unmarshalQuickly(text []byte) *Document {
	var head struct {
		Document
		Topics []fastjson.RawMessage `json:"topics"`
	}
	if !json.Valid(text) || hasLongNumber(text) { // Valid also limits the nesting
		return nil
	}
	if _, err := fastjson.Parse(text, &head, fastjson.DontCopyRawMessage); err != nil || len(head.Topics) == 0 {
		return nil
	}
	d := head.Document
	d.Topics = make([]Topic, len(head.Topics))
	var shared []Partition // the library would give each topic room for at least ten
	for i, raw := range head.Topics {
		t := &d.Topics[i]
		if t.Partitions = shared[:0]; fastjson.Unmarshal(raw, t) != nil {
			return nil
		}
		shared, t.Partitions = t.Partitions, slices.Clone(t.Partitions)
		if cap(shared) > 4*len(shared)+16 { // each small topic after a large one would clear all of it
			shared = nil
		}
		clear(shared[:cap(shared)]) // a repeated key may have had a longer list
	}
	return &d
}

// hasLongNumber reports whether a text has more digits in a row than an int64. The quick library lets some such numbers wrap around.
func hasLongNumber(text []byte) bool {
	digits := 0
	for _, c := range text {
		if digits++; c-'0' > 9 {
			digits = 0
		} else if digits > 19 {
			return true
		}
	}
	return false
}

// maxText limits a document. That of a million partitions has less than half of it.
const maxText = 1 << 30

// readText reads to the end, unless the beginning shows that the text is no document: a wrong path can be that of a large log.
func readText(r io.Reader) ([]byte, error) {
	const beginning = 4096
	text, err := io.ReadAll(io.LimitReader(r, beginning))
	if err != nil || len(text) < beginning || !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return text, err
	}
	if text, err = io.ReadAll(io.MultiReader(bytes.NewReader(text), io.LimitReader(r, maxText))); len(text) > maxText {
		return nil, errors.New("it has more than 1 GiB")
	}
	return text, err
}
