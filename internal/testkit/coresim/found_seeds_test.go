package coresim

import "testing"

// Each of these seeds has once found a fault that no usual seed meets.
func TestSeedsThatHaveFoundAFault(t *testing.T) {
	t.Parallel()
	for fault, s := range map[string]*sim{
		"an order in doubt is never carried out": newSim(15248900, Bugs{}, false),
	} {
		if failure := s.run(nil).Fail; failure != "" {
			t.Errorf("%s: seed %d: %s", fault, s.seed, failure)
		}
	}
}
