package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// remains is what a cancellation leaves of a partition whose step has begun.
type remains struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
	InSync    []int32 `json:"inSync"`
	Offline   []int32 `json:"offline,omitempty"` // the replicas on offline brokers
	Dropped   []int32 `json:"dropped,omitempty"`
	Note      string  `json:"note,omitempty"`

	had    isr.Set // the replicas before the cancellation
	factor int     // the higher one of the step's two
}

// plannedRemains returns what a cancellation would leave now.
func plannedRemains(d *snapshot.Document) (all []remains) {
	for t, p := range d.AllPartitions() {
		if !p.Step.Open() || !p.Step.Runs() && slices.Equal(p.Replicas, p.Step.Before) {
			continue
		}
		s, replicas := job.Step{Before: p.Step.Before, After: p.Step.After}, p.Replicas
		if p.Step.Runs() {
			running := s.Rest(&partition.Assignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing})
			if end := s.Ending(running, p.Replicas, d.ConditionOf(t, p)); end != nil {
				replicas = end.Replicas
			}
		}
		r := remains{Topic: t.Name, Partition: p.Number, had: p.Replicas, factor: max(len(s.Before), len(s.After))}
		all = append(all, r.with(replicas, d, t, p))
	}
	return all
}

// actualRemains returns the partitions of a plan as they are after the cancellation.
func actualRemains(d *snapshot.Document, planned []remains) (all []remains) {
	for _, r := range planned {
		if t := d.Topic(r.Topic); t != nil {
			if p := t.Partition(r.Partition); p != nil {
				all = append(all, r.with(p.Replicas, d, t, p))
			}
		}
	}
	return all
}

func (r remains) with(replicas isr.Set, d *snapshot.Document, t *snapshot.Topic, p *snapshot.Partition) remains {
	c := d.ConditionOf(t, p)
	r.Replicas, r.InSync, r.Note = replicas, replicas.Filter(c.InSync.Has), ""
	r.Offline = replicas.Filter(func(b int32) bool { return d.Broker(b) == nil })
	r.Dropped = r.had.Filter(func(b int32) bool { return !replicas.Has(b) })
	switch {
	case c.Leader == isr.NoLeader:
		r.Note = "no leader; the step is taken back when one returns"
	case len(r.InSync) < min(c.MinISR, len(replicas)):
		r.Note = "rejects writes with acks=all"
	case len(replicas) > r.factor && p.Reassigning():
		r.Note = "an old replica stays until the others are in sync, or repaired"
	case len(replicas) > r.factor:
		r.Note = fmt.Sprintf("more than %s; see `baton replication-factor`", phrase.Many(r.factor, "replica"))
	}
	return r
}

func remainsTable(w io.Writer, all []remains) {
	if len(all) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("PARTITION", "KEEPS", "IN SYNC", "DROPS", "NOTE")
		ids := func(brokers []int32) string { return cmp.Or(phrase.IDs(brokers), "-") }
		for _, r := range all[:min(len(all), tableRows)] {
			line(fmt.Sprintf("%s-%d", printable(r.Topic), r.Partition), ids(r.Replicas), ids(r.InSync), ids(r.Dropped), cmp.Or(r.Note, "-"))
		}
	})
	andMore(w, len(all)-tableRows, "-o json has all")
}

// adviseRepair names the command for the offline brokers that the partitions keep.
func adviseRepair(w io.Writer, all []remains) {
	var offline []int32
	for _, r := range all {
		offline = append(offline, r.Offline...)
	}
	if slices.Sort(offline); len(offline) > 0 {
		_, _ = fmt.Fprintf(w, "\nReplicas are left on offline brokers. If these will not return, run `baton empty-broker %s`,\n"+
			"or `baton repair` for all lost replicas.\n",
			strings.ReplaceAll(phrase.IDs(slices.Compact(offline)), " ", ""))
	}
}
