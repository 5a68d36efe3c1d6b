package planner

import (
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/clients"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/forget"
	"baton/controller/planner/internal/insync"
	"baton/controller/planner/internal/jobs"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/controller/planner/internal/reassign"
	"baton/controller/planner/internal/restore"
	"baton/controller/planner/internal/topics"
)

// wire gives each package what it can reach, and prepares all areas. Only pointers to fields of the machine are passed, so the order of the
// Envs does not matter. An area that is missing from m.areas is never reset, and gets no tick.
func (m *Machine) wire() {
	ctx := &m.ctx
	ctx.UnknownLogs = &m.restoreFindings
	brokersEnv := &brokers.Env{Context: ctx}
	logsEnv := &logs.Env{
		Context:              ctx,
		ForgottenBrokers:     &m.forgottenBrokers,
		Suspicions:           &m.suspicions,
		Leaderless:           &m.leaderless,
		LogComparisons:       &m.logComparisons,
		BeforeUnseenElection: m.coldStart.BeforeUnseenElection,
	}
	deletionEnv := &deletion.Env{Context: ctx}
	reassignEnv := &reassign.Env{Context: ctx, ForgottenBrokers: &m.forgottenBrokers, TopicDeletions: &m.topicDeletions}
	electionsEnv := &elections.Env{
		Context:         ctx,
		Stalls:          &m.stalls,
		Suspicions:      &m.suspicions,
		TopicDeletions:  &m.topicDeletions,
		LeaderElections: &m.leaderElections,
	}
	jobsEnv := &jobs.Env{Context: ctx, LeaderElections: &m.leaderElections, Reassignments: &m.reassignments}
	topicsEnv := &topics.Env{
		Context:           ctx,
		ForgottenBrokers:  &m.forgottenBrokers,
		Jobs:              &m.jobs,
		Reassignments:     &m.reassignments,
		TopicDeletions:    &m.topicDeletions,
		RemovedTopics:     &m.removedTopics,
		StateRewrites:     &m.stateRewrites,
		TopicIDConflicts:  &m.topicIDConflicts,
		TopicZnodes:       &m.topicZnodes,
		ForgetTopic:       m.forgetTopic,
		WakeISRChanges:    m.isrChanges.WakeWaiting,
		AdoptionChangesID: m.logCommands.ChangesID,
		BrokersOfRestore:  m.restore.Brokers,
		SkipEpochs:        m.restoreFindings.SkipEpochs,
	}
	restoreEnv := &restore.Env{
		Context:          ctx,
		LogComparisons:   &m.logComparisons,
		Reassignments:    &m.reassignments,
		RemovedTopics:    &m.removedTopics,
		StateRewrites:    &m.stateRewrites,
		TopicDeletions:   &m.topicDeletions,
		TopicIDConflicts: &m.topicIDConflicts,
		TopicZnodes:      &m.topicZnodes,
		Findings:         &m.restoreFindings,
		LogCommands:      &m.logCommands,
		Restore:          &m.restore,
	}
	forgetEnv := &forget.Env{
		Context:          ctx,
		ColdStart:        &m.coldStart,
		ForgottenBrokers: &m.forgottenBrokers,
		Jobs:             &m.jobs,
		LogComparisons:   &m.logComparisons,
		PassedOver:       &m.passedOver,
		Reassignments:    &m.reassignments,
		RemovedTopics:    &m.removedTopics,
		Restore:          &m.restore,
		TopicDeletions:   &m.topicDeletions,
		ReturnedBrokers:  &m.returnedBrokers,
	}
	insyncEnv := &insync.Env{
		Context:         ctx,
		LeaderElections: &m.leaderElections,
		NewerEpochs:     &m.newerEpochs,
		Reassignments:   &m.reassignments,
		Stalls:          &m.stalls,
		StuckISRs:       &m.stuckISRs,
		Decide:          m.rules.decide,
		Propose:         m.rules.propose,
	}
	clientsEnv := &clients.Env{Context: ctx, IsColdStart: m.coldStart.IsStarting}
	// This order decides in which order writes, replies and notes follow each other in a plan.
	m.areas = []kernel.Area{
		prepared(&m.isrChanges, insyncEnv),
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
		prepared(&ctx.BrokerSettings, ctx),
		prepared(&m.restoreFindings, restoreEnv),
		prepared(&m.topicIDConflicts, topicsEnv),
		prepared(&m.removedTopics, topicsEnv),
		prepared(&m.stateRewrites, topicsEnv),
		prepared(&ctx.StateReads, ctx),
		prepared(&m.newerEpochs, restoreEnv),
		prepared(&m.stuckISRs, insyncEnv),
		prepared(&m.leaderless, logsEnv),
		prepared(&ctx.BrokerHistory, ctx),
		prepared(&m.passedOver, logsEnv),
		prepared(&m.registrations, logsEnv),
		prepared(&m.suspicions, brokersEnv),
		prepared(&m.drains, electionsEnv),
		prepared(&ctx.DecisionRecord, ctx),
		prepared(&m.rules, m),
		prepared(&m.returnedBrokers, forgetEnv),
		prepared(&m.forgetCommands, forgetEnv),
		prepared(&m.scramChanges, clientsEnv),
		prepared(&m.producerBlocks, clientsEnv),
		prepared(&m.gaps, insyncEnv),
		prepared(&m.forgottenBrokers, brokersEnv),
		prepared(&m.jobs, jobsEnv),
		prepared(&m.stalls, brokersEnv),
		prepared(&m.doubts, brokersEnv),
		prepared(&ctx.LogStarts, ctx),
		prepared(&ctx.Successors, ctx),
		prepared(&ctx.Pace, ctx),
		prepared(&m.logCommands, restoreEnv),
		prepared(&m.coldStart, restoreEnv),
		prepared(&m.restore, restoreEnv),
	}
}

// areaOf is an area that can reach an E.
type areaOf[E any] interface {
	kernel.Area
	Reset(*E)
}

// prepared resets an area with its Env, and returns it for the list of all areas.
func prepared[E any](a areaOf[E], env *E) kernel.Area {
	a.Reset(env)
	return a
}

// base is embedded in each area of this package. These keep no state, and reach all other areas.
type base struct {
	kernel.Defaults
	m   *Machine
	ctx *kernel.Context
}

func baseOf(m *Machine) base { return base{m: m, ctx: &m.ctx} }

func (b *base) Reset(m *Machine) { *b = baseOf(m) }
