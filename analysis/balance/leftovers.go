package balance

import (
	"fmt"
	"slices"

	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/partition"
)

// A receiver may have a leftover log of a partition. Its new replica continues that log, or the step waits for an operator (job.Leftover).
// A proposal prefers other receivers, takes one whose step would wait only for a replica that has to be placed, and names both kinds.

// leftover is such a log.
type leftover struct {
	job.Leftover
	broker int32
	dir    int       // the index in its broker's logDirs; -1: unknown
	next   *leftover // of the same partition
}

func (l *leftover) waits() bool { return l != nil && l.WhyItWaits() != "" }

// addLeftovers notes the leftovers on the receivers. A snapshot of an earlier release has only the largest ones, in its load.
func (m *model) addLeftovers() {
	if m.doc.Load == nil {
		return
	}
	for i := range m.parts {
		p := &m.parts[i]
		for _, l := range p.info.Leftovers {
			m.addLeftover(p, l.Broker, l.Path)
		}
		for _, id := range p.info.OtherTopicID { // the load does not show it as a leftover while the rejected replica is being added
			m.addLeftover(p, id, "")
		}
	}
	for _, l := range m.doc.Load.Leftovers {
		i, found := slices.BinarySearchFunc(m.parts, partition.ID{Topic: l.Topic, Number: l.Partition}, func(p part, id partition.ID) int {
			return partition.Compare(p.partitionID(), id)
		})
		if found && !l.Future && l.Bytes > 0 {
			m.addLeftover(&m.parts[i], l.Broker, l.Path)
		}
	}
}

func (m *model) addLeftover(p *part, id int32, path string) {
	b := m.broker(id)
	if b == nil || !b.receives || b.leftoverOf(p) != nil {
		return
	}
	p.leftovers = &leftover{broker: id, dir: b.dirIndex(path), next: p.leftovers, Leftover: job.Leftover{HasTopicID: p.topic.ID != "",
		BrokersCheck: m.doc.Static.ChecksTopicIDs, Rejected: slices.Contains(p.info.OtherTopicID, id), MayBeRestored: m.doc.MayBeRestored}}
	if p.leftovers.waits() && !slices.Contains(m.doubts, waitsForOperator) {
		m.doubts = append(m.doubts, waitsForOperator)
	}
}

// leftoverOf returns nil if the broker has no leftover of the partition.
func (b *broker) leftoverOf(p *part) *leftover {
	l := p.leftovers
	for l != nil && l.broker != b.id {
		l = l.next
	}
	return l
}

// continuedDir returns the index of the log directory in which a new replica continues a leftover, or -1.
func (b *broker) continuedDir(p *part) int {
	if l := b.leftoverOf(p); l != nil && !l.waits() {
		return l.dir
	}
	return -1
}

// diskForCopy returns the index of the disk that a new replica of the partition would be on.
func (b *broker) diskForCopy(p *part, size int64) int16 {
	if dir := b.continuedDir(p); dir >= 0 {
		return b.diskWith(dir)
	}
	return b.diskFor(size)
}

// leftoverNotes names each receiver of these steps that has a leftover, and says what becomes of that.
func (m *model) leftoverNotes(order []*part) (notes []string) {
	var reasons []string
	var logs [][]string // for each reason
	for _, p := range order {
		for i, r := range p.now {
			b := &m.brokers[r.broker]
			if !r.copied || r.spare || b.leftoverOf(p) == nil {
				continue
			}
			l := *b.leftoverOf(p)
			l.InOtherDir = l.dir >= 0 && p.hasNamedDir(i) && b.dirIndex((*p.named)[i]) != l.dir
			why := l.WhyItWaits()
			if m.options.ForKafkasTool || m.doc.Controller.FromAddress { // no job follows
				why = ""
			}
			if !slices.Contains(reasons, why) {
				reasons, logs = append(reasons, why), append(logs, nil)
			}
			at := slices.Index(reasons, why)
			logs[at] = append(logs[at], fmt.Sprintf("%s on broker %d", p.name(), b.id))
		}
	}
	for i, why := range reasons {
		n, names := len(logs[i]), some(logs[i], len(logs[i]))
		if why == "" {
			notes = append(notes, fmt.Sprintf("%s will continue a leftover log (%s). A broker that rejects its log because of another topic id "+
				"keeps it, and the copy then waits for `baton discard-logs`.", phrase.Many(n, "new replica"), names))
		} else {
			notes = append(notes, fmt.Sprintf("%s will wait for a leftover log to be deleted (%s), because %s. If its records are not needed, "+
				"run `baton discard-logs` for the topic.", phrase.Many(n, "new replica"), names, why))
		}
	}
	return notes
}
