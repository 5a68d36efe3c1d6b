package whatif

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"baton/analysis/snapshot"
)

// mixed returns topics of all kinds on the brokers of document.
func mixed(r *rand.Rand) *snapshot.Document {
	d := document()
	pattern := d.Topics[0]
	d.Topics = nil
	for _, name := range []string{"A", "__consumer_offsets", "__transaction_state", "a", "b", "c"} {
		t := pattern
		t.Name, t.Partitions, t.Marked, t.Unclean.Value = name, nil, r.IntN(10) == 0, r.IntN(4) == 0
		for number := range r.Int32N(5) {
			var replicas []int32
			for _, i := range r.Perm(len(d.Brokers))[:1+r.IntN(3)] {
				replicas = append(replicas, d.Brokers[i].ID)
			}
			p := led(replicas, replicas[:1+r.IntN(len(replicas))])
			if p.Number = number; len(replicas) > 1 && r.IntN(5) == 0 {
				p.Adding, p.Removing = replicas[len(replicas)-1:], replicas[:1]
			}
			t.Partitions = append(t.Partitions, p)
		}
		d.Topics = append(d.Topics, t)
	}
	return d
}

// Neither the batches nor a limit of the list change an answer.
func TestBatchesAndLimits(t *testing.T) {
	defer func(size int) { batchSize = size }(batchSize)
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 1))
		d, ids, limit := mixed(r), []int32{1, 2}[:1+r.IntN(2)], r.IntN(8)
		answers := func(size int, opts Options) (*Result, *Verdict) {
			batchSize = size
			result, err := Fail(d, ids, opts)
			verdict, err2 := CanStopTogether(d, ids, Accept{})
			if err != nil || err2 != nil {
				t.Fatal(seed, err, err2)
			}
			return result, verdict
		}
		want, wantVerdict := answers(math.MaxInt, Options{})
		listed := min(limit, len(want.Changes))
		want.Changes, want.Unlisted = want.Changes[:listed], len(want.Changes)-listed
		got, verdict := answers(1+r.IntN(5), Options{MaxChanges: &limit})
		if !reflect.DeepEqual(got, want) || fmt.Sprint(*verdict) != fmt.Sprint(*wantVerdict) {
			t.Fatalf("seed %d:\n%+v\n%+v\nwant\n%+v\n%+v", seed, got, verdict, want, wantVerdict)
		}
	}
}
