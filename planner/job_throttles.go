package planner

import (
	"maps"
	"slices"

	"baton/internal/job"
)

// SetThrottle compares the configuration of a topic or broker with a job's throttle. If they differ, it writes the configuration and
// notifies the brokers, and the result has Written.
type SetThrottle struct {
	job.Throttle
	// Notify: the brokers are notified in any case. They keep the list of a deleted topic in memory, and apply it to the next of that name.
	Notify bool
}

// ConfigsChanged has the topics and brokers that new notifications in /config/changes name, as paths below /config.
type ConfigsChanged struct{ Entities []string }

func (SetThrottle) write()    {}
func (ConfigsChanged) event() {}

const (
	// collectThrottles is the least time between two changes of one configuration, because all brokers read each of them.
	collectThrottles Millis = 1_000
	// maxThrottlesCompared limits the configurations that a tick begins to compare although no active step needs them.
	maxThrottlesCompared = 100
)

// jobThrottles is the configurations that a job has changed, or may have changed under another controller. Brokers and tools overwrite
// them without checking versions, so memory is never trusted: each notification leads to another comparison.
type jobThrottles struct {
	all   map[string]*throttle // by entity
	open  map[string]*throttle // those that have or need a throttle, or are being compared
	queue []*throttle          // those that wait for a comparison, and are not open
}

// throttle is the part of one configuration that belongs to a job.
type throttle struct {
	job.Throttle // what it should have

	known     bool                   // listed and rate are what ZooKeeper had at some time under this claim
	listed    map[job.Replica]Millis // since when the list has each entry
	rate      int64
	rateSince Millis // since when the broker has any rate

	outdated, queued, notify bool
	writing                  bool
	listing                  []job.Replica // the entries of the write in flight
	writeAt                  Millis        // when the next write may follow
	failure                  string
}

// of returns the throttle of an entity. One that is new to an inherited job was not set by it, because inherit has added all of those.
func (ts *jobThrottles) of(entity job.Throttle) *throttle {
	t := ts.all[entity.Entity()]
	if t == nil {
		if ts.all == nil {
			ts.all, ts.open = map[string]*throttle{}, map[string]*throttle{}
		}
		t = &throttle{Throttle: entity, known: true}
		ts.all[t.Entity()] = t
	}
	return t
}

// inherit has everything compared that a job may have set before the claim.
func (ts *jobThrottles) inherit(all []job.Throttle) {
	for _, own := range all {
		t := ts.of(job.Throttle{Topic: own.Topic, Broker: own.Broker})
		t.Own, t.known = slices.Concat(t.Own, own.Own), false
		ts.compare(t)
	}
}

func (ts *jobThrottles) compare(t *throttle) {
	if t.outdated = true; !t.queued && ts.open[t.Entity()] == nil {
		t.queued, ts.queue = true, append(ts.queue, t)
	}
}

func (js *jobs) configsChanged(e ConfigsChanged) {
	for _, entity := range e.Entities {
		if t := js.throttles.all[entity]; t != nil {
			js.throttles.compare(t)
		}
	}
}

func (ts *jobThrottles) topicDeleted(name string) {
	if ts.all == nil {
		return
	}
	if t := ts.all["topics/"+name]; t != nil {
		t.notify = t.notify || len(t.listed) > 0 || t.writing || !t.known
		ts.compare(t)
	}
}

// inForce reports whether a replica has been listed, and its broker has had a rate, since a time.
func (ts *jobThrottles) inForce(topic string, r job.Replica, since Millis) bool {
	list, broker := ts.all["topics/"+topic], ts.all[(&job.Throttle{Broker: r.Broker}).Entity()]
	if list == nil || broker == nil {
		return false
	}
	at, listed := list.listed[r]
	return listed && at <= since && broker.rate > 0 && broker.rateSince <= since
}

// lacks reports whether a replica is certainly not listed.
func (ts *jobThrottles) lacks(topic string, r job.Replica) bool {
	t := ts.all["topics/"+topic]
	if t == nil {
		return true
	}
	_, listed := t.listed[r]
	return t.known && !listed && !slices.Contains(t.listing, r)
}

// removed reports whether ZooKeeper is known to have none of the throttles.
func (ts *jobThrottles) removed() bool { return len(ts.open)+len(ts.queue) == 0 }

// forgetIfRemoved follows the end of a job. From then on, the same entries may be another tool's.
func (ts *jobThrottles) forgetIfRemoved() {
	if ts.removed() {
		*ts = jobThrottles{}
	}
}

// count returns the number of configurations that have a throttle, or may have one.
func (ts *jobThrottles) count() (n int) {
	for _, t := range ts.open {
		if !t.known || !t.Removes() || len(t.listed)+len(t.listing) > 0 || t.rate > 0 || t.failure != "" {
			n++
		}
	}
	return n + len(ts.queue)
}

// differs reports whether the last write had other values than the throttle should have.
func (t *throttle) differs() bool {
	return t.Rate != t.rate || len(t.Listed) != len(t.listed) ||
		slices.ContainsFunc(t.Listed, func(r job.Replica) bool { _, ok := t.listed[r]; return !ok })
}

// wantThrottles sets what the active steps need. A replica leaves the list as soon as it is in sync, and a broker keeps its rate until
// its last step has ended.
func (js *jobs) wantThrottles() {
	ts := &js.throttles
	for _, t := range ts.open {
		t.Listed, t.Rate = nil, 0
	}
	if js.run == nil || len(js.run.active) == 0 {
		return
	}
	for _, a := range js.run.active {
		if !js.throttled(a) {
			continue
		}
		for _, c := range a.copies {
			broker := ts.of(job.Throttle{Broker: c.broker})
			broker.Rate, ts.open[broker.Entity()] = js.rateOf(c.broker), broker
			if list := ts.of(job.Throttle{Topic: a.Topic}); !c.inSync {
				list.Listed, ts.open[list.Entity()] = append(list.Listed, a.entry(c)), list
			} else if !list.known { // the end of the step waits for the comparison
				ts.open[list.Entity()] = list
			}
		}
	}
}

// writeThrottles writes the configurations that differ from what the active steps need, or that may have been overwritten.
func (js *jobs) writeThrottles() {
	ts := &js.throttles
	if ts.all == nil && !js.carriesOut() {
		return
	}
	js.wantThrottles()
	comparing := 0
	for _, t := range ts.open {
		if t.writing {
			comparing++
		}
	}
	for ; comparing < maxThrottlesCompared && len(ts.queue) > 0; comparing++ {
		t := ts.queue[0]
		t.queued, ts.open[t.Entity()], ts.queue = false, t, ts.queue[1:]
	}
	for _, entity := range sortedKeys(ts.open) {
		t := ts.open[entity]
		switch due := t.outdated || t.differs(); {
		case t.writing:
		case due && js.m.now >= t.writeAt:
			js.writeThrottle(t)
		case !due && t.Removes():
			delete(ts.open, entity)
		}
		if t.failure != "" && js.carriesOut() {
			js.waitFor(job.WaitWrite, true, nil, "a throttle cannot be written, and is tried again each second: %s", t.failure)
		}
	}
}

func (js *jobs) writeThrottle(t *throttle) {
	slices.SortFunc(t.Listed, job.CompareReplicas)
	for _, r := range t.Listed {
		if _, listed := t.listed[r]; !listed && !slices.Contains(t.Own, r) {
			t.Own = append(t.Own, r) // writes in flight share the list, so it only grows
		}
	}
	w := SetThrottle{Throttle: t.Throttle, Notify: t.notify}
	t.writing, t.listing, t.outdated, t.notify = true, w.Listed, false, false
	js.m.write(w, func(r Result) {
		now := js.m.now
		if t.writing = false; r.Written || r.Outcome != Applied {
			t.writeAt = now + collectThrottles
		}
		if r.Outcome != Applied {
			if r.Reason != t.failure && !r.Gone {
				js.m.writeFailed(t.Topic, "cannot write a throttle of the job", r)
			}
			t.known, t.outdated, t.notify, t.failure = false, true, t.notify || w.Notify, r.Reason
			return
		}
		listed := make(map[job.Replica]Millis, len(w.Listed))
		for _, r := range w.Listed {
			listed[r] = now
		}
		maps.DeleteFunc(t.listed, func(r job.Replica, _ Millis) bool { _, stays := listed[r]; return !stays })
		if maps.Copy(listed, t.listed); t.rate == 0 {
			t.rateSince = now
		}
		t.known, t.listed, t.rate, t.listing, t.failure = true, listed, w.Rate, nil, ""
	})
}
