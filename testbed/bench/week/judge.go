package main

import "math/rand/v2"

// comparisonWait is the default of log.comparison.min.wait.ms, in seconds.
const comparisonWait = 60

// allowedWait returns how much of a figure of Baton is the price of its caution, in one step or, if step is empty, in all. After an outage
// of all brokers it waits up to a minute for an in-sync replica that is still offline, and clients get error codes that say so. The time
// that it needs to compare the logs once all brokers accept connections is held against it.
func (p pair) allowedWait(step, what string) float64 {
	switch what {
	case pauseAll, pauseOne, pauseGroup, pauseTxn, pauseQuiet:
		if step != "" && step != powerAway {
			return 0
		}
		return min(p.Baton.Values[powerAway][what], float64(comparisonWait*p.count(powerAway)))
	}
	return p.Baton.sum(step, awaitedPrefix+what)
}

// enoughWeeks is how many weeks it takes to tell a small difference from chance. With eight, even the most extreme result is one of only
// 256 ways to exchange values.
const enoughWeeks = 10

// clearlyWorse compares what was counted in the same weeks under Kafka's controller and under Baton. Less is better.
//
// Baton is clearly worse if its sum is more than five times Kafka's, and more than ten times slack for each week above it, and it is worse
// in more than three quarters of the weeks. With enough weeks, a smaller difference counts too: more than a tenth, and more than slack for
// each week, if chance does not explain it. Chance explains it if more than one in 500 random ways to exchange the two values of some weeks
// lead to such differences. That holds for any kind of noise. Each week counts by its relative difference, so a week in which the machine
// was busy does not decide. A negative slack is for what must never happen: any excess counts.
func clearlyWorse(kafka, baton []float64, slack float64) bool {
	n := float64(len(kafka))
	var sum, excess, relative, worse float64
	differences := make([]float64, len(kafka))
	for i := range kafka {
		d := baton[i] - kafka[i]
		sum += kafka[i]
		excess += d
		if d > 0 {
			worse++
		}
		if d != 0 {
			differences[i] = d / (baton[i] + kafka[i] + max(0, slack))
			relative += differences[i]
		}
	}
	switch {
	case slack < 0:
		return excess > 0
	case excess > 4*sum && excess > 10*slack*n && worse > 0.75*n:
		return true
	case len(kafka) < enoughWeeks || excess <= sum/10 || excess <= slack*n:
		return false
	}
	const ways = 1000
	r := rand.New(rand.NewPCG(1, 2))
	chance := 0
	for range ways {
		var exchanged float64
		for _, d := range differences {
			if r.IntN(2) == 0 {
				d = -d
			}
			exchanged += d
		}
		if exchanged >= relative {
			chance++
		}
	}
	return chance <= ways/500
}
