package judge

import (
	"regexp"
	"slices"
)

// OpenFault is a fault of Baton that seeds find, and that is not mended yet. Unlike an exemption, it is no part of a rule: the judges
// report it like any other failure, and a run of seeds lists it without failing. Its mend deletes it here.
type OpenFault struct {
	Area    string
	What    string
	failure *regexp.Regexp
}

// The patterns are narrow, because planted bugs have similar messages.
var openFaults = []OpenFault{
	// Seed 1071 of TestSeeds in sim shows it.
	{"reassignments", "a receiver keeps its log if the copy is cancelled after a failover, and it crashes just then",
		regexp.MustCompile(`not healthy (13m)?41s after the faults ended: 10\.0\.0\.3: .*has a log of t-2$`)},
	// Seeds 1467 and 1951 of TestSeeds in sim show it, and 107078631 in some runs.
	{"role", "a partition waits 6 s for a Baton that has lost its session, and then claims and loads from a slow ZooKeeper",
		regexp.MustCompile(`t-0 has had no working leader for 6\.25s, unlike under Kafka's controller: .* since (19\.112|31\.451|48\.053)s`)},
	// Seeds 107078691, 183761031, 183761229, 183761840 and 183761865 of TestSeeds in sim show it.
	{"elections", "after a start from nothing, a partition whose in-sync replicas all lack their logs waits for brokers that are no replicas",
		regexp.MustCompile(`has had no working leader for 6\.25s, unlike .* since (51\.\d+|56\.89|1m12\.174|1m29\.458|1m41\.171)s`)},
	// Seed 183761207 of TestSeeds in sim shows it in some runs.
	{"elections", "a recreated topic looks restored if a leader of the deleted one still repeats an ISR change, and waits for a minute",
		regexp.MustCompile(`u0-1 has had no working leader for 6\.25s, unlike .* ISR \[1 3\] of \[4 1 3\], since 1m29\.`)},
	// Seed 183761962 of TestSeeds in sim shows it in some runs.
	{"reassignments", "a removed replica can keep its log if all brokers and the active Baton fail during a reassignment",
		regexp.MustCompile(`not healthy 41s after the faults ended: 10\.0\.0\.4: has a log of u0-0$`)},
	// Seeds 120637 and 120775 of TestVerdictSeedsOfConsumers in sim show it in some runs.
	{"verdict", "a watching Baton is calm just after the return of an only replica, whose transaction began to hang just before it ended",
		regexp.MustCompile(`a watching Baton says .* s-0 have failed for (2m4s|1m34s), now because a transaction hangs`)},
	// Seed 183769675 of TestJobs in coresim shows it.
	{"jobs", "a leftover that a step has continued stays if the step is taken back before the next tick",
		regexp.MustCompile(`at 135590 ms: .*the job has ended, and broker 2 still has a log of t0-0`)},
	// Seed 183772992 of TestSeeds and seed 589 of TestForget in coresim show it.
	{"forgotten brokers", "the record of a forgotten broker can stay after its return",
		regexp.MustCompile(`at (99540 ms: .*broker 3|95715 ms: .*broker 2) has returned, and ZooKeeper still has`)},
	// Seed 3940 of TestSeeds in coresim shows it.
	{"elections", "after all Batons have failed, a replica outside the ISR that cannot be measured costs the long wait, and not two minutes",
		regexp.MustCompile(`at 237239 ms: .*t1-0 has no leader after the end of its wait`)},

	// Seed 107078433 of TestSeeds in sim shows another fault of class C in some runs: Baton gives up the role for a broker that was silent
	// for 29 s and has just answered, and claims it again at once. It has no pattern, so the seed fails outside the run of a release.
}

// OpenFaultOf returns the open fault that the message of a judge describes, nil if it describes none.
func OpenFaultOf(message string) *OpenFault {
	for i := range openFaults {
		if openFaults[i].failure.MatchString(message) {
			return &openFaults[i]
		}
	}
	return nil
}

func (f *OpenFault) String() string { return f.Area + ": " + f.What }

// mostViolations limits what a run keeps of each class.
const mostViolations = 20

// Keep adds the message of a judge to those of a run. It keeps each open fault once, and limits each class by itself, so that no message
// can crowd out a graver one.
func Keep(all []string, message string) []string {
	fault, class, ofClass := OpenFaultOf(message), ClassOf(message), 0
	for _, other := range all {
		if ClassOf(other) == class {
			ofClass++
		}
	}
	isSame := func(other string) bool { return OpenFaultOf(other) == fault }
	if ofClass >= mostViolations || fault != nil && slices.ContainsFunc(all, isSame) {
		return all
	}
	return append(all, message)
}
