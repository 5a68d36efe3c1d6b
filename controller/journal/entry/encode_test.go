package entry

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"baton/controller/api"
	"baton/partition"
)

var texts = []string{"", "", "orders-7", "élan", "a \"b\" \\ c\n\t\x00\x7f", "<&>", "\u2028\u2029", "\xff\xfe", "plain text", "emoji 🙂", "/slash'"}

// scramble fills a value with anything, nil and empty among it.
func scramble(r *rand.Rand, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(texts[r.IntN(len(texts))])
	case reflect.Bool:
		v.SetBool(r.IntN(2) == 0)
	case reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt([]int64{0, 1, -1, r.Int64N(1 << 40), -r.Int64N(1 << 62)}[r.IntN(5)])
	case reflect.Uint64:
		v.SetUint([]uint64{0, 1, r.Uint64()}[r.IntN(3)])
	case reflect.Slice:
		if v.Type() == reflect.TypeFor[json.RawMessage]() {
			v.SetBytes([][]byte{nil, []byte(`{"seq":1}`)}[r.IntN(2)])
			return
		}
		if n := r.IntN(5); n > 0 {
			v.Set(reflect.MakeSlice(v.Type(), n-1, n-1))
			for i := range n - 1 {
				scramble(r, v.Index(i))
			}
		}
	case reflect.Map:
		if n := r.IntN(5); n > 0 {
			v.Set(reflect.MakeMap(v.Type()))
			for range n - 1 {
				key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
				scramble(r, key)
				scramble(r, value)
				v.SetMapIndex(key, value)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		scramble(r, v.Elem())
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			at := time.Unix(r.Int64N(1<<32), []int64{0, 5_000_000, r.Int64N(1e9)}[r.IntN(3)])
			v.Set(reflect.ValueOf(at.In([]*time.Location{time.UTC, time.FixedZone("", 5*3600+1800)}[r.IntN(2)])))
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				scramble(r, v.Field(i))
			}
		}
	default:
		panic(fmt.Sprintf("a field of kind %v: Append must know it, and this test", v.Kind()))
	}
}

// TestAppend: what is on disk is what encoding/json makes of an entry, whatever is in it.
func TestAppend(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	buf := []byte("before")
	for range 5000 {
		var e Entry
		scramble(r, reflect.ValueOf(&e).Elem())
		want, err := json.Marshal(e)
		if err != nil {
			t.Fatal(err)
		}
		buf = e.Append(buf[:6])
		if got := string(buf); got != "before"+string(want) {
			t.Fatalf("got  %s\nwant before%s", got, want)
		}
	}
}

// TestAppendEveryField: each field alone, so that one that is new is not forgotten.
func TestAppendEveryField(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for i := range reflect.TypeFor[Entry]().NumField() {
		if !reflect.TypeFor[Entry]().Field(i).IsExported() {
			continue
		}
		for range 50 {
			var e Entry
			scramble(r, reflect.ValueOf(&e).Elem().Field(i))
			want, err := json.Marshal(e)
			if got := string(e.Append(nil)); err != nil || got != string(want) {
				t.Fatalf("got  %s\nwant %s, %v", got, want, err)
			}
		}
	}
}

// TestAppendRequest: the topics of a request are read back, whatever their names are.
func TestAppendRequest(t *testing.T) {
	for _, name := range texts {
		states := []*api.PartitionState{{Number: 0}, {Number: 1}, {Number: 7}}
		e := OfRequest(7, api.Request{Broker: 1, Topics: []api.TopicStates{{Name: name, Partitions: states}, {Name: "u", Partitions: states[2:]}}})
		var got Entry
		err := json.Unmarshal(e.Append(nil), &got)
		if want := map[string]string{string([]rune(name)): "0-1,7", "u": "7"}; err != nil || got.Broker != 1 || !reflect.DeepEqual(got.Partitions, want) {
			t.Errorf("%s: %v, want %v", e.Append(nil), err, want)
		}
	}
}

// storm is what a step of a lost broker decides, and what comes of it.
func storm(n int) (ds []*api.Decision, ls []api.DecisionResult) {
	lost := &api.Trigger{Event: "BrokersChanged", Detail: "gone: 1"}
	for i := range n {
		id := partition.ID{Topic: fmt.Sprintf("topic-%04d", i/50), Number: int32(i % 50)}
		d := &api.Decision{ID: id, Seq: uint64(1_000_000 + i), Strategy: partition.OfflineElection, Trigger: lost,
			Replicas: []partition.Considered{{ID: 1}, {ID: 2, InISR: true}, {ID: 3, InISR: true}}}
		d.From.Leader, d.From.ISR, d.To.Leader, d.To.ISR = 1, []int32{1, 2, 3}, 2, []int32{2, 3}
		ds = append(ds, d)
		ls = append(ls, api.DecisionResult{ID: id, Seq: d.Seq, Version: 12, Took: 20})
	}
	return ds, ls
}

// BenchmarkEntries is the journal's part of 20,000 decisions and their outcomes.
func BenchmarkEntries(b *testing.B) {
	ds, ls := storm(20_000)
	var buf []byte
	b.ReportAllocs()
	for b.Loop() {
		for _, all := range [][]Entry{OfDecisions(7, ds), OfOutcomes(7, ls)} {
			for i := range all {
				buf = all[i].Append(buf[:0])
			}
		}
	}
}

// BenchmarkTold is the journal's part of a request with 20,000 partitions.
func BenchmarkTold(b *testing.B) {
	r := api.Request{Kind: api.LeaderAndISR, Broker: 1, Seq: 5}
	for t := range 400 {
		r.Topics = append(r.Topics, api.TopicStates{Name: fmt.Sprintf("topic-%04d", t), Partitions: make([]*api.PartitionState, 50)})
		for i := range r.Topics[t].Partitions {
			r.Topics[t].Partitions[i] = &api.PartitionState{Number: int32(i + i/20)}
		}
	}
	var buf []byte
	b.ReportAllocs()
	for b.Loop() {
		e := OfRequest(7, r)
		buf = e.Append(buf[:0])
	}
}
