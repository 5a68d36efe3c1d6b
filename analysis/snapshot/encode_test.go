package snapshot

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"
)

// fill gives each exported field that a value reaches a value of its own.
func fill(v reflect.Value, n *int) {
	switch *n++; {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(int64(*n), 5).UTC()))
	case v.CanInt():
		v.SetInt(int64(*n))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("<\"" + string(rune(*n)))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case v.Kind() == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key, n)
		fill(value, n)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	}
}

func TestEachFieldIsReadAsByTheStandardLibrary(t *testing.T) {
	var full Document
	fill(reflect.ValueOf(&full).Elem(), new(int))
	full.Topics = append(full.Topics, Topic{Partitions: []Partition{}}, Topic{Partitions: make([]Partition, 11)}, Topic{})
	all, err := json.Marshal(&full)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{string(all), `{"brokers":null,"TOPICS":[{"partitions":[{"isr":[],"replicas":null,"x":[{}]}]}]}`} {
		var want Document
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Fatal(err)
		}
		if got := unmarshalQuickly([]byte(text)); !reflect.DeepEqual(got, &want) {
			t.Errorf("got %+v\nwant %+v", got, want)
		}
	}
}

func TestNumbersDoNotWrapAround(t *testing.T) {
	for _, epoch := range []string{"9223372036854775808", "-9999999999999999999", "25000000000000000000"} {
		if d := unmarshalQuickly([]byte(`{"brokers":[{"epoch":` + epoch + `}],"topics":[{}]}`)); d != nil {
			t.Errorf("%s is read as %+v", epoch, d.Brokers)
		}
	}
}

func TestARepeatedKeyLeavesNothingForTheNextTopic(t *testing.T) {
	for _, second := range []string{`[{"partition":0}]`, `[]`, `null`} {
		text := []byte(`{"topics":[{"name":"a","partitions":[{"partition":0},{"partition":1,"leader":7,"isr":[7]}],"partitions":` +
			second + `},{"name":"b","partitions":[{"partition":0},{"partition":1}]}]}`)
		var want Document
		if err := json.Unmarshal(text, &want); err != nil {
			t.Fatal(err)
		}
		if got := unmarshalQuickly(text); !reflect.DeepEqual(got, &want) {
			t.Errorf("got %+v\nwant %+v", got, want)
		}
	}
}

func TestEmptyElementsAreRefusedWhileTheyAreRead(t *testing.T) {
	for _, start := range []string{`"topics":[{"name":"a","partitions":[`, `"topics":[`, `"brokers":[`, `"topics":[{"P\u0041RTITIONS":[`} {
		for _, element := range []string{`{},`, `null,`, `0,`, "\n" + strings.Repeat(" ", 40) + `{},`} {
			text := strings.NewReader(`{"format":"baton-snapshot","version":1,` + start + strings.Repeat(element, 300_000))
			if _, err := Decode(text); err == nil || !strings.Contains(err.Error(), "almost empty") || text.Len() == 0 {
				t.Errorf("%s%s: %v, with %d bytes left", start, element, err, text.Len())
			}
		}
	}
}

// A script that writes a snapshot leaves out the keys that it does not need.
func TestManyShortPartitionsAreRead(t *testing.T) {
	var text strings.Builder
	for i := range 100_000 {
		fmt.Fprintf(&text, `,{"partition":%d,"replicas":[1],"leader":1,"isr":[1]}`, i)
	}
	d, err := Decode(strings.NewReader(`{"format":"baton-snapshot","version":1,"topics":[{"partitions":[` + text.String()[1:] + `]}]}`))
	if err != nil || d.PartitionCount() != 100_000 {
		t.Fatal(err)
	}
}

func TestErrorsDoNotRepeatTheDocument(t *testing.T) {
	long := strings.Repeat("1,", 100_000) + "1"
	for text, want := range map[string]string{
		`"format":"` + long + `"`: `expected "baton-snapshot"`,
		`"format":"baton-snapshot","version":1,"topics":[{"name":"a","partitions":[{"replicas":[` + long + `]}]}]`: "duplicate broker id",
	} {
		if _, err := Decode(strings.NewReader("{" + text + "}")); err == nil || len(err.Error()) > 4000 || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("want a short error that ends with %s: %.200v", want, err)
		}
	}
}

// blanks never ends, and counts what was read.
type blanks int

func (b *blanks) Read(p []byte) (int, error) {
	*b += blanks(copy(p, bytes.Repeat([]byte(" "), len(p))))
	return len(p), nil
}

func TestEndlessBlanksAreRefused(t *testing.T) {
	var read blanks
	if _, err := Decode(&read); err == nil || read > 1<<20 {
		t.Errorf("%v after %d bytes", err, read)
	}
}
