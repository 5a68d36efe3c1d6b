package sim

import (
	"context"
	"fmt"
	"strings"

	"baton/analysis/explain"
	"baton/testbed/judge"
)

// stallOperator reads the verdict, and does its first possible step. It knows neither the fault nor the states of partitions.
type stallOperator struct {
	*stalling
	reachesHost bool // it can kill a broker
	canRepair   bool // disks and networks can be repaired, which has to precede the start of a broker
	done        map[string]bool
}

// turn reports whether a step was possible.
func (o *stallOperator) turn(ctx context.Context) bool {
	for _, cause := range o.verdict(ctx).Causes {
		for _, a := range cause.Steps {
			if o.follow(ctx, a) {
				return true
			}
		}
	}
	return false
}

// follow does a step if it is possible. A step that it has done already means to wait, so advice that does not help runs into a time limit.
func (o *stallOperator) follow(ctx context.Context, a explain.Action) bool {
	var id int32
	names := func(text, words string) bool { _, err := fmt.Sscanf(text, words+" %d", &id); return err == nil }
	possible, do := o.canRepair, o.repair
	switch {
	case o.done[a.Do]:
		return true
	case names(a.Do, "Kill Kafka (kill -9) of broker"):
		possible, do = o.reachesHost, o.switchOff
	case names(a.Do, "Repair the disks or the network of broker"):
	case names(a.Do, "Start broker"):
		do = func(m *machine) {
			o.repair(m)
			o.restart(ctx, m)
			m.await(ctx, true)
		}
	case names(a.Command, "baton drain"):
		possible, do = true, func(m *machine) { o.setDrained(ctx, m, true) }
	case names(a.Command, "baton undrain"):
		do = func(m *machine) { o.repair(m); o.setDrained(ctx, m, false) }
	case strings.HasPrefix(a.Do, "Wait "), strings.HasPrefix(a.Do, "Look again"), strings.HasPrefix(a.Do, "Check "):
		return possible
	case strings.HasPrefix(a.Do, "Start a second Baton"):
		return false
	case strings.Contains(strings.ToLower(a.Do), "if kafka hangs there, restart"): // a start needs the repair, which is the step before
		return false
	default:
		o.violate(judge.C, "the operator does not understand the step %+v", a)
		return false
	}
	if possible {
		if o.trace.add("step: %s", a.Do); id != o.x.id {
			o.violate(judge.C, "a step is about the healthy broker %d: %s", id, a.Do)
		}
		o.done[a.Do] = true
		do(o.machine(id))
	}
	return possible
}
