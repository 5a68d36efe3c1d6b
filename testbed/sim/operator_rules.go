package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"baton/admin"
	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/testbed/judge"
)

// This file has what the obeying operator demands of each verdict, besides that its steps lead somewhere.

// refusedStop begins a step that `can-stop` refuses.
const refusedStop = "When `can-stop` agrees or you accept its reasons, "

// checkOrder checks that the steps which lose records come last.
func checkOrder(r *verdict.Report) error {
	for _, c := range r.Causes {
		if !slices.IsSortedFunc(c.Steps, func(a, b explain.Action) int { return lossRank(a) - lossRank(b) }) {
			return judge.C.Errorf("%q advises a loss before a step without one: %+v", c.Title, c.Steps)
		}
	}
	return nil
}

func lossRank(a explain.Action) int {
	if a.Loses {
		return 1
	}
	return 0
}

// compareViews checks that `status`, `job` and the page name the first step of a verdict. That can only be judged if it lasts meanwhile.
func (o *obeyer) compareViews(ctx context.Context, cl *admin.Client, r *verdict.Report) error {
	if r.Step == nil || r.Step.Do == o.compared {
		return nil
	}
	views := map[string]string{}
	for _, command := range []string{"status", "job"} {
		if command == "job" && (r.Job == nil || len(r.Job.Waits) == 0) {
			continue
		}
		stdout, _, _ := o.terminal(ctx, cl, []string{command})
		if _, views[command], _ = strings.Cut(stdout, "First step:"); command == "job" && !strings.Contains(stdout, "Waits:") {
			delete(views, command)
		}
	}
	if page, err := cl.Problems(ctx, false); err == nil && page.Step != nil {
		views["the page"] = page.Step.Do
	}
	if after, err := cl.Problems(ctx, true); err != nil || after.Step == nil || after.Step.Do != r.Step.Do {
		return nil
	}
	for name, text := range views {
		if !strings.HasPrefix(strings.TrimSpace(text), r.Step.Do) {
			if o.differences++; o.differences > 1 { // a step can change and change back once, but not each time
				return judge.C.Errorf("the first step is %q, but %s has %.200q", r.Step.Do, name, text)
			}
			return nil
		}
	}
	o.compared, o.differences = r.Step.Do, 0
	return nil
}

// checkStop checks that `can-stop` agrees with a step that stops a broker without a condition, unless the verdict has changed since.
func (o *obeyer) checkStop(ctx context.Context, a explain.Action, h *hardware) (agrees bool, _ error) {
	if strings.HasPrefix(a.Do, refusedStop) { // all steps before it were impossible, so the operator accepts the reasons
		return true, nil
	}
	stdout, stderr, code := o.enter(ctx, fmt.Sprint("baton can-stop ", h.b.ID()))
	cl := o.client()
	if code == 0 || cl == nil {
		return code == 0, nil
	}
	now, err := cl.Problems(ctx, true)
	if err == nil && slices.ContainsFunc(now.Causes, func(c verdict.Cause) bool { return slices.Contains(c.Steps, a) }) {
		if o.disagreements++; o.disagreements > 1 {
			return false, judge.C.Errorf("can-stop refuses it: %s%s", stdout, stderr)
		}
	}
	return false, nil
}
