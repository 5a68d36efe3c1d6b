package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/testbed/e2e/kafka"
)

// The figures of the scenario topics.
const (
	createMany, deleteMany   = "create many topics", "delete many topics"
	createLarge, deleteLarge = "create a large topic", "delete a large topic"
	electionDuring           = ", " + leadersKnow + " after a crash"
)

// topics creates and deletes many small topics, and then a large one.
func (r *rig) topics(ctx context.Context) error {
	return errors.Join(r.createAndDelete(ctx, createMany, deleteMany, span{kind: "many", topics: r.newTopics, per: 1}),
		r.createAndDelete(ctx, createLarge, deleteLarge, span{kind: "large", topics: 1, per: 2 * r.newTopics}))
}

func (r *rig) createAndDelete(ctx context.Context, creation, deletion string, s span) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	before := r.layout.spans.Load()
	s = r.layout.grow(s.kind, s.topics, s.per)
	led := &goal{name: creation, met: func(_ int, h *sentState) bool { return h.leader >= 0 },
		needs: func(id int32, i int) (bool, bool) { return i >= s.from && r.layout.has(i, id), i >= s.from }}
	created, err := r.timedWork(ctx, creation, s, func() error { return r.create(ctx, s, r.layout.replicas) }, led)
	if err != nil {
		return err
	}
	deleted, err := r.timedWork(ctx, deletion, s, func() error { return r.delete(ctx, s) })
	if r.layout.spans.Store(before); err != nil || !r.who.baton {
		return err
	}
	// The broker that crashes has none of these replicas, or the deletion would wait for it.
	create := func() error {
		return r.create(ctx, s, func(i int) []int32 { return rotated(r.layout.brokers[:factor], i) })
	}
	remove := func() error { return r.delete(ctx, s) }
	for _, tenths := range []time.Duration{1, 6} {
		err := r.withTopics(ctx, s, func() error { return r.crashDuring(ctx, creation, created*tenths/10, create) }, remove)
		if err == nil {
			err = r.withTopics(ctx, s, create, func() error { return r.crashDuring(ctx, deletion, deleted*tenths/10, remove) })
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// withTopics lets the stubs know some more topics from their creation to their deletion, during one of which a broker crashes.
func (r *rig) withTopics(ctx context.Context, s span, create, remove func() error) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	before := r.layout.spans.Load()
	r.layout.grow(s.kind, s.topics, s.per)
	for _, step := range []func() error{create, remove} {
		if err := step(); err != nil {
			return err
		}
	}
	r.layout.spans.Store(before)
	return r.rejoin(ctx, r.toLose())
}

func rotated(ids []int32, by int) []int32 { return slices.Concat(ids[by%len(ids):], ids[:by%len(ids)]) }

// timedWork ends when work has returned, and the stubs have met the goals.
func (r *rig) timedWork(ctx context.Context, name string, s span, work func() error, goals ...*goal) (time.Duration, error) {
	var ended time.Time
	u, begun, err := r.timedFrom(ctx, nil, func() (time.Time, error) {
		defer func() { ended = time.Now() }()
		return time.Now(), work()
	}, goals...)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	for _, g := range goals {
		if g.last().After(ended) {
			ended = g.last()
		}
	}
	u.Scenario, u.Seconds, u.Affected = name, ended.Sub(begun).Seconds(), s.topics*s.per
	r.report(u)
	return ended.Sub(begun), nil
}

// crashDuring ends the session of a broker some time after work has begun.
func (r *rig) crashDuring(ctx context.Context, name string, after time.Duration, work func() error) error {
	s, done := r.toLose(), make(chan error, 1)
	known := &goal{name: leadersKnow, met: func(_ int, h *sentState) bool { return h.leader >= 0 && h.leader != s.id },
		needs: func(id int32, i int) (bool, bool) {
			return i < r.partitions && r.layout.first(i) == s.id && id == r.layout.replicas(i)[1], false
		}}
	r.dirty = true
	_, crashed, err := r.timedFrom(ctx, []*stub{s}, func() (time.Time, error) {
		go func() { done <- work() }()
		sleep.For(ctx, after)
		crashed := time.Now()
		s.leave()
		return crashed, <-done
	}, known)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	r.report(result{Scenario: name + electionDuring, Seconds: known.last().Sub(crashed).Seconds()})
	return nil
}

const topicsTimeoutMs = 3_600_000

// create names the replicas, because the real broker must not get any.
func (r *rig) create(ctx context.Context, s span, replicas func(int) []int32) error {
	req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: topicsTimeoutMs}
	for n := range s.topics {
		t := kmsg.CreateTopicsRequestTopic{Topic: s.topic(n), NumPartitions: -1, ReplicationFactor: -1}
		for p := range s.per {
			t.ReplicaAssignment = append(t.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas(s.from + n*s.per + p)})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := kafka.Ask(ctx, r.process.addr, req)
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("creating %s: %w", t.Topic, err)
		}
	}
	return nil
}

// delete returns when ZooKeeper has only the topics with which the scenarios begin.
func (r *rig) delete(ctx context.Context, s span) error {
	req := &kmsg.DeleteTopicsRequest{Version: 5, TimeoutMillis: topicsTimeoutMs}
	for n := range s.topics {
		req.TopicNames = append(req.TopicNames, s.topic(n))
	}
	resp, err := kafka.Ask(ctx, r.process.addr, req)
	if err != nil {
		return err
	}
	for _, t := range resp.(*kmsg.DeleteTopicsResponse).Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("deleting %s: %w", *t.Topic, err)
		}
	}
	return kafka.Eventually(ctx, "the end of the deletion", func(context.Context) (bool, error) {
		_, stat, err := r.conn.Exists("/brokers/topics")
		return err == nil && int(stat.NumChildren) == r.partitions/perTopic, err
	})
}
