// Package restore has what follows a restore of ZooKeeper from a backup, and the logs that ZooKeeper does not account for. It holds
// partitions until the brokers have listed their logs, carries out adopt-logs and discard-logs, and notices running brokers that know newer
// leader epochs than ZooKeeper. The packages below it ask kernel.UnknownLogs.
//
// Begin with restore.go and findings.go. The commands begin in log_commands.go, and running brokers are in newer_epochs.go.
// cold_start.go finds a restore that no Baton has noticed.
package restore

import (
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/controller/planner/internal/reassign"
	"baton/controller/planner/internal/topics"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	LogComparisons   *logs.LogComparisons
	Reassignments    *reassign.Reassignments
	RemovedTopics    *topics.RemovedTopics
	StateRewrites    *topics.StateRewrites
	TopicDeletions   *deletion.TopicDeletions
	TopicIDConflicts *topics.TopicIDConflicts
	TopicZnodes      *topics.TopicZnodes

	Findings    *Findings
	LogCommands *LogCommands
	Restore     *Restore
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
