package planner

import (
	"baton/planner/internal/brokers"
	"baton/planner/internal/deletion"
	"baton/planner/internal/elections"
	"baton/planner/internal/jobs"
	"baton/planner/internal/kernel"
	"baton/planner/internal/logs"
	"baton/planner/internal/reassign"
	"baton/planner/internal/topics"
)

// wire gives each package what it can reach, and prepares all areas.
func (m *Machine) wire() {
	ctx := &m.ctx
	brokersEnv := &brokers.Env{Context: ctx}
	logsEnv := &logs.Env{
		Context:          ctx,
		ForgottenBrokers: &m.forgottenBrokers,
		Suspicions:       &m.suspicions,
		Leaderless:       &m.leaderless,
		LogComparisons:   &m.logComparisons,
	}
	deletionEnv := &deletion.Env{Context: ctx}
	reassignEnv := &reassign.Env{Context: ctx, TopicDeletions: &m.topicDeletions}
	electionsEnv := &elections.Env{
		Context:         ctx,
		Stalls:          &m.stalls,
		Suspicions:      &m.suspicions,
		TopicDeletions:  &m.topicDeletions,
		LeaderElections: &m.leaderElections,
	}
	jobsEnv := &jobs.Env{Context: ctx, LeaderElections: &m.leaderElections, Reassignments: &m.reassignments}
	topicsEnv := &topics.Env{
		Context:          ctx,
		ForgottenBrokers: &m.forgottenBrokers,
		Jobs:             &m.jobs,
		Reassignments:    &m.reassignments,
		TopicDeletions:   &m.topicDeletions,
		LogCommands:      &m.logCommands,
		Restore:          &m.restore,
		RemovedTopics:    &m.removedTopics,
		StateRestores:    &m.stateRestores,
		TopicIDConflicts: &m.topicIDConflicts,
		TopicZnodes:      &m.topicZnodes,
		ForgetTopic:      m.forgetTopic,
		WakeISRChanges:   m.isrChanges.wakeWaiting,
	}
	// This order decides in which order writes, replies and notes follow each other in a plan.
	m.areas = []kernel.Area{
		prepared(&m.isrChanges, m),
		prepared(&m.shutdowns, brokersEnv),
		prepared(&ctx.Scheduler, ctx),
		prepared(&m.topicZnodes, topicsEnv),
		prepared(&m.topicCreations, topicsEnv),
		prepared(&m.leaderElections, electionsEnv),
		prepared(&ctx.Measurements, ctx),
		prepared(&m.uncleanRecovery, logsEnv),
		prepared(&m.logComparisons, logsEnv),
		prepared(&m.reassignments, reassignEnv),
		prepared(&m.topicDeletions, deletionEnv),
		prepared(&m.partitionAdditions, topicsEnv),
		prepared(&ctx.MutationQuotas, ctx),
		prepared(&ctx.Notifications, ctx),
		prepared(&m.brokerResponses, m),
		prepared(&ctx.TopicWrites, ctx),
		prepared(&ctx.TopicConfigs, ctx),
		prepared(&ctx.UnknownLogs, ctx),
		prepared(&m.topicIDConflicts, topicsEnv),
		prepared(&m.removedTopics, topicsEnv),
		prepared(&m.stateRestores, topicsEnv),
		prepared(&ctx.StateReads, ctx),
		prepared(&m.newerEpochs, m),
		prepared(&m.stuckISRs, m),
		prepared(&m.leaderless, logsEnv),
		prepared(&ctx.BrokerHistory, ctx),
		prepared(&m.passedOver, logsEnv),
		prepared(&m.registrations, logsEnv),
		prepared(&m.suspicions, brokersEnv),
		prepared(&m.drains, electionsEnv),
		prepared(&ctx.DecisionRecord, ctx),
		prepared(&m.rules, m),
		prepared(&m.returnedBrokers, m),
		prepared(&m.forgetCommands, m),
		prepared(&m.scramChanges, m),
		prepared(&m.forgottenBrokers, brokersEnv),
		prepared(&m.jobs, jobsEnv),
		prepared(&m.stalls, brokersEnv),
		prepared(&ctx.LogStarts, ctx),
		prepared(&ctx.Successors, ctx),
		prepared(&ctx.Pace, ctx),
		prepared(&m.logCommands, topicsEnv),
		prepared(&m.restore, topicsEnv),
	}
}

// areaOf is an area that can reach an E.
type areaOf[E any] interface {
	kernel.Area
	Reset(*E)
}

func prepared[E any](a areaOf[E], env *E) kernel.Area {
	a.Reset(env)
	return a
}

// base is embedded in each area of this package. These are the top layer, and can reach all others.
type base struct {
	kernel.Defaults
	m   *Machine
	ctx *kernel.Context
}

func baseOf(m *Machine) base { return base{m: m, ctx: &m.ctx} }

func (b *base) Reset(m *Machine) { *b = baseOf(m) }
