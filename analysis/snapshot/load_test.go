package snapshot

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

func withLoad() *Document {
	d := Make(memory(), facts())
	d.Topics = []Topic{{Name: "t", Partitions: []Partition{{Replicas: []int32{1, 2}, Leader: 1, ISR: []int32{1}}}}}
	d.Load = &Load{Since: d.Taken, Taken: d.Taken}
	d.Brokers[0].LogDirs = []LogDir{{Path: "/a", TotalBytes: 100, UsableBytes: 40}, {Path: "/b", Error: "KAFKA_STORAGE_ERROR"}}
	p := &d.Topics[0].Partitions[0]
	p.Sizes, p.Dirs, p.BytesIn = make([]int64, len(p.Replicas)), make([]int32, len(p.Replicas)), 7
	p.Sizes[0] = UnknownSize
	return d
}

func reread(t *testing.T, d *Document) (*Document, error) {
	t.Helper()
	var text bytes.Buffer
	if err := d.Encode(&text); err != nil {
		t.Fatal(err)
	}
	return Decode(&text)
}

func TestLoadIsReadBack(t *testing.T) {
	want := withLoad()
	got, err := reread(t, want)
	if err != nil {
		t.Fatal(err)
	}
	p, q := got.Topics[0].Partitions[0], want.Topics[0].Partitions[0]
	if !reflect.DeepEqual([]any{got.Load, got.Brokers[0].LogDirs, p.Sizes, p.Dirs, p.BytesIn},
		[]any{want.Load, want.Brokers[0].LogDirs, q.Sizes, q.Dirs, q.BytesIn}) {
		t.Errorf("got %+v, %+v and %+v", got.Load, got.Brokers[0], p)
	}
}

func TestInvalidLoad(t *testing.T) {
	for want, change := range map[string]func(*Broker, *Partition){
		"expected one for each of the replicas": func(_ *Broker, p *Partition) { p.Sizes = append(p.Sizes, 1) },
		"or -1 for an unknown size":             func(_ *Broker, p *Partition) { p.Sizes[0] = -2 },
		"expected indexes in logDirs":           func(_ *Broker, p *Partition) { p.Dirs[0] = -1 },
		"bytesIn -1":                            func(_ *Broker, p *Partition) { p.BytesIn = -1 },
		`logDirs "/a"`:                          func(b *Broker, _ *Partition) { b.LogDirs[0].UsableBytes = -1 },
		"capacityBytes -1":                      func(b *Broker, _ *Partition) { b.CapacityBytes = -1 },
	} {
		d := withLoad()
		change(&d.Brokers[0], &d.Topics[0].Partitions[0])
		if _, err := reread(t, d); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
