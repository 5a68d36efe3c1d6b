package main

import "fmt"

// verdict says whether a Baton meets a goal.
type verdict struct {
	Controller string  `json:"controller"`
	Goal       string  `json:"goal"`
	Measured   float64 `json:"measured"`
	Limit      float64 `json:"limit"`
	Holds      bool    `json:"holds"`
}

func (v verdict) word() string {
	if v.Holds {
		return "holds"
	}
	return "does not hold"
}

// goals judges each Baton. It leaves out the goals whose figures were not measured.
func goals(r *results) (all []verdict) {
	for _, column := range r.Controllers {
		if column != kafkaColumn {
			all = append(all, goalsOf(r, column)...)
		}
	}
	return all
}

func goalsOf(r *results, column string) (all []verdict) {
	judge := func(goal string, measured, limit float64) {
		all = append(all, verdict{column, goal, measured, limit, measured <= limit})
	}
	// compare judges the median of a figure by a limit that follows from another figure.
	compare := func(goal string, ours, other series, limit func(series) float64) {
		if len(ours) > 0 && len(other) > 0 {
			judge(goal, ours.median(), limit(other))
		}
	}
	events := []string{crash, returnAfterCrash, returnAfterShutdown, rebalance, autoRebalance, shutdown, creation, crashInCreation}
	for _, scenario := range append(events, slowScenarios...) {
		for _, figure := range []string{longestWait(true), medianWait(true), longestWait(false), medianWait(false)} {
			compare(fmt.Sprintf("%s, %s: within or below Kafka's spread", scenario, figure),
				r.get(scenario, figure, column), r.get(scenario, figure, kafkaColumn), series.most)
		}
	}
	for _, scenario := range []string{shutdown, rebalance, autoRebalance} {
		compare(scenario+", longest wait: at most half of Kafka's", r.longest(scenario, column), r.longest(scenario, kafkaColumn),
			func(s series) float64 { return s.median() / 2 })
	}
	compare("crash: all partitions accept writes within 1.3 times the floor plus 0.6 s",
		r.get(crash, allWritable, column), r.get(floor, floorSum, floorColumn), func(s series) float64 { return 1.3*s.median() + 0.6 })
	compare("crash-in-creation, longest wait: at most 1 s more than in a crash",
		r.longest(crashInCreation, column), r.longest(crash, column), func(s series) float64 { return s.median() + 1 })
	if unnamed := r.get(creation, leadersUnnamed, column); len(unnamed) > 0 {
		judge("creation: straight after the response, every broker names all leaders, in every round", unnamed.most(), 0)
	}
	return all
}

// longest returns the longest wait of any busy partition in each round.
func (r *results) longest(scenario, column string) series {
	return r.get(scenario, longestOfAll, column)
}
