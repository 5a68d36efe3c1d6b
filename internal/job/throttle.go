package job

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The only settings that a job changes. It sets no leader throttle, which would also slow a follower that has to catch up.
const (
	RateKey     = "follower.replication.throttled.rate"     // of a broker
	ReplicasKey = "follower.replication.throttled.replicas" // of a topic
)

// Replica is an entry in a topic's list of throttled replicas.
type Replica struct{ Partition, Broker int32 }

// String returns the entry as Kafka writes it.
func (r Replica) String() string {
	return strconv.Itoa(int(r.Partition)) + ":" + strconv.Itoa(int(r.Broker))
}

// CompareReplicas orders by partition, then by broker.
func CompareReplicas(a, b Replica) int {
	return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Broker, b.Broker))
}

// Throttle is what the configuration of one topic or broker should contain of a job. Without Listed and Rate, it removes the job's part.
type Throttle struct {
	Topic  string    // empty for a broker
	Own    []Replica // the entries of the topic's list that belong to the job
	Listed []Replica // those of Own that the list should have

	Broker int32
	Rate   int64 // in bytes a second
}

// Entity returns the path of the configuration below /config.
func (t *Throttle) Entity() string {
	if t.Topic != "" {
		return "topics/" + t.Topic
	}
	return "brokers/" + strconv.Itoa(int(t.Broker))
}

// Key returns the setting that the throttle changes.
func (t *Throttle) Key() string {
	if t.Topic != "" {
		return ReplicasKey
	}
	return RateKey
}

// Removes reports whether the throttle only removes something.
func (t *Throttle) Removes() bool { return t.Rate == 0 && len(t.Listed) == 0 }

// Apply returns the value that the setting should have, from the one that it has. An empty value means that it is not set. A list keeps the
// entries of other tools, and is returned unchanged if it is right. `*` stays, because it includes the job's entries.
func (t *Throttle) Apply(value string) string {
	switch {
	case t.Topic == "" && t.Rate == 0:
		return ""
	case t.Topic == "":
		return strconv.FormatInt(t.Rate, 10)
	case strings.TrimSpace(value) == "*" || value == "" && t.Removes():
		return value
	}
	listed := make(map[string]bool, len(t.Own)) // by each of the job's entries
	for _, r := range t.Own {
		listed[r.String()] = false
	}
	for _, r := range t.Listed {
		listed[r.String()] = true
	}
	var entries []string
	changed := false
	for entry := range strings.SplitSeq(value, ",") {
		entry = strings.TrimSpace(entry)
		if wanted, own := listed[entry]; own && !wanted {
			changed = true
		} else if entry != "" {
			entries = append(entries, entry)
		}
	}
	for _, r := range t.Listed {
		if !slices.Contains(entries, r.String()) {
			entries, changed = append(entries, r.String()), true
		}
	}
	if !changed {
		return value
	}
	return strings.Join(entries, ",")
}

// Throttles returns all that the job may have set, in the form that removes it: the entries of its new replicas, by topic, and then the
// rates of their brokers. No job starts while another tool throttles one of these, so they need not be stored. A job that has ended has
// none.
func (j *Job) Throttles() (out []Throttle) {
	if j.KeepThrottles || j.State == Ended {
		return nil
	}
	topics, brokers := map[string][]Replica{}, map[int32]bool{}
	for i := range j.Steps {
		s := &j.Steps[i]
		for _, b := range s.After {
			if !slices.Contains(s.Before, b) {
				topics[s.Topic], brokers[b] = append(topics[s.Topic], Replica{s.Partition, b}), true
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		out = append(out, Throttle{Topic: name, Own: topics[name]})
	}
	for _, b := range slices.Sorted(maps.Keys(brokers)) {
		out = append(out, Throttle{Broker: b})
	}
	return out
}
