// Package reassign carries out reassignments, whether a client, /admin/reassign_partitions or a job has requested them. It decides when a
// topic's znode is written, and when a removed replica is deleted.
//
// Begin with reassign.go. call.go answers AlterPartitionReassignments, and answers.go asks the replicas that stay.
package reassign

import (
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	ForgottenBrokers *brokers.ForgottenBrokers
	TopicDeletions   *deletion.TopicDeletions
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
