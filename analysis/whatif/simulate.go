package whatif

import (
	"iter"
	"maps"
	"slices"

	"baton/analysis/snapshot"
	"baton/internal/phrase"
)

// batchSize is about how many partitions are simulated at a time. A machine needs some kilobytes for each partition that it decides, and
// no decision depends on another topic.
var batchSize = 1000

// simulate lets the same events happen to all batches of a document, and returns the differences. The result has a change if listed
// accepts its worst effect, given how many such changes it has already.
func simulate(doc *snapshot.Document, opts Options, listed func(worst Effect, before int) bool,
	events func(*World) error) (*Result, error) {
	sum := tally{Result: Result{Partitions: doc.PartitionCount()}, listed: listed, before: map[int32]int{}, gains: map[int32]int{}}
	if o := doc.Omitted; o != nil {
		sum.Partitions += o.Partitions
		maps.Copy(sum.before, o.Leaders)
	}
	for batch := range batches(doc) {
		w, err := Open(batch, opts)
		if err == nil {
			err = events(w)
		}
		if err != nil {
			return nil, err
		}
		sum.compare(w)
	}
	r := sum.Result
	if r.Leaders, r.Changes = leaderChanges(sum.before, sum.gains), slices.Concat(sum.bySeverity[:]...); r.Changes == nil {
		r.Changes = []Change{}
	}
	return &r, nil
}

// batches yields the document with some of its topics at a time, in the order of AllPartitions. Each one is valid until the next one.
func batches(doc *snapshot.Document) iter.Seq[*snapshot.Document] {
	return func(yield func(*snapshot.Document) bool) {
		batch, size := *doc, 0
		batch.Topics = nil
		for _, internal := range []bool{false, true} {
			for i := range doc.Topics {
				if t := &doc.Topics[i]; phrase.Internal(t.Name) == internal && len(t.Partitions) > 0 {
					batch.Topics, size = append(batch.Topics, *t), size+len(t.Partitions)
				}
				if size >= batchSize || size > 0 && i == len(doc.Topics)-1 {
					if !yield(&batch) {
						return
					}
					batch.Topics, size = batch.Topics[:0], 0
				}
			}
		}
	}
}

// tally is the result of the batches so far.
type tally struct {
	Result
	listed        func(worst Effect, before int) bool
	before, gains map[int32]int // of leaders, by broker
	bySeverity    [len(severity)][]Change
}

// compare adds the differences between a batch and the simulated cluster.
func (sum *tally) compare(w *World) {
	for t, p := range w.doc.AllPartitions() {
		if t.Deleting {
			continue
		}
		c := w.change(t, p)
		sum.before[c.Before.Leader]++
		sum.gains[c.Before.Leader]--
		sum.gains[c.After.Leader]++
		if sum.count(w, t, p, &c); len(c.Effects) == 0 {
			continue
		}
		if same := &sum.bySeverity[slices.Index(severity[:], c.Effects[0])]; sum.listed(c.Effects[0], len(*same)) {
			c.Why = w.reason(t, p, &c)
			*same = append(*same, c)
		} else {
			sum.Unlisted++
		}
	}
}
