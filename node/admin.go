package node

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"baton/admin"
	"baton/admin/timeline"
	"baton/analysis/balance"
	"baton/analysis/compare"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/analysis/whatif"
	"baton/cluster/job"
	"baton/cluster/restart"
	"baton/cluster/unknownlogs"
	"baton/controller/journal/entry"
)

// The methods of this file implement the interfaces of package admin. Each forwards to the part that does the work.

// Alive reports whether the event loop makes progress.
func (n *Node) Alive() bool { return n.report.Alive() }

// Ready reports whether this Baton does its work in its role, or why it does not.
func (n *Node) Ready() (bool, string) { return n.report.Ready() }

// Role returns the role for /leader and /standby. It never blocks. An error means that this Baton owns /controller but cannot act now.
func (n *Node) Role() (string, error) { return n.report.RoleName() }

// Identity says which cluster this Baton belongs to.
func (n *Node) Identity() admin.Identity {
	id := admin.Identity{NodeID: n.env.ID(), ZooKeeper: n.env.Config().Value("zookeeper.connect"),
		ClusterID: cmp.Or(n.report.Memory.ClusterID(), n.view.KnownClusterID())}
	if s := n.view.Role.State().Session; s != nil && s.Connected() {
		id.SessionID = fmt.Sprintf("0x%x", s.ID())
	}
	return id
}

// IsOpen reports whether the brokers are known to demand no login, and to have no authorizer.
func (n *Node) IsOpen() bool { return n.report.Memory.IsOpen() }

// PublicKey returns the key that this Baton registers in ZooKeeper.
func (n *Node) PublicKey() string { return n.batons.PublicKey() }

// IsBaton reports whether a running Baton has registered a key.
func (n *Node) IsBaton(ctx context.Context, publicKey string) bool {
	return n.batons.IsBaton(ctx, publicKey)
}

// HearOfLoss takes the cluster that another Baton remembers, unless this one remembers one itself.
func (n *Node) HearOfLoss(l admin.LostCluster) { n.report.Memory.HearOfLoss(l) }

// Status returns what `baton status` shows.
func (n *Node) Status(ctx context.Context) (admin.Status, error) { return n.report.Status(ctx), nil }

// AddCluster adds what ZooKeeper shows of the cluster to the status of a Baton that is not active.
func (n *Node) AddCluster(ctx context.Context, st *admin.Status) error {
	return n.report.AddCluster(ctx, st)
}

// Problems returns the verdict.
func (n *Node) Problems(ctx context.Context, limit int, unasked string) verdict.Report {
	return n.report.Problems(ctx, limit, unasked)
}

// Publish sets the metrics that are computed for a scrape. With nil, it removes those of the verdict.
func (n *Node) Publish(r *verdict.Report) {
	n.report.Publish(r)
	if r == nil { // otherwise the invalid znodes were read for the verdict
		n.view.PublishBadZnodes()
	}
}

// Snapshot returns the state of some topics, or of all if only is nil.
func (n *Node) Snapshot(ctx context.Context, only []string) (*snapshot.Document, error) {
	return n.report.Snapshot(ctx, only)
}

// SnapshotFor returns the state without the partitions that cannot change when some brokers stop.
func (n *Node) SnapshotFor(ctx context.Context, brokers []int32) (*snapshot.Document, error) {
	return n.report.SnapshotFor(ctx, brokers)
}

// TakeTurn waits until no other repeated computation has a large copy of the cluster. Call end when this one has finished.
func (n *Node) TakeTurn(ctx context.Context) (end func(), err error) { return n.view.TakeTurn(ctx) }

// Busy reports whether a large change is under way, such as the elections after a failure.
func (n *Node) Busy() bool { return n.view.Role.State().Busy() }

// Timeline returns the figures of the last minutes, with a point for each step of some minutes.
func (n *Node) Timeline(now time.Time, minutes, step int) timeline.Series {
	return n.day.Last(now, minutes, step)
}

// MeasureLoad asks the brokers for their sizes now, and waits a limited time for their answers.
func (n *Node) MeasureLoad(ctx context.Context) { n.view.Load.Measure(ctx) }

// Partitions lists the partitions that are in one of the states.
func (n *Node) Partitions(ctx context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	return n.view.Partitions(ctx, states, limit)
}

// Compare sums up how Baton would have decided where Kafka's controller has.
func (n *Node) Compare(ctx context.Context, q compare.Query) (compare.Report, error) {
	return n.comparison.Compare(ctx, q)
}

// History returns the entries of this Baton's journals and, unless local, those of all other running Batons.
func (n *Node) History(ctx context.Context, f entry.Filter, local bool) (entry.Answer, error) {
	return n.history.Entries(ctx, f, local)
}

// Events sums up the journals.
func (n *Node) Events(ctx context.Context, f entry.Filter, local bool) (entry.EventList, error) {
	return n.history.Events(ctx, f, local)
}

// Journals lists the journals on this disk.
func (n *Node) Journals() ([]entry.Info, error) { return n.journal.Journals() }

// StreamJournal writes the entries of a journal from a number on. For the current journal, it continues until ctx ends.
func (n *Node) StreamJournal(ctx context.Context, w io.Writer, flush func() error, origin string, from uint64) error {
	return n.journal.Stream(ctx, w, flush, origin, from)
}

// Active returns a client for the active Baton, or nil if this one or none is active.
func (n *Node) Active(remote bool) (*admin.Peer, error) { return n.commands.ActivePeer(remote) }

// Pass delivers a request to the active Baton through ZooKeeper, at most once.
func (n *Node) Pass(ctx context.Context, request []byte, repeatable bool) (io.ReadCloser, error) {
	return n.relay.Pass(ctx, request, repeatable)
}

// AnswerWith sets the function for the requests that other Batons pass on.
func (n *Node) AnswerWith(a admin.Answerer) { n.relay.AnswerWith(a) }

// RecordUnanswered adds a command to the journal that the active Baton may not have recorded.
func (n *Node) RecordUnanswered(command string, req admin.Request, begun time.Time, err error) {
	n.commands.RecordUnanswered(command, req, begun, err)
}

// Takeover deletes the hold and claims /controller, even from a broker.
func (n *Node) Takeover(ctx context.Context, req admin.Request, progress func(string)) error {
	return n.commands.Takeover(ctx, req, progress)
}

// Handback returns the controller role to Kafka's own controller. No Baton claims it again before the next takeover.
func (n *Node) Handback(ctx context.Context, req admin.Request, progress func(string)) (admin.Handback, error) {
	return n.commands.Handback(ctx, req, progress)
}

// Handover moves the controller role to another Baton. If this one is not active, it requests the handover from the active one.
func (n *Node) Handover(ctx context.Context, to int32, req admin.Request, progress func(string)) error {
	return n.commands.Handover(ctx, to, req, progress)
}

// Reload reads the configuration again and applies the settings that need no restart.
func (n *Node) Reload(_ context.Context, req admin.Request) (applied, needsRestart []string, err error) {
	return n.commands.Reload(req)
}

// Settings returns the settings in force.
func (n *Node) Settings() admin.Settings { return n.commands.Settings() }

// Check does what `baton check` does, with the settings in force.
func (n *Node) Check(ctx context.Context) (admin.Checked, error) { return n.commands.Checked(ctx) }

// Drain moves the leaders away from brokers and keeps them away, or ends that.
func (n *Node) Drain(ctx context.Context, d admin.Drain, req admin.Request) error {
	return n.commands.Drain(ctx, d, req)
}

// Restart returns the record of the last rolling restart.
func (n *Node) Restart(ctx context.Context) (restart.Record, error) { return n.commands.Restart(ctx) }

// SaveRestart replaces that record, unless another process has written it meanwhile.
func (n *Node) SaveRestart(ctx context.Context, r restart.Record) error {
	return n.commands.SaveRestart(ctx, r)
}

// ForgetPlan returns what ForgetBroker would do now.
func (n *Node) ForgetPlan(ctx context.Context, broker int32) (*whatif.ForgetPlan, error) {
	return n.commands.ForgetPlan(ctx, broker)
}

// ForgetBroker ends the waits for an offline broker, unless more is at stake than was accepted.
func (n *Node) ForgetBroker(ctx context.Context, broker int32, accepted []whatif.Stake, req admin.Request) error {
	return n.commands.ForgetBroker(ctx, broker, accepted, req)
}

// ResolveLogs plans to adopt or discard unknown logs, and does so if the plan is the approved one.
func (n *Node) ResolveLogs(ctx context.Context, r unknownlogs.Request, req admin.Request) (unknownlogs.Plan, error) {
	return n.commands.ResolveLogs(ctx, r, req)
}

// Measure compares the logs of an offline partition's online replicas, for an unclean election.
func (n *Node) Measure(ctx context.Context, q admin.Question) (admin.Measurement, error) {
	return n.commands.Measure(ctx, q)
}

// MeasureMany is Measure for many partitions.
func (n *Node) MeasureMany(ctx context.Context, questions []admin.Question) ([]admin.Measurement, error) {
	return n.commands.MeasureMany(ctx, questions)
}

// Elect makes a replica that an operator has chosen the leader.
func (n *Node) Elect(ctx context.Context, c admin.Choice, req admin.Request) (admin.Elected, error) {
	return n.commands.Elect(ctx, c, req)
}

// ElectMany is Elect for many partitions.
func (n *Node) ElectMany(ctx context.Context, choices []admin.Choice, req admin.Request) ([]admin.Outcome, error) {
	return n.commands.ElectMany(ctx, choices, req)
}

// ElectPreferred elects the preferred replicas, through ZooKeeper if this Baton is not the active controller.
func (n *Node) ElectPreferred(ctx context.Context, partitions []admin.Question, req admin.Request) ([]admin.Outcome, error) {
	return n.commands.ElectPreferred(ctx, partitions, req)
}

// Losses returns the losses of records that no operator has confirmed.
func (n *Node) Losses(ctx context.Context) (admin.Losses, error) {
	return n.commands.UnconfirmedLosses(ctx)
}

// ConfirmLosses removes the losses that an operator was shown.
func (n *Node) ConfirmLosses(ctx context.Context, shown admin.Losses, req admin.Request) error {
	return n.commands.ConfirmLosses(ctx, shown, req)
}

// Job returns how far the last job is, or nil if there has been none.
func (n *Node) Job(ctx context.Context) (*job.Progress, error) { return n.view.Job(ctx) }

// JobSteps returns the steps of the last job with their states.
func (n *Node) JobSteps(ctx context.Context) ([]job.StepStatus, error) { return n.view.JobSteps(ctx) }

// Reassignments returns the reassignments that other tools have started.
func (n *Node) Reassignments(ctx context.Context) ([]snapshot.Reassignment, error) {
	return n.view.Reassignments(ctx)
}

// StartJob checks a plan against the cluster as it is now, and stores it as a job.
func (n *Node) StartJob(ctx context.Context, plan balance.Plan, req admin.Request) (job.Head, error) {
	return n.commands.StartJob(ctx, plan, req)
}

// ChangeJob pauses, resumes or cancels the job.
func (n *Node) ChangeJob(ctx context.Context, action admin.JobAction, c admin.JobChange, req admin.Request) (admin.JobChanged, error) {
	return n.commands.ChangeJob(ctx, action, c, req)
}
