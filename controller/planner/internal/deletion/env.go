// Package deletion decides the next step of each topic deletion: which brokers have to delete their replicas, and when the znodes can go.
// It also answers DeleteTopics.
//
// Begin with delete.go.
package deletion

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
