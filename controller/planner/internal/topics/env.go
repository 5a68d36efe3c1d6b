// Package topics keeps the topics in the image equal to their znodes. It creates topics and partitions and chooses their brokers, repairs
// Assignments that name a Baton, and decides what happens when a znode was removed or put back by hand.
//
// Begin with topics.go and znodes.go, or with creations.go for CreateTopics.
//
// Baton is in every broker's list of live brokers, because brokers and clients find the controller there. So brokers may place replicas on
// it when they create topics. These are moved before the partitions start, or added when enough brokers are online.
package topics

import (
	"baton/controller/api"
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/jobs"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/reassign"
	"baton/epoch"
	"baton/partition"
)

// Env is all that the areas of this package can reach.
type Env struct {
	*kernel.Context

	ForgottenBrokers *brokers.ForgottenBrokers
	Jobs             *jobs.Jobs
	Reassignments    *reassign.Reassignments
	TopicDeletions   *deletion.TopicDeletions

	RemovedTopics    *RemovedTopics
	StateRewrites    *StateRewrites
	TopicIDConflicts *TopicIDConflicts
	TopicZnodes      *TopicZnodes

	// ForgetTopic makes all areas forget a topic that no longer exists.
	ForgetTopic func(name string)

	// WakeISRChanges decides the AlterPartition requests that have waited for a write of the topic.
	WakeISRChanges func(id partition.ID)

	// AdoptionChangesID reports whether an adoption of logs has written the id that a topic's znode has.
	AdoptionChangesID func(api.TopicRead) bool

	// BrokersOfRestore returns the brokers that may have logs after a restore of ZooKeeper, even if no assignment names them.
	BrokersOfRestore func() []int32

	// SkipEpochs returns a leader epoch above those that can have followed newest unseen.
	SkipEpochs func(newest epoch.Leader) epoch.Leader
}

// base is embedded in each area of this package.
type base struct {
	kernel.Defaults
	env *Env
}

// Reset prepares an area that is zero: before a claim, and when the role is lost.
func (b *base) Reset(env *Env) { b.env = env }
