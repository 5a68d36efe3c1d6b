package admin

import (
	"context"
	"net/http"

	"baton/internal/capacity/usage"
	"baton/snapshot"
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
	q := usage.TopicQuery{Search: values.Get("search"), Sort: values.Get("sort"), Reverse: values.Get("reverse") == "true", Limit: limit}
	if err := q.Check(); err != nil {
		return usage.TopicList{}, Usage("%w", err)
	}
	all, err := awaitShared(ctx, s.topicLists)
	return all.Select(q), err
}

// listTopics computes the list that requests share.
func (s *Server) listTopics(ctx context.Context) (usage.TopicList, error) {
	return withSnapshot(ctx, s, nil, func(d *snapshot.Document) (usage.TopicList, error) { return usage.ListTopics(d), nil })
}
