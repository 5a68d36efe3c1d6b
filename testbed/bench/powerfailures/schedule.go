package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

const (
	brokers = 3
	// partitions is the number in each topic, so that each broker is the preferred leader of one.
	partitions = brokers
	// longestCut is the most records that a log loses, apart from the rest of a batch.
	longestCut = 80
)

// The topics of the clients.
const (
	orders   = "orders"   // The idempotent producer writes them, and the groups read them.
	clicks   = "clicks"   // The same with two replicas and min.insync.replicas=1, so a failure of two brokers can hit all replicas.
	payments = "payments" // Each transaction writes one record to each partition.
)

var topics = []string{orders, clicks, payments, kafka.OffsetsTopic, kafka.TransactionsTopic}

func targets(topics ...string) (out []load.Target) {
	for _, topic := range topics {
		out = append(out, load.Partitions(topic, partitions)...)
	}
	return out
}

// failure is one power failure.
type failure struct {
	brokers []damage // in the order in which they return
	batons  bool     // They lose power, too.
	slow    bool     // Only the first broker returns within Baton's short wait, and the others within its long one.
	late    bool     // The last broker returns after the long wait.
}

func (f failure) isPrompt() bool { return !f.slow && !f.late }

// damage is what a broker loses.
type damage struct {
	broker int
	clean  bool // It has shut down before the power fails, after the brokers before it.
	empty  bool
	cuts   map[load.Target]int // records at the end of logs
}

// schedule returns the first n failures of a seed. Each four in a row have every kind of failure, in random combinations.
func schedule(seed uint64, n int) (out []failure) {
	random := rand.New(rand.NewPCG(seed, 0))
	for len(out) < n {
		const block = 4
		some := func(count int) (chosen [block]bool) {
			for _, i := range random.Perm(block)[:count] {
				chosen[i] = true
			}
			return chosen
		}
		onlyTwo, batons, late, empty, intact := some(1), some(2), some(1), some(1), some(2)
		wasSlow := map[bool]bool{} // once with the Batons, and once without them
		for i := range block {
			f := failure{batons: batons[i], late: late[i], slow: !late[i] && !wasSlow[batons[i]]}
			wasSlow[f.batons] = wasSlow[f.batons] || f.slow
			order := random.Perm(brokers)
			if onlyTwo[i] {
				order = order[:2]
			}
			for _, index := range order {
				f.brokers = append(f.brokers, damage{broker: index + 1, cuts: drawCuts(random)})
			}
			chosen := random.Perm(len(order))
			if d := &f.brokers[chosen[0]]; empty[i] {
				d.empty, d.cuts = true, nil
			}
			if intact[i] {
				f.brokers[chosen[1]].cuts = nil
			}
			out = append(out, f)
		}
	}
	return out[:n]
}

// afterCleanStops is the failure that KRaft's eligible leader replicas are made for. Two brokers shut down, and then the last in-sync
// replica loses power, and records that the second one has.
func afterCleanStops() failure {
	return failure{brokers: []damage{{broker: 1, clean: true}, {broker: 2, clean: true}, {broker: 3, cuts: longestCuts()}}}
}

// withoutSamples is the failure that Baton's long wait is made for. All brokers and Batons lose power, and nothing shows that the logs of
// the first broker that returns are short. The intact ones are slow. It has to be the first failure of its cluster, because the short logs
// of an earlier one would cause the long wait.
func withoutSamples() failure {
	return failure{batons: true, slow: true, brokers: []damage{{broker: 1, cuts: longestCuts()}, {broker: 2}, {broker: 3}}}
}

// longestCuts spares clicks, because that topic accepts writes with one replica.
func longestCuts() map[load.Target]int {
	cuts := map[load.Target]int{}
	for _, t := range targets(orders, payments, kafka.OffsetsTopic, kafka.TransactionsTopic) {
		cuts[t] = longestCut
	}
	return cuts
}

// drawCuts damages half of the logs. The kernel writes each file on its own, so one broker can have the best log of one partition and the
// worst of another.
func drawCuts(random *rand.Rand) map[load.Target]int {
	cuts := map[load.Target]int{}
	for _, t := range targets(topics...) {
		if random.IntN(2) == 0 {
			cuts[t] = 1 + random.IntN(longestCut)
		}
	}
	return cuts
}

func (f failure) String() string {
	var parts []string
	for _, d := range f.brokers {
		what := "is intact"
		if d.clean {
			what = "has shut down"
		} else if d.empty {
			what = "is empty"
		} else if len(d.cuts) > 0 {
			what = "loses ends of logs"
		}
		parts = append(parts, fmt.Sprintf("broker %d %s", d.broker, what))
	}
	if f.late {
		parts[len(parts)-1] += " and is late"
	}
	if f.slow {
		parts[0] += " and is alone for the short wait"
	}
	if f.batons {
		parts = slices.Insert(parts, 0, "Batons fail too")
	}
	return strings.Join(parts, ", ")
}
