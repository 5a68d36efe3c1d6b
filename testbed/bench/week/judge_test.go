package main

import (
	"math"
	"math/rand/v2"
	"testing"
)

// sample draws what a busy machine makes of a value: mostly near it, sometimes several times as much.
func sample(r *rand.Rand, value float64) float64 {
	v := value * math.Exp(0.4*r.NormFloat64())
	if r.IntN(20) == 0 {
		v *= 4
	}
	return math.Round(10*v) / 10
}

func samples(r *rand.Rand, weeks int, value float64) (out []float64) {
	for range weeks {
		out = append(out, sample(r, value))
	}
	return out
}

// A Baton that is worse is found, and noise is not taken for it.
func TestClearlyWorse(t *testing.T) {
	const tries = 300
	for _, c := range []struct {
		name         string
		weeks        int
		kafka, baton float64
		slack        float64
		least, most  int // how often in a hundred tries Baton has to be called worse
	}{
		{"equal", 20, 10, 10, 0.2, 0, 1},
		{"equal, five weeks", 5, 10, 10, 0.2, 0, 2},
		{"equal, one week", 1, 3, 3, 2, 0, 4},
		{"nothing in either", 20, 0, 0, 1, 0, 0},
		{"better", 20, 10, 5, 0.2, 0, 0},
		{"loses ten times as many records with acks=1", 20, 4, 37, 2, 100, 100},
		{"the same in five weeks", 5, 4, 37, 2, 80, 100},
		{"the same in eight weeks", 8, 4, 37, 2, 80, 100},
		{"pauses for twice as long", 20, 1, 2, 0.2, 80, 100},
		{"logs hundreds of lines", 20, 30, 300, 20, 100, 100},
		{"logs hundreds of lines in one week", 1, 30, 300, 10, 80, 100},
	} {
		r := rand.New(rand.NewPCG(5, 9))
		found := 0
		for range tries {
			if clearlyWorse(samples(r, c.weeks, c.kafka), samples(r, c.weeks, c.baton), c.slack) {
				found++
			}
		}
		if 100*found < c.least*tries || 100*found > c.most*tries {
			t.Errorf("%s: called worse in %d of %d tries, want %d to %d %%", c.name, found, tries, c.least, c.most)
		}
	}
}

// What must never happen needs no statistics, and one bad week is not enough for the rest.
func TestClearlyWorseInOneWeek(t *testing.T) {
	one := make([]float64, 20)
	one[7] = 500
	if !clearlyWorse(make([]float64, 20), one, -1) {
		t.Error("a difference that must never be is not found")
	}
	if clearlyWorse(make([]float64, 20), one, 1) {
		t.Error("one week has decided")
	}
}
