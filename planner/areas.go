package planner

import (
	"baton/cluster"
	"baton/partition"
)

// area is one responsibility of the controller. It owns its state: other code calls its methods and never uses its fields.
// internal/archtest checks that, and has the list of the areas that each one may call, which has no circle. An area embeds base and has only
// the methods that it needs.
type area interface {
	reset(m *Machine)        // prepares an area that is zero: before a claim, and when the role is lost
	tick()                   // handles the passage of time
	forgetTopic(name string) // the topic was deleted, or another one of its name was created
	forgetPartition(id partition.ID, p *cluster.Partition)
	dropBroker(id int32) // see departed_brokers.go
	verify(*violations)  // see invariants.go
	answerCalls()        // at the end of each step: answers the calls whose outcome is known now
}

// base has the machine that the areas belong to, and default methods that do nothing.
type base struct{ m *Machine }

func (base) answerCalls()                                     {}
func (b *base) reset(m *Machine)                              { b.m = m }
func (base) verify(*violations)                               {}
func (base) tick()                                            {}
func (base) dropBroker(int32)                                 {}
func (base) forgetTopic(string)                               {}
func (base) forgetPartition(partition.ID, *cluster.Partition) {}

// listAreas returns all areas in the order in which their methods are called. The order decides in which order writes, replies and notes follow
// each other in a plan.
func (m *Machine) listAreas() []area {
	return []area{
		&m.isrChanges, &m.shutdowns, &m.scheduler, &m.topicZnodes, &m.topicCreations, &m.leaderElections, &m.measurements,
		&m.uncleanRecovery, &m.logComparisons, &m.reassignments, &m.topicDeletions, &m.partitionAdditions, &m.mutationQuotas,
		&m.notifications, &m.brokerResponses, &m.topicWrites, &m.topicConfigs, &m.topicIDConflicts, &m.removedTopics,
		&m.stateRestores, &m.stateReads, &m.newerEpochs, &m.stuckISRs,
		&m.leaderless, &m.brokerHistory, &m.passedOver, &m.suspicions, &m.drains, &m.decisionRecord, &m.rules,
		&m.returnedBrokers, &m.forgetCommands, &m.forgottenBrokers, &m.jobs, &m.stalls, &m.logStarts,
	}
}
