package balance

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"baton/internal/jsontext"
	"baton/internal/plaintext"
)

// These headings must equal those that kafka-reassign-partitions prints.
const (
	currentHeading  = "Current partition replica assignment"
	proposedHeading = "Proposed partition reassignment configuration"
)

const kafkaFileExample = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2,3]}]}`

// KafkaFile is an input file of kafka-reassign-partitions.
type KafkaFile struct {
	Targets []Target
	// Note says which part of the file counts, if it is the whole output of Kafka's tool.
	Note string

	name string
	text []byte // the JSON document, at its place in the file
}

// Where returns the name of the file, and the line of a target.
func (f *KafkaFile) Where(i int) string {
	return fmt.Sprintf("%s: %v", f.name, jsontext.Item(f.text, "partitions", i))
}

// kafkaFileJSON has pointers because a missing number or a null would otherwise become partition 0 or broker 0.
type kafkaFileJSON struct {
	Version    *int `json:"version"`
	Partitions *[]struct {
		Topic     string   `json:"topic"`
		Partition *int32   `json:"partition"`
		Replicas  []*int32 `json:"replicas"`
		LogDirs   []string `json:"log_dirs"`
	} `json:"partitions"`

	// Files that are easily taken for the right one have these keys.
	Topics json.RawMessage `json:"topics"`
	Steps  json.RawMessage `json:"steps"`
}

// ReadKafkaFile reads the input of `kafka-reassign-partitions --execute`, or the whole output of its --generate or --execute. Like Kafka's
// tool, it ignores unknown keys. name is for errors, which are of the type *Error.
func ReadKafkaFile(name string, data []byte) (*KafkaFile, error) {
	text, err := plaintext.File(name, data)
	if err != nil {
		return nil, misuse("%v", err)
	}
	f := &KafkaFile{name: name, text: text}
	var doc kafkaFileJSON
	err = f.cutDocument()
	if err == nil {
		err = jsontext.Unmarshal(f.text, &doc)
	}
	if e, ok := errors.AsType[*jsontext.Error](err); ok && e.Several {
		return nil, misuse("%s: %v: keep only the one to carry out; --generate prints the current assignment first, and then its proposal",
			name, err)
	}
	switch {
	case err != nil:
		return nil, misuse("%s: %v", name, err)
	case doc.Version != nil && *doc.Version != 1:
		return nil, misuse(`%s: expected "version" 1, found %d`, name, *doc.Version)
	case doc.Partitions == nil && doc.Steps != nil:
		return nil, misuse(`%s: expected "partitions", found "steps": print the proposal with -o kafka instead of -o json`, name)
	case doc.Partitions == nil && doc.Topics != nil:
		return nil, misuse(`%s: expected "partitions", found "topics", as in the input of --generate: use its output, or `+
			"`baton balance --topics`", name)
	case doc.Partitions == nil:
		return nil, misuse(`%s: expected "partitions", as in %s`, name, kafkaFileExample)
	}
	for i, p := range *doc.Partitions {
		if p.Topic == "" || p.Partition == nil || *p.Partition < 0 {
			return nil, misuse(`%s: expected a "topic", and a "partition" of 0 or more`, f.Where(i))
		}
		t := Target{Topic: p.Topic, Partition: *p.Partition, LogDirs: namedDirs(p.LogDirs)}
		if len(p.Replicas) == 0 || slices.ContainsFunc(p.Replicas, func(id *int32) bool { return id == nil || *id < 0 }) {
			return nil, misuse(`%s: expected "replicas" of %s to be a list of broker ids, such as [1,2,3]`, f.Where(i), t.name())
		}
		for _, id := range p.Replicas {
			t.Replicas = append(t.Replicas, *id)
		}
		f.Targets = append(f.Targets, t)
	}
	return f, nil
}

// namedDirs returns nil for a list without a path, whatever its length is: operators who add a replica to a file rarely add an "any".
func namedDirs(dirs []string) []string {
	named := false
	for i, dir := range dirs {
		if strings.EqualFold(dir, anyDir) {
			dirs[i] = anyDir
		}
		named = named || dirs[i] != anyDir
	}
	if !named {
		return nil
	}
	return dirs
}

// cutDocument reduces the output of Kafka's tool to the JSON document below the heading that counts. Lines and columns stay the same.
func (f *KafkaFile) cutDocument() error {
	heading := proposedHeading
	f.Note = "The file has the output of kafka-reassign-partitions --generate. Only its proposed assignment counts."
	if !bytes.Contains(f.text, []byte(heading)) {
		heading = currentHeading
		f.Note = "The file has no proposal, but the assignment that kafka-reassign-partitions has saved for a rollback. That one counts."
	}
	switch n := bytes.Count(f.text, []byte(heading)); {
	case n == 0:
		f.Note = ""
		return nil
	case n > 1:
		return fmt.Errorf("expected one %q, found %d: keep only the assignment to carry out", heading, n)
	}
	start := bytes.Index(f.text, []byte(heading)) + len(heading)
	if rest := f.text[start:]; bytes.HasPrefix(rest, []byte(":")) {
		start++
	}
	f.text = slices.Concat(bytes.Map(blankUnlessBreak, f.text[:start]), f.text[start:])
	e, ok := errors.AsType[*jsontext.Error](jsontext.Unmarshal(f.text, new(json.RawMessage)))
	if !ok || e.End == 0 {
		return nil
	}
	// Advice may follow the document, but no further assignment without a heading: that could be the one that the operator means.
	advice, _, _ := bytes.Cut(f.text[e.End:], []byte(currentHeading))
	if !bytes.Contains(advice, []byte(`"replicas"`)) {
		f.text = f.text[:e.End]
	}
	return nil
}

func blankUnlessBreak(r rune) rune {
	if r == '\n' || r == '\r' {
		return r
	}
	return ' '
}
