package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/e2e/kafka"
	"baton/internal/sleep"
)

// Scenarios of several parts. Their figures are the sums of the parts: what real brokers need in between is not the controller's time.

// part plays one part, and adds what it has taken to sum.
func (r *rig) part(ctx context.Context, sum *result, absent []*stub, trigger func() error, g *goal) error {
	u, begun, err := r.timedFrom(ctx, absent, func() (time.Time, error) {
		begun := time.Now()
		return begun, trigger()
	}, g)
	if err != nil {
		return fmt.Errorf("%s: %w", g.name, err)
	}
	u.Seconds = g.last().Sub(begun).Seconds()
	sum.add(u)
	return nil
}

// catchUp is the time from a broker's start until leaders ask to add it to their ISRs. Baton holds earlier requests, because they may be about the
// replica before its restart. A real broker needs longer.
const catchUp = time.Second

// rollingRestart shuts down each stub, registers it again, and has the leaders take it into their ISRs.
func (r *rig) rollingRestart(ctx context.Context) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	r.dirty = true
	sum := result{Scenario: "rolling restart", Affected: factor * r.layout.total()}
	for _, s := range r.stubs {
		has := func(i int) bool { return r.layout.has(i, s.id) }
		out := &goal{name: "shutdown", needs: func(id int32, i int) (bool, bool) { return has(i) && r.layout.has(i, id), has(i) },
			met: func(_ int, h *sentState) bool { return !h.inSync(s.id) }}
		if err := r.part(ctx, &sum, []*stub{s}, func() error { return r.askToShutDown(ctx, s) }, out); err != nil {
			return err
		}
		s.leave()
		if err := r.done(ctx); err != nil {
			return err
		}
		started := &goal{name: "start", needs: func(id int32, i int) (bool, bool) { return id == s.id && has(i), id == s.id },
			met: func(int, *sentState) bool { return true }}
		if err := r.part(ctx, &sum, nil, s.register, started); err != nil {
			return err
		}
		if !sleep.For(ctx, catchUp) {
			return ctx.Err()
		}
		back := &goal{name: "return to the ISRs", needs: func(_ int32, i int) (bool, bool) { return false, has(i) },
			met: func(_ int, h *sentState) bool { return h.inSync(s.id) }}
		if err := r.expand(ctx, &sum, func(i int) (int32, bool) { return s.id, has(i) }, back); err != nil {
			return err
		}
	}
	r.report(sum)
	return r.led(ctx, sum.Scenario)
}

// reassignment moves the last replica of some partitions to another broker. They move back, which does not count.
func (r *rig) reassignment(ctx context.Context) error {
	if len(r.stubs) <= factor {
		return nil
	}
	if err := r.clean(ctx); err != nil {
		return err
	}
	r.dirty = true
	own := func(i int) int32 { return r.layout.first(i + factor - 1) }
	next := func(i int) int32 { return r.layout.first(i + factor) }
	sum := result{Scenario: "reassignment", Affected: min(r.storm, r.partitions)}
	if err := r.move(ctx, &sum, sum.Affected, own, next); err != nil {
		return err
	}
	r.report(sum)
	if err := r.move(ctx, &result{}, sum.Affected, next, own); err != nil {
		return err
	}
	return r.waitIdle(ctx) // the controller still deletes replicas and writes the topics
}

// move replaces the last replica of the first n partitions.
func (r *rig) move(ctx context.Context, sum *result, n int, from, to func(i int) int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 280_000
	for i := range n {
		topic, number := r.layout.partition(i)
		if number == 0 {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(number),
			Replicas: append(r.layout.replicas(i)[:factor-1], to(i))})
	}
	begun := &goal{name: "new replicas", needs: func(id int32, i int) (bool, bool) { return i < n && (id == to(i) || id == r.layout.first(i)), false },
		met: func(int, *sentState) bool { return true }}
	err := r.part(ctx, sum, nil, func() error {
		resp, err := kafka.Ask(ctx, r.process.addr, req)
		if err == nil && resp.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode != 0 {
			err = fmt.Errorf("error %d", resp.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode)
		}
		return err
	}, begun)
	if err != nil {
		return err
	}
	ended := &goal{name: "end of the reassignment",
		needs: func(id int32, i int) (bool, bool) { return i < n && (id == to(i) || id == r.layout.first(i)), i < n },
		met:   func(i int, h *sentState) bool { return h.inSync(to(i)) && !h.inSync(from(i)) }}
	return r.expand(ctx, sum, func(i int) (int32, bool) { return to(i), i < n }, ended)
}

// expand is the part in which each leader asks, in one request, to add a replica to the ISRs of its partitions.
func (r *rig) expand(ctx context.Context, sum *result, added func(i int) (int32, bool), g *goal) error {
	states, err := r.layout.states(ctx, r.zooKeeper.addrs[0])
	if err != nil {
		return err
	}
	requests := make([]kmsg.AlterPartitionRequest, len(r.stubs))
	for i, s := range states {
		id, ok := added(i)
		if !ok {
			continue
		}
		_, number := r.layout.partition(i)
		p := kmsg.AlterPartitionRequestTopicPartition{Partition: int32(number), LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.znodeVersion}
		for _, member := range append(s.ISR, id) {
			p.NewEpochISR = append(p.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: member, BrokerEpoch: r.stubs[member-firstStub].epoch.Load()})
		}
		req := &requests[s.Leader-firstStub]
		if topic := topicID(i - number); len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].TopicID != topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionRequestTopic{TopicID: topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	return r.part(ctx, sum, nil, func() error {
		return r.all(func(n int, s *stub) error { return r.alterAll(ctx, s, &requests[n]) })
	}, g)
}

// alterAll sends a leader's request, and again for the partitions whose new replica may not join yet. Their answer has an error, or the old ISR.
func (r *rig) alterAll(ctx context.Context, leader *stub, req *kmsg.AlterPartitionRequest) error {
	if len(req.Topics) == 0 {
		return nil
	}
	members := len(req.Topics[0].Partitions[0].NewEpochISR) // the same for all partitions
	const ineligibleReplica = 107
	req.Version, req.BrokerID, req.BrokerEpoch = 3, leader.id, leader.epoch.Load()
	for len(req.Topics) > 0 {
		resp, err := kafka.Ask(ctx, r.process.addr, req)
		if err != nil {
			return err
		}
		answer := resp.(*kmsg.AlterPartitionResponse)
		if answer.ErrorCode != 0 {
			return fmt.Errorf("AlterPartition by %d: error %d", leader.id, answer.ErrorCode)
		}
		again := map[[16]byte][]int32{}
		for _, t := range answer.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == ineligibleReplica || p.ErrorCode == 0 && len(p.ISR) < members {
					again[t.TopidID] = append(again[t.TopidID], p.Partition)
				} else if p.ErrorCode != 0 {
					return fmt.Errorf("AlterPartition by %d: error %d for a partition", leader.id, p.ErrorCode)
				}
			}
		}
		req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.AlterPartitionRequestTopic) bool { return again[t.TopicID] == nil })
		for i := range req.Topics {
			t := &req.Topics[i]
			t.Partitions = slices.DeleteFunc(t.Partitions, func(p kmsg.AlterPartitionRequestTopicPartition) bool {
				return !slices.Contains(again[t.TopicID], p.Partition)
			})
		}
	}
	return nil
}
