package search

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"baton/controller/api"
	"baton/testbed/kit/tier"
)

// A failover changes no outcome of an outage. These tests play an outage without one, and then with one at each of its points.

const (
	all   = maxRecords
	never = -1
)

func TestFailoversInChosenOutages(t *testing.T) {
	tier.Need(t, tier.CI)
	for name, c := range map[string]struct {
		outage
		kept, reported int // without a failover; reported is -1 if there is no report, and 0 if the report has no number
	}{
		"the only in-sync replica has lost records, and one that was stopped just before has them": {
			outage{fates: []fate{{keeps: 12, expires: 18}, {stopsBefore: 12, keeps: all, returns: 317}}, lastWrite: 40, darkFor: 180}, 30, 0},
		"a follower restarts while the state still names the failed leader": {outage{fates: []fate{
			{keeps: 24, expires: 18}, {keeps: 12, expires: 40, returns: 21}, {stopsBefore: 12, keeps: all, returns: 47}},
			lastWrite: 40, darkFor: 30}, 30, 0},
		"a replica outside of the ISR has the best log, which lacks records": {outage{fates: []fate{
			{keeps: 12, expires: 18}, {keeps: 12, expires: 18}, {stopsBefore: 120, keeps: all}}, minISR: 2, lastWrite: 40, darkFor: 60}, 18, 12},
		"the intact replica fails for good, and the damaged one leads": {outage{fates: []fate{
			{keeps: 24, expires: 18}, {keeps: all, expires: 18, failsAgain: 13}, {keeps: all, expires: 18, returns: never}},
			minISR: 2, lastWrite: 40, darkFor: 60}, 24, 6},
		"a replica with more records is measured, and fails again": {outage{fates: []fate{
			{keeps: 24, expires: 18, returns: 21}, {keeps: all, expires: 18, failsAgain: 13}, {keeps: all, expires: 18, returns: 317}},
			darkFor: 60}, 30, -1},
		"only a broker that returns too late has the last records": {outage{fates: []fate{
			{keeps: 24, expires: 18}, {keeps: all, expires: 18, returns: 1500}}, batonFails: true, darkFor: 60}, 24, 6},
		"that broker never returns": {outage{fates: []fate{
			{keeps: 24, expires: 18}, {keeps: all, expires: 18, returns: never}}, batonFails: true, darkFor: 60}, 24, 0},
		"the only in-sync replica has lost old records, and no sample shows it": {outage{fates: []fate{
			{keeps: 12, expires: 25}, {stopsBefore: 120, keeps: all, returns: 47}}, batonFails: true, darkFor: 30}, 12, 6},
		"the only in-sync replica has lost records and fails again, and min.insync.replicas ends the wait": {outage{fates: []fate{
			{keeps: 12, expires: 18, failsAgain: 13}, {keeps: 12, expires: 17, returns: 551}, {stopsBefore: 12, keeps: all, returns: 551},
			{stopsBefore: 120, keeps: 18}}, minISR: 2, lastWrite: 10, darkFor: 180}, 24, 6},
		"a broker returns too late, and nothing is lost": {outage{fates: []fate{
			{keeps: all, expires: 18}, {keeps: all, expires: 18, returns: 317}}, lastWrite: 40, darkFor: 60}, 30, -1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, reported := c.play(true), -1
			for _, l := range r.losses.List {
				reported = int(l.Records)
				for _, uncertain := range l.Election.Ahead {
					reported += int(uncertain.Records)
				}
			}
			if r.kept().count() != c.kept || reported != c.reported || r.ledAt == 0 {
				t.Fatalf("want %d records, a leader, and the report %d\n%s", c.kept, c.reported, traceOf(r))
			}
			checkFailovers(t, c.outage)
		})
	}
}

func TestFailoversInRandomOutages(t *testing.T) {
	first, seeds := max(1, tier.FirstSeed()), tier.Pick[uint64](3, 30, 1500)
	if tier.Limited() {
		seeds = 200
	}
	for seed := first; seed < first+seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			checkFailovers(t, randomOutage(seed))
		})
	}
}

func randomOutage(seed uint64) outage {
	rng := rand.New(rand.NewPCG(seed, 0))
	pick := func(values ...int) int { return values[rng.IntN(len(values))] }
	o := outage{minISR: int32(pick(1, 2)), unclean: rng.IntN(3) == 0, lastWrite: pick(0, 10, 40), batonFails: rng.IntN(3) == 0,
		darkFor: pick(30, 180)}
	for i := range pick(2, 3, 3, 4) {
		f := fate{keeps: pick(all, all, all, 24, 18, 12, 0), expires: pick(17, 18, 19, 25),
			returns: pick(0, 0, 0, 21, 47, 130, 317, 551, 1500, never), failsAgain: pick(0, 0, 0, 0, 13, 93)}
		if i > 0 && rng.IntN(3) == 0 {
			f.stopsBefore, f.expires = pick(12, 50, 120), 0
		}
		o.fates = append(o.fates, f)
	}
	// Such a topic does not wait, and gets the first replica that returns, unmeasured. What a third one then truncates is seen by nobody.
	o.unclean = o.unclean && len(o.fates) == 2
	return o
}

func checkFailovers(t *testing.T, o outage) {
	t.Helper()
	o.calmFrom = o.play(false).ledAt
	without := o.play(false)
	if harm := judgeReports(without); harm != "" {
		t.Fatalf("%+v: %s\n%s", o, harm, traceOf(o.play(true)))
	}
	schedules := [][]change{repeatedly(without, true), repeatedly(without, false)}
	for _, c := range without.points {
		schedules = append(schedules, []change{c})
	}
	for _, changes := range schedules {
		if harm := judgeFailover(o.play(false, changes...), without); len(changes) > 0 && harm != "" {
			t.Fatalf("%+v: %s\n%s\n\nwithout a failover:\n%s", o, harm, traceOf(o.play(true, changes...)), traceOf(o.play(true)))
		}
	}
}

// repeatedly returns a failover every 25 s, from the first point for that kind to the end.
func repeatedly(without *outageRun, samples bool) (changes []change) {
	for _, c := range without.points {
		for at := c.at + tick; c.samples == samples && at < without.now; at += 25_000 {
			changes = append(changes, change{point{at: at}, samples})
		}
		if len(changes) > 0 {
			break
		}
	}
	return changes
}

// judgeReports requires a report if an election has given up a record that a disk had, or if Baton has seen a short log.
func judgeReports(r *outageRun) string {
	if r.givenUp != 0 && len(r.losses.List) == 0 {
		return "a loss is not reported"
	}
	if r.sawShortLog && r.ledAt > 0 && len(r.outages.List) == 0 {
		return "the outage is not reported although a log has lost records"
	}
	return ""
}

func judgeFailover(with, without *outageRun) string {
	const slack api.Millis = 20_000 // for a tick, and for a measurement that times out
	provenWithout := len(without.losses.List) > 0 && without.losses.List[0].Records > 0
	hasLeader := without.ledAt > 0 && without.brokers[without.first].status == working
	switch {
	case without.kept()&^with.kept() != 0:
		return "records are lost that the run without the failover keeps"
	case with.ledAt > 0 && (without.ledAt == 0 && with.givenUp != 0 || with.ledAt+slack < without.ledAt):
		return "the wait is shorter than without the failover"
	case hasLeader && (with.ledAt == 0 || with.ledAt > without.ledAt+longWait+slack):
		return "the wait has no end"
	case provenWithout && with.ledAt > 0 && with.kept() == without.kept() && len(with.losses.List) == 0:
		return "a proven loss is not reported"
	}
	return judgeReports(with)
}

func traceOf(r *outageRun) string { return strings.Join(*r.trace, "\n") + "\n" + r.String() }
