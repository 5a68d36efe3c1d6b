// Package kernel has what all areas of the planner share: the image, the plan of the current step, and the reads, writes and calls in
// flight. It decides when a partition is looked at, but never what its state should be. It also knows which logs have not been read since
// the claim (log_starts.go), and records what the next active Baton has to know of brokers and their replicas (history.go).
//
// Begin with Context and Area, then read scheduler.go and change.go.
package kernel

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/outbox"
	"baton/epoch"
)

// Context is what every area can reach.
type Context struct {
	ID       int32 // Baton's own id
	Fence    epoch.Fence
	Settings api.Settings
	Image    *cluster.Image
	Outbox   *outbox.Outbox

	Now   api.Millis
	Event api.Event // the event of this step
	Plan  api.Plan  // the result of this step, so far

	Seq    uint64 // the number of the last write, request or measurement
	Writes PendingWrites
	Calls  map[uint64]api.CallBody // the calls that have no reply yet, by token
	Work   WorkTables

	Unreadable     map[string][]api.Bad // the znodes that cannot be parsed, by scope
	BadTopics      map[string]string    // why the znodes of topics cannot be used; the image has their last valid content
	ClaimedAt      api.Millis
	RegisteredAt   map[int32]api.Millis // when each broker registered; only for registrations since the claim
	OfflineBrokers map[int32]api.Away   // brokers that went offline under this claim

	Scheduler      Scheduler
	StateReads     StateReads
	Notifications  Notifications
	TopicWrites    TopicWrites
	BrokerHistory  History
	Measurements   Measurements
	TopicConfigs   TopicConfigs
	BrokerSettings BrokerSettings
	LogStarts      LogStarts
	Successors     Successors
	UnknownLogs    UnknownLogs
	Pace           Pace
	MutationQuotas MutationQuotas
	DecisionRecord DecisionRecord
}

// Cleared returns a context that knows nothing of the cluster, and continues the current step. It keeps Seq, so that a Result from before a
// claim never matches a write after it.
func (ctx *Context) Cleared() Context {
	image := cluster.NewImage(nil)
	return Context{
		Image: image, Outbox: outbox.New(image, cluster.Broker{}, 0, ctx.Now), Now: ctx.Now, Event: ctx.Event, Plan: ctx.Plan, Seq: ctx.Seq,
		Calls: map[uint64]api.CallBody{}, Unreadable: map[string][]api.Bad{}, BadTopics: map[string]string{},
		RegisteredAt: map[int32]api.Millis{}, OfflineBrokers: map[int32]api.Away{},
	}
}
