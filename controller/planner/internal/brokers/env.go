// Package brokers decides what a broker counts as: suspected of a crash (suspicions.go), doubtful (doubts.go), stalled (stalls.go), in a
// controlled shutdown (shutdowns.go), or forgotten by an operator (forgotten.go). It marks that in the image, where elections find it.
//
// Begin with suspicions.go.
package brokers

import "baton/controller/planner/internal/kernel"

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
