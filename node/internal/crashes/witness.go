package crashes

import (
	"slices"
	"time"

	"baton/cluster/crashloop"
	"baton/cluster/observed"
)

// A controlled shutdown takes a broker out of each ISR that has other members, before its registration ends. So a broker that is still in
// such an ISR at that end has had none. Nothing shows how a broker has stopped that shares no ISR with another one.

// shutdownTime is how long a broker may stay registered after a controlled shutdown.
const shutdownTime = 5 * time.Minute

// witness judges the ends of registrations by the writes of Kafka's controller. It does no I/O and reads no clock.
type witness struct {
	brokers map[int32][]*witnessed // oldest first
}

// witnessed is a registration.
type witnessed struct {
	epoch int64
	left  time.Time // when the controller has last removed the broker from an ISR before the end
	ended time.Time // zero: it has not
	// The zxid of the end is between these two. latest is 0 until it is known.
	earliest, latest int64
	judged           crashloop.End // as it was last returned
}

// observe returns the ends about which a change shows something new.
func (w *witness) observe(c observed.Change) []crashloop.End {
	switch {
	case c.Began || w.brokers == nil:
		w.brokers = map[int32][]*witnessed{}
	case c.Registered != nil:
		w.forget(c.At.Add(-crashloop.Within))
		w.brokers[c.Registered.Broker] = append(w.brokers[c.Registered.Broker], &witnessed{epoch: c.Registered.Zxid})
	case c.Unregistered != nil:
		if r := w.before(c.Unregistered.Broker, c.Unregistered.Zxid); r != nil {
			r.ended, r.earliest = c.At, c.Unregistered.Zxid
		}
	case c.Listed != 0:
		for _, all := range w.brokers {
			for _, r := range all {
				if !r.ended.IsZero() && r.latest == 0 && c.Listed >= r.earliest {
					r.latest = c.Listed
				}
			}
		}
	case c.Written != nil:
		return w.written(c.At, c.Written.Before, c.Written.After)
	}
	return nil
}

func (w *witness) written(at time.Time, before, after observed.State) (ends []crashloop.End) {
	if len(before.ISR) < 2 || after.LeaderEpoch == before.LeaderEpoch { // the leader removes followers that lag
		return nil
	}
	for _, id := range before.ISR {
		r := w.before(id, before.Zxid)
		if r == nil || after.ISR.Has(id) {
			continue
		}
		e := crashloop.End{Broker: id, Epoch: r.epoch, At: r.ended, Abrupt: r.judged.Abrupt}
		if r.latest == 0 || after.Zxid < r.latest {
			r.left = at
		} else if before.Zxid < r.latest && after.Version == before.Version+1 { // otherwise an earlier write may have removed it
			e.Abrupt = true
		}
		// Kafka's leaders may add a follower again while it shuts down.
		if e.Controlled = r.ended.Sub(r.left) < shutdownTime; e.Abrupt && e != r.judged {
			r.judged, ends = e, append(ends, e)
		}
	}
	return ends
}

// before returns the last registration of a broker that has begun before a zxid, nil if there is none.
func (w *witness) before(id int32, zxid int64) *witnessed {
	for _, r := range slices.Backward(w.brokers[id]) {
		if r.epoch < zxid {
			return r
		}
	}
	return nil
}

// forget drops the registrations that have ended before a time.
func (w *witness) forget(before time.Time) {
	for id, all := range w.brokers {
		w.brokers[id] = slices.DeleteFunc(all, func(r *witnessed) bool { return !r.ended.IsZero() && r.ended.Before(before) })
		if len(w.brokers[id]) == 0 {
			delete(w.brokers, id)
		}
	}
}
