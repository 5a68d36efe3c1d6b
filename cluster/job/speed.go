package job

const (
	// observeSpeedFor is how long copies run, in milliseconds, before their speed counts. Their sizes are only measured every ten seconds.
	observeSpeedFor = 60_000
	// maxSlowness limits the correction. Copies that are slower than that hang, and the job reports this instead.
	maxSlowness = 4
)

// Speed corrects the time that a job has left. Brokers stay below a throttle's rate, often by a third, and each step has its pauses.
type Speed struct {
	rate        int64 // at which the observation has begun; 0: there is none
	since, left int64 // when it has begun, and the time left then, in milliseconds
	// slowness is how many times longer the copies have taken than their rate allows. It outlasts an observation.
	slowness float64
}

// Observe notes the milliseconds that would be left at the full rate. The rate is 0 while the job copies nothing.
func (s *Speed) Observe(now, rate, left int64) {
	switch {
	case rate != s.rate || rate == 0:
		s.rate, s.since, s.left = rate, now, left
	case now-s.since >= observeSpeedFor:
		s.slowness = float64(now-s.since) / float64(max(s.left-left, 1))
	}
}

// SecondsLeft returns how long copies will take that would need so many milliseconds at the full rate.
func (s *Speed) SecondsLeft(left int64) int64 {
	return int64(float64(left) * min(max(s.slowness, 1), maxSlowness) / 1000)
}
