package outbox

import (
	"math/rand/v2"
	"slices"
	"testing"

	"baton/internal/ordered"
	"baton/partition"
)

func TestNameQueueIsASortedMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for _, partitions := range []int32{1, 20} { // the small queue is often empty
		var q nameQueue[bool]
		model := map[partition.ID]bool{}
		for range 5000 {
			id := partition.ID{Topic: string('a' + rng.Int32N(3)), Number: rng.Int32N(partitions)}
			switch rng.IntN(5) {
			case 0, 1:
				model[id] = rng.IntN(2) == 0
				q.put(id, model[id])
			case 2, 3:
				delete(model, id)
				q.remove(id)
			default:
				n := rng.IntN(20)
				want := firstOf(slices.DeleteFunc(ordered.KeysFunc(model, partition.Compare), func(id partition.ID) bool { return !model[id] }), n)
				if got := q.firstWhere(n, func(_ partition.ID, v bool) bool { return v }); !slices.Equal(got, want) || q.len() != len(model) {
					t.Fatalf("got %v of %d, want %v of %d", got, q.len(), want, len(model))
				}
			}
		}
	}
}

// A replica that is assigned again does not wait until the removals before it have been sent.
func TestARemovalIsCancelledBehindManyOthers(t *testing.T) {
	w := newWorld(t)
	for n := range int32(3 * fewDeletions) {
		w.o.DeleteReplica(2, partition.ID{Topic: "a", Number: n}, 1, nil)
	}
	w.o.DeleteReplica(2, t0, 3, nil)
	w.o.QueueNewReplica(2, w.o.image.Partition(t0).Slot())
	w.step(nil)
	w.want(2, "LeaderAndIsr t-0@3")
}
