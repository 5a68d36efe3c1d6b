package topics

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/outbox"
)

// CreateTopics and CreatePartitions succeed when clients can use the new partitions. Kafka's controller waits for its own broker, however
// long that needs for its logs. Baton has no broker, so it waits for all of them. A broker that is silent looks like one that creates
// logs, so the others show how long that takes.

// countEvery is how often the confirmations of a topic are counted while a connected broker lacks some.
const countEvery api.Millis = 500

// readiness follows the brokers' confirmations of a topic whose znode a call has written.
type readiness struct {
	written  api.Millis
	advanced api.Millis // the last time after which a broker has confirmed something of the topic; see also Reach.LastNewLog
	counted  api.Millis
	last     *outbox.Reach // nil before the first count
}

func (env *Env) newReadiness() *readiness { return &readiness{written: env.Now} }

// isReady reports whether the client that has created a topic can get its answer. Enough brokers always have to know the topic (suffices).
// The other connected brokers are awaited until hurryAt, or until none has confirmed anything for too long, so that a silent one blocks no
// client. Too long is Settings.ToldWait, or half the time that the confirmations have taken so far if that is more. isReady notes their
// progress in r, which is nil until the topic is written.
func (env *Env) isReady(name string, r *readiness, hurryAt api.Millis) bool {
	t := env.Image.Topic(name)
	if r == nil || t == nil || !env.hasLeaders(t) {
		return false
	}
	hurries := env.Now >= hurryAt
	if env.allUpToDate(t) {
		return suffices(env.Outbox.ReachOf(t), hurries)
	}
	if r.last == nil || env.Now >= r.counted+countEvery || r.counted < hurryAt && hurries {
		reach := env.Outbox.ReachOf(t)
		switch {
		case r.last == nil:
			r.advanced = env.Now
		case reach.Missing < r.last.Missing:
			r.advanced = r.counted
		}
		r.last, r.counted, r.advanced = &reach, env.Now, max(r.advanced, reach.LastNewLog)
	}
	return suffices(*r.last, hurries) && env.Now >= min(hurryAt, r.advanced+max(env.Settings.ToldWait, (r.advanced-r.written)/2))
}

// isUsable reports whether a topic counts as created at the client's time-out, although some brokers may not know it.
func (env *Env) isUsable(name string) bool {
	t := env.Image.Topic(name)
	return t != nil && env.hasLeaders(t) && suffices(env.Outbox.ReachOf(t), true)
}

// suffices reports whether enough brokers know a topic for a success. Silent leaders are no error under Kafka's controller. One is probably
// about to be replaced, whereas several may be creating their logs, so they are awaited while the client has time.
func suffices(r outbox.Reach, hurries bool) bool {
	return r.Complete > 0 && (hurries || r.UnawareLeaders <= 1)
}

// hasLeaders reports whether all partitions of a topic have leaders. It is called after each step, and the last partition gets its leader
// last, so it looks at that one first.
func (env *Env) hasLeaders(t *cluster.Topic) bool {
	for i := len(t.Partitions) - 1; i >= 0; i-- {
		if !env.Image.HasLeader(&t.Partitions[i]) {
			return false
		}
	}
	return true
}

// allUpToDate reports whether the connected brokers have confirmed all partitions of a topic. The last one is the likeliest to be missing.
func (env *Env) allUpToDate(t *cluster.Topic) bool {
	for i := len(t.Partitions) - 1; i >= 0; i-- {
		if !env.Outbox.AllUpToDate(&t.Partitions[i]) {
			return false
		}
	}
	return true
}
