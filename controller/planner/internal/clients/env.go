// Package clients writes what ZooKeeper stores for clients, and what no partition depends on: SCRAM credentials and blocks of producer ids.
package clients

import "baton/controller/planner/internal/kernel"

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	// IsColdStart reports whether ZooKeeper may have returned older although no Baton has noticed that.
	IsColdStart func() bool
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
