package autorepair

import (
	"maps"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/partition"
)

// This file remembers what earlier jobs have shown, so that the next proposal does not go in a circle. A failover forgets all but the
// last job.

const (
	// doubtsLast is long enough to try eight receivers whose copies hang, one after the other.
	doubtsLast = 8 * longestStandstill
	// day is how long a replica stays where the relief of a full disk has put it.
	day = 24 * time.Hour
)

type memory struct {
	doubts  map[int32]doubt
	settled map[location]time.Time // since when
}

// doubt makes a broker a last choice, until it restarts or doubtsLast has passed.
type doubt struct {
	epoch   int64
	seconds int64 // the longest time for which it has held up a step
	seen    time.Time
}

// location is the place of a replica. Without a directory, it is anywhere on its broker.
type location struct {
	id     partition.ID
	broker int32
	dir    string
}

// noteReceivers notes the brokers that hold up a step, and those that the open job empties.
func (m *memory) noteReceivers(d *snapshot.Document, delay time.Duration) {
	maps.DeleteFunc(m.doubts, func(id int32, x doubt) bool {
		return d.Broker(id) == nil || d.Broker(id).Epoch != x.epoch || d.Taken.Sub(x.seen) > doubtsLast
	})
	note := func(id int32, seconds int64) {
		if m.doubts == nil {
			m.doubts = map[int32]doubt{}
		}
		if b := d.Broker(id); b != nil {
			m.doubts[id] = doubt{b.Epoch, max(seconds, m.doubts[id].seconds), d.Taken}
		}
	}
	for _, p := range d.AllPartitions() {
		if s := p.Step; s.Open() && s.HeldUp != nil && time.Duration(s.HeldUp.Seconds)*time.Second >= Pause(delay) {
			note(s.HeldUp.Receiver, s.HeldUp.Seconds)
		}
	}
	for i := range d.Brokers {
		if d.Empties(d.Brokers[i].ID) {
			note(d.Brokers[i].ID, 0)
		}
	}
}

// isDoubted also doubts a broker that has just started. One that keeps crashing has the most room once its replicas are replaced.
func (c *Decision) isDoubted(broker int32) (seconds int64, is bool) {
	x, is := c.doubts[broker]
	return x.seconds, is || hasJustStarted(c.doc, c.doc.Broker(broker))
}

// noteReliefs notes where the last job puts the replicas of full disks. j may be nil.
func (m *memory) noteReliefs(j *job.Progress, steps []job.StepStatus, now time.Time) {
	for i := 0; j != nil && i < len(steps)-j.KeptMoves; i++ { // a kept move may even lead to the full disk
		at := now
		if j.Result != nil {
			at = time.UnixMilli(j.Result.Ended)
		}
		m.noteRelief(&j.Head, &steps[i].Step, at)
	}
	maps.DeleteFunc(m.settled, func(_ location, since time.Time) bool { return now.Sub(since) >= day })
}

// noteRelief does so for one step. If that is never done, no replica has the location.
func (m *memory) noteRelief(h *job.Head, s *job.Step, at time.Time) {
	if m.settled == nil {
		m.settled = map[location]time.Time{}
	}
	for _, id := range givers(s.Before, s.After, s.Move) {
		if !h.IsFor(job.Failure{Broker: id, Epoch: 1, Full: true}) || len(m.settled) >= 2*job.MaxSteps {
			continue
		}
		if s.Kind() == job.MovesLog {
			m.settled[location{s.ID(), id, s.Move.To}] = at
		}
		for _, receiver := range s.Receivers() {
			m.settled[location{id: s.ID(), broker: receiver}] = at
		}
	}
}

func (m *memory) isSettled(broker int32, dir string, id partition.ID) bool {
	return !m.settled[location{id, broker, dir}].IsZero() || !m.settled[location{id, broker, ""}].IsZero()
}
