package balance

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"
)

const (
	currentJSON  = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,2,3],"log_dirs":["any","any","any"]}]}`
	proposedJSON = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[4,2,3],"log_dirs":["any","any","any"]}]}`
	generated    = currentHeading + "\n" + currentJSON + "\n\n" + proposedHeading + "\n" + proposedJSON + "\n"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func wantError(t *testing.T, err error, usage bool, text string) {
	t.Helper()
	if e, ok := errors.AsType[*Error](err); !ok || e.Usage != usage || !strings.Contains(e.Text, text) {
		t.Errorf("got %#v, want %q", err, text)
	}
}

func TestKafkaFilesAsPeopleSaveThem(t *testing.T) {
	crlf := strings.ReplaceAll(generated, "\n", "\r\n")
	for name, text := range map[string]string{
		"plain":                 proposedJSON,
		"byte-order mark":       "\ufeff" + proposedJSON,
		"whole output":          generated,
		"PowerShell":            inUTF16(crlf, binary.LittleEndian),
		"big-endian":            inUTF16(generated, binary.BigEndian),
		"one line":              strings.ReplaceAll(generated, "\n", " "),
		"warnings and a prompt": "Warning: --zookeeper is deprecated\n[2026-01-01 10:00:00,000] WARN {x}\n" + generated + "kafka@host:~$ ",
		"second half":           proposedHeading + ":\n" + proposedJSON,
		"first line deleted":    strings.TrimPrefix(generated, currentHeading),
		"halves exchanged":      proposedHeading + "\n" + proposedJSON + "\n" + currentHeading + "\n" + currentJSON,
		"saved for a rollback": currentHeading + "\n\n" + proposedJSON + "\n\nSave this to use as the --reassignment-json-file option " +
			"during rollback\nSuccessfully started partition reassignment for orders-0\n",
		"no version, other keys": `{"partitions": [{"replicas": [4, 2, 3], "partition": 0, "topic": "orders", "size": 7}], "by": "x"}`,
		"an any is missing":      strings.Replace(proposedJSON, `"any","any"`, `"ANY"`, 1),
		"null for log_dirs":      strings.Replace(proposedJSON, `["any","any","any"]`, "null", 1),
	} {
		f, err := ReadKafkaFile("f.json", []byte(text))
		if want := []Target{{Topic: "orders", Replicas: ids{4, 2, 3}}}; err != nil || !reflect.DeepEqual(f.Targets, want) {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
	}
}

func TestMistakesInKafkaFiles(t *testing.T) {
	entry := func(text string) string { return "{\"partitions\":[\n  " + text + "\n]}" }
	for text, want := range map[string]string{
		"":                                "f.json: line 1, column 1: expected a JSON document",
		proposedHeading + "\n":            "expected a JSON document",
		currentJSON + "\n" + proposedJSON: "line 2, column 1: expected the end of the text, found more than one JSON document: keep only",
		generated + generated:             `expected one "Proposed partition reassignment configuration", found 2`,
		generated + currentJSON:           "line 6, column 1: expected the end of the text",
		currentHeading + "\n" + currentJSON + "\n\n" + proposedJSON: "line 4, column 1: expected the end of the text",
		strings.Replace(generated, "[4,2,3]", "[4,2,]", 1):          "line 5, column 75: expected no comma before ]",
		`{"version":2,"partitions":[]}`:                             `expected "version" 1, found 2`,
		`{"version":1,"topics":[{"topic":"orders"}]}`:               "the input of --generate",
		`{"steps":[]}`:    "-o kafka",
		`{"proposals":1}`: `expected "partitions", as in {"version":1`,

		entry(`{"topic":"orders","replicas":[1]}`):                    `line 2, column 3: expected a "topic", and a "partition"`,
		entry(`{"topic":"orders","partition":0,"replica":[1]}`):       `line 2, column 3: expected "replicas" of orders-0`,
		entry(`{"topic":"orders","partition":0,"replicas":[1,null]}`): `expected "replicas" of orders-0`,
		entry(`{"topic":"orders","partition":0,"replicas":[-1]}`):     `expected "replicas" of orders-0`,
		entry(`{"topic":"orders","partition":0,"replicas":"1,2"}`):    "line 2, column 46: expected",
	} {
		_, err := ReadKafkaFile("f.json", []byte(text))
		wantError(t, err, true, want)
	}
}

func TestWrittenKafkaFileIsReadAgain(t *testing.T) {
	d := grown().Snapshot()
	p := propose(t, d, Options{})
	var text bytes.Buffer
	if err := p.WriteKafkaFile(&text); err != nil {
		t.Fatal(err)
	}
	f, err := ReadKafkaFile("f.json", text.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	if again, err := Review(d, f.Targets, Options{}, f.Where); err != nil || !reflect.DeepEqual(again.Steps, p.Steps) ||
		!reflect.DeepEqual(again.Brokers, p.Brokers) {
		t.Errorf("got %+v, %v, want %+v", again, err, p)
	}
}
