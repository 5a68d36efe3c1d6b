package main

import (
	"slices"
	"time"

	"baton/kafka/wire"
)

// leadership follows, from what brokers are sent, which partitions have no leader. A partition has one while a broker's last
// LeaderAndIsr for it names that broker, and, if metadata counts, no broker's last UpdateMetadata says that there is none: clients
// that ask such a broker cannot write.
type leadership struct {
	layout   *layout
	stubs    []*stub
	metadata bool

	leads, none []bool // by partition and stub
	leaders     []int8 // brokers that lead the partition
	unaware     []int8 // brokers whose metadata names no leader
	since       []time.Time
	offline     int // partitions without a leader now

	ever    int           // partitions that were without a leader at some time
	longest time.Duration // the longest time that one was
	// complete is when the last partition got its leader.
	complete time.Time
	was      []bool
}

// newLeadership begins with the first replicas leading, or, from a given time on, with no leaders at all.
func newLeadership(a *receivers, metadata bool, nobody time.Time) *leadership {
	n := a.layout.total()
	l := &leadership{layout: a.layout, stubs: a.stubs, metadata: metadata, leads: make([]bool, n*len(a.stubs)), none: make([]bool, n*len(a.stubs)),
		leaders: make([]int8, n), unaware: make([]int8, n), since: make([]time.Time, n), was: make([]bool, n)}
	for i := range n {
		if !nobody.IsZero() {
			l.since[i], l.was[i] = nobody, true
			continue
		}
		l.leaders[i] = 1
		for s, stub := range a.stubs {
			l.leads[i*len(a.stubs)+s] = stub.id == a.layout.first(i)
		}
	}
	if !nobody.IsZero() {
		l.offline, l.ever = n, n
	}
	return l
}

// follow goes through requests in the order in which they came.
func (l *leadership) follow(all []received) error {
	slices.SortStableFunc(all, func(a, b received) int { return a.at.Compare(b.at) })
	for _, f := range all {
		from, count := 0, 0
		err := walk(f.key, f.body, visitor{
			topic: func(name, _ []byte, _ int) { from, count = l.layout.find(name) },
			partition: func(number int32, h sentState) {
				if int(number) < count {
					l.told(f.stub, f.key, from+int(number), h.leader, f.at)
				}
			},
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *leadership) told(stub int, key int16, i int, leader int32, at time.Time) {
	flag, count, now := &l.leads[i*len(l.stubs)+stub], &l.leaders[i], leader == l.stubs[stub].id
	if key == wire.UpdateMetadata {
		flag, count, now = &l.none[i*len(l.stubs)+stub], &l.unaware[i], leader < 0
	}
	if *flag == now {
		return
	}
	if *flag = now; now {
		*count++
	} else {
		*count--
	}
	switch without, was := l.leaders[i] == 0 || l.metadata && l.unaware[i] > 0, !l.since[i].IsZero(); {
	case without && !was:
		l.since[i] = at
		l.offline++
		if !l.was[i] {
			l.was[i] = true
			l.ever++
		}
	case !without && was:
		l.longest = max(l.longest, at.Sub(l.since[i]))
		l.since[i] = time.Time{}
		l.offline--
		l.complete = at // requests come in order
	}
}
