package zkstore

import (
	"context"
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/znode"
)

// topicQueue has the topics that wait to be read. Taking some costs nothing for the others, because all topics of the cluster may wait.
type topicQueue struct {
	// polled has all of them. True: there was no event, so a change means that the watch was lost.
	polled map[string]bool
	// Each one is either in fresh, if no read has found it yet, or in known. The last ones are read first: a topic that has just changed
	// must not wait for the reads after a claim.
	fresh, known []string
}

// queueTopic has a topic read because of an event, or without one if polled is set.
func (r *runner) queueTopic(name string, polled bool) {
	q := &r.topics
	was, waits := q.polled[name]
	switch {
	case waits:
		polled = polled && was
	case r.st.delivered.neverRead(name):
		q.fresh = append(q.fresh, name)
	default:
		q.known = append(q.known, name)
	}
	q.polled[name] = polled
}

// readTopics reads some of the waiting topics, new ones first. After an error they keep waiting.
func (r *runner) readTopics(ctx context.Context) error {
	q := &r.topics
	if len(q.polled) == 0 {
		return nil
	}
	from, most, read := &q.fresh, newSlice, r.newTopics
	if len(q.fresh) < client.ManyReads {
		q.known, q.fresh = append(q.known, q.fresh...), nil
		from, most, read = &q.known, topicSlice, r.st.readTopics
	}
	rest := max(0, len(*from)-most)
	names := slices.Sorted(slices.Values((*from)[rest:]))
	ev, err := read(ctx, names)
	if err != nil {
		return err
	}
	for _, t := range ev.Topics {
		r.throttles.add(job.TopicEntity(t.Name)) // a topic is created without a notification
		if q.polled[t.Name] {
			r.unreported(false, znode.TopicPath(t.Name))
		}
	}
	for _, name := range names {
		delete(q.polled, name)
	}
	if *from = (*from)[:rest]; len(q.polled) == 0 && cap(*from) > newSlice {
		*q = topicQueue{polled: map[string]bool{}} // a map keeps its memory
	}
	if len(ev.Topics)+len(ev.Gone) > 0 {
		r.sink(ev)
	}
	return nil
}

// topicList finds new and missing topics. After a reconnect the others are read as well.
func (r *runner) topicList(ctx context.Context) (changed bool, err error) {
	if r.postpones(&r.topicsPace, znode.PathTopics) {
		return false, nil
	}
	all := r.reading.resync
	names, err := r.st.s.conn.WatchList(ctx, znode.PathTopics) // a long list, read after each new topic
	if err != nil {
		return false, err
	}
	r.topicsPace.read(len(names))
	existing := make(map[string]bool, len(names))
	for _, name := range names {
		existing[name] = true
		isNew := r.st.delivered.neverRead(name)
		changed = changed || isNew
		if _, waits := r.topics.polled[name]; !waits && (all || isNew) {
			r.queueTopic(name, all)
		}
	}
	for name := range r.st.delivered.topics {
		if !existing[name] {
			changed = true
			r.queueTopic(name, false) // the read shows whether it was deleted, or deleted and created again
		}
	}
	return changed, nil
}

// newTopics reads many new topics by multiRead.
func (r *runner) newTopics(ctx context.Context, names []string) (api.TopicsChanged, error) {
	ev, err := r.st.topicsAtOnce(ctx, names)
	if err != nil {
		return ev, err
	}
	r.unwatched = append(r.unwatched, names...)
	// The topics may have been read from a server that is ahead of the connected one, whose older list would lack a recreated topic.
	return ev, r.st.s.conn.CatchUp(ctx)
}

// watchTopics marks the topics without a watch for reading, which sets the watch.
func (r *runner) watchTopics() {
	for _, name := range r.unwatched {
		if _, waits := r.topics.polled[name]; !waits && r.st.delivered.topics[name] != nil {
			r.queueTopic(name, false)
		}
	}
	r.unwatched = nil
}
