package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/e2e/batonproc"
	"baton/e2e/kafka"
)

// watched lets a Baton compare its decisions with those of Kafka's controller while a broker is lost. The first time it measures what that costs. Each
// further time (-repeat) the Baton takes over while it still has to judge them. The Baton of -watcher does the same in turns, and need not compare.
func (r *rig) watched(ctx context.Context) error {
	if r.who.baton || r.who.tls {
		return nil
	}
	report, compared := r.report, r.compared
	r.report, r.compared = func(result) {}, false
	defer func() { r.report, r.compared = report, compared }()
	binaries := slices.Compact([]string{"", r.watcher})
	if r.watches++; r.watches%2 == 0 {
		slices.Reverse(binaries)
	}
	for _, binary := range binaries {
		who := "this Baton"
		if binary != "" {
			who = "the other Baton"
		}
		err := r.withWatcher(ctx, binary, func(b *batonproc.Baton) error {
			if r.watches == 1 {
				return r.costOfWatching(ctx, b, who+" watches", binary == "", report)
			}
			return r.takeOverAfterLoss(ctx, b, who+" takes over after a broker was lost", report)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// withWatcher calls f while a Baton watches, as soon as its cache is complete.
func (r *rig) withWatcher(ctx context.Context, binary string, f func(*batonproc.Baton) error) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	b, err := batonproc.New(ctx, r.env, batonproc.Options{Cluster: r.cluster, ID: batonproc.FirstID + int(r.begun), Config: r.config, Mode: "observe", Binary: binary})
	if err != nil {
		return err
	}
	if err := errors.Join(b.WaitStandby(ctx), current(ctx, b), r.waitIdle(ctx)); err != nil {
		return err
	}
	return errors.Join(f(b), b.Terminate(ctx))
}

func (r *rig) costOfWatching(ctx context.Context, b *batonproc.Baton, name string, compares bool, report func(result)) error {
	before, _, err := memory(b.PID())
	if err != nil {
		return err
	}
	report(result{Scenario: name + ", at rest", RSS: before})
	u, err := used(ctx, process{pid: b.PID(), baton: b}, r.zooKeeper.ZooKeeper)
	if err != nil {
		return err
	}
	affected, _ := r.without(r.toLose(1))
	if err = errors.Join(r.lost(ctx, "watched", 1), r.waitIdle(ctx)); err == nil && compares {
		err = judgedSame(ctx, b, affected)
	}
	if err != nil {
		return err
	}
	cost, err := u.since(ctx)
	if err != nil {
		return err
	}
	cost.Scenario, cost.Affected = name+", broker lost", affected
	report(cost)
	return nil
}

// takeOverAfterLoss has a Baton take over as soon as Kafka's controller has handled the loss of a broker, and hand back.
func (r *rig) takeOverAfterLoss(ctx context.Context, b *batonproc.Baton, name string, report func(result)) error {
	lost := r.toLose(1)
	affected, goals := r.without(lost)
	r.dirty = true
	if err := r.timed(ctx, name, affected, lost, func() error { lost[0].leave(); return nil }, goals...); err != nil {
		return err
	}
	took, err := command(ctx, b, "takeover")
	if err != nil {
		return err
	}
	report(result{Scenario: name + ": the command", Seconds: took.Seconds()})
	err = kafka.Eventually(ctx, "the time of the claim", func(ctx context.Context) (bool, error) {
		_, text, err := b.Get(ctx, "/metrics")
		seconds, ok := metric(text, `baton_phase_seconds{phase="last_told",trigger="claim"}`)
		if ok {
			report(result{Scenario: name + ": from the claim until all brokers know", Seconds: seconds})
		}
		return ok, err
	})
	if err != nil {
		return err
	}
	if _, err := command(ctx, b, "handback"); err != nil {
		return err
	}
	if err := r.waitIdle(ctx); err != nil {
		return err
	}
	return r.rejoin(ctx, lost)
}

// judgedSame waits until a Baton has found that many decisions to be its own.
func judgedSame(ctx context.Context, b *batonproc.Baton, want int) error {
	return kafka.Eventually(ctx, "the comparison", func(ctx context.Context) (bool, error) {
		_, text, err := b.Get(ctx, "/api/v1/compare")
		var r struct{ Same int }
		err = errors.Join(err, json.Unmarshal([]byte(text), &r))
		return r.Same >= want, errors.Join(err, fmt.Errorf("%d of %d decisions are the same", r.Same, want))
	})
}

// command returns how long a command takes.
func command(ctx context.Context, b *batonproc.Baton, verb string) (time.Duration, error) {
	begun := time.Now()
	out, err := b.CLI(ctx, verb, "--yes")
	if err == nil && out.ExitCode != 0 {
		err = fmt.Errorf("%s: %s", verb, out.Stderr)
	}
	return time.Since(begun), err
}
