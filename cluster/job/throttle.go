package job

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The settings that throttle a copy. A job sets no leader throttle, which would also slow a follower that has to catch up.
const (
	RateKey     = "follower.replication.throttled.rate"     // of a broker
	ReplicasKey = "follower.replication.throttled.replicas" // of a topic
)

// Replica is an entry in a topic's list of throttled replicas.
type Replica struct {
	Partition int32 `json:"partition"`
	Broker    int32 `json:"broker"`
}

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
	Moves  bool  // the rate is that of moves between its disks, and not that of followers
	Rate   int64 // in bytes a second
	// OwnRates are the values that the job may have set. Any other one stays. nil: they were not recorded, so each counts.
	OwnRates []int64
}

// Entity returns the path of the configuration below /config.
func (t *Throttle) Entity() string {
	if t.Topic != "" {
		return TopicEntity(t.Topic)
	}
	return BrokerEntity(t.Broker)
}

// Key returns the setting that the throttle changes.
func (t *Throttle) Key() string {
	if t.Topic != "" {
		return ReplicasKey
	}
	if t.Moves {
		return MoveRateKey
	}
	return RateKey
}

// ID tells the throttles of a job apart. It is the entity, unless that is a broker with its second rate.
func (t *Throttle) ID() string {
	if t.Moves {
		return MovesID(t.Entity())
	}
	return t.Entity()
}

// MovesID returns the ID of an entity's throttle for moves between disks.
func MovesID(entity string) string { return entity + " moves" }

// Removes reports whether the throttle only removes something.
func (t *Throttle) Removes() bool { return t.Rate == 0 && len(t.Listed) == 0 }

// IsForeign reports whether another tool has set a broker's rate.
func (t *Throttle) IsForeign(value string) bool {
	rate, _ := strconv.ParseInt(value, 10, 64)
	return value != "" && t.OwnRates != nil && !slices.Contains(t.OwnRates, rate)
}

// Apply returns the value that the setting should have, from the one that it has. An empty value means that it is not set. A list keeps the
// entries of other tools, and is returned unchanged if it is right. `*` stays, because it includes the job's entries.
func (t *Throttle) Apply(value string) string {
	switch {
	case t.Topic == "" && t.IsForeign(value):
		return value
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
	if list := parseList(value); !changed && !slices.ContainsFunc(t.Listed, func(r Replica) bool { return !list.Has(r) }) {
		return value
	}
	return strings.Join(entries, ",")
}

// Throttles returns all that the job may have set, in the form that removes it: the entries of its new replicas, by topic, and then the
// rates of their brokers. Only the brokers in OwnRates count. The throttles of a replaced job count, too. A job that has ended has only
// those of its stored cancellations.
func (j *Job) Throttles() (out []Throttle) {
	if !j.NeedsController() || j.KeepThrottles && j.Inherited == nil {
		return nil
	}
	if j.State == Ended {
		j = &Job{Head: j.Head}
	}
	topics, brokers := map[string][]Replica{}, map[int32]bool{}
	for i := range j.Steps {
		s := &j.Steps[i]
		for _, b := range s.After {
			if _, recorded := j.OwnRates[b]; (recorded || j.OwnRates == nil) && !slices.Contains(s.Before, b) && !j.KeepThrottles {
				topics[s.Topic], brokers[b] = append(topics[s.Topic], Replica{s.Partition, b}), true
			}
		}
	}
	if j.Inherited != nil {
		for topic, entries := range j.Inherited.Listed {
			for _, r := range entries {
				if j.OwnRates.Cover(r.Broker) && !slices.Contains(topics[topic], r) {
					topics[topic] = append(topics[topic], r)
				}
			}
		}
		for b := range j.OwnRates {
			brokers[b] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		out = append(out, Throttle{Topic: name, Own: topics[name]})
	}
	for _, b := range slices.Sorted(maps.Keys(brokers)) {
		out = append(out, j.RateOn(b))
	}
	return append(out, j.moveThrottles()...)
}

// Rates has rates by broker.
type Rates map[int32][]int64

// Cover reports whether they include a broker, and some of its rates.
func (rs Rates) Cover(broker int32, rates ...int64) bool {
	have, ok := rs[broker]
	return ok && !slices.ContainsFunc(rates, func(rate int64) bool { return !slices.Contains(have, rate) })
}

// RateOn returns the throttle that removes the job's rate from one of its receivers.
func (h *Head) RateOn(broker int32) Throttle {
	if h.OwnRates == nil {
		return Throttle{Broker: broker}
	}
	return Throttle{Broker: broker, OwnRates: append([]int64{}, h.OwnRates[broker]...)}
}

// IsUsualRate reports whether an older release is likely to set a rate for the job. If another tool has set such a rate, OwnRates has to
// be empty for its broker, or the next Baton takes it for the job's.
func (h *Head) IsUsualRate(rate int64) bool { return rate == h.Rate || rate == LowestRate(0) }

// WithOlderRates returns the job with the rates that an older release has set for it in OwnRates. Such a release records none, and may
// have been the active controller before or during an upgrade.
func (j *Job) WithOlderRates(c *Configs) *Job {
	if j.KeepThrottles || j.State == Ended {
		return j
	}
	listed := map[int32]bool{} // by each receiver
	for i := range j.Steps {
		s := &j.Steps[i]
		for _, b := range s.Receivers() {
			listed[b] = listed[b] || c.List(Follower, s.Topic).Entries[Replica{s.Partition, b}]
		}
	}
	out := *j
	out.OwnRates = Rates{}
	maps.Copy(out.OwnRates, j.OwnRates)
	for b := range listed {
		settings := c.Of(BrokerEntity(b))
		rate, _ := strconv.ParseInt(settings[RateKey], 10, 64)
		// Kafka's tool would have set a leader's rate, too.
		own := listed[b] && rate <= j.Rate && settings[Leader.RateKey()] == ""
		switch {
		case j.OwnRates == nil: // it takes all rates of its receivers for its own, and removes them at a hand-back
			own = own || !j.TakeBack
		case j.OwnRates.Cover(b):
			own = own && len(j.OwnRates[b]) > 0 && j.IsUsualRate(rate)
		default:
			own = own && rate > 0 && !j.TakeBack
		}
		if own {
			if out.OwnRates[b] = append([]int64{}, j.OwnRates[b]...); rate > 0 && !j.OwnRates.Cover(b, rate) {
				out.OwnRates[b] = append(out.OwnRates[b], rate)
			}
		}
	}
	return &out
}
