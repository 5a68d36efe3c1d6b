package zkhistory

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// The rules for throttles, after CheckJobs:
//
//  5. A Baton changes an existing configuration only during a job that sets throttles, with a notification in the same transaction. It
//     changes only the followers' rates of the job's receivers, up to the job's rate, and the entries of its new replicas.
//     A broker on which the job moves replicas between disks may get the rate for that.
//  6. A Baton neither changes nor removes what another tool has set.
//  7. A large copy starts only when brokers have had the time to apply its throttle.
//  8. A reassignment ends only when brokers have had the time to see that its new replicas are not listed, or at the time limit.
//     That does not hold soon after a broker has registered or unregistered, or after ElectionsAreDue.
//  9. A job ends only when the configurations have nothing but what other tools have set.

const (
	rateKey     = "follower.replication.throttled.rate"
	moveRateKey = "replica.alter.log.dirs.io.max.bytes.per.second"
	replicasKey = "follower.replication.throttled.replicas"

	// largeCopy is the size from which a copy needs a throttle.
	largeCopy = 10_000_000
	// brokersNeed is the longest time that brokers have needed to apply a change.
	brokersNeed = 600 * time.Millisecond
	// endLimit is how long a throttle may delay the end of a reassignment, less the time of the write that ends it.
	endLimit = 9 * time.Second
)

// setting is a key of a configuration, or one entry of a topic's list of throttled followers.
type setting struct{ entity, key, entry string }

func (s setting) String() string { return strings.TrimSpace(s.entity + " " + s.key + " " + s.entry) }

// value is the value of a setting. That of an entry is empty.
type value struct {
	text    string
	byBaton bool
	since   time.Time // when the setting was added
}

// throttles has the configurations of topics and brokers.
type throttles struct {
	values    map[setting]value
	removed   map[setting]time.Time
	elections time.Time // when elections last became due
	wiped     time.Time // when another tool last removed a setting of a Baton
}

func newThrottles() throttles {
	return throttles{values: map[setting]value{}, removed: map[setting]time.Time{}}
}

func settingsOf(entity string, data []byte) map[setting]string {
	var znode struct{ Config map[string]string }
	_ = json.Unmarshal(data, &znode) // an unreadable znode has lost all its settings
	out := map[setting]string{}
	for key, text := range znode.Config {
		if key != replicasKey {
			out[setting{entity, key, ""}] = text
			continue
		}
		for entry := range strings.SplitSeq(text, ",") {
			out[setting{entity, key, strings.TrimSpace(entry)}] = ""
		}
	}
	return out
}

// configChange processes a change of the configuration of a topic or a broker.
func (h *History) configChange(x *simzk.Txn, c *simzk.Change, removed bool) {
	t, entity := &h.jobs.throttles, strings.TrimPrefix(c.Path, "/config/")
	now := settingsOf(entity, c.Data)
	// A controller also creates and deletes configurations together with their topics. The simulation's topics have no settings.
	withTopic := slices.ContainsFunc(x.Changes, func(n simzk.Change) bool { return n.Path == "/brokers/"+entity && n.Op != jute.OpSetData })
	byBaton := h.jobs.batons[x.Session] && !removed && (c.Op == jute.OpSetData && !withTopic || len(now) > 0)
	if byBaton && !slices.ContainsFunc(x.Changes, func(n simzk.Change) bool {
		return strings.HasPrefix(n.Path, "/config/changes/config_change_") && strings.Contains(string(n.Data), `"`+entity+`"`)
	}) {
		h.violate(x, judge.C, "%s has changed without a notification", c.Path)
	}
	for s, was := range t.values {
		text, stays := now[s]
		if s.entity != entity || stays && text == was.text {
			continue
		}
		if byBaton && !was.byBaton {
			h.violate(x, judge.C, "a Baton has changed a setting of another tool: %v", s)
		}
		if !byBaton && !removed && was.byBaton {
			t.wiped = time.Now()
		}
		if !stays {
			delete(t.values, s)
			t.removed[s] = time.Now()
		}
	}
	for s, text := range now {
		was, existed := t.values[s]
		if existed && text == was.text {
			continue
		}
		if byBaton && !h.mayThrottle(s, text) {
			h.violate(x, judge.C, "a Baton has set what no job needs: %v %s", s, text)
		}
		if !existed {
			was.since = time.Now()
		}
		t.values[s] = value{text, byBaton, was.since}
	}
}

// mayThrottle reports whether a setting is a throttle of a new replica of the job.
func (h *History) mayThrottle(s setting, text string) bool {
	j := h.jobs.job
	if j == nil {
		return false
	}
	var rate int64
	_, _ = fmt.Sscan(text, &rate)
	var inherited []JobStep
	if j.Inherited != nil {
		inherited = j.Inherited.Changes
	}
	steps := inherited
	if !j.Ended() && !j.KeepThrottles {
		steps = slices.Concat(j.Steps, inherited)
	}
	return slices.ContainsFunc(steps, func(step JobStep) bool {
		if step.Move != nil {
			return s == setting{rateOf(step.Move.Broker).entity, moveRateKey, ""} && 0 < rate && rate <= j.fastest
		}
		return slices.ContainsFunc(without(step.After, step.Before), func(broker int32) bool {
			hasStep := h.stepOf(step.ID()) != nil || slices.ContainsFunc(inherited, func(c JobStep) bool { return c.ID() == step.ID() })
			return s == step.entryOf(broker) && hasStep || s == rateOf(broker) && 0 < rate && rate <= j.fastest
		})
	})
}

func (s *JobStep) entryOf(broker int32) setting {
	return setting{"topics/" + s.Topic, replicasKey, fmt.Sprintf("%d:%d", s.Partition, broker)}
}

func rateOf(broker int32) setting { return setting{fmt.Sprint("brokers/", broker), rateKey, ""} }

func (h *History) checkThrottledStart(x *simzk.Txn, step *JobStep, receivers []int32) {
	t := &h.jobs.throttles
	if step.Size < largeCopy || h.jobs.job.KeepThrottles {
		return
	}
	for _, broker := range receivers {
		for _, s := range []setting{step.entryOf(broker), rateOf(broker)} {
			v, ok := t.values[s]
			if (!ok || time.Since(v.since) < brokersNeed) && !exemption.ThrottleRemoved.If(time.Since(t.wiped) < decisionAge) {
				h.violate(x, judge.C, "%v: the copy has started before broker %d can have its throttle: %v", step.ID(), broker, s)
			}
		}
	}
}

// ElectionsAreDue announces that a broker fails or shuts down, or that an operator requests an election. No throttle may delay those.
func (h *History) ElectionsAreDue() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs.throttles.elections = time.Now()
}

func (h *History) checkUnthrottledEnd(x *simzk.Txn, step *JobStep, receivers []int32) {
	t := &h.jobs.throttles
	for _, broker := range receivers {
		s := step.entryOf(broker)
		switch _, listed := t.values[s]; {
		case h.jobs.job.KeepThrottles, !listed && time.Since(t.removed[s]) >= brokersNeed:
		case exemption.ThrottledElection.If(time.Since(t.elections) < decisionAge):
		case exemption.ThrottledTooLong.If(time.Since(h.jobs.inSync[replicaOf{step.ID(), broker}]) >= endLimit):
		default:
			h.violate(x, judge.C, "%v: the reassignment has ended while broker %d can still be throttled", step.ID(), broker)
		}
	}
}

// JobThrottles returns the settings that Batons have written. It needs CheckJobs.
func (h *History) JobThrottles() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.throttlesWithout(func(setting, string) bool { return false })
}

func (h *History) needlessThrottles() []string { return h.throttlesWithout(h.mayThrottle) }

func (h *History) throttlesWithout(needed func(setting, string) bool) (out []string) {
	for s, v := range h.jobs.throttles.values {
		if v.byBaton && !needed(s, v.text) {
			out = append(out, s.String())
		}
	}
	slices.Sort(out)
	return out
}
