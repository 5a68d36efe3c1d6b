package sim

import (
	"context"
	"math/rand/v2"
	"time"
)

// event is something that happens to a cluster: a fault, or a command of an operator. No event knows of another one.
type event struct {
	weight int // how often it is drawn, compared with the other events of its family
	happen func(context.Context, *rand.Rand)
}

// events are those of one family of seeds.
type events []event

// tickets returns each event as often as its weight says, with a weight of 1.
func (all events) tickets() (out events) {
	for _, e := range all {
		for range e.weight {
			out = append(out, event{1, e.happen})
		}
	}
	return out
}

func (all events) draw(rng *rand.Rand) event { return oneOf(rng, all.tickets()...) }

func oneOf[T any](rng *rand.Rand, all ...T) T { return all[rng.IntN(len(all))] }

func upTo(r *rand.Rand, longest time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(longest)))
}

// ownNumbers returns the random numbers of one event, so that the later events do not depend on how many it has drawn.
func ownNumbers(rng *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(rng.Uint64(), 0)) }
