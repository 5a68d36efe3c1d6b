// Package backoff computes the pauses between attempts that keep failing. It reads no clock, so the planner can use it.
package backoff

// Doubling is a series of pauses that begins with First and doubles up to Max. D is a duration in any unit.
type Doubling[D ~int64] struct{ First, Max D }

// Pause returns the pause that follows a number of earlier pauses: First after none, twice as much after one, and so on.
// A negative number counts as none, and no number is too large.
func (d Doubling[D]) Pause(earlier int) D {
	if earlier = max(earlier, 0); d.First > d.Max>>earlier {
		return d.Max
	}
	return d.First << earlier
}

// Next returns the pause that follows last. It is First if last is 0.
func (d Doubling[D]) Next(last D) D {
	if last > d.Max/2 {
		return d.Max
	}
	return min(max(2*last, d.First), d.Max)
}
