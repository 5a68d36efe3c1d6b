package sim

import (
	"fmt"
	"strings"
	"time"

	"baton/admin"
	"baton/explain"
	"baton/simbroker"
)

// stallOperator reads the verdict, and does its first possible step. It knows neither the fault nor the states of partitions.
type stallOperator struct {
	c           *busyCluster
	p           *process
	reachesHost bool // it can kill a broker
	canRepair   bool // disks and networks can be repaired, which has to precede the start of a broker

	done    map[string]bool
	handled []int32 // the brokers of these steps
}

// turn reports whether a step was possible.
func (o *stallOperator) turn() bool {
	verdict := o.p.Problems(o.c.t.Context(), 0, "")
	for _, cause := range verdict.Causes {
		for _, a := range cause.Steps {
			if o.follow(a) {
				return true
			}
		}
	}
	return false
}

// follow does a step if it is possible. A step that it has done already means to wait, so advice that does not help runs into a time limit.
func (o *stallOperator) follow(a explain.Action) bool {
	var id int32
	names := func(text, words string) bool { _, err := fmt.Sscanf(text, words+" %d", &id); return err == nil }
	c, possible, do := o.c, o.canRepair, func() { o.c.repair(id, o.p) }
	drain := func(perSecond int) {
		c.must(o.p.Drain(c.t.Context(), admin.Drain{Brokers: []int32{id}, PerSecond: perSecond}, operator))
	}
	switch {
	case o.done[a.Do]:
		return true
	case names(a.Do, "Kill Kafka (kill -9) of broker"):
		possible, do = o.reachesHost, func() { c.must(c.brokers[id].Crash(simbroker.CrashOptions{})) }
	case names(a.Do, "Repair the disks or the network of broker"):
	case names(a.Do, "Start broker"):
		do = func() {
			c.repair(id, o.p)
			c.await("the old session expires", 2*c.session, func() bool { return c.get(fmt.Sprint("/brokers/ids/", id)) == "" })
			c.run(id)
		}
	case names(a.Command, "controller drain"):
		possible, do = true, func() { drain(100) }
	case names(a.Command, "controller undrain"):
		do = func() { c.repair(id, o.p); drain(0) }
	case strings.HasPrefix(a.Do, "Wait "), strings.HasPrefix(a.Do, "Look again"), strings.HasPrefix(a.Do, "Check "):
		do = nil
	case strings.HasPrefix(a.Do, "Start a second Baton"):
		return false
	default:
		c.t.Fatalf("the operator does not understand the step %+v", a)
	}
	if possible && do != nil {
		c.t.Log(time.Now().Format(time.TimeOnly), a.Do)
		o.done[a.Do], o.handled = true, append(o.handled, id)
		do()
	}
	return possible
}
