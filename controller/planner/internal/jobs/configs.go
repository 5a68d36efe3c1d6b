package jobs

import (
	"maps"
	"slices"
	"strings"

	"baton/cluster/job"
	"baton/controller/api"
)

// This file follows the throttle settings of the whole cluster while a job is open, and finds those of other tools that are in the job's
// way. They arrive between rounds, and each round calls findListed before it advances or starts a step. throttle_rules.go draws the
// consequences. All listed replicas of a broker share its rate, which is why the job's rate would slow those that another tool has listed.

// foundThrottles is what ZooKeeper has, whichever tool has set it. noteWritten adds the job's own writes at once.
type foundThrottles struct {
	job.Configs
	reading bool                  // more parts follow; until then no rate is written, a hold waits, and the job does not end
	setAt   map[string]api.Millis // by entity: when a list has changed or a rate has appeared, plus the brokers' delay

	changed map[string]bool         // topics whose lists have to be compared with their replicas
	listed  map[int32]*listedTopics // by broker
}

// listedTopics are the topics in which another tool has listed a broker's replica as a follower.
type listedTopics struct {
	names map[string]bool
	first string     // of the names; empty if it has to be found again
	since api.Millis // when the job's rate began to concern them
}

// configs returns the settings with the rules of the brokers' release. Rates have to be read through it. ts.found is enough for lists and
// plain values.
func (ts *jobThrottles) configs() *job.Configs {
	ts.found.DefaultsApply = job.DefaultsApplyIn(ts.env.Settings.Inherited.Release)
	return &ts.found.Configs
}

// ThrottlesRead takes over settings from ZooKeeper. They arrive in parts when a job begins, and no throttled step starts before the last
// one. Later events have the settings that have changed, by the job's own writes, too. It writes nothing: the next round rewrites a
// throttle that is missing.
func (js *Jobs) ThrottlesRead(e api.ThrottlesRead) {
	if complete := js.throttles.read(e); complete && js.job.inherits() && js.carriesOut() {
		js.throttles.inheritThrottles(true)
	}
}

// read takes over a part of the settings, and reports whether it was the last of several.
func (ts *jobThrottles) read(e api.ThrottlesRead) (complete bool) {
	f := &ts.found
	if e.Reset {
		*f = foundThrottles{}
	}
	for entity, settings := range e.Settings {
		f.set(entity, settings, ts.env.Now+ts.brokersDelay())
		for _, t := range ts.in(entity) {
			t.checkAgainst(ts.configs())
		}
	}
	complete = f.reading && !e.More
	f.reading = e.More
	return complete
}

// set replaces the throttle settings of an entity. at is when the brokers will have applied them; a copy that relies on another tool's
// throttle starts only after that. A rate that merely changes its value delays no copy, because the old one is in force. awaitsThrottle
// reads these times. Without settings, as for a deleted topic, the entity is dropped.
func (f *foundThrottles) set(entity string, settings map[string]string, at api.Millis) {
	topic, isTopic := strings.CutPrefix(entity, "topics/")
	if f.setAt == nil {
		f.setAt = map[string]api.Millis{}
	}
	switch last := f.Of(entity); {
	case len(settings) == 0:
		delete(f.setAt, entity)
	case isTopic && !maps.Equal(last, settings) || len(settings) > len(last):
		f.setAt[entity] = at
	}
	f.Set(entity, settings)
	if isTopic {
		f.listChanged(topic)
	}
}

// listChanged is called when the list of a topic may have changed, or its replicas, or which of its entries are the job's. It only marks
// the topic for findListed. The name is empty for a broker's throttle.
func (f *foundThrottles) listChanged(topic string) {
	if topic == "" || len(f.listed) == 0 && f.Of(job.TopicEntity(topic)) == nil {
		return
	}
	if f.changed == nil {
		f.changed, f.listed = map[string]bool{}, map[int32]*listedTopics{}
	}
	f.changed[topic] = true
}

// findListed compares the lists that have changed with their topics. slowedOn and withdrawsRate use the result. The time of withdrawsRate
// does not run while a broker has another tool's rate, because the job's is not in force then.
func (ts *jobThrottles) findListed() {
	f := &ts.found
	if f.reading || ts.job.KeepThrottles {
		return
	}
	for topic := range f.changed {
		for _, l := range f.listed {
			delete(l.names, topic)
			if l.first >= topic {
				l.first = ""
			}
		}
		for _, b := range ts.listedByOthers(topic) {
			if f.listed[b] == nil {
				f.listed[b] = &listedTopics{names: map[string]bool{}, since: ts.env.Now}
			}
			f.listed[b].names[topic] = true
		}
	}
	clear(f.changed)
	for b, l := range f.listed {
		switch {
		case len(l.names) == 0:
			delete(f.listed, b)
		case l.first == "":
			l.first = slices.Min(slices.Collect(maps.Keys(l.names)))
		}
		if ts.hasForeignRate(b) {
			l.since = ts.env.Now
		}
	}
}

// listedByOthers returns the broker of each replica that a topic's list covers without the job. Leaders count, because they may become
// followers. It is asked again only after listChanged, so neither it nor isForeignEntry can depend on leaders, ISRs or rates.
func (ts *jobThrottles) listedByOthers(topic string) (brokers []int32) {
	t, list := ts.env.Image.Topic(topic), ts.found.List(job.Follower, topic)
	if t == nil {
		return nil
	}
	if list.All {
		for _, p := range t.Partitions {
			brokers = append(brokers, p.Assignment.Replicas...)
		}
	}
	for r := range list.Entries {
		if p := t.Partition(r.Partition); p != nil && slices.Contains(p.Assignment.Replicas, r.Broker) && ts.isForeignEntry(topic, r) {
			brokers = append(brokers, r.Broker)
		}
	}
	return brokers
}

// isForeignEntry reports whether a replica would stay listed if the job removed its entries. No copy starts under such an entry, except for
// a repair or with KeepThrottles.
func (ts *jobThrottles) isForeignEntry(topic string, r job.Replica) bool {
	list, own := ts.found.List(job.Follower, topic), ts.all[job.TopicEntity(topic)]
	return list.All || list.Entries[r] && (own == nil || !slices.Contains(own.Own, r))
}

// hasForeignRate reports whether another tool has set a broker's rate for followers. The default of all brokers does not count. Repairs and
// running copies accept such a rate, and other large copies wait (blockedByThrottles).
func (ts *jobThrottles) hasForeignRate(broker int32) bool {
	return ts.isForeign(&job.Throttle{Broker: broker})
}

// isForeign reports whether another tool has set the rate that a throttle would change. The job never overwrites or removes such a rate.
// The write checks that again in job.Throttle.Apply, so an exception that is only made here overwrites nothing.
func (ts *jobThrottles) isForeign(t *job.Throttle) bool {
	value, own := ts.found.Of(t.Entity())[t.Key()], ts.all[t.ID()]
	return value != "" && (own == nil || own.IsForeign(value))
}

// slowedOn returns a topic with a replica that the job's rate on a broker would slow although the job has not listed it, or "". It applies
// at once to starts. Running copies lose the rate only when withdrawsRate says so.
func (ts *jobThrottles) slowedOn(broker int32) string {
	if l := ts.found.listed[broker]; l != nil {
		return l.first
	}
	return ""
}
