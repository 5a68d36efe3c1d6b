// Package slow finds the brokers that answer far more slowly than their peers and than they can.
//
// A distant broker is slow in every answer, and that is no fault. So a broker is measured by its delay: how much longer its answers take
// on average than its fastest one.
//
// The package is part of the pure core: no I/O, no clock, no goroutine.
package slow

import (
	"cmp"
	"slices"
	"time"
)

const (
	// period is the time over which answers are averaged, and periods is in how many of them in a row a slow broker has been late.
	period  = 10 * time.Second
	periods = 6
	// leastDelay is more than a busy host adds, and peerFactor how many times its peers' delay a slow broker has.
	leastDelay = 15 * time.Millisecond
	peerFactor = 5
	// longestDetour is how much a change of the network may add to every answer. More than that is a delay, too.
	longestDetour = 200 * time.Millisecond
)

// Times has the answer times of one registration of a broker. The zero value has none.
type Times struct {
	open   stretch
	closed []stretch // the last periods, oldest first
	best   time.Duration
}

// stretch has the answers of one period.
type stretch struct {
	began        time.Time
	count        int
	sum, fastest time.Duration
}

func (a stretch) average() time.Duration { return a.sum / time.Duration(a.count) }

// Add notes an answer that has just come.
func (t *Times) Add(now time.Time, took time.Duration) {
	if t.open.count == 0 && len(t.closed) == 0 {
		t.best = took
	}
	if t.open.count == 0 {
		t.open = stretch{began: now.Add(-took), fastest: took}
	}
	t.open.count++
	t.open.sum, t.open.fastest, t.best = t.open.sum+took, min(t.open.fastest, took), min(t.best, took)
	if now.Sub(t.open.began) >= period {
		t.closed, t.open = append(t.closed[max(0, len(t.closed)+1-periods):], t.open), stretch{}
	}
}

// Average returns the average answer time in the last period. known is false before the first answer.
func (t *Times) Average() (_ time.Duration, known bool) {
	switch {
	case len(t.closed) > 0:
		return t.closed[len(t.closed)-1].average(), true
	case t.open.count > 0:
		return t.open.average(), true
	}
	return 0, false
}

// delays returns the least and the mean delay of the last periods. known is false until there are enough of them.
func (t *Times) delays() (least, mean time.Duration, known bool) {
	if len(t.closed) < periods {
		return 0, 0, false
	}
	fastest := t.best + longestDetour
	for _, a := range t.closed[1:] { // the first one may have answers from before a change of the network
		fastest = min(fastest, a.fastest)
	}
	least = t.closed[0].average() - fastest
	for _, a := range t.closed {
		least, mean = min(least, a.average()-fastest), mean+(a.average()-fastest)/periods
	}
	return least, mean, true
}

// Answers is how a broker answers at present.
type Answers struct {
	Takes  time.Duration // on average, or for how long a silent broker has owed an answer
	Silent bool
}

// MS returns Takes in milliseconds with one decimal place.
func (a Answers) MS() *float64 {
	return new(float64(a.Takes.Round(100*time.Microsecond)) / float64(time.Millisecond))
}

// Broker is a slow broker.
type Broker struct {
	ID          int32
	Since       time.Time     // at the latest
	Takes, Best time.Duration // its average answer time, and its fastest answer
	Peers       time.Duration // the average answer time of a typical other broker
}

// Find returns the slow brokers by id.
func Find(all map[int32]*Times) (found []Broker) {
	type measured struct {
		Broker
		least, mean time.Duration
	}
	var byDelay []measured
	for id, t := range all {
		if least, mean, known := t.delays(); known {
			takes, _ := t.Average()
			byDelay = append(byDelay, measured{Broker{ID: id, Since: t.closed[0].began, Takes: takes, Best: t.best}, least, mean})
		}
	}
	if len(byDelay) < 2 {
		return nil
	}
	slices.SortFunc(byDelay, func(a, b measured) int { return cmp.Or(cmp.Compare(a.mean, b.mean), cmp.Compare(a.ID, b.ID)) })
	middle := (len(byDelay) - 2) / 2 // the median of the peers of each broker after it
	for _, m := range byDelay[middle+1:] {
		if m.least >= max(leastDelay, peerFactor*byDelay[middle].mean) {
			m.Peers = byDelay[middle].Takes
			found = append(found, m.Broker)
		}
	}
	slices.SortFunc(found, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	return found
}
