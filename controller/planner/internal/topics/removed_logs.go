package topics

import (
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
)

// An operator who removes a topic by hand often deletes its logs from the disks, too. No command could then end the warning, so Baton
// forgets a removed topic of which no replica has a log. A broker drops such a log only when it restarts, so each registration is asked
// once.

// listRemovedAfter is the time before a broker is asked for its logs, and before its repetition after an error. Until then, a broker may
// still be creating the logs of a new topic.
const listRemovedAfter api.Millis = 60_000

// removedLogs is what one registration of a broker has of the removed topics.
type removedLogs struct {
	registration epoch.Broker
	askAt        api.Millis      // never after the request
	seq          uint64          // of the request
	topics       map[string]bool // nil: unknown
}

// Tick forgets the stateless topics that exist again, and asks for logs while a topic is removed.
func (rt *RemovedTopics) Tick() {
	for _, name := range ordered.Keys(rt.stateless) {
		if rt.exists(name) {
			rt.Drop(name, 0)
		}
	}
	if len(rt.removed)+len(rt.stateless) == 0 {
		return
	}
	for _, b := range rt.env.Image.Brokers() {
		switch l := rt.lists[b.ID]; {
		case l == nil || l.registration != b.Epoch:
			rt.lists[b.ID] = &removedLogs{registration: b.Epoch, askAt: rt.env.Now + listRemovedAfter}
		case rt.env.Now >= l.askAt:
			l.askAt, l.seq = kernel.Never, rt.env.AskForLogs(b)
		}
	}
}

// DropBroker forgets what a broker has listed.
func (rt *RemovedTopics) DropBroker(id int32) { delete(rt.lists, id) }

// LogDirsRead handles an answer to DescribeLogDirs, which may be another area's. It forgets each removed topic of which no replica can have
// a log. An answer with a failed directory proves nothing, and is asked for again.
func (rt *RemovedTopics) LogDirsRead(e api.LogDirsRead) {
	l := rt.lists[e.Broker]
	if l == nil || l.seq != e.Seq {
		return
	}
	if e.Load == nil || e.Load.HasFailedDir {
		l.askAt = rt.env.Now + listRemovedAfter
		return
	}
	l.topics = map[string]bool{}
	for id := range e.Load.Logs {
		if _, removed := rt.IDOf(id.Topic); removed {
			l.topics[id.Topic] = true
		}
	}
	for _, name := range rt.Names() {
		if !rt.brokersOf(name).Any(func(b int32) bool { return rt.mayHaveLog(b, name) }) {
			rt.Drop(name, 0)
			rt.env.Note(kernel.TopicNote(name, "no replica of the removed topic %s has a log any more", name))
		}
	}
}

// brokersOf returns the brokers in the last assignment of a removed topic.
func (rt *RemovedTopics) brokersOf(name string) isr.Set {
	brokers := rt.stateless[name].brokers
	if r := rt.removed[name]; r != nil {
		for i := range r.partitions {
			brokers = kernel.Union(brokers, r.partitions[i].Assignment.Replicas)
		}
	}
	return brokers
}

// mayHaveLog reports whether a broker has listed a log of a removed topic, or has not answered yet.
func (rt *RemovedTopics) mayHaveLog(broker int32, topic string) bool {
	l := rt.lists[broker]
	return !rt.env.Image.Forgotten(broker) && !rt.env.Image.IsBaton(broker) && (l == nil || l.topics == nil || l.topics[topic])
}
