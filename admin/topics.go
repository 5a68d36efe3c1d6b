package admin

import (
	"cmp"
	"context"
	"math"
	"net/http"

	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/analysis/whatif"
)

// PathTopics lists topics, with ?search=WORDS, &sort=COLUMN, &reverse=true and &limit=N.
const PathTopics = "/api/v1/topics"

// topics searches and sorts here, so that a page gets only the rows that it shows, also through ZooKeeper.
func (s *Server) topics(ctx context.Context, r *http.Request) (usage.TopicList, error) {
	values := r.URL.Query()
	limit, err := limitOf(values)
	if err != nil {
		return usage.TopicList{}, err
	}
	q := usage.TopicQuery{Search: values.Get("search"), Sort: values.Get("sort"), Reverse: values.Get("reverse") == "true", Limit: limit,
		UnhealthyFirst: values.Get("unhealthy-first") == "true"}
	if err := q.Check(); err != nil {
		return usage.TopicList{}, Usage("%w", err)
	}
	all, err := awaitShared(ctx, s.topicLists)
	if wantsLastTraffic(r) {
		all = all.WithLastTraffic()
	}
	return all.Select(q), err
}

// topic lists the partitions of one topic, with ?offset=N and &limit=N.
func (s *Server) topic(ctx context.Context, r *http.Request) (usage.TopicView, error) {
	name := r.PathValue("topic")
	limit, badLimit := limitOf(r.URL.Query())
	offset, badOffset := numberOf(r.URL.Query(), "offset", 0, 0, math.MaxInt32)
	if err := cmp.Or(badLimit, badOffset); err != nil {
		return usage.TopicView{}, err
	}
	return sharedAnswer(ctx, s, r, func(ctx context.Context) (usage.TopicView, error) {
		return withSnapshot(ctx, s, []string{name}, func(d *snapshot.Document) (usage.TopicView, error) {
			if d.Topic(name) == nil {
				return usage.TopicView{}, &whatif.UnknownTopicError{Topic: name}
			}
			return *usage.ViewTopic(d, d.Topic(name), offset, limit), nil
		})
	})
}

// listTopics computes the list that requests share.
func (s *Server) listTopics(ctx context.Context) (usage.TopicList, error) {
	return withSnapshot(ctx, s, nil, func(d *snapshot.Document) (usage.TopicList, error) { return usage.ListTopics(d), nil })
}
