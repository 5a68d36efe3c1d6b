package coresim

import (
	"slices"
	"strings"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/partition"
	"baton/testbed/judge"
)

// comesBack: topics of these names are created again and again, and go only by deletion.
func comesBack(name string) bool { return strings.HasPrefix(name, "del-") }

// commitDeletion applies a write of a deletion under the fence.
func (z *zookeeper) commitDeletion(r api.Result, w api.WriteBody) api.Result {
	conflict := func(why string) api.Result {
		r.Outcome, r.Reason = api.Conflict, why
		return r
	}
	switch b := w.(type) {
	case api.ConfirmMarker:
		if z.topics[b.Topic] == nil || !z.deleting[b.Topic] {
			z.s.mark("marker-refuted")
			return conflict("no marker")
		}
		z.doomed[b.Topic] = true
	case api.MarkTopic:
		if z.topics[b.Topic] == nil {
			return conflict("no topic")
		}
		z.tick()
		z.deleting[b.Topic] = true
		z.s.watchWork()
	case api.DropMarker:
		if z.topics[b.Topic] != nil && !b.Known {
			return conflict("the topic exists")
		}
		z.tick()
		delete(z.deleting, b.Topic)
		z.s.watchWork()
	case api.DeleteTopic:
		return z.deleteSlice(r, b)
	}
	return r
}

// deleteSlice removes one state at a time, so that roles change in the middle; the rest in
// the end.
func (z *zookeeper) deleteSlice(r api.Result, b api.DeleteTopic) api.Result {
	t := z.topics[b.Name]
	switch {
	case t == nil:
		delete(z.deleting, b.Name)
		return r
	case t.version != b.Version:
		r.Outcome, r.Reason = api.Conflict, "version"
		return r
	}
	z.tick()
	z.s.checkRemoved(b.Name, t)
	for i := range t.parts {
		if id := (partition.ID{Topic: b.Name, Number: int32(i)}); z.states[id] != nil {
			z.bury(id)
			r.More = true
			return r
		}
	}
	for i := range t.parts {
		id := partition.ID{Topic: b.Name, Number: int32(i)}
		delete(z.s.acked, id)
		delete(z.s.excuses.unclean, id)
		delete(z.s.excuses.replaced, id)
		delete(z.s.forgetting.uncleanAt, id)
		delete(z.s.ends, id)
		delete(z.s.forgetting.announced, id)
		for _, baton := range z.s.batons {
			for _, r := range t.parts[i].Replicas {
				delete(baton.bounced, bounce{id, r})
			}
		}
	}
	delete(z.topics, b.Name)
	delete(z.deleting, b.Name)
	delete(z.doomed, b.Name)
	delete(z.throttles, "topics/"+b.Name)
	z.s.mark("deleted")
	z.s.trace("zk: topic %s is deleted", b.Name)
	z.s.watchTopics()
	z.s.watchWork()
	return r
}

// marker asks for a topic's deletion, by the znode or by the API, or takes that back
// before anybody has seen to it.
func (s *sim) marker() {
	names := slices.DeleteFunc(ordered.Keys(s.zk.topics), func(n string) bool { return n == "t0" })
	if len(names) == 0 {
		return
	}
	name := pick(&s.r, names)
	b := pick(&s.r, s.batons)
	switch {
	case s.zk.deleting[name] && !s.zk.doomed[name] && s.r.chance(50):
		delete(s.zk.deleting, name)
	case b.up && s.r.chance(50):
		body := api.DeleteTopics{Topics: []api.TopicToDelete{{Name: name}}, Timeout: s.r.between(0, 5000)}
		s.callBaton(b, body, func(r api.ReplyBody) {
			if a, ok := r.(api.DeleteTopicsReply); ok && a.Topics[0].Err == nil {
				s.mark("deletion-answered")
			}
		})
		return
	case s.r.chance(10):
		s.zk.deleting["no-such-topic"] = true
	default:
		s.zk.deleting[name] = true
	}
	s.watchWork()
}

// checkRemoved: when the znodes of a topic begin to go, no broker has a log of it left, be
// it alive or not.
func (s *sim) checkRemoved(name string, t *topicNode) {
	for i, l := range t.parts {
		id := partition.ID{Topic: name, Number: int32(i)}
		for _, r := range l.Replicas {
			if r < firstBaton && s.broker(r).logs[id] != nil && !s.leavesLog(r, id) {
				s.failf(judge.C, "the znodes of %v go and broker %d still has its log", id, r)
			}
		}
	}
}

// checkGone: nobody is told that a topic is gone that is there and was not to be deleted.
func (s *sim) checkGone(b *baton, id partition.ID) {
	if int32(b.fence.Epoch) == s.zk.epoch && s.zk.replicas(id) != nil && !s.zk.doomed[id.Topic] {
		s.mark("gone-told-late") // of the topic before this one; what is there now is told after it
	}
}

// grow asks for more partitions of a topic.
func (s *sim) grow() {
	b := pick(&s.r, s.batons)
	names := ordered.Keys(s.zk.topics)
	name := pick(&s.r, names)
	n := len(s.zk.topics[name].parts)
	if !b.up || n > 4 {
		return
	}
	body := api.CreatePartitions{Topics: []api.CreatePartitionsTopic{{Name: name, Count: int32(n + 1)}}, Timeout: s.r.between(0, 3000)}
	s.callBaton(b, body, func(r api.ReplyBody) {
		if a, ok := r.(api.CreatePartitionsReply); ok && a.Topics[0].Err == nil {
			s.mark("grown")
		}
	})
}

// addPartition adds one as kafka-topics --zookeeper of old did, without asking.
func (s *sim) addPartition() {
	name := pick(&s.r, ordered.Keys(s.zk.topics))
	t := s.zk.topics[name]
	if len(t.parts) > 4 {
		return
	}
	s.asked(partition.ID{Topic: name, Number: int32(len(t.parts))}, t.parts[0].TargetReplicas())
	t.parts = append(t.parts, partition.Assignment{Replicas: slices.Clone(t.parts[0].TargetReplicas())})
	t.version++
	t.mzxid = s.zk.tick()
	if s.zk.doomed[name] {
		s.mark("added-while-deleted")
	}
	s.watchTopics()
}
