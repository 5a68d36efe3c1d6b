package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/partition"
)

// batonElector implements elector with commands to the running Baton, so that an operator needs no client properties. It has only preferred elections.
type batonElector struct {
	ctx     context.Context // of the command
	environ environment
	src     *clusterSource
	cl      *admin.Client
}

// Close implements elector.
func (batonElector) Close() {}

// Partitions implements elector.
func (b batonElector) Partitions(topics []string) (out []partitionInfo, _ error) {
	d, err := callWithTimeout(b.ctx, b.src, func(ctx context.Context) (*snapshot.Document, error) { return b.cl.Snapshot(ctx, topics...) })
	if err != nil {
		return nil, err
	}
	for _, t := range d.Topics {
		for _, p := range t.Partitions {
			if !t.Deleting { // as in the brokers' metadata
				out = append(out, partitionInfo{partition.ID{Topic: t.Name, Number: p.Number}, p.Leader, p.Replicas, p.ISR, p.Offline})
			}
		}
	}
	return out, nil
}

// Elect implements elector.
func (b batonElector) Elect(_ bool, ids []partition.ID) (out []electionResult, _ error) {
	outcomes, err := inBatches(b.ctx, b.src, questions(ids, ""), func(ctx context.Context, some []admin.Question) ([]admin.Outcome, error) {
		return b.cl.ElectPreferred(ctx, some, admin.Request{Who: b.environ.who()})
	})
	for i, o := range outcomes {
		out = append(out, electionResult{ID: ids[i], NotNeeded: o.Error == kerr.ElectionNotNeeded.Message, Error: o.Error, Message: o.Message})
	}
	return out, err
}
