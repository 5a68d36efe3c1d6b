package main

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/kit/load"
)

// Error codes are summed by name over all requests, and a single left log or unexplained move makes Baton worse.
func TestTable(t *testing.T) {
	w := newWatch()
	w.begin(removal)
	w.fault(load.Fault{What: "Produce: NOT_LEADER_OR_FOLLOWER"})
	w.fault(load.Fault{What: "Fetch: NOT_LEADER_OR_FOLLOWER"})
	w.count(removal, leftLogs, 1)
	w.count(removal, roleUnexplained, 1)
	pairs := []pair{{Version: "2.8.2", Baton: week{Values: w.seen}}, {Version: "3.9.1"}}

	text, worse := table(pairs[:1])
	if row := "| error code NOT_LEADER_OR_FOLLOWER | 0 | 2 |"; !strings.Contains(text, row) {
		t.Errorf("no row %s in\n%s", row, text)
	}
	if want := []string{roleUnexplained, leftLogs}; !slices.Equal(worse, want) {
		t.Errorf("Baton is worse in %q, want %q", worse, want)
	}
	if text, row := overview(pairs), "| logs left on disks | 0 | **1** | 0 | 0 | 0 | **1** | 1 |"; !strings.Contains(text, row) {
		t.Errorf("no row %s in\n%s", row, text)
	}
}

// The minute that Baton waits after a power failure is shown, but does not make it worse. A longer wait does, and so does one elsewhere.
func TestAllowedWait(t *testing.T) {
	for _, c := range []struct {
		step    string
		seconds float64
		want    verdict
	}{{powerAway, 12, notWorse}, {powerAway, 72, waited}, {powerAway, 612, isWorse}, {everything, 72, isWorse}} {
		p := pair{Plan: []string{c.step + ": broker 1"}}
		p.Kafka.Values, p.Baton.Values = values{c.step: {pauseAll: 12}}, values{c.step: {pauseAll: c.seconds}}
		for _, step := range []string{"", c.step} {
			if _, sum, got := cell([]pair{p}, step, measure{what: pauseAll, slack: 0.3}); got != c.want || sum != c.seconds {
				t.Errorf("%v s in step %s: the sum is %v and the verdict %d, want %d", c.seconds, c.step, sum, got, c.want)
			}
		}
	}
}

// Only the responses without a leader that came while a broker had not registered yet belong to the wait.
func TestErrorCodesOfTheWait(t *testing.T) {
	const code = codePrefix + "LEADER_NOT_AVAILABLE"
	for after, want := range map[int]verdict{0: waited, 500: isWorse} {
		synctest.Test(t, func(t *testing.T) {
			w := newWatch()
			w.begin(everything)
			respond := func(times int) time.Time {
				time.Sleep(time.Second)
				for range times {
					w.fault(load.Fault{What: "Metadata: LEADER_NOT_AVAILABLE"})
				}
				time.Sleep(time.Second)
				return time.Now()
			}
			first, last := respond(1), respond(500)
			respond(after)
			w.awaited(first, last)
			p := pair{Baton: week{Values: w.seen}}
			if _, _, got := cell([]pair{p}, "", measure{what: code, slack: 10}); got != want || p.allowedWait("", code) != 500 {
				t.Errorf("%d later responses: verdict %d, want %d; %v belong to the wait", after, got, want, p.allowedWait("", code))
			}
		})
	}
}
