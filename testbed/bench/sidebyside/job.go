package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"time"

	"baton/analysis/balance"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/e2e/kafka"
)

const (
	// movedPercent is how many of the partitions a job moves.
	movedPercent = 27
	// logBytes is the size that stubs report for a log. No copy of it ends during a run.
	logBytes = 100_000 * units.MB
	// jobRate is shared by the four copies that a job runs to each receiver.
	jobRate, copiesToEach = 30 * units.MB, 4
)

// copiedSince returns the size of a new replica whose copy began at that time; zero: no job runs.
func copiedSince(begun time.Time) int64 {
	if begun.IsZero() {
		return 0
	}
	return min(time.Since(begun).Milliseconds()*jobRate/1000/copiesToEach, logBytes)
}

// startJob has an operator move the last replica of some partitions to the next broker, and returns when the first copies run.
func (r *rig) startJob(ctx context.Context) error {
	ctx, cancel := r.limited(ctx)
	defer cancel()
	if len(r.stubs) <= factor {
		return fmt.Errorf("%d brokers have no room for a move: expected more than %d", len(r.stubs), factor)
	}
	report := r.report
	r.report = func(result) {} // this failover is one without a job
	err := r.clean(ctx)
	if r.report = report; err != nil {
		return err
	}
	var plan balance.Proposal
	for i := range r.partitions {
		if topic, number := r.layout.partition(i); i%100 < movedPercent {
			after := append(r.layout.replicas(i)[:factor-1], r.layout.first(i+factor))
			plan.Steps = append(plan.Steps, balance.Step{Topic: topic, Partition: int32(number), After: after})
		}
	}
	name := filepath.Join(r.env.TempDir(), "moves.json")
	if err := file(name, plan.WriteKafkaFile); err != nil {
		return err
	}
	// The command is refused until Baton has the sizes of the broker that the warm-up has lost.
	err = kafka.Eventually(ctx, "the job to be accepted", func(ctx context.Context) (bool, error) {
		const refused = 3
		out, err := r.process.baton.CLI(ctx, "reassign", name, "--yes", "--rate", units.Rate(jobRate))
		if err == nil && out.ExitCode != 0 {
			if err = fmt.Errorf("exit code %d: %s", out.ExitCode, out.Stderr); out.ExitCode != refused {
				err = fmt.Errorf("%w: %w", kafka.ErrHopeless, err)
			}
		}
		return err == nil, err
	})
	if err != nil {
		return err
	}
	for _, s := range r.stubs {
		s.logs.mu.Lock()
		s.logs.copying = time.Now()
		s.logs.mu.Unlock()
	}
	r.steps = len(plan.Steps)
	if err := r.jobRuns(ctx); err != nil {
		return err
	}
	return r.waitIdle(ctx)
}

// jobRuns waits until the active Baton has all steps of the job, and throttled copies run. It returns at once if there is no job.
func (r *rig) jobRuns(ctx context.Context) error {
	if r.steps == 0 {
		return nil
	}
	return kafka.Eventually(ctx, "the job to run", func(ctx context.Context) (bool, error) {
		status, body, err := r.process.baton.Get(ctx, "/api/v1/job")
		var p job.Progress
		if err == nil && status == http.StatusOK {
			err = json.Unmarshal([]byte(body), &p)
		}
		runs := p.State == job.Running && p.Running > 0 && p.Running+p.Waiting == r.steps && p.Throttles > 0
		return runs, fmt.Errorf("%d %s: %v", status, body, err)
	})
}
