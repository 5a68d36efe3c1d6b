package compare

import (
	"math"
	"slices"
	"time"

	"baton/cluster/observed"
	"baton/internal/departed"
)

// open is the zxid of an end that has not happened.
const open = math.MaxInt64

// registration is the time in which a broker was online.
type registration struct {
	broker      int32
	epoch, end  int64 // zxids
	from, until time.Time
	refused     time.Time // since when its host had refused connections; zero: it had not
	failedDir   bool      // a log directory has failed
	controller  bool      // it was the last broker to claim the role before its end
}

// failedAt returns when clients lost the broker, as far as that is known.
func (r *registration) failedAt() time.Time {
	if r.refused.IsZero() {
		return r.until
	}
	return r.refused
}

type failedDir struct {
	broker int32
	at     time.Time
}

// brokers is what has happened to the brokers recently.
type brokers struct {
	registrations map[int32][]*registration // oldest first
	failedDirs    []failedDir
	epochs        map[int32]bool // controller epochs of brokers
	controller    *registration
	claimed       time.Time // when that became the controller
}

func newBrokers() brokers {
	return brokers{registrations: map[int32][]*registration{}, epochs: map[int32]bool{}}
}

func (bs *brokers) add(c observed.Change) {
	switch {
	case c.Registered != nil:
		id := c.Registered.Broker
		if last := bs.at(id, open-1); last != nil { // its end was not seen
			last.end, last.until = c.Registered.Zxid-1, c.At
		}
		bs.registrations[id] = append(bs.registrations[id], &registration{broker: id, epoch: c.Registered.Zxid, end: open, from: c.At})
	case c.Unregistered != nil:
		if r := bs.at(c.Unregistered.Broker, open-1); r != nil {
			r.end, r.until, r.controller = max(c.Unregistered.Zxid, r.epoch+1), c.At, r == bs.controller
		}
	case c.Refused != nil:
		if r := bs.at(c.Refused.Broker, c.Refused.Epoch); r != nil {
			r.refused = c.Refused.Since
		}
	case c.Claimed != nil:
		bs.epochs[c.Claimed.Epoch], bs.controller = true, bs.at(c.Claimed.Broker, open-1)
		bs.claimed = c.At
	case c.FailedDir != nil:
		bs.failedDirs = append(bs.failedDirs, failedDir{*c.FailedDir, c.At})
		if r := bs.at(*c.FailedDir, open-1); r != nil {
			r.failedDir = true
		}
	}
}

// hasController reports whether a broker is the controller, and has had time to load the cluster.
func (bs *brokers) hasController(now time.Time) bool {
	return bs.controller != nil && bs.controller.end == open && now.Sub(bs.claimed) >= lag-time.Second
}

// at returns the registration that a broker had at a zxid, nil if it was offline.
func (bs *brokers) at(id int32, zxid int64) *registration {
	for _, r := range bs.registrations[id] {
		if r.epoch <= zxid && zxid < r.end {
			return r
		}
	}
	return nil
}

// ended returns the last registration of a broker that has ended between two zxids, nil if none has.
func (bs *brokers) ended(id int32, after, before int64) *registration {
	for _, r := range slices.Backward(bs.registrations[id]) {
		if r.end <= before && r.end > after {
			return r
		}
	}
	return nil
}

// recent returns the registration of a broker at a zxid, then the earlier ones back to a time. nil stands for a time in which it was offline.
func (bs *brokers) recent(id int32, zxid int64, since time.Time) []*registration {
	out := []*registration{bs.at(id, zxid)}
	for _, r := range slices.Backward(bs.registrations[id]) {
		if r.epoch > zxid {
			continue
		}
		if r.end <= zxid && r.until.After(since) {
			out = append(out, r)
		}
		if r.from.After(since) {
			out = append(out, nil)
		}
	}
	return out
}

// startTime is how long before its registration a broker may report a failed log directory.
const startTime = time.Minute

// failedDirAt returns when a registration has last reported a failed log directory before a time, zero if it has not.
func (bs *brokers) failedDirAt(r *registration, before time.Time) time.Time {
	for _, f := range slices.Backward(bs.failedDirs) {
		if (f.broker == r.broker || f.broker == observed.AnyBroker) && f.at.Before(before) && f.at.After(r.from.Add(-startTime)) {
			return f.at
		}
	}
	return time.Time{}
}

// maxFailedDirs is how many reports of failed log directories are kept.
const maxFailedDirs = 1000

// forget drops registrations that have ended before a time, except for the last one of each broker that is still remembered.
func (bs *brokers) forget(before time.Time) {
	var left []int32
	for id, all := range bs.registrations {
		for len(all) > 1 && all[0].until.Before(before) {
			all = all[1:]
		}
		bs.registrations[id] = all
		if all[0].end != open && all[0].until.Before(before) {
			left = append(left, id)
		}
	}
	for _, id := range departed.Excess(left, func(id int32) int64 { return bs.registrations[id][0].end }) {
		delete(bs.registrations, id)
	}
	bs.failedDirs = bs.failedDirs[max(0, len(bs.failedDirs)-maxFailedDirs):]
}
