package main

import (
	"fmt"
	"slices"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

// record names an entry of a partition.
type record struct {
	load.Target
	id string
}

// outcome is what the producer knows about the end of a transaction.
type outcome int

const (
	aborted   outcome = iota // It has never asked for a commit.
	uncertain                // Its commit has failed.
	committed
)

// position names an offset of a group.
type position struct {
	group string
	load.Target
}

// observation is what was seen of one failure.
type observation struct {
	acknowledged []record           // since the last observation
	transactions map[string]outcome // that have ended since then
	commits      map[position]int64 // the last acknowledged ones
	offsets      map[position]int64 // what the coordinators return afterwards
	before       disks              // when the power has failed
	after        disks              // when the damage is done
	late         []int              // brokers
	final        logs               // of the leaders, when all replicas are in sync again
}

// holder says who had a lost record after the damage.
type holder int

const (
	noDisk holder = iota
	lateBroker
	timelyBroker
	holders // their number
)

// losses counts lost records by their holder.
type losses [holders]int

// onADisk reports whether a broker had one of the records.
func (l losses) onADisk() bool { return l[lateBroker]+l[timelyBroker] > 0 }

// harm counts broken transactions, or offsets that went back.
type harm struct {
	all int
	// avoidable are those of a failure after which timely brokers had all records of the topics that they depend on.
	avoidable int
}

// verdict is what one failure has cost.
type verdict struct {
	acknowledged, transactions int
	records, internal          losses
	broken, wentBack           harm
	partitions                 map[load.Target]losses // those with a loss of either kind of records
	evidence                   []string               // for each avoidable loss; of records, one for each partition
}

// judge follows one cluster through its failures. A failure can cost what was written before an earlier one, and each loss counts once.
type judge struct {
	kept  []record           // acknowledged, and not lost so far
	whole map[string]outcome // transactions that are not broken so far
}

func (j *judge) judge(o observation) verdict {
	v := verdict{acknowledged: len(o.acknowledged), transactions: len(o.transactions), partitions: map[load.Target]losses{}}
	final, holderOf := index(o.final), o.holders()
	lose := func(r record, count *losses) bool {
		if final[r] {
			return false
		}
		h, inPartition := holderOf(r), v.partitions[r.Target]
		if h == timelyBroker && inPartition[h] == 0 {
			v.evidence = append(v.evidence, o.describe(r))
		}
		count[h]++
		inPartition[h]++
		v.partitions[r.Target] = inPartition
		return true
	}
	j.kept = slices.DeleteFunc(append(j.kept, o.acknowledged...), func(r record) bool { return lose(r, &v.records) })
	for _, r := range replicatedInternal(o.before) {
		lose(r, &v.internal)
	}
	v.broken = v.harm(j.breakTransactions(o), payments, kafka.TransactionsTopic)
	v.wentBack = v.harm(wentBack(o.commits, o.offsets), kafka.OffsetsTopic)
	return v
}

func index(all ...logs) map[record]bool {
	has := map[record]bool{}
	for _, l := range all {
		for t, entries := range l {
			for _, e := range entries {
				has[record{t, e.id}] = true
			}
		}
	}
	return has
}

// holders returns a function that finds the best holder of a record.
func (o observation) holders() func(record) holder {
	var before, timely, late []logs
	for broker := range o.before {
		before = append(before, o.before[broker])
		if slices.Contains(o.late, broker) {
			late = append(late, o.after[broker])
		} else {
			timely = append(timely, o.after[broker])
		}
	}
	existed, onTimely, onLate := index(before...), index(timely...), index(late...)
	return func(r record) holder {
		switch {
		case onTimely[r], !existed[r]: // The damage does not explain the loss of a record that was written after it.
			return timelyBroker
		case onLate[r]:
			return lateBroker
		}
		return noDisk
	}
}

func (o observation) describe(r record) string {
	text := fmt.Sprintf("%s-%d has lost %s; records before and after the damage:", r.Topic, r.Partition, r.id)
	for broker := 1; broker <= len(o.before); broker++ {
		text += fmt.Sprintf(" broker %d: %d, %d;", broker, len(o.before[broker][r.Target]), len(o.after[broker][r.Target]))
	}
	return fmt.Sprintf("%s late brokers: %v", text, o.late)
}

// replicatedInternal returns the markers and the coordinators' records that all brokers have. Their topics have a replica on each.
func replicatedInternal(d disks) (out []record) {
	copies := map[record]int{}
	for _, l := range d {
		for t, entries := range l {
			for _, e := range entries {
				if e.kind == fromClient {
					continue
				}
				r := record{t, e.id}
				if copies[r]++; copies[r] == len(d) {
					out = append(out, r)
				}
			}
		}
	}
	return out
}

// breakTransactions describes the transactions that are broken now, and forgets them.
func (j *judge) breakTransactions(o observation) (broken []string) {
	if j.whole == nil {
		j.whole = map[string]outcome{}
	}
	for id, end := range o.transactions {
		j.whole[id] = end
	}
	visible := map[string]int{}
	for _, t := range targets(payments) {
		for id := range committedIn(o.final[t]) {
			visible[id]++
		}
	}
	for id, end := range j.whole {
		if n := visible[id]; n > 0 && end == aborted || n < partitions && (end == committed || n > 0) {
			broken = append(broken, fmt.Sprintf("%s is broken: it is committed in %d of %d partitions", id, n, partitions))
			delete(j.whole, id)
		}
	}
	return broken
}

// committedIn returns the ids of the records whose producer's next marker is a commit. Unlike a consumer with read_committed, it reads
// past a transaction that a lost marker has left open for ever.
func committedIn(log []entry) map[string]bool {
	ids, open := map[string]bool{}, map[int64][]string{}
	for _, e := range log {
		if e.kind == fromClient {
			open[e.producer] = append(open[e.producer], e.id)
			continue
		}
		if e.kind == commitMarker {
			for _, id := range open[e.producer] {
				ids[id] = true
			}
		}
		delete(open, e.producer)
	}
	return ids
}

// wentBack describes the offsets that are lower than their last commit. A missing one counts as 0.
func wentBack(commits, offsets map[position]int64) (out []string) {
	for p, offset := range commits {
		if offsets[p] < offset {
			out = append(out, fmt.Sprintf("the offset of %s for %s-%d went back from %d to %d", p.group, p.Topic, p.Partition, offset, offsets[p]))
		}
	}
	return out
}

// harm counts cases that depend on the records of these topics.
func (v *verdict) harm(cases []string, topics ...string) harm {
	for t, lost := range v.partitions {
		if slices.Contains(topics, t.Topic) && lost[noDisk]+lost[lateBroker] > 0 {
			return harm{all: len(cases)}
		}
	}
	v.evidence = append(v.evidence, cases...)
	return harm{all: len(cases), avoidable: len(cases)}
}
