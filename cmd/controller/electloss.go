package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"baton/admin"
	"baton/internal/phrase"
	"baton/partition"
	"baton/partition/unclean"
)

// lossSum is what unclean elections lose together.
type lossSum struct {
	partitions int
	all        unclean.Loss
	acksAll    unclean.Loss // the part that may have been acknowledged with acks=all
}

// unknownLoss is the loss of elections whose logs could not be measured.
var unknownLoss = unclean.Loss{Max: unclean.Unbounded}

// sumLosses adds the losses with the chosen replicas.
func sumLosses(all []admin.Measurement) (sum lossSum) {
	add := func(to *unclean.Loss, l unclean.Loss) {
		if to.Min += l.Min; to.Max == unclean.Unbounded || l.Max == unclean.Unbounded {
			to.Max = unclean.Unbounded
		} else {
			to.Max += l.Max
		}
	}
	for i := range all {
		for _, r := range all[i].Replicas {
			if r.Broker != all[i].Leader {
				continue
			}
			sum.partitions++
			if add(&sum.all, r.Log.Loss()); r.Log == nil || !r.Log.KeepsAcksAll {
				add(&sum.acksAll, r.Log.Loss())
			}
		}
	}
	sum.all.Known = sum.all.Min > 0 || sum.all.Max != unclean.Unbounded
	return sum
}

// orUnknown is the sum as a table shows it: without a candidate, no log says what will be lost.
func (s lossSum) orUnknown() lossSum {
	if s.partitions == 0 {
		s.all, s.acksAll = unknownLoss, unknownLoss
	}
	return s
}

// acksAllText is only an upper limit: logs do not show with which acks a record was written.
func (s lossSum) acksAllText() string {
	switch s.acksAll.Max {
	case 0:
		return "none"
	case unclean.Unbounded:
		return "unknown"
	}
	return fmt.Sprintf("up to %d", s.acksAll.Max)
}

// String does not promise a loss of 0, because only the log of the former leader can prove that, and the verdict waits for the proof.
func (s lossSum) String() string {
	if s.all.Max == 0 {
		return "Lost records: none that Baton has seen, but the former leader may have accepted more. " +
			"`baton status` reports a possible loss until its log is compared, or you confirm it."
	}
	return fmt.Sprintf("Lost records: %v. Of these, acknowledged with acks=all: %s.", s.all, s.acksAllText())
}

// confirmUnclean shows the plan with the loss, and asks. Even an estimate of 0 counts as a loss, because the former leader may have
// accepted records after its last sample.
func (g *electCommands) confirmUnclean(loss lossSum, plan string) error {
	if loss.partitions > 0 {
		plan += "\n      " + loss.String()
	}
	return g.op.confirmPlan(plan, loss.partitions > 0)
}

// lossTable prints the losses of many elections, those that producers with acks=all notice first. It has one row for each topic if there are too many
// partitions.
func lossTable(w io.Writer, all []admin.Measurement) {
	if len(all) == 0 {
		_, _ = fmt.Fprintln(w, "No partition is offline.")
		return
	}
	head, rows := "PARTITION", map[string][]admin.Measurement{}
	for _, m := range all {
		name := partition.ID{Topic: m.Topic, Number: m.Partition}.String()
		if len(all) > tableRows {
			head, name = "TOPIC", m.Topic
		}
		rows[name] = append(rows[name], m)
	}
	sums := map[string]lossSum{}
	for name, some := range rows {
		sums[name] = sumLosses(some)
	}
	names := slices.SortedFunc(maps.Keys(rows), func(a, b string) int { // Unbounded is the largest number without a sign
		return cmp.Or(cmp.Compare(uint64(sums[b].acksAll.Max), uint64(sums[a].acksAll.Max)), cmp.Compare(sums[b].all.Min, sums[a].all.Min), cmp.Compare(a, b))
	})
	columns(w, func(line func(...any)) {
		line(head, "ELECTIONS", "CANDIDATES", "LOST RECORDS", "WITH ACKS=ALL", "")
		for _, name := range names[:min(len(names), tableRows)] {
			leaders, warning := map[int32]bool{}, ""
			for _, m := range rows[name] {
				leaders[m.Leader], warning = true, cmp.Or(warning, strings.Join(m.Doubts, "; "))
			}
			delete(leaders, -1)
			s := sums[name].orUnknown()
			line(name, fmt.Sprintf("%d of %d", s.partitions, len(rows[name])), ints(slices.Sorted(maps.Keys(leaders))), s.all, s.acksAllText(), warning)
		}
	})
	andMore(w, len(names)-tableRows, "--dry-run -o json has all")
	sum := sumLosses(all)
	_, _ = fmt.Fprintf(w, "\n%d of %s can get a leader. %v\n", sum.partitions, phrase.Count(len(all), "offline partition"),
		sum.orUnknown())
}

// lossOfUnclean returns what unclean elections lose. Only the active Baton can measure that, and --bootstrap-server may name another
// cluster than that of the Baton on this host.
func (g *electCommands) lossOfUnclean(ctx context.Context, moves []predictedElection) lossSum {
	sum := lossSum{len(moves), unknownLoss, unknownLoss}
	if len(moves) == 0 || g.src.cluster != nil || slices.ContainsFunc(moves, func(m predictedElection) bool { return m.To < 0 }) {
		return sum
	}
	var asked []admin.Question
	for _, m := range moves {
		asked = append(asked, admin.Question{Topic: m.id.Topic, Partition: m.id.Number, Candidate: fmt.Sprint(m.To)})
	}
	err := g.op.withClient(func(cl *admin.Client, req admin.Request) error {
		all, err := g.measureMany(ctx, cl, req, asked)
		if measured := sumLosses(all); err == nil && measured.partitions > 0 {
			sum = measured
		}
		return err
	})
	if err != nil {
		g.term.stderrf("Cannot measure the logs: %v", err)
	}
	return sum
}
