package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"baton/e2e/batonproc"
	"baton/e2e/kafka"
)

// watched lets a Baton compare its decisions with those of Kafka's controller while a broker is lost, and take over in the middle of that. It is the
// last scenario, because the Baton keeps the role.
func (r *rig) watched(ctx context.Context) error {
	if r.who.baton || r.who.tls {
		return nil
	}
	if err := r.clean(ctx); err != nil {
		return err
	}
	b, err := batonproc.New(ctx, r.env, batonproc.Options{Cluster: r.cluster, Config: r.config, Mode: "observe"})
	if err != nil {
		return err
	}
	if err := errors.Join(b.WaitStandby(ctx), current(ctx, b), r.calm(ctx)); err != nil {
		return err
	}
	report, compared := r.report, r.compared
	r.report, r.compared = func(result) {}, false
	defer func() { r.report, r.compared = report, compared }()
	watcher := process{pid: b.PID(), baton: b}
	before, _, err := memory(b.PID())
	if err != nil {
		return err
	}
	report(result{Scenario: "a Baton watches, at rest", RSS: before})
	u, err := used(ctx, watcher, r.zooKeeper.ZooKeeper)
	if err != nil {
		return err
	}
	affected, _ := r.without(r.victims(1))
	if err := errors.Join(r.lost(ctx, "watched", 1), judgedSame(ctx, b, affected)); err != nil {
		return err
	}
	cost, err := u.since(ctx)
	if err != nil {
		return err
	}
	cost.Scenario, cost.Affected = "a Baton watches, broker lost", affected
	report(cost)

	if err := r.lost(ctx, "watched", 1); err != nil {
		return err
	}
	for i, name := range []string{"takeover while it compares", "takeover at rest"} {
		if i > 0 {
			if _, err := command(ctx, b, "handback"); err != nil {
				return err
			}
			if err := errors.Join(r.calm(ctx), current(ctx, b)); err != nil {
				return err
			}
		}
		took, err := command(ctx, b, "takeover")
		if err != nil {
			return err
		}
		report(result{Scenario: name, Seconds: took.Seconds()})
	}
	return nil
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
