// Package usage has the arithmetic of the brokers' load. From rounds of DescribeLogDirs responses, it computes the size and the traffic of
// each partition, and when a disk will be full. A History adds that to a snapshot, of which Summarize makes a report.
//
// The package opens no connections and reads no clock.
package usage

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"baton/analysis/snapshot"
	"baton/partition"
)

// Answer is what one broker has said in a round.
type Answer struct {
	Broker int32
	At     time.Time
	Err    string // why it has not reported its directories; then Dirs is ignored
	Dirs   []Dir
	// MovesLogs: it has Kafka 3.9.
	MovesLogs bool
}

// Dir is a log directory in an Answer.
type Dir struct {
	Path                    string
	TotalBytes, UsableBytes int64  // 0 if the broker does not report them
	Err                     string // why the broker cannot use it
	Logs                    []Log
}

// Log is a log in a directory.
type Log struct {
	ID     partition.ID
	Size   int64 // from 0 to MaxLogSize
	Future bool  // it will replace the partition's log in another directory of the broker
}

// History is what all rounds have shown. It never changes, so goroutines share it without a lock. It is nil before the first round.
//
// The partitions are in three flat tables, because maps and a slice for each would need three times the memory.
type History struct {
	since, taken time.Time
	previous     time.Time // when the round before was taken
	brokers      map[int32]*broker
	names        string    // of all topics, one after the other
	topics       []topic   // sorted by name
	parts        []part    // of each topic, sorted by number
	replicas     []replica // of each partition, sorted by broker
}

type topic struct {
	nameEnd int32 // the index in names after its last byte
	end     int32 // the index in parts after its last one
}

type part struct {
	number int32
	end    int32 // the index in replicas after its last one
	traffic
}

// replica has 12 bytes. An int64 for the size would make that 16.
type replica struct {
	broker   int32
	sizeLow  uint32
	sizeHigh uint16
	dir      uint8 // the index in the broker's dirs
	// copying: the log has appeared beside older ones, and has not caught up with them yet.
	copying bool
}

// MaxLogSize is the size of the largest log that a History can hold: 281 TB.
const MaxLogSize = 1<<48 - 1

func newReplica(broker int32, dir int, size int64) replica {
	return replica{broker: broker, sizeLow: uint32(size), sizeHigh: uint16(size >> 32), dir: uint8(dir)}
}

func (r *replica) size() int64 { return int64(r.sizeHigh)<<32 | int64(r.sizeLow) }

// topicAt returns the name and the partitions of the topic with an index in topics.
func (h *History) topicAt(i int) (string, span) {
	var before topic
	if i > 0 {
		before = h.topics[i-1]
	}
	return h.names[before.nameEnd:h.topics[i].nameEnd], span{int(before.end), int(h.topics[i].end)}
}

// keepSilent is how long the logs of a broker that does not answer are remembered, so that their traffic survives a restart.
const keepSilent = 24 * time.Hour

// Next returns the history after a round. Registered brokers have an Answer, also if they have not responded.
func (h *History) Next(taken time.Time, answers []Answer) *History {
	if h == nil {
		h = &History{}
	}
	next := &History{since: h.since, taken: taken, previous: h.taken, brokers: map[int32]*broker{}}
	for id, b := range h.brokers {
		if taken.Sub(b.at) < keepSilent {
			next.brokers[id] = b.silent("")
		}
	}
	for _, a := range answers {
		next.brokers[a.Broker] = h.brokers[a.Broker].next(a)
		if next.since.IsZero() && next.brokers[a.Broker].current {
			next.since = taken
		}
	}
	next.addPartitions(h, next.collect(h, answers))
	for _, b := range next.brokers {
		b.endRound()
	}
	return next
}

// found is a replica of the next history.
type found struct {
	number int32
	replica
}

// eachReplica visits the replicas in the answers, and the earlier ones of the brokers that have not answered.
func (h *History) eachReplica(before *History, answers []Answer, visit func(topic string, r found)) {
	for _, a := range answers {
		if !h.brokers[a.Broker].current {
			continue
		}
		for i, dir := range a.Dirs {
			for _, l := range dir.Logs {
				if !l.Future {
					visit(l.ID.Topic, found{l.ID.Number, newReplica(a.Broker, i, l.Size)})
				}
			}
		}
	}
	silent := map[int32]bool{}
	for id, b := range h.brokers {
		if !b.current {
			silent[id] = true
		}
	}
	if len(silent) == 0 {
		return
	}
	for id, p := range before.all {
		for _, r := range before.replicasOf(p) {
			if silent[r.broker] {
				visit(id.Topic, found{id.Number, r})
			}
		}
	}
}

// foundTopic has the replicas of a topic.
type foundTopic struct {
	count    int
	replicas []found
}

// collect returns the replicas by topic. It counts them first, because lists that grow would leave several times their size as garbage.
func (h *History) collect(before *History, answers []Answer) map[string]*foundTopic {
	byTopic := make(map[string]*foundTopic, len(before.topics))
	var last *foundTopic
	var lastName string
	topicOf := func(name string) *foundTopic {
		if last == nil || name != lastName {
			if last, lastName = byTopic[name], name; last == nil {
				last = &foundTopic{}
				byTopic[name] = last
			}
		}
		return last
	}
	h.eachReplica(before, answers, func(topic string, _ found) { topicOf(topic).count++ })
	h.eachReplica(before, answers, func(topic string, r found) {
		t := topicOf(topic)
		t.replicas = append(slices.Grow(t.replicas, t.count-len(t.replicas)), r)
	})
	return byTopic
}

// addPartitions fills the tables.
func (h *History) addPartitions(before *History, byTopic map[string]*foundTopic) {
	parts, replicas := 0, 0
	var s sorter
	for _, t := range byTopic {
		s.sort(t.replicas)
		for i, r := range t.replicas {
			if i == 0 || r.number != t.replicas[i-1].number {
				parts++
			}
		}
		replicas += t.count
	}
	names, nameEnd := slices.Sorted(maps.Keys(byTopic)), 0
	h.names, h.topics = strings.Join(names, ""), make([]topic, 0, len(names))
	h.parts, h.replicas = make([]part, 0, parts), make([]replica, 0, replicas)
	for _, name := range names {
		all, earlier := byTopic[name].replicas, before.partsOf(name)
		for len(all) > 0 {
			p, first := part{number: all[0].number}, len(h.replicas)
			for ; len(all) > 0 && all[0].number == p.number; all = all[1:] {
				h.replicas = append(h.replicas, all[0].replica)
			}
			if old := before.find(earlier, p.number); old >= 0 {
				p.traffic = h.observe(before.parts[old].traffic, before.replicasOf(old), h.replicas[first:])
			}
			p.end = int32(len(h.replicas))
			h.parts = append(h.parts, p)
			h.addToBrokers(p.traffic, h.replicas[first:])
		}
		nameEnd += len(name)
		h.topics = append(h.topics, topic{int32(nameEnd), int32(len(h.parts))})
	}
}

func (h *History) addToBrokers(t traffic, replicas []replica) {
	for _, r := range replicas {
		if b := h.brokers[r.broker]; b.current {
			b.bytesIn += float64(t.recent)
		}
	}
}

// span is a range of indexes in parts.
type span struct{ first, end int }

// partsOf returns the partitions of a topic.
func (h *History) partsOf(name string) span {
	i, ok := sort.Find(len(h.topics), func(i int) int {
		other, _ := h.topicAt(i)
		return strings.Compare(name, other)
	})
	if !ok {
		return span{}
	}
	_, parts := h.topicAt(i)
	return parts
}

// find returns the index in parts of a topic's partition, -1 if there is none.
func (h *History) find(in span, number int32) int {
	if at := in.first + int(number); number >= 0 && at < in.end && h.parts[at].number == number { // unless a partition has no log
		return at
	}
	i, ok := slices.BinarySearchFunc(h.parts[in.first:in.end], number, func(p part, n int32) int { return cmp.Compare(p.number, n) })
	if !ok {
		return -1
	}
	return in.first + i
}

// replicasOf returns the replicas of the partition with an index in parts.
func (h *History) replicasOf(p int) []replica {
	if p == 0 {
		return h.replicas[:h.parts[0].end]
	}
	return h.replicas[h.parts[p-1].end:h.parts[p].end]
}

// all yields each partition with its index in parts.
func (h *History) all(yield func(partition.ID, int) bool) {
	for i := range h.topics {
		name, parts := h.topicAt(i)
		for p := parts.first; p < parts.end; p++ {
			if !yield(partition.ID{Topic: name, Number: h.parts[p].number}, p) {
				return
			}
		}
	}
}

// on returns the replica on a broker, nil if there is none.
func on(replicas []replica, broker int32) *replica {
	if i := slices.IndexFunc(replicas, func(r replica) bool { return r.broker == broker }); i >= 0 {
		return &replicas[i]
	}
	return nil
}

// Broker returns a broker's directories or why they are unknown, and the bytes that its replicas get in a second, as a moving
// average. A broker that was not asked in the last round has neither directories nor an error.
func (h *History) Broker(id int32) (dirs []snapshot.LogDir, loadError string, bytesIn int64) {
	if h == nil || h.brokers[id] == nil {
		return nil, "", 0
	}
	b := h.brokers[id]
	if !b.current {
		return nil, b.err, 0
	}
	for i := range b.dirs {
		dirs = append(dirs, b.dirs[i].LogDir)
	}
	return dirs, "", int64(b.bytesIn)
}

// Traffic is what was written to all partitions between two rounds.
type Traffic struct {
	From, Until time.Time
	BytesIn     int64 // a second
}

// LastTraffic returns what the last round has measured. It is unknown unless a broker has answered in that round and in an earlier one.
func (h *History) LastTraffic() (t Traffic, known bool) {
	if h == nil {
		return Traffic{}, false
	}
	for _, b := range h.brokers {
		known = known || b.current && b.elapsed > 0
	}
	var sum float64
	for p := range h.parts {
		sum += float64(h.parts[p].last)
	}
	return Traffic{From: h.previous, Until: h.taken, BytesIn: int64(sum + 0.5)}, known
}
