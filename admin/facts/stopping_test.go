package facts

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
)

// troubled returns a cluster of eight brokers in which most partitions are healthy.
func troubled(r *rand.Rand) *snapshot.Document {
	d := &snapshot.Document{Controller: snapshot.Controller{ID: 100, Epoch: 1}, Static: snapshot.Static{MinISR: 2, DeleteTopics: true}}
	rarely := func() bool { return r.IntN(20) == 0 }
	for id := range int32(8) {
		if !rarely() {
			d.Brokers = append(d.Brokers, snapshot.Broker{ID: id, Epoch: 1, Leaving: rarely(), Suspected: rarely(), Stalled: rarely()})
		}
		if rarely() {
			d.Drained = append(d.Drained, id)
		}
	}
	for n := range 6 {
		t := snapshot.Topic{Name: fmt.Sprint("t", n), Marked: rarely()}
		for number := range int32(5) {
			p := snapshot.Partition{Number: number}
			for _, id := range r.Perm(8)[:1+r.IntN(3)] {
				p.Replicas = append(p.Replicas, int32(id))
			}
			switch p.Leader, p.ISR = p.Replicas[0], p.Replicas; r.IntN(20) {
			case 0:
				p.ISR = p.ISR[:1]
			case 1:
				p.Lapsed = p.ISR[len(p.ISR)-1:]
			case 2:
				p.Unreadable = "invalid"
			case 3:
				p.FailedDirs = p.ISR[:1]
			}
			t.Partitions = append(t.Partitions, p)
		}
		d.Topics = append(d.Topics, t)
	}
	return d
}

// A copy for some brokers gives the same answers as a copy of everything.
func TestACopyForStoppingBrokers(t *testing.T) {
	omitted := 0
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 1))
		d, ids := troubled(r), []int32{r.Int32N(4), 4 + r.Int32N(4)}[:1+r.IntN(2)]
		all, mem, filter := snapshot.Make(d.Memory(), snapshot.Facts{}), d.Memory(), healthFilter{replicas: 1, stopping: ids}
		for i := range mem.Topics {
			filter.trim(mem.Image, &mem.Topics[i])
		}
		some := snapshot.Make(mem, snapshot.Facts{})
		some.Omitted, omitted = filter.omitted(), omitted+filter.left.Partitions
		opts := whatif.Options{Unclean: r.IntN(4) == 0}
		for name, answer := range map[string]func(*snapshot.Document) (any, error){
			"whatif":   func(d *snapshot.Document) (any, error) { return whatif.Fail(d, ids, opts) },
			"can-stop": func(d *snapshot.Document) (any, error) { return whatif.CanStopTogether(d, ids, whatif.Accept{}) },
		} {
			if got, want := text(answer(some)), text(answer(all)); got != want {
				t.Fatalf("seed %d, %s:\n%s\nwant\n%s", seed, name, got, want)
			}
		}
		if _, err := whatif.Fail(some, []int32{ids[0] ^ 1}, opts); err == nil && !slices.Contains(ids, ids[0]^1) {
			t.Fatalf("seed %d: an answer about a broker whose partitions were left out", seed)
		}
	}
	if omitted < 1000 {
		t.Errorf("only %d partitions were left out", omitted)
	}
}

func text(v any, err error) string {
	out, _ := json.Marshal(v)
	return fmt.Sprint(string(out), err)
}
