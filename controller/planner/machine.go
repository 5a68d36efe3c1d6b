package planner

import (
	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/clients"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/elections"
	"baton/controller/planner/internal/forget"
	"baton/controller/planner/internal/insync"
	"baton/controller/planner/internal/jobs"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/logs"
	"baton/controller/planner/internal/outbox"
	"baton/controller/planner/internal/reassign"
	"baton/controller/planner/internal/restore"
	"baton/controller/planner/internal/topics"
	"baton/epoch"
)

// Machine is the controller's state between events. One goroutine owns it. The zero value is not usable; see New.
type Machine struct {
	ctx      kernel.Context
	active   bool
	rereadAt api.Millis    // when unreadable znodes are read again
	areas    []kernel.Area // those below and those of ctx, in the order in which they are called

	brokerResponses brokerResponses
	rules           rules

	scramChanges   clients.ScramChanges
	producerBlocks clients.ProducerBlocks

	isrChanges insync.ISRChanges
	stuckISRs  insync.StuckISRs
	gaps       insync.Gaps

	forgetCommands  forget.Commands
	returnedBrokers forget.ReturnedBrokers

	restore         restore.Restore
	restoreFindings restore.Findings
	coldStart       restore.ColdStart
	logCommands     restore.LogCommands
	newerEpochs     restore.NewerEpochs

	topicZnodes        topics.TopicZnodes
	topicCreations     topics.TopicCreations
	partitionAdditions topics.PartitionAdditions
	removedTopics      topics.RemovedTopics
	stateRewrites      topics.StateRewrites
	topicIDConflicts   topics.TopicIDConflicts

	jobs jobs.Jobs

	leaderElections elections.LeaderElections
	drains          elections.Drains

	reassignments reassign.Reassignments

	topicDeletions deletion.TopicDeletions

	uncleanRecovery logs.UncleanRecovery
	leaderless      logs.Leaderless
	logComparisons  logs.LogComparisons
	passedOver      logs.PassedOver
	registrations   logs.Registrations

	shutdowns        brokers.Shutdowns
	suspicions       brokers.Suspicions
	stalls           brokers.Stalls
	doubts           brokers.Doubts
	forgottenBrokers brokers.ForgottenBrokers
}

// New returns a machine that is not active. A Claimed event activates it.
func New() *Machine {
	m := &Machine{}
	m.reset()
	return m
}

// reset forgets all that is known of the cluster, and prepares the areas anew. Nothing may survive from one term into the next.
func (m *Machine) reset() {
	*m = Machine{ctx: m.ctx.Cleared()}
	m.wire()
}

// activate makes a machine that was reset the active controller.
func (m *Machine) activate(self cluster.Broker, fence epoch.Fence, settings api.Settings, image *cluster.Image) {
	m.active, m.ctx.ID, m.ctx.Fence, m.ctx.Image = true, self.ID, fence, image
	m.ctx.Outbox = outbox.New(image, self, fence.Epoch, m.ctx.Now)
	m.begin(settings)
	m.ctx.BrokerSettings.Replaced()
}

// begin sets the settings, and passes them and the time to the outbox.
func (m *Machine) begin(s api.Settings) {
	m.ctx.Settings = s
	m.ctx.Outbox.Begin(m.ctx.Now, outbox.Settings{MaxPerRequest: s.MaxPerRequest, MaxRequestBytes: s.MaxRequestBytes, RetryAfter: s.RetryAfter,
		WithholdFor: s.MeasureReturned, LeadersWriteISR: s.LeadersWriteISR, RejectsOldLogs: s.ChecksTopicIDs()})
}

// Active reports whether this process is the active controller.
func (m *Machine) Active() bool { return m.active }

// View returns the state for readers on the goroutine that calls Step.
func (m *Machine) View() View {
	// Clients get the same entry of Baton from it as from brokers.
	return View{ControllerID: m.ctx.ID, Fence: m.ctx.Fence, Self: m.ctx.Outbox.Self(), Image: m.ctx.Image, starts: &m.ctx.LogStarts}
}

// Step handles one event at the time now, and returns what to do. now never decreases. A machine that is not active ignores all but a
// claim, and refuses calls. After a broken invariant, it decides nothing more.
func (m *Machine) Step(now api.Millis, ev api.Event) api.Plan {
	m.ctx.Now = now
	m.ctx.Plan = api.Plan{}
	m.ctx.Event = ev
	m.begin(m.ctx.Settings)
	m.ctx.DecisionRecord.Begin()
	switch ev.(type) {
	case api.ChannelUp, api.BrokerReplied, api.Continue, api.Committed, api.ConfigsChanged, api.ThrottlesRead, api.NotificationsCounted,
		api.LogDirsRead, api.DisksMeasured, api.GapsRead:
		// The outbox keeps the bodies of requests for reuse. These events do not outdate them, or their handlers drop them.
	default:
		m.ctx.Outbox.DropBodies()
	}
	if c, ok := ev.(api.Claimed); ok {
		m.claim(c)
	} else if m.active {
		m.handle(ev)
	} else if c, ok := ev.(api.Call); ok {
		m.ctx.Reply(c.Token, api.NotControllerReply(c.Body))
	}
	if m.active && m.ctx.Plan.Resign == "" {
		m.settle()
	}
	return m.ctx.Plan
}

// handle passes an event to the areas that it concerns. They change the image and mark partitions as pending, and settle decides these
// afterwards. Within a case, the area that owns the data comes before those that read it.
func (m *Machine) handle(ev api.Event) {
	switch e := ev.(type) {
	case api.RoleLost:
		m.loseRole(e)
	case api.BrokersChanged:
		m.brokersChanged(e)
		m.restore.BrokersChanged()
		m.followAnswers()
	case api.TopicsChanged:
		m.topicsChanged(e)
	case api.WorkChanged:
		m.workChanged(e)
	case api.BatonsChanged:
		m.batonsChanged(e)
	case api.LogDirFailed:
		m.logDirFailed(e)
	case api.ISRChanged:
		m.isrChanges.ISRChanged(e)
	case api.SettingsChanged:
		m.settingsChanged(e.Settings)
	case api.Committed:
		m.ctx.Plan.Learned, m.ctx.Plan.Notes = make([]api.DecisionResult, 0, len(e.Results)), m.ctx.DecisionRecord.EmptyNotes(len(e.Results))
		for _, r := range e.Results {
			m.committed(r)
		}
	case api.Refreshed:
		for _, s := range e.States {
			m.stateRefreshed(s)
		}
	case api.TopicConfigRead:
		m.ctx.TopicConfigs.TopicConfigRead(e)
		m.stuckISRs.ConfigRead(e)
	case api.DefaultsChanged:
		m.ctx.TopicConfigs.DefaultsChanged(e)
	case api.QuotasChanged:
		m.ctx.MutationQuotas.QuotasChanged(e)
	case api.PreferredRequested:
		m.leaderElections.PreferredRequested(e)
	case api.Continue: // settle continues
	case api.ChannelUp:
		// A connection to an earlier registration does not show that the present process runs.
		if b := m.ctx.Image.Broker(e.Broker); b != nil && b.Epoch == e.Epoch {
			m.suspicions.Answers(e.Broker)
			m.jobs.ChannelUp(e)
			m.restore.ChannelUp(e.Broker)
			m.coldStart.ChannelUp(b)
		}
		m.ctx.BrokerHistory.ChannelUp(e)
		if m.ctx.Outbox.Connect(e.Broker, e.Epoch, e.Conn) {
			m.isrChanges.BrokerConnected(e.Broker)
		}
	case api.BrokersStalled:
		m.stalls.BrokersStalled(e)
	case api.FollowersAwaited:
		m.doubts.FollowersAwaited(e)
	case api.BrokerRefused:
		m.suspicions.BrokerRefused(e)
	case api.ChannelDown:
		m.suspicions.Disconnected(e.Broker)
		m.ctx.Outbox.Disconnect(e.Broker, e.Conn)
		m.isrChanges.AnswerDelayed(e.Broker)
	case api.BrokerReplied:
		// Answered ends the probe, so this has to be asked before it.
		probed := m.ctx.Outbox.IsProbed(e.Broker)
		m.brokerResponses.apply(m.ctx.Outbox.Answered(outbox.Response(e)))
		if probed {
			m.reassignments.ProbeAnswered()
			m.ctx.Successors.BrokerAnswered(e.Broker)
		}
		if e.Kind == api.LeaderAndISR {
			m.reassignments.BrokerAnswered()
			m.gaps.BrokerAnswered(e.Broker)
		}
	case api.LeadersFenced:
		m.newerEpochs.LeadersFenced(e)
	case api.GapsRead:
		m.gaps.GapsRead(e)
	case api.Measured:
		m.ctx.Measurements.Measured(e)
	case api.JobChanged:
		m.jobs.JobChanged(e)
	case api.ThrottlesRead:
		m.jobs.ThrottlesRead(e)
	case api.NotificationsCounted:
		m.jobs.NotificationsCounted(e)
	case api.ConfigsChanged:
		m.jobs.ConfigsChanged(e)
	case api.LogDirsRead:
		// Each area recognizes the answer to its own request by its Seq.
		m.jobs.LogDirsRead(e)
		m.reassignments.LogDirsRead(e)
		m.restore.LogDirsRead(e)
		m.coldStart.LogDirsRead(e)
		m.logCommands.LogDirsRead(e)
		m.removedTopics.LogDirsRead(e)
	case api.DisksMeasured:
		m.ctx.Image.MarkOnly(e.Full, brokerstate.DiskFull)
	case api.DirChosen:
		m.jobs.DirChosen(e)
	case api.Tick:
		m.tick()
	case api.Call:
		m.call(e)
	}
}

// loseRole answers all open calls and forgets everything. The next claim reads it again.
func (m *Machine) loseRole(e api.RoleLost) {
	m.resign(e.Unwritten)
	replies := m.ctx.Plan.Replies
	m.reset()
	m.ctx.Plan = api.Plan{Replies: replies, Notes: []api.Note{{Kind: api.NoteAlarm, Text: "controller role lost: " + e.Reason, Broker: -1}}}
}

// tick handles the passage of time: failed writes, back-offs and deadlines. No watch reports the repair of an unreadable state or setting,
// so these are read again every 30 s.
func (m *Machine) tick() {
	for _, a := range m.areas {
		a.Tick()
	}
	if m.ctx.BrokerSettings.Incomplete() {
		m.followAnswers()
	}
	m.ctx.Work.Compact()
	m.dropDepartedBrokers()
	if m.ctx.Now >= m.rereadAt {
		m.rereadAt = m.ctx.Now + 30_000
		m.ctx.StateReads.RereadUnparsable()
		m.registrations.RereadStates()
		m.ctx.TopicConfigs.RereadConfigs()
	}
}
