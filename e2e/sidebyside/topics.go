package main

import "context"

// created is the goal that all is known of the partitions of a span.
func (r *rig) created(s span) *goal {
	return &goal{name: "all",
		needs: func(id int32, i int) (bool, bool) { return i >= s.from && r.layout.has(i, id), i >= s.from },
		met:   func(_ int, h *sentState) bool { return h.leader >= 0 }}
}

// createTopics times the creation of new topics, whose znodes write creates, and compares their states.
func (r *rig) createTopics(ctx context.Context, name, kind string, topics, per int, write func(span) error) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	s := r.layout.grow(kind, topics, per)
	if err := r.timed(ctx, name, topics*per, nil, func() error { return write(s) }, r.created(s)); err != nil {
		return err
	}
	return r.same(ctx, name, true)
}

// oneByOne writes a topic when the one before is written, whatever the controller has made of it.
func (r *rig) oneByOne(s span) error {
	for n := range s.topics {
		if _, err := r.conn.Create(topicPath(s.topic(n)), r.layout.assignment(s, n), 0, open); err != nil {
			return err
		}
	}
	return nil
}

func (r *rig) oneTopic(ctx context.Context) error {
	return r.createTopics(ctx, "one topic", "one", 1, r.storm, r.oneByOne)
}

func (r *rig) manyTopics(ctx context.Context) error {
	return r.createTopics(ctx, "many topics at once", "many", r.storm, 1, func(s span) error {
		return inBatches(ctx, r.conn, s.topics, func(n int) []any {
			return []any{create(topicPath(s.topic(n)), r.layout.assignment(s, n))}
		})
	})
}

func (r *rig) eachTopic(ctx context.Context) error {
	return r.createTopics(ctx, "many topics one by one", "each", r.storm, 1, r.oneByOne)
}
