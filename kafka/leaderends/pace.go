package leaderends

import "time"

const (
	// watched: the growth rate of a log is used only if the log was observed this many times as long as the time since its last sample.
	watched = 3

	// spell is the minimum length of the intervals for which the growth rate is stored, and spells is their number. Together they are longer than
	// watched times a session time-out of 40 s and a round of samples. The intervals are short, because writes before an idle time count for a
	// whole interval.
	spell  = 15 * time.Second
	spells = 10
)

// pace is the growth rate of a log, from successive samples of the same leader. The newest interval is the first.
type pace [spells]struct {
	fastest float32 // highest rate between two samples, in records a second
	seconds float32 // from the first sample to the last
}

// grew adds the growth between two samples.
func (p *pace) grew(records int64, in time.Duration) {
	if p[0].seconds >= float32(spell.Seconds()) {
		copy(p[1:], p[:])
		p[0].fastest, p[0].seconds = 0, 0
	}
	p[0].fastest = max(p[0].fastest, float32(float64(records)/in.Seconds()))
	p[0].seconds += float32(in.Seconds())
}

// over returns the highest rate, in records a second, of the newest intervals that are watched times as long as gap together, and their length. ok
// is false if all intervals together are shorter.
func (p *pace) over(gap time.Duration) (fastest, seconds float64, ok bool) {
	for _, s := range p {
		fastest, seconds = max(fastest, float64(s.fastest)), seconds+float64(s.seconds)
		if seconds >= watched*gap.Seconds() {
			return fastest, seconds, true
		}
	}
	return 0, 0, false
}
