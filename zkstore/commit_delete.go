package zkstore

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"

	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// marker checks or creates a topic's marker if the topic exists. That may be repeated: if the marker was created already, it has the same effect.
func (c *commit) marker(ctx context.Context, topic string, op jute.MultiOp) (api.Result, error) {
	return repeat(znode.MarkerPath(topic), func() (api.Result, error) {
		switch a, err := c.attempt(ctx, "marker of topic "+topic, c.s.tree.OpCheck(znode.TopicPath(topic), -1), op); {
		case err != nil:
			return api.Result{}, err
		case a.class == client.NodeExists:
			return applied(0), nil
		case a.class == client.NoNode:
			return conflict("topic " + topic + " or its marker does not exist"), nil
		default:
			return a.result(znode.MarkerPath(topic), applied(0))
		}
	})
}

// dropMarker removes a marker unless the topic exists. No controller creates a topic while its marker exists, so a read before the
// deletion is enough. Kafka's controller removes topic, configuration and marker one after the other. If it was stopped in between,
// this deletes the rest: the next topic of that name would get the old configuration.
func (c *commit) dropMarker(ctx context.Context, w api.DropMarker) (api.Result, error) {
	if w.Known {
		return c.deleteAll(ctx, []string{znode.MarkerPath(w.Topic)})
	}
	switch exists, err := c.s.conn.Has(ctx, znode.TopicPath(w.Topic)); {
	case err != nil:
		return api.Result{}, err
	case exists:
		return conflict(znode.TopicPath(w.Topic) + " exists"), nil
	}
	return c.deleteAll(ctx, []string{znode.TopicConfigPath(w.Topic), znode.MarkerPath(w.Topic)})
}

// deleteAll deletes znodes in their order, whatever their versions are. One that does not exist counts as deleted.
func (c *commit) deleteAll(ctx context.Context, paths []string) (api.Result, error) {
	paths = slices.Clone(paths)
	for unknowns := 0; len(paths) > 0; {
		n := min(len(paths), c.s.cfg.MaxBatch)
		switch a, err := c.attempt(ctx, "deleting notifications", c.s.tree.OpDeletes(paths[:n])...); {
		case err != nil:
			return api.Result{}, err
		case a.ok:
			paths, unknowns = paths[n:], 0
		case a.unknown && unknowns < maxAttempts: // deleting again finds out
			unknowns++
		case a.failed >= 0 && a.class == client.NoNode:
			paths = slices.Delete(paths, a.failed, a.failed+1)
		default:
			return failed(paths[max(a.failed, 0)], a.err), nil
		}
	}
	return applied(0), nil
}

// removal is the deletion of some of a topic's znodes in one multi.
type removal struct {
	s     *Session
	topic string
	// paths have to be deleted, children before their parents. The marker is the last one, and only there if nothing else is left of the topic.
	paths       []string
	left        []string // the partitions for the next multis
	more        bool     // the topic has more znodes than paths
	topicExists bool     // then the multi begins with a check of the topic's version
}

// expandRounds limits how often the unexpected children of a znode are added to a multi.
const expandRounds = 20

// deleteTopic deletes as many of a topic's znodes as one multi takes, children first. The last multi deletes the topic, its
// configuration and its marker together, so that none of them is left without the others.
func (c *commit) deleteTopic(ctx context.Context, w api.DeleteTopic) (api.Result, error) {
	c.st.parents.forget(w.Name)
	r := removal{s: c.s, topic: w.Name}
	var err error
	if r.left = c.st.removals.take(w); len(r.left) > r.partitionsAtOnce() {
		r.topicExists = true // otherwise the multi fails, and choose follows
		r.takeNext()
	} else {
		err = r.choose(ctx)
	}
	for unknowns, expanded := 0, 0; err == nil && len(r.paths) > 0; {
		var check []jute.MultiOp
		if r.topicExists {
			check = append(check, c.s.tree.OpCheck(znode.TopicPath(w.Name), w.Version))
		}
		var a attempt
		if a, err = c.attempt(ctx, "deleting topic "+w.Name, append(check, c.s.tree.OpDeletes(r.paths)...)...); err != nil {
			break
		}
		switch at := a.failed - len(check); {
		case a.ok:
			r.paths = nil
			c.st.removals.keep(w, r.left)
		case a.unknown && unknowns < maxAttempts:
			unknowns++
			err = r.choose(ctx)
		case a.failed == 0 && r.topicExists && a.class == client.NoNode:
			err = r.choose(ctx)
		case a.class == client.BadVersion:
			return conflict(znode.TopicPath(w.Name) + ": found another version"), nil
		case a.failed == 0 && r.topicExists:
			return failed(znode.TopicPath(w.Name), a.err), nil
		case at >= 0 && a.class == client.NoNode:
			r.paths = slices.Delete(r.paths, at, at+1)
		case at >= 0 && errors.Is(a.err, client.ErrNotEmpty) && expanded < expandRounds:
			expanded++
			err = r.expand(ctx, at)
		default:
			return failed(r.paths[max(at, 0)], a.err), nil
		}
	}
	return api.Result{Outcome: api.Applied, More: r.more}, err
}

// choose selects the znodes of the next multi.
func (r *removal) choose(ctx context.Context) error {
	var err error
	if r.topicExists, err = r.s.conn.Has(ctx, znode.TopicPath(r.topic)); err != nil {
		return err
	}
	if r.left, err = r.s.tree.Children(ctx, znode.PartitionsPath(r.topic)); err == nil {
		r.takeNext()
	}
	return err
}

// partitionsAtOnce allows two deletions for each, and leaves room for the last ones.
func (r *removal) partitionsAtOnce() int { return max(1, r.s.cfg.MaxBatch/2-2) }

func (r *removal) takeNext() {
	n := min(r.partitionsAtOnce(), len(r.left))
	r.paths, r.more = nil, len(r.left) > n
	for _, name := range r.left[:n] {
		partition := znode.ChildPath(znode.PartitionsPath(r.topic), name)
		if n, err := strconv.Atoi(name); err == nil && strconv.Itoa(n) == name {
			r.paths = append(r.paths, partition+"/state")
		}
		r.paths = append(r.paths, partition)
	}
	if r.left = r.left[n:]; !r.more {
		r.paths = append(r.paths, lastOfTopic(r.topic)...)
	}
}

// lastOfTopic returns the znodes that are deleted together, after those of the partitions.
func lastOfTopic(topic string) []string {
	return []string{znode.PartitionsPath(topic), znode.TopicPath(topic), znode.TopicConfigPath(topic), znode.MarkerPath(topic)}
}

// removals has the partitions that the last write of a large topic's deletion has left, so that they are not listed for each multi. It is
// only a hint: the last multi always follows a new list.
type removals struct {
	mu   sync.Mutex
	of   api.DeleteTopic
	left []string
}

func (r *removals) keep(w api.DeleteTopic, left []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(left) > 0 {
		r.of, r.left = w, left
	}
}

func (r *removals) take(w api.DeleteTopic) (left []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.of == w {
		left, r.left = r.left, nil
	}
	return left
}

// expand puts the children of a znode before it. It lists one level; the next attempt finds deeper levels in the same way.
func (r *removal) expand(ctx context.Context, at int) error {
	names, err := r.s.tree.Children(ctx, r.paths[at])
	if err != nil {
		return err
	}
	limit := r.s.cfg.MaxBatch
	r.more = r.more || len(names) > limit
	below := znode.ChildPaths(r.paths[at], names[:min(len(names), limit)])
	if r.more && len(below) == limit {
		r.paths = below // the others are deleted by the next multi
		return nil
	}
	r.paths = slices.Insert(r.paths, at, below...)
	return nil
}
