package zkstore

import (
	"context"
	"strings"

	"baton/controller/api"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// throttleReads follows the throttle settings of all brokers and topics while a job has not ended. Like a broker, it reads all of them
// once, and then those that notifications name.
type throttleReads struct {
	followed bool
	unlisted bool // the entities have not been listed yet
	inherits bool // the claim has found the job, so the first elections go first
	unread   int  // how many entities at the front of the queue belong to the first read
	queue    []string
	queued   map[string]bool
}

func (t *throttleReads) add(entity string) {
	if t.followed && !t.queued[entity] && (strings.HasPrefix(entity, "topics/") || strings.HasPrefix(entity, "brokers/")) {
		t.queue, t.queued[entity] = append(t.queue, entity), true
	}
}

// followThrottles begins or ends with a new head of the job. The planner learns that before it gets the head.
func (r *runner) followThrottles(head jute.Znode, inherits bool) {
	h, err := znode.DecodeOwnZnode(znode.PathJob, head, znode.DecodeJobHead)
	if open := h != nil && h.NeedsController(); err == nil && open != r.throttles.followed {
		r.throttles = throttleReads{followed: open, unlisted: open, inherits: inherits, queued: map[string]bool{}}
		r.sink(api.ThrottlesRead{Reset: true, More: open})
		r.sink(api.NotificationsCounted{Count: len(r.st.delivered.changes)})
	}
}

func (r *runner) throttlesAreDue() bool {
	t := &r.throttles
	yields := t.inherits && r.ticks == 0 && len(r.st.delivered.topics) > topicSlice
	return !yields && (t.unlisted || len(t.queue) > 0)
}

// readThrottles reads some of the waiting entities. One that is unreadable counts as without throttles.
func (r *runner) readThrottles(ctx context.Context) error {
	t, s := &r.throttles, r.st.s
	if !r.throttlesAreDue() {
		return nil
	}
	if t.unlisted {
		for _, kind := range []string{"brokers", "topics"} {
			names, err := s.tree.Children(ctx, znode.ChildPath(znode.PathConfig, kind))
			if client.Unless(client.Refused, err) != nil {
				return err
			}
			for _, name := range names {
				t.add(kind + "/" + name)
			}
		}
		t.unlisted, t.unread = false, len(t.queue)
	}
	entities := t.queue[:min(len(t.queue), topicSlice)]
	nodes, err := s.tree.GetAll(ctx, znode.ChildPaths(znode.PathConfig, entities), s.conn.Read)
	if err != nil {
		return err
	}
	t.queue, t.unread = t.queue[len(entities):], max(t.unread-len(entities), 0)
	ev := api.ThrottlesRead{Settings: make(map[string]map[string]string, len(entities)), More: t.unread > 0}
	for i, entity := range entities {
		delete(t.queued, entity)
		ev.Settings[entity] = decodeCopySettings(nodes[i].Data).Throttles
	}
	r.sink(ev)
	return nil
}
