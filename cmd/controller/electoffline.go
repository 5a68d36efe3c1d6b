package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/internal/phrase"
	"baton/partition"
)

// electOffline elects a candidate for each offline partition, after one table and one question. topic may be empty.
func (g *electCommands) electOffline(ctx context.Context, cl *admin.Client, req admin.Request, f *namedFlags, topic string) error {
	list, err := callWithTimeout(ctx, g.src, func(ctx context.Context) (*snapshot.PartitionList, error) {
		return cl.Partitions(ctx, []snapshot.PartitionState{snapshot.Offline}, 0)
	})
	if err != nil {
		return err
	}
	var ids []partition.ID
	for _, p := range list.Partitions {
		if topic == "" || p.Topic == topic {
			ids = append(ids, partition.ID{Topic: p.Topic, Number: p.Number})
		}
	}
	all, err := g.measureMany(ctx, cl, req, questions(ids, f.candidate))
	if err != nil {
		return err
	}
	if f.dryRun {
		return g.term.print(all, func(w io.Writer) { lossTable(w, all) })
	}
	lossTable(g.term.textWriter(g.term.errs), all)
	out := electOutput{Type: "UNCLEAN", Elected: []string{}, NotNeeded: []string{}, Failed: []failedElection{}}
	var choices []admin.Choice
	for i := range all {
		switch m := &all[i]; {
		case m.Leader < 0:
			out.Failed = append(out.Failed, failedElection{ids[i].String(), "ELIGIBLE_LEADERS_NOT_AVAILABLE", strings.Join(m.Doubts, "; ")})
		case len(m.Doubts) > 0 && !g.op.acceptLoss:
			return admin.Refused("nothing was changed: --accept-data-loss is required: %v: %s", ids[i], strings.Join(m.Doubts, "; "))
		default:
			choices = append(choices, m.Choice())
		}
	}
	switch {
	case len(all) == 0:
		return g.term.print(out, func(io.Writer) {})
	case len(choices) == 0:
		return admin.Refused("nothing was changed: no replica can be elected")
	}
	if err := g.confirmUnclean(sumLosses(all), fmt.Sprintf("Plan: unclean elections for %s. Records that the candidates do not have are lost permanently: the other\n"+
		"      replicas delete them. A partition is left out if its state changes or a replica restarts before its election.", phrase.Count(len(choices), "partition"))); err != nil {
		return err
	}
	outcomes, stopped := inBatches(ctx, g.src, choices, func(ctx context.Context, some []admin.Choice) ([]admin.Outcome, error) {
		return cl.ElectMany(ctx, some, req)
	})
	for i, o := range outcomes {
		if name := (partition.ID{Topic: choices[i].Topic, Number: choices[i].Partition}).String(); o.Error == "" {
			out.Elected = append(out.Elected, name)
		} else {
			out.Failed = append(out.Failed, failedElection{name, o.Error, o.Message})
		}
	}
	if err := g.term.print(out, out.brief); err != nil {
		return err
	}
	return out.result(len(out.Elected)+len(out.Failed), len(all), stopped)
}

// brief prints the results of many elections.
func (o electOutput) brief(w io.Writer) {
	_, _ = fmt.Fprintf(w, "Leaders were elected for %s.\n", phrase.Count(len(o.Elected), "partition"))
	for _, f := range o.Failed[:min(len(o.Failed), maxShown)] {
		_, _ = fmt.Fprintf(w, "Not for %s: %s\n", f.Partition, cmp.Or(f.Message, f.Error))
	}
	andMore(w, len(o.Failed)-maxShown, "-o json has all")
}

// inBatches sends a command for many partitions in several requests. With an error, it also returns the results so far.
func inBatches[In, Out any](ctx context.Context, s *clusterSource, all []In,
	send func(context.Context, []In) ([]Out, error)) ([]Out, error) {
	out := make([]Out, 0, len(all))
	for some := range slices.Chunk(all, admin.MaxElections) {
		results, err := callWithTimeout(ctx, s, func(ctx context.Context) ([]Out, error) { return send(ctx, some) })
		if err != nil {
			return out, err
		}
		if len(results) != len(some) {
			return out, fmt.Errorf("invalid response: %d results for %d partitions", len(results), len(some))
		}
		out = append(out, results...)
	}
	return out, nil
}

func questions(ids []partition.ID, candidate string) []admin.Question {
	out := make([]admin.Question, len(ids))
	for i, id := range ids {
		out[i] = admin.Question{Topic: id.Topic, Partition: id.Number, Candidate: candidate}
	}
	return out
}

func (g *electCommands) measureMany(ctx context.Context, cl *admin.Client, req admin.Request,
	asked []admin.Question) ([]admin.Measurement, error) {
	return inBatches(ctx, g.src, asked, func(ctx context.Context, some []admin.Question) ([]admin.Measurement, error) {
		return cl.MeasureMany(ctx, some, req)
	})
}
