package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	retryBackoff = 100 * time.Millisecond // retry.backoff.ms of Kafka's producer
	// The metadata of all partitions is too large for a broker to serve it ten times a second without an effect on the result.
	refreshBackoff = 200 * time.Millisecond
)

// write is one acknowledged record, with all its retries.
type write struct {
	start time.Time
	took  time.Duration
}

// history has the writes to one busy partition.
type history struct {
	partition partition
	moved     bool // more than one broker was its leader
	writes    []write
}

// probe writes to the busy partitions.
type probe struct {
	stopping  atomic.Bool
	writers   sync.WaitGroup
	histories []history
}

// startProbe writes to all busy partitions at the same instants. Each instant costs every follower a fetch of all its partitions, so
// writes at different instants would keep the brokers busy.
func (c *client) startProbe(ctx context.Context, busy []partition, known view, interval time.Duration) *probe {
	p := &probe{histories: make([]history, len(busy))}
	for i, target := range busy {
		p.writers.Go(func() {
			h := &p.histories[i]
			h.partition = target
			leader := known.leader(target)
			for last := false; !last && sleep(ctx, time.Until(time.Now().Truncate(interval).Add(interval))); {
				last = p.stopping.Load()
				start := time.Now()
				leader = c.writeOne(ctx, target, leader)
				h.writes = append(h.writes, write{start, time.Since(start)})
				h.moved = h.moved || leader != known.leader(target)
			}
		})
	}
	return p
}

// stop returns when each partition has acknowledged one more record.
func (p *probe) stop() []history {
	p.stopping.Store(true)
	p.writers.Wait()
	return p.histories
}

// writeOne returns the broker that has acknowledged the record.
func (c *client) writeOne(ctx context.Context, p partition, leader int32) int32 {
	for len(c.produce(ctx, leader, p)) > 0 && sleep(ctx, retryBackoff) {
		if v, err := c.metadata(ctx, p.topic); err == nil {
			leader = v.leader(p)
		}
	}
	return leader
}

// sweep is one write to each of many partitions. Like a producer, it has one copy of the metadata, which it refreshes after errors.
type sweep struct {
	*client
	topics   []string
	requests sync.WaitGroup

	refreshing sync.Mutex
	latest     view
	asked      time.Time
}

// writeAll returns when each partition has acknowledged one record.
func (c *client) writeAll(ctx context.Context, partitions []partition, known view) error {
	s := &sweep{client: c, topics: topicsOf(partitions), latest: known}
	s.send(ctx, partitions, known)
	s.requests.Wait()
	if ctx.Err() != nil {
		return fmt.Errorf("write to all partitions: %w", ctx.Err())
	}
	return nil
}

// send sends one request for each topic and leader.
func (s *sweep) send(ctx context.Context, partitions []partition, known view) {
	type destination struct {
		topic  string
		leader int32
	}
	groups := map[destination][]partition{}
	for _, p := range partitions {
		to := destination{p.topic, known.leader(p)}
		groups[to] = append(groups[to], p)
	}
	for to, group := range groups {
		s.requests.Go(func() {
			if failed := s.produce(ctx, to.leader, group...); len(failed) > 0 && ctx.Err() == nil {
				s.send(ctx, failed, s.newerThan(ctx, time.Now()))
			}
		})
	}
}

// newerThan returns metadata that was received after a failure.
func (s *sweep) newerThan(ctx context.Context, failure time.Time) view {
	s.refreshing.Lock()
	defer s.refreshing.Unlock()
	if s.asked.Before(failure) && sleep(ctx, time.Until(s.asked.Add(refreshBackoff))) {
		if v, err := s.metadata(ctx, s.topics...); err == nil {
			s.latest = v
		}
		s.asked = time.Now()
	}
	return s.latest
}
