// Package benchsize shrinks the benchmarks that take many seconds, so that make test-ci can run each of them once.
package benchsize

import "baton/testbed/kit/tier"

// Of returns the full size, or a twentieth of it in the first tier.
func Of(full int) int { return tier.Pick(max(full/20, 1), full, full) }
