package coresim

import "testing"

// Each of these seeds has once found a fault that no usual seed meets.
func TestSeedsThatHaveFoundAFault(t *testing.T) {
	t.Parallel()
	seed := func(n uint64) *sim { return newSim(n, Bugs{}, false) }
	for fault, r := range map[string]Result{
		"an order in doubt is never carried out":                        seed(15248900).run(nil),
		"a leader that writes is not found below the raised epoch":      seed(15235312).with((*sim).withRestore).run(nil),
		"a suspect that shuts down leads without a comparison":          seed(15237905).with((*sim).withSuspicions).run(nil),
		"a restarted leader counts as running, because it has followed": runDraining(15235468, false),
		"the deletion of a recreated topic is forgotten":                runForgetting(15238775, false),
		"a marker that returns during its confirmation is forgotten":    seed(276712295).with((*sim).withRestore).run(nil),
		"a broker that is offline is asked about its process for ever":  seed(15235303).withJobs().with((*sim).withMoves).run(nil),
	} {
		if r.Fail != "" {
			t.Errorf("%s: seed %d: %s", fault, r.Seed, r.Fail)
		}
	}
}

// No log can be measured, and the topic allows unclean elections. So the replica leads that Kafka's controller would elect.
func TestUnknownLogIsNoBetterThanAnother(t *testing.T) {
	t.Parallel()
	if r := newSim(3482876, Bugs{}, false).run(nil); r.Fail != "" {
		t.Error(r.Fail)
	}
}
