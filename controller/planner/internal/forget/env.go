// Package forget has the command forget-broker, which first finds the records that are at risk, and cleans up when a forgotten broker
// returns after all. Package brokers keeps the records in /baton/forgotten, because elections read them.
//
// Begin with commands.go.
package forget

import (
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/jobs"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/controller/planner/internal/reassign"
	"baton/controller/planner/internal/restore"
	"baton/controller/planner/internal/topics"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	ColdStart        *restore.ColdStart
	ForgottenBrokers *brokers.ForgottenBrokers
	Jobs             *jobs.Jobs
	LogComparisons   *logs.LogComparisons
	PassedOver       *logs.PassedOver
	Reassignments    *reassign.Reassignments
	RemovedTopics    *topics.RemovedTopics
	Restore          *restore.Restore
	TopicDeletions   *deletion.TopicDeletions

	ReturnedBrokers *ReturnedBrokers
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
