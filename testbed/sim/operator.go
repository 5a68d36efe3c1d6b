package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
)

// The obeying operator reads the verdict, does the first step that is possible, and repeats that. The operator knows which hardware is
// destroyed, and nothing about Kafka. No advised command may be refused, lose a record that it has not announced, or lead in a circle.

const (
	// readEvery is the time between two looks at the verdict.
	readEvery = 3 * time.Second
	// standstill is how long nothing may change before the end. A job waits for two minutes after trouble.
	standstill = 4 * time.Minute
	// quietTime is how long the verdict has to have no possible step at the end. Baton measures the disks meanwhile.
	quietTime = 12 * time.Second
	// maxCommands and runLimit end the circles in which no state repeats.
	maxCommands = 25
)

// Terminal runs the program with some arguments against a Baton, and answers its questions with yes.
type Terminal func(ctx context.Context, cl *admin.Client, args []string) (stdout, stderr string, exitCode int)

// obeyer is the operator of a site.
type obeyer struct {
	*site
	terminal Terminal
	events   events          // that have not happened yet
	commands []string        // the advised ones that change something, in order
	tried    map[string]bool // each step with the state in which it was done, since the last event
	links    []link
	outage   outage
	ordered  []string // the racks of the new brokers that have not arrived yet

	compared                   string // the last first step that all views have named
	differences, disagreements int    // how often in a row the views have differed, and `can-stop` has refused an advised stop
}

// Obey runs one seed with the obeying operator, and returns the commands that it has needed. Odd seeds have automatic repair. It must be
// called in a testing/synctest bubble.
func Obey(cfg Config, terminal Terminal) (commands []string, r Result) {
	o := &obeyer{site: newSite(cfg), terminal: terminal, tried: map[string]bool{}}
	o.events = o.chooseEvents()
	r = o.play(func(ctx context.Context) error {
		err := o.fill(ctx)
		if err == nil {
			err = o.work(ctx)
		}
		o.trace.add("step: the end: %s", o.state())
		return err
	})
	return o.commands, r
}

// work obeys between the events, and then until the end.
func (o *obeyer) work(ctx context.Context) error {
	for len(o.events) > 0 {
		o.happen(ctx)
		clear(o.tried)
		if o.automatic && o.rng.IntN(2) == 0 { // the operator arrives after an automatic repair has begun
			time.Sleep(repairDelay + time.Duration(o.rng.IntN(20))*time.Second)
		}
		for range o.rng.IntN(6) {
			if _, err := o.turn(ctx); err != nil {
				return err
			}
		}
	}
	if err := o.finish(ctx); err != nil || len(o.ordered) == 0 {
		return err
	}
	o.deliver(ctx)
	clear(o.tried)
	return o.finish(ctx)
}

// finish obeys until no step is possible and the judge has no objection.
func (o *obeyer) finish(ctx context.Context) error {
	state, changed, busy := "", time.Now(), time.Now()
	for {
		step, err := o.turn(ctx)
		if err != nil {
			return err
		}
		if now := fmt.Sprint(o.state(), len(o.links)); now != state {
			state, changed = now, time.Now()
		}
		objection := o.judge()
		if o.hasNoQuorum() {
			objection = gravestFirst(judge.C.Errorf("ZooKeeper could be started"), objection)
		}
		if step != "" {
			objection = gravestFirst(judge.C.Errorf("the step is still %q", step), objection)
		}
		switch {
		case objection == nil && time.Since(busy) >= quietTime:
			return nil
		case objection == nil:
		default:
			busy, objection = time.Now(), fmt.Errorf("the advice leads no further: %w", objection)
			if ctx.Err() != nil || o.overdue(time.Since(changed), o.patience(), objection) != nil {
				return objection
			}
		}
	}
}

// patience returns how long nothing may change. A copy over a cut link counts as stuck only after ten minutes.
func (o *obeyer) patience() time.Duration {
	if len(o.links) > 0 {
		return standstill + 10*time.Minute
	}
	return standstill
}

// turn reads the verdict once, and returns the step that it has done, "" if none is possible.
func (o *obeyer) turn(ctx context.Context) (step string, _ error) {
	time.Sleep(readEvery)
	if err := cmp.Or(o.broken(), o.judgeRecords()); err != nil {
		return "", err
	}
	cl, state := o.client(), o.state()
	if cl == nil {
		return "Wait for a Baton", nil
	}
	verdict, err := cl.Problems(ctx, true)
	if err != nil {
		return "", judge.C.Errorf("cannot read the verdict: %w", err)
	}
	o.trace.add("verdict: %s", describeVerdict(&verdict))
	if o.hasNoQuorum() {
		clear(o.tried) // the last command may have failed for that reason
	}
	if err := errors.Join(checkOrder(&verdict), o.compareViews(ctx, cl, &verdict)); err != nil {
		return "", err
	}
	for _, c := range verdict.Causes {
		for _, a := range c.Steps {
			if done, err := o.try(ctx, a, state, &verdict); done || err != nil {
				return a.Do, err
			}
		}
	}
	return "", nil
}

// try does a step if it is possible. state is that of the verdict.
func (o *obeyer) try(ctx context.Context, a explain.Action, state string, verdict *verdict.Report) (done bool, _ error) {
	justCut := slices.ContainsFunc(o.links, func(l link) bool { return time.Since(l.since) < unnoticed })
	result, err := o.follow(ctx, a)
	key := fmt.Sprint(a.Command, a.Do, state, len(o.links))
	for _, b := range verdict.Brokers {
		key += fmt.Sprint(b.Drained, b.Forgotten)
	}
	switch {
	case errors.Is(err, errRefused) && exemption.OutdatedVerdict.If(o.state() != state || justCut):
		return true, nil
	case err != nil:
		return false, fmt.Errorf("%q: %w", a.Do, err)
	case result != acted:
		return result == waited, nil
	case o.tried[key] || len(o.commands) > maxCommands:
		return false, judge.C.Errorf("%q leads in a circle: %q", a.Do, o.commands)
	}
	o.tried[key] = true
	return true, nil
}

// enter runs a command line.
func (o *obeyer) enter(ctx context.Context, line string) (stdout, stderr string, exitCode int) {
	cl := o.client()
	if cl == nil {
		return "", "no Baton runs", admin.KindUnreachable.ExitCode()
	}
	o.trace.add("step: $ %s, in the state %s", line, o.state())
	stdout, stderr, exitCode = o.terminal(ctx, cl, strings.Fields(line)[1:])
	o.trace.add("step: exit code %d\n%s%s", exitCode, stdout, stderr)
	return stdout, stderr, exitCode
}

func describeVerdict(r *verdict.Report) (text string) {
	for _, c := range r.Causes {
		text += c.Title + " ["
		for _, a := range c.Steps {
			text += a.Do + "; "
		}
		text += "] "
	}
	if r.Job != nil {
		text += fmt.Sprintf("%s is %s", r.Job.Command, r.Job.State)
		for _, w := range r.Job.Waits {
			text += fmt.Sprintf("; %s: %s", w.Kind, w.Text)
		}
	}
	return text
}
