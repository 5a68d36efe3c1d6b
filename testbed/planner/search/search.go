package search

import (
	"fmt"
	"slices"
	"strings"
)

// Options say how much a search tries.
type Options struct {
	Faults     int  // in a schedule, at most MaxFaults
	EveryPoint bool // faults are also tried where they meet a state that they have met before
	// Only has the faults of the schedules to try, as in the name of a finding. The trace then also has the runs without the action.
	Only string
}

// Finding is the failing schedules that have the same cause, or else the same faults in the same order.
type Finding struct {
	Name      string // such as "failover, 2 dies" or "the step ends, and a removed replica is elected"
	Schedules int
	// The other fields are those of its shortest schedule.
	Harm  Harm
	Trace string
}

// Result is what a search has found. The findings with the fewest faults come first.
type Result struct {
	Schedules, Baselines int
	Findings             []*Finding
}

type search struct {
	*Case
	Options
	faults    []fault
	layouts   []layout // of the run without a fault
	seen      map[state]bool
	baselines map[baseline]outcome
	result    Result
}

// Search tries all schedules of a case, the shorter ones first. It adds no fault to a schedule that fails.
func Search(c Case, o Options) Result {
	if c.Action == ReplaceStalled {
		c.stalled = c.Leader
	}
	s := &search{Case: &c, Options: o, faults: c.faults(), seen: map[state]bool{}, baselines: map[baseline]outcome{}}
	for schedules := [][]event{nil}; len(schedules) > 0; {
		var longer [][]event
		for _, schedule := range schedules {
			longer = append(longer, s.try(schedule)...)
		}
		schedules = longer
	}
	s.result.Baselines = len(s.baselines)
	return s.result
}

// try plays and judges a schedule, and returns those that have one more fault.
func (s *search) try(schedule []event) (longer [][]event) {
	s.result.Schedules++
	r := newRun(s.Case, s.firstLayout())
	if len(schedule) < s.Faults {
		r.visit = s.visitor(r, schedule, func(e event) { longer = append(longer, append(slices.Clip(schedule), e)) })
	}
	o := r.play(schedule)
	if len(schedule) == 0 {
		s.layouts = r.layoutsToTarget()
	}
	if harm := s.judge(r, schedule, o); harm != "" {
		s.report(schedule, r.cause, harm)
		return nil
	}
	return longer
}

// visitor returns a function that adds the faults which are new at a point.
func (s *search) visitor(r *run, schedule []event, add func(event)) func(point) {
	return func(p point) {
		common, informed := r.state(schedule), r.informed()
		for _, f := range s.faults {
			met := common
			met.faults[len(schedule)], met.informed = f, informed&(1<<f.broker) != 0
			if r.possible(f) && s.wants(len(schedule), f) && (s.EveryPoint || !s.seen[met]) {
				s.seen[met] = true
				add(event{fault: f, point: p})
			}
		}
	}
}

// wants reports whether a fault is tried at a place of a schedule.
func (s *search) wants(place int, f fault) bool {
	if s.Only == "" {
		return true
	}
	names := strings.Split(s.Only, ", ")
	return place < len(names) && names[place] == f.String()
}

func (s *search) report(schedule []event, cause string, harm Harm) {
	name := findingName(schedule, cause)
	if i := slices.IndexFunc(s.result.Findings, func(f *Finding) bool { return f.Name == name }); i >= 0 {
		s.result.Findings[i].Schedules++
		return
	}
	r := newRun(s.Case, s.firstLayout())
	trace := r.traced(schedule)
	if s.Only != "" {
		s.everyRunWithout(r, schedule, func(b baseline) bool {
			if without, rest := s.runWithout(b); without != nil {
				trace += fmt.Sprintf("\n\nwithout the action, on %+v from fault %d on:\n%s", s.layouts[b.layout], b.before+1, without.traced(rest))
			}
			return true
		})
	}
	s.result.Findings = append(s.result.Findings, &Finding{Name: name, Schedules: 1, Harm: harm, Trace: trace})
}

// traced plays a schedule, and returns what has happened.
func (r *run) traced(schedule []event) string {
	r.trace = new([]string)
	o := r.play(schedule)
	return fmt.Sprintf("%s\nacknowledged records: %d kept, %d lost", strings.Join(*r.trace, "\n"), o.kept, o.lost)
}

func findingName(schedule []event, cause string) string {
	if cause != "" {
		return cause
	}
	if len(schedule) == 0 {
		return "no fault"
	}
	var names []string
	for _, e := range schedule {
		names = append(names, e.fault.String())
	}
	return strings.Join(names, ", ")
}
