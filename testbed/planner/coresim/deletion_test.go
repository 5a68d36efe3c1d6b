package coresim

import (
	"testing"

	"baton/testbed/kit/tier"
)

// TestDeletionsAcrossRoles: Batons crash, lose their sessions and are pushed aside at every
// step of deletions, and brokers die; whoever leads in the end has finished them all.
func TestDeletionsAcrossRoles(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	kinds := []func(*sim){
		(*sim).marker, (*sim).marker, (*sim).marker, (*sim).clientCall, (*sim).autoCreate, (*sim).addPartition, (*sim).rivalClaims,
		(*sim).reassignCall, (*sim).reassignCall, (*sim).reassignLegacy, (*sim).grow,
		(*sim).crashBaton, (*sim).expireBaton,
		func(s *sim) { pick(&s.r, s.brokers).die(s.r.between(200, 5000)) },
	}
	deleting := func(seed uint64, trace bool) Result { return run(seed, Bugs{}, trace, kinds) }
	family{deleting, sized(300), 3}.search(t).Expect(t, 100, "deleted")
}
