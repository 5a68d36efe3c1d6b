package load

import (
	"time"

	"baton/cluster"
	"baton/epoch"
)

const (
	// soon is the pause before the second round, which shows the first traffic, and the shortest one before a round for a new broker.
	soon = 10 * time.Second
	// settle is how long a registration is left alone: its broker gets its partitions from the controller first.
	settle = 2 * time.Second
	// refreshAfter is the least time between a round and one that a job or a proposal wants.
	refreshAfter = 2 * time.Second
	// reloadEvery is how soon a new load.interval.ms applies.
	reloadEvery = 10 * time.Second
)

// schedule decides when the next round is due. It does no I/O and reads no clock.
type schedule struct {
	rounds  int
	last    time.Time              // when the last round ended
	asked   map[int32]epoch.Broker // the registrations in the last round
	unasked time.Time              // since when there is another registration; zero: there is none
	wanted  bool                   // a job has moved replicas, or a proposal lacks sizes
}

// see records the registered brokers.
func (s *schedule) see(now time.Time, registered []cluster.Broker) {
	for _, b := range registered {
		if e, ok := s.asked[b.ID]; !ok || e != b.Epoch {
			if s.unasked.IsZero() {
				s.unasked = now
			}
			return
		}
	}
	s.unasked = time.Time{}
}

// wait returns how long nothing has to be done. At 0 or less, a round is due.
func (s *schedule) wait(now time.Time, interval time.Duration) time.Duration {
	wait := reloadEvery
	if interval == 0 {
		return wait
	}
	early := s.last.Add(min(soon, interval)).Sub(now)
	switch {
	case s.rounds == 1:
		wait = min(wait, early)
	case s.rounds > 1:
		wait = min(wait, s.last.Add(interval).Sub(now))
	}
	if s.wanted {
		wait = min(wait, s.last.Add(refreshAfter).Sub(now))
	}
	if !s.unasked.IsZero() {
		wait = min(wait, max(early, s.unasked.Add(settle).Sub(now)))
	}
	return wait
}

// done records a round.
func (s *schedule) done(ended time.Time, asked []cluster.Broker) {
	*s = schedule{rounds: s.rounds + 1, last: ended, asked: map[int32]epoch.Broker{}}
	for _, b := range asked {
		s.asked[b.ID] = b.Epoch
	}
}
