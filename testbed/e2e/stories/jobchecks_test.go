package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"baton/internal/sleep"
	"baton/internal/units"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
)

// What must hold while replicas move. The checks read ZooKeeper's transaction log and the brokers' disks, and ask no Baton.

// movement is a change of the placement, by a job or by Kafka's tool.
type movement struct {
	before, after placement
	from          int64            // the last zxid before it
	changes       *history.History // since then
	received      map[int][]receipt
}

// receipt is how many bytes a broker's new replicas had at some time between two readings of the clock.
type receipt struct {
	earliest, latest time.Time
	bytes            int64
}

// observe records what happens during do. Replicas that are not in before count as new.
func (s *story) observe(before placement, do func()) *movement {
	s.Helper()
	m := &movement{before: before, from: s.mark(), received: map[int][]receipt{}}
	ctx, stop := context.WithCancel(s.ctx)
	var sampler sync.WaitGroup
	defer sampler.Wait()
	defer stop()
	for _, b := range s.cluster.Brokers {
		m.sample(b)
	}
	sampler.Go(func() {
		for more := true; more; {
			more = sleep.For(ctx, 500*time.Millisecond)
			for _, b := range s.cluster.Brokers {
				m.sample(b)
			}
		}
	})
	do()
	m.after, m.changes = s.placement(), s.changesAfter(m.from)
	return m
}

func (m *movement) sample(b *kafka.Broker) {
	r := receipt{earliest: time.Now()}
	logs, err := logsOn(b)
	if err != nil {
		return // the next sample counts the bytes
	}
	for tp, replicas := range m.before {
		if !slices.Contains(replicas, b.ID()) {
			r.bytes += logs[tp.String()].bytes
		}
	}
	r.latest = time.Now()
	m.received[b.ID()] = append(m.received[b.ID()], r)
}

// mostInAMinute returns the most bytes that the new replicas of one broker have grown by within a minute.
func (m *movement) mostInAMinute() (most int64) {
	for _, all := range m.received {
		for i, first := range all {
			for _, last := range all[i:] {
				if last.latest.Sub(first.earliest) <= time.Minute {
					most = max(most, last.bytes-first.bytes)
				}
			}
		}
	}
	return most
}

// doneWell checks a job on a cluster without failures.
func (s *story) doneWell(m *movement, rate int64) {
	s.Helper()
	if len(m.after.since(m.before)) == 0 {
		s.Fatal("the job has moved nothing")
	}
	if most := m.mostInAMinute(); float64(most) > 1.2*60*float64(rate) {
		s.Errorf("a broker has received %s in a minute, which is more than 1.2 times %s", units.Size(most), units.Rate(rate))
	}
	s.noISRShrinks(m)
	s.throttledInOrder(m, rate)
	for tp, replicas := range m.after.since(m.before) {
		s.eventually(fmt.Sprintf("the preferred replica of %v to lead", tp), func(context.Context) (bool, error) {
			state, err := s.cluster.State(tp.Topic, id(tp.Partition))
			return state.Leader == replicas[0], fmt.Errorf("it is %+v (%v)", state, err)
		})
	}
}

// noISRShrinks checks that only the controller has taken replicas out of ISRs, and only those that it removes from the partition.
func (s *story) noISRShrinks(m *movement) {
	s.Helper()
	for tp, states := range s.changesAfter(0).Partitions() {
		for i := 1; i < len(states); i++ {
			was, now := states[i-1], states[i]
			for _, broker := range was.ISR {
				left := now.Zxid > m.from && !slices.Contains(now.ISR, broker)
				if left && (now.LeaderEpoch == was.LeaderEpoch || slices.Contains(m.after[tp], broker)) {
					s.Errorf("broker %d has left the ISR of %v: %v, then %v", broker, tp, was, now)
				}
			}
		}
	}
}

// throttledInOrder checks that each large copy began with a throttle at its receiver, that its entry was removed before its reassignment
// ended, and that nothing else was ever throttled.
func (s *story) throttledInOrder(m *movement, rate int64) {
	s.Helper()
	const large = 11 * units.MB // smaller replicas need no throttle
	configs := map[string]map[string]string{}
	entries := func(topic string) []string {
		list := configs["/config/topics/"+topic]["follower.replication.throttled.replicas"]
		return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	}
	copies := map[string]history.TopicPartition{} // by topic and entry
	for tp, replicas := range m.after {
		for _, broker := range replicas {
			if !slices.Contains(m.before[tp], broker) {
				copies[fmt.Sprintf("%s %d:%d", tp.Topic, tp.Partition, broker)] = tp
			}
		}
	}
	sizes := map[int]map[string]logOnDisk{}
	for _, b := range s.cluster.Brokers {
		logs, err := logsOn(b)
		s.must(err)
		sizes[b.ID()] = logs
	}
	adding := map[history.TopicPartition][]int{}
	for _, c := range m.changes.Changes {
		if strings.HasPrefix(c.Path, "/config/topics/") || strings.HasPrefix(c.Path, "/config/brokers/") {
			var v struct{ Config map[string]string }
			s.must(json.Unmarshal(c.Data, &v))
			configs[c.Path] = v.Config
			topic := strings.TrimPrefix(c.Path, "/config/topics/")
			stray := slices.ContainsFunc(entries(topic), func(e string) bool { return copies[topic+" "+e].Topic == "" })
			if stray || strings.Contains(string(c.Data), "leader.replication.throttled") {
				s.Errorf("%s throttles more than the new replicas: %s", c.Path, c.Data)
			}
		}
		topic, ok := strings.CutPrefix(c.Path, "/brokers/topics/")
		if !ok || strings.Contains(topic, "/") {
			continue
		}
		var a kafka.Assignment
		s.must(json.Unmarshal(c.Data, &a))
		for p := range len(a.Partitions) {
			tp := history.TopicPartition{Topic: topic, Partition: p}
			was, now := adding[tp], a.Adding[id(p)]
			adding[tp] = now
			for _, broker := range slices.Concat(was, now) {
				listed := slices.Contains(entries(topic), fmt.Sprintf("%d:%d", p, broker))
				limit, _ := strconv.ParseInt(configs["/config/brokers/"+id(broker)]["follower.replication.throttled.rate"], 10, 64)
				switch {
				case len(was) == 0 && sizes[broker][tp.String()].bytes > large && (!listed || limit == 0 || limit > rate):
					s.Errorf("the copy of %v to broker %d began at %#x without its throttle: %v", tp, broker, c.Zxid, configs)
				case len(now) == 0 && listed:
					s.Errorf("the reassignment of %v ended at %#x while broker %d was throttled", tp, c.Zxid, broker)
				}
			}
		}
	}
}
