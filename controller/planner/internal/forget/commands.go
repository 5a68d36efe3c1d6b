package forget

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner/internal/brokers"
	"baton/controller/planner/internal/kernel"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// An operator first gets a ForgetPlan, and sends its partitions at risk back with the command. One function finds them for both, so the
// command is refused if more is at stake when it arrives.

// exceedsAccepted describes why more is at stake than was accepted, empty if nothing more is. accepted is nil if the plan lacked the
// partition. A consent covers only the harm that the operator has seen.
func exceedsAccepted(s *api.PartitionAtRisk, accepted *api.PartitionAtRisk) string {
	switch {
	case accepted == nil:
		return "is not in the plan"
	case s.LeaderEpoch != accepted.LeaderEpoch:
		return fmt.Sprintf("has leader epoch %d now, and %d in the plan", s.LeaderEpoch, accepted.LeaderEpoch)
	case s.Risk == api.LastRecords:
		return ""
	case s.Risk != accepted.Risk || s.Lacks > accepted.Lacks:
		return "may lose more records than the plan says"
	case !slices.Equal(s.Online, accepted.Online) || s.NewestBroker != accepted.NewestBroker:
		return "has replicas that have started or stopped since"
	}
	return ""
}

// reviewDoubtsEvery is how often the partitions at risk are checked for brokers that may have been online under another controller.
const reviewDoubtsEvery api.Millis = 2_000

// Commands carries out forget-broker. Its calls wait in line, because only one record is written at a time.
type Commands struct {
	base
	waiting  []forgetCall
	reviewAt api.Millis
}

type forgetCall struct {
	token uint64
	body  api.ForgetBroker
}

// Plan returns what ForgetBroker would do now, or why it would be refused.
func (fc *Commands) Plan(broker int32) (plan api.ForgetPlan, refused string) {
	if refused = fc.whyNot(broker); refused != "" {
		return plan, refused
	}
	return fc.plan(broker), ""
}

// whyNot returns why a broker cannot be forgotten, empty if it can. A registered one may still acknowledge records.
func (fc *Commands) whyNot(broker int32) string {
	switch im := fc.env.Image; {
	case broker < 0:
		return fmt.Sprintf("%d is not the id of a broker", broker)
	case im.IsBaton(broker):
		return fmt.Sprintf("%d is the id of a Baton, not of a broker", broker)
	case im.Suspected(broker):
		return fmt.Sprintf("broker %d is still registered, although it accepts no connections: "+
			"wait until its ZooKeeper session has expired", broker)
	case im.Broker(broker) != nil || slices.Contains(im.UnreadableBrokers(), broker):
		return fmt.Sprintf("broker %d is registered in ZooKeeper: only an offline broker can be forgotten", broker)
	}
	return ""
}

// plan returns what forgetting an offline broker would put at risk, and which deletions and reassignments it concerns. It changes nothing.
func (fc *Commands) plan(broker int32) api.ForgetPlan {
	im := fc.env.Image
	out := api.ForgetPlan{Broker: broker, Forgotten: im.Forgotten(broker), Stakes: fc.atRisk(broker)}
	for _, id := range im.PartitionsOn(broker) {
		if fc.env.TopicDeletions.Queued(im.Topic(id.Topic)) {
			out.Deletions = append(out.Deletions, id.Topic)
			continue
		}
		out.Replicas++
		p := im.Partition(id)
		if a := p.Assignment; a.Reassigning() && slices.Contains(a.TargetReplicas(), broker) &&
			fc.env.Jobs.Asker(id) == nil && !job.KeepsSpares(a, p.State.ISR) { // a repair takes over the steps of a job, and its spares
			out.Targets = append(out.Targets, id)
		}
	}
	_, wentOffline := fc.env.OfflineBrokers[broker]
	out.Deletions, out.Known = slices.Compact(out.Deletions), wentOffline || out.Forgotten || im.HostedBy(broker).Len() > 0
	out.Known = out.Known || fc.env.Restore.Knows(broker)
	return out
}

// atRisk returns the partitions of which only an offline broker may have some records. The plan and the command both use it. Each entry has
// the leader epoch and the online replicas, by which the command notices a change.
func (fc *Commands) atRisk(broker int32) (out []api.PartitionAtRisk) {
	ids := fc.env.Image.PartitionsOn(broker)
	// A restored assignment need not name the broker that has the log, whether or not the restore is proved.
	if moved := append(fc.env.Restore.WithoutLog(), fc.env.ColdStart.MayHaveMoved()...); len(moved) > 0 {
		ids = slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(ids, moved)), partition.Compare))
	}
	for _, id := range ids {
		t, p := fc.env.Image.Topic(id.Topic), fc.env.Image.Partition(id)
		holders := isr.Set(kernel.Union(fc.env.Restore.MayHaveOnlyLog(id, p), fc.env.ColdStart.MayHaveOnlyLog(p)))
		if !p.Known || !p.IsVisibleOn(broker) && !holders.Has(broker) || fc.env.TopicDeletions.Queued(t) {
			continue
		}
		s := api.PartitionAtRisk{Partition: id, Of: brokers.IdentityOf(t), LeaderEpoch: p.State.LeaderEpoch, Led: fc.env.Image.HasLeader(p)}
		if holders.Has(broker) {
			s.Risk, s.WaitsFor = api.MissingRecords, holders.Filter(func(b int32) bool { return b != broker })
		} else {
			fc.assess(&s, p, broker)
		}
		if s.Risk == 0 {
			continue
		}
		for _, b := range p.VisibleAssignment().Replicas {
			if fc.env.Image.EligibleForISR(p, b) {
				s.Online, s.NewestBroker = append(s.Online, b), max(s.NewestBroker, fc.env.Image.Broker(b).Epoch)
			}
		}
		out = append(out, s)
	}
	return out
}

// assess sets the risk of a partition, if it has one, and what its election waits for. The first switch takes the risk with the strongest
// evidence, so its order matters: the operator must never be shown less than may be lost. Other forgotten brokers count as having no copy.
// The second switch finds the brokers that keep the partition offline even without this one.
func (fc *Commands) assess(s *api.PartitionAtRisk, p *cluster.Partition, broker int32) {
	id := s.Partition
	other := func(b int32) bool { return b != broker && !fc.env.ForgottenBrokers.Covers(id, p, b) }
	offline := func(b int32) bool { return other(b) && !fc.env.Image.EligibleForISR(p, b) }
	found, compared := fc.env.LogComparisons.Findings(id)
	inSync := p.State.ISR.Filter(other)
	onlyInSync := p.State.ISR.Has(broker) && len(inSync) == 0
	switch {
	case len(p.VisibleAssignment().Replicas) == 1:
		s.Risk = api.OnlyReplica
	case compared && slices.Contains(found.MayHaveMissing, broker) && (!onlyInSync || p.State.LostRecords):
		s.Risk, s.Lacks = api.MissingRecords, found.Lacks
	case onlyInSync:
		s.Risk = api.OnlyInSync
	case p.State.Leader != isr.NoLeader && fc.mayHaveFailedWith(p, broker),
		p.State.Leader == isr.NoLeader && fc.env.LogComparisons.MayHaveMore(id, p, broker):
		s.Risk = api.LastRecords
	}
	switch replicas := isr.Set(p.VisibleAssignment().Replicas); {
	case compared:
		s.WaitsFor = isr.Set(found.WaitsFor).Filter(offline)
	case s.Risk == api.OnlyInSync && slices.ContainsFunc(replicas, func(b int32) bool { return fc.env.Image.EligibleForISR(p, b) }):
		s.WaitsFor = replicas.Filter(func(b int32) bool { return offline(b) && !slices.Contains(p.FailedDirBrokers(), b) })
	case len(inSync) == 0 && s.Risk == api.LastRecords: // the in-sync replicas are on other forgotten brokers
		s.WaitsFor = p.State.ISR
	case len(inSync.Filter(offline)) == len(inSync):
		s.WaitsFor = inSync
	}
	if s.Risk == api.LastRecords && fc.env.UnknownLogs.MayHaveLeftISR(p) { // it needs no power failure for the others to lack records
		s.Risk = api.MissingRecords
	}
}

// mayHaveFailedWith reports whether the leader of a partition may have failed together with a broker, although it is still registered. A
// leader that has confirmed the news about the broker has outlived it, and has all its records.
func (fc *Commands) mayHaveFailedWith(p *cluster.Partition, broker int32) bool {
	leader := p.State.Leader
	if p.State.ISR.Has(broker) {
		return true
	}
	if fc.env.Outbox.UpToDate(leader, p.Slot()) && !fc.env.Image.Restarted(p, leader) && !fc.env.Image.Suspected(leader) {
		return false
	}
	failedAt := fc.env.BrokerHistory.FailedAt(p, leader)
	return fc.env.BrokerHistory.CaughtUpUntil(p, broker, max(failedAt, fc.env.Now), fc.env.Now) >= failedAt-kernel.SameCause
}

// ForgetBroker queues a command, which AnswerCalls starts.
func (fc *Commands) ForgetBroker(token uint64, c api.ForgetBroker) {
	fc.waiting = append(fc.waiting, forgetCall{token, c})
}

// AnswerCalls starts the commands. They are checked only now, after all pending decisions of the step.
func (fc *Commands) AnswerCalls() {
	for len(fc.waiting) > 0 && !fc.env.ForgottenBrokers.Busy() {
		c := fc.waiting[0]
		fc.waiting = fc.waiting[1:]
		fc.start(c.token, c.body)
	}
}

// start refuses a command if the broker is registered, or if more is at stake than the operator has accepted. Otherwise it writes the
// broker's record. Elections and deletions stop waiting for the broker only after ZooKeeper has it, so that a failover changes no outcome.
func (fc *Commands) start(token uint64, c api.ForgetBroker) {
	if why := fc.whyNot(c.ID); why != "" {
		fc.env.Reply(token, api.ForgetBrokerReply{Err: kerr.InvalidRequest, Message: why})
		return
	}
	atRisk := fc.atRisk(c.ID)
	if why := moreAtStake(atRisk, c.Accepted); why != "" {
		fc.env.Reply(token, api.ForgetBrokerReply{Err: kerr.InvalidUpdateVersion, Message: why})
		return
	}
	record := api.ForgottenBroker{ID: c.ID, Who: c.Who, Why: c.Why, Since: c.Since, Logs: fc.unassignedLogs(c.ID)}
	for _, id := range fc.env.PassedOver.PartitionsOf(c.ID) {
		record.Stakes = append(record.Stakes, brokers.PassedOverAtRisk(fc.env.Image.Topic(id.Topic), id))
	}
	record.Stakes = append(record.Stakes, atRisk...) // the later one of a partition counts
	fc.env.ReturnedBrokers.dropDeletedLogs(record.ID)
	fc.env.ForgottenBrokers.Forget(record, func(r api.Result, registered bool) {
		switch {
		case r.Outcome != api.Applied:
			fc.env.Reply(token, api.ForgetBrokerReply{Err: kerr.UnknownServerError,
				Message: fmt.Sprintf("cannot write /baton/forgotten/%d: %s", c.ID, r.Reason)})
		case registered:
			fc.env.Reply(token, api.ForgetBrokerReply{Err: kerr.InvalidRequest, Message: fmt.Sprintf("broker %d has just registered again", c.ID)})
		default:
			fc.env.NoteBroker(c.ID, "is forgotten: elections and topic deletions do not wait for it any more")
			fc.env.Scheduler.RecheckAllOn(c.ID)
			for _, s := range atRisk { // the broker need not be a replica
				fc.env.Scheduler.Recheck(s.Partition)
			}
			fc.env.TopicDeletions.RecheckAll()
			fc.env.Reply(token, api.ForgetBrokerReply{})
		}
	})
}

// moreAtStake describes what is at risk now beyond the plan that the operator has accepted, and is empty if nothing is. The command is
// refused for any such partition, because consent covers only the loss that was shown.
func moreAtStake(now, accepted []api.PartitionAtRisk) string {
	byID := make(map[partition.ID]*api.PartitionAtRisk, len(accepted))
	for i := range accepted {
		byID[accepted[i].Partition] = &accepted[i]
	}
	n, first := 0, ""
	for i := range now {
		if why := exceedsAccepted(&now[i], byID[now[i].Partition]); why != "" {
			n++
			if n == 1 {
				first = fmt.Sprintf("%v %s", now[i].Partition, why)
			}
		}
	}
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("more is at stake than was accepted, in %s: %s", phrase.Many(n, "partition"), first)
}

// unassignedLogs returns the logs that an offline broker still has to delete. Only this controller knows them so far.
func (fc *Commands) unassignedLogs(broker int32) (out []api.HostedLog) {
	for _, id := range fc.env.Reassignments.RemovingOn(broker) {
		out = append(out, api.HostedLog{Partition: id, Of: brokers.IdentityOf(fc.env.Image.Topic(id.Topic))})
	}
	for _, id := range fc.env.Outbox.OrphansOn(broker) {
		out = append(out, api.HostedLog{Partition: id, Of: deletedTopicIdentity})
	}
	return out
}

// deletedTopicIdentity stands for a topic that does not exist any more. No znode has this czxid.
var deletedTopicIdentity = api.TopicIdentity{Created: -1}

// Tick ends the doubts about brokers that have nothing at stake but what an operator has accepted.
func (fc *Commands) Tick() {
	if fc.env.Now < fc.reviewAt {
		return
	}
	fc.reviewAt = fc.env.Now + reviewDoubtsEvery
	for _, broker := range fc.env.ForgottenBrokers.Doubted() {
		fc.env.ForgottenBrokers.EndDoubt(broker, fc.atRisk(broker))
	}
}
