package simbroker

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/partition"
)

// The keys of followers' throttles: the first is a broker's, the second a topic's.
const (
	followerRateKey     = "follower.replication.throttled.rate"
	leaderReplicasKey   = "leader.replication.throttled.replicas"
	followerReplicasKey = "follower.replication.throttled.replicas"
)

const (
	// throttleWindow is how long Kafka counts fetched bytes against the rate.
	throttleWindow = 11 * time.Second
	// throttleCredit is how much unused time a follower can make up for, so that it reaches the rate although it fetches in rounds.
	throttleCredit = time.Second
	// allPartitions stands for the list "*".
	allPartitions int32 = -1
)

// throttles limit what this broker fetches as a follower. An entry has no effect without a rate.
type throttles struct {
	own, fallback int64              // the rates of this broker and of the default entity; 0: none
	listed        map[string][]int32 // by topic. Only a notification or a restart removes an entry; the deletion of its topic does not.

	excess float64 // the bytes beyond the rate
	at     time.Time
}

func (t *throttles) rate() int64 { return cmp.Or(t.own, t.fallback) }

// apply reports whether a partition's bytes count against a rate.
func (t *throttles) apply(id partition.ID) bool {
	return t.rate() > 0 && (slices.Contains(t.listed[id.Topic], id.Number) || slices.Contains(t.listed[id.Topic], allPartitions))
}

// record counts fetched bytes. Those of a listed replica count even if it is in sync.
func (t *throttles) record(id partition.ID, bytes int64) {
	if t.apply(id) {
		t.drain()
		t.excess += float64(bytes)
	}
}

func (t *throttles) drain() {
	now, rate := time.Now(), float64(t.rate())
	t.excess = max(min(t.excess, rate*throttleWindow.Seconds())-rate*now.Sub(t.at).Seconds(), -rate*throttleCredit.Seconds())
	t.at = now
}

// holdsBack returns how long a follower has to leave a partition out of its Fetch requests. A follower knows that it is in sync only from
// a response in the current leader epoch. So after a new epoch it is held back even if it is in the ISR, and producers wait for it.
func (t *throttles) holdsBack(r *replica) time.Duration {
	if r.inSync || !t.apply(r.id) {
		return 0
	}
	t.drain()
	return time.Duration(t.excess / float64(t.rate()) * float64(time.Second)).Truncate(ms)
}

// configure applies the configuration of an entity, such as topics/orders or brokers/3.
func (p *process) configure(entity string, config map[string]string) {
	minISR, _ := strconv.Atoi(config[minISRKey])
	p.setMinISR(entity, minISR)
	p.keepDynamic(entity, config)
	t, own := &p.throttles, strconv.Itoa(int(p.opts.ID))
	rate, _ := strconv.ParseInt(config[followerRateKey], 10, 64)
	moveRate, _ := strconv.ParseInt(config[moveRateKey], 10, 64)
	switch kind, name, _ := strings.Cut(entity, "/"); {
	case kind == "topics":
		// The list for leaders is parsed first. After an exception, the broker keeps what it had.
		_, first := listedPartitions(config[leaderReplicasKey], own)
		if numbers, ok := listedPartitions(config[followerReplicasKey], own); first && ok {
			t.listed[name] = numbers
		}
	case name == own:
		t.own, p.mover.rate = rate, moveRate
	case p.kafka >= v3_9: // 2.4.1 ignores the rate of the default entity
		t.fallback, p.mover.fallback = rate, moveRate
	}
}

// listedPartitions returns the partitions that a list of PARTITION:BROKER names for a broker. Like
// TopicConfigHandler.parseThrottledPartitions, it fails for a space in the broker of any entry, or in the partition of an own entry.
func listedPartitions(list, broker string) (numbers []int32, ok bool) {
	switch list = strings.TrimRight(strings.TrimSpace(list), ","); list {
	case "":
		return nil, true
	case "*":
		return []int32{allPartitions}, true
	}
	for entry := range strings.SplitSeq(list, ",") {
		number, of, _ := strings.Cut(entry, ":")
		n, err := strconv.ParseInt(number, 10, 32)
		if _, badBroker := strconv.Atoi(of); badBroker != nil || of == broker && err != nil {
			return nil, false
		}
		if of == broker {
			numbers = append(numbers, int32(n))
		}
	}
	return numbers, true
}

// Throttle returns the rate at which the broker fetches a partition while its replica is not in sync, 0 if it has no limit.
func (b *Broker) Throttle(id partition.ID) int64 {
	rate, _ := inspect(b, func(p *process) int64 {
		if !p.throttles.apply(id) {
			return 0
		}
		return p.throttles.rate()
	})
	return rate
}
