package snapshot

import (
	"encoding/json"
	"reflect"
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
