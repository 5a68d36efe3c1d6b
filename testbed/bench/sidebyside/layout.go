package main

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
)

const (
	perTopic = 50
	factor   = 3
	// firstStub is the id of the first stub broker; the real one, idle or the controller, is 1.
	firstStub = 101
)

// span is a row of topics of the same shape, whose partitions are numbered through.
type span struct {
	kind   string // what their names begin with
	from   int    // number of the first partition
	topics int
	per    int // partitions of each
}

func (s *span) topic(n int) string { return fmt.Sprintf("%s-%07d", s.kind, n) }

func (s *span) end() int { return s.from + s.topics*s.per }

// layout is which replicas there are. Partitions are numbered through, so that all that is known of them fits into slices.
type layout struct {
	partitions int     // when the scenarios begin
	brokers    []int32 // the stubs
	// spans are replaced as a whole: stubs look topics up at any time. The first one exists when the scenarios begin.
	spans atomic.Pointer[[]span]
}

func newLayout(partitions, stubs int) *layout {
	l := &layout{partitions: partitions}
	l.spans.Store(&[]span{{"base", 0, partitions / perTopic, perTopic}})
	for i := range stubs {
		l.brokers = append(l.brokers, int32(firstStub+i))
	}
	return l
}

func (l *layout) total() int {
	spans := *l.spans.Load()
	return spans[len(spans)-1].end()
}

// grow adds topics behind the others.
func (l *layout) grow(kind string, topics, per int) span {
	s := span{kind, l.total(), topics, per}
	spans := append(slices.Clone(*l.spans.Load()), s)
	l.spans.Store(&spans)
	return s
}

// partition returns a partition's topic and its number there.
func (l *layout) partition(i int) (topic string, number int) {
	spans := *l.spans.Load()
	for n := range spans {
		if s := &spans[n]; i < s.end() {
			return s.topic((i - s.from) / s.per), (i - s.from) % s.per
		}
	}
	panic(fmt.Sprintf("partition %d of %d", i, l.total())) // a mistake of a scenario
}

// replicas of a partition: round robin, so every stub leads as much and follows as much as another.
func (l *layout) replicas(i int) []int32 {
	out := make([]int32, factor)
	for r := range out {
		out[r] = l.brokers[(i+r)%len(l.brokers)]
	}
	return out
}

func (l *layout) first(i int) int32 { return l.brokers[i%len(l.brokers)] }

func (l *layout) has(i int, broker int32) bool {
	at := int(broker) - firstStub - i%len(l.brokers)
	if at < 0 {
		at += len(l.brokers)
	}
	return at < factor
}

// find returns the number of a topic's first partition, and how many it has; none for a topic that is not ours.
func (l *layout) find(topic []byte) (from, n int) {
	kind, number, ok := bytes.Cut(topic, []byte("-"))
	at, err := strconv.Atoi(string(number))
	if !ok || err != nil {
		return 0, 0
	}
	spans := *l.spans.Load()
	for i := range spans {
		if s := &spans[i]; s.kind == string(kind) && at < s.topics {
			return s.from + at*s.per, s.per
		}
	}
	return 0, 0
}
