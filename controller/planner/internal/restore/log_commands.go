package restore

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"

	"baton/cluster/job"
	"baton/cluster/unknownlogs"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/internal/waits"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// LogCommands carries out `adopt-logs` and `discard-logs`, one at a time. Each call has all registered brokers list their logs, and makes
// a plan from that. It changes something only if the operator has approved the same plan.
type LogCommands struct {
	base
	call *logCall
}

// logCall is a ResolveLogs call that is not answered yet.
type logCall struct {
	unknownlogs.Request
	token uint64
	until api.Millis
	asked map[int32]uint64    // the requests in flight, by broker
	loads map[int32]*job.Load // the answers
	plan  unknownlogs.Plan
	// adoptions are the topics that are being adopted. It is nil until the first change.
	adoptions map[string]*adoption
	failure   string
	omitted   []omission
}

// omission is a note about logs that a plan leaves out.
type omission struct {
	weight omissionWeight
	note   string
}

// omissionWeight says how much clients miss the logs that a plan leaves out.
type omissionWeight int

const (
	besideLeader   omissionWeight = iota // the partition works without them
	wholeTopic                           // the topic needs another command
	offlineWithout                       // the partition has no leader, and they may be its only copy
)

// Resolve begins a call by asking all registered brokers for their logs, so that no plan rests on an old list. Tick continues it.
func (lc *LogCommands) Resolve(token uint64, r api.ResolveLogs) {
	if lc.call != nil {
		lc.env.Reply(token, api.ResolveLogsReply{Err: kerr.InvalidRequest, Message: "another command is adopting or discarding logs"})
		return
	}
	lc.call = &logCall{Request: r.Request, token: token, until: lc.env.Now + listWithin, asked: map[int32]uint64{},
		loads: map[int32]*job.Load{}}
	if r.Action == unknownlogs.StopWaiting {
		return
	}
	for _, b := range lc.env.Image.Brokers() {
		lc.call.asked[b.ID] = lc.env.AskForLogs(b)
	}
}

// LogDirsRead handles an answer to DescribeLogDirs, which may be another area's.
func (lc *LogCommands) LogDirsRead(e api.LogDirsRead) {
	if c := lc.call; c != nil && c.asked[e.Broker] == e.Seq {
		if delete(c.asked, e.Broker); e.Load != nil {
			c.loads[e.Broker] = e.Load
		}
	}
}

// Tick makes the plan when all brokers have answered or their time is up, and afterwards advances the adoptions.
func (lc *LogCommands) Tick() {
	switch c := lc.call; {
	case c == nil:
	case c.adoptions != nil:
		lc.advanceAdoptions(c)
	case len(c.asked) == 0 || lc.env.Now >= c.until:
		lc.begin(c)
	}
}

// EndCalls answers an adoption that may have written something. Any other call has changed nothing, and gets NOT_CONTROLLER.
func (lc *LogCommands) EndCalls(bool) {
	if lc.call != nil && lc.call.adoptions != nil {
		lc.reply(kerr.RequestTimedOut, "this Baton has lost the controller role")
	}
}

func (lc *LogCommands) reply(err *kerr.Error, message string) {
	lc.env.Reply(lc.call.token, api.ResolveLogsReply{Plan: lc.call.plan, Err: err, Message: message})
	lc.call = nil
}

// begin makes the plan of a call, and carries it out if the operator has approved one with the same digest. A call without an approval only
// gets the plan. An adoption is answered after its writes, and all else at once.
func (lc *LogCommands) begin(c *logCall) {
	adoptions, refusal := lc.makePlan(c)
	c.plan.Digest = c.digest()
	if refusal == "" && c.Approved != "" && c.Approved != c.plan.Digest {
		refusal = "the logs have changed since the plan. Run the command again to see the new one"
	}
	switch {
	case refusal != "":
		lc.reply(kerr.InvalidRequest, refusal)
		return
	case c.Approved == "":
	case c.Action == unknownlogs.StopWaiting:
		lc.env.Restore.stopWaiting()
	case c.Action == unknownlogs.Discard:
		lc.discard(c.plan.Logs)
	default:
		c.adoptions, c.until = adoptions, lc.env.Now+waits.AdoptLogsMS
		lc.advanceAdoptions(c)
		return
	}
	lc.reply(nil, "")
}

// makePlan fills in c.plan from the brokers' answers, or returns why the call is refused. It changes nothing else. No log is adopted or
// discarded while a broker is awaited, because that one may have a better copy.
func (lc *LogCommands) makePlan(c *logCall) (adoptions map[string]*adoption, refusal string) {
	switch re := lc.env.Restore; {
	case c.Action == unknownlogs.StopWaiting && !re.waits():
		return nil, "no election waits for brokers after a restore of ZooKeeper"
	case c.Action == unknownlogs.StopWaiting:
		c.note("The %s.", re.risk())
		re.noteAbsentLogs(c)
		return nil, ""
	case lc.env.Findings.awaitsLists:
		return nil, "the logs of " + phrase.Brokers(re.awaited()) + " are not known yet. `baton adopt-logs --stop-waiting` ends that wait"
	}
	var logs []unknownlogs.Log
	for broker, load := range c.loads {
		logs = append(logs, lc.env.unknownLogsOf(broker, load)...)
	}
	logs = slices.DeleteFunc(logs, func(l unknownlogs.Log) bool { return c.Topic != "" && l.Topic != c.Topic })
	slices.SortFunc(logs, unknownlogs.Compare)
	if silent := lc.silentBrokers(c); len(silent) > 0 {
		c.note("The logs of %s cannot be listed, and stay as they are.", phrase.Brokers(silent))
	}
	switch {
	case len(logs) == 0:
		return nil, c.withNote("no broker lists an unknown log of " + cmp.Or(c.Topic, "any topic"))
	case c.Action == unknownlogs.Discard:
		if c.plan.Logs = lc.discardable(c, logs); len(c.plan.Logs) == 0 {
			return nil, c.withNote("no log can be discarded")
		}
		return nil, ""
	}
	return lc.planAdoptions(c, logs)
}

// discardable leaves out the topics whose order from a backup would also delete logs that the plan cannot show.
func (lc *LogCommands) discardable(c *logCall, logs []unknownlogs.Log) (out []unknownlogs.Log) {
	re := lc.env.Restore
	unseen := func(b int32) bool {
		if load := c.loads[b]; load != nil && load.HasFailedDir { // it may have failed since the last listing
			return true
		}
		return re.mayHaveUnlistedLog(b) || c.loads[b] == nil && re.Knows(b) && len(re.brokers[b].logs) > 0
	}
	for _, of := range unknownlogs.ByTopic(logs) {
		if ids := re.orderAwaits(of[0].Topic, unseen); len(ids) > 0 {
			c.leaveOut(wholeTopic, "Topic %s is left out, because its deletion or reassignment would also delete logs that cannot be listed. "+
				"Start %s with all log directories, or run `baton forget-broker`.", of[0].Topic, phrase.Brokers(ids))
		} else {
			out = append(out, of...)
		}
	}
	return out
}

// silentBrokers returns the brokers that may have logs, and have not answered.
func (lc *LogCommands) silentBrokers(c *logCall) []int32 {
	ids := slices.Concat(lc.env.Image.OfflineHosts(), ordered.Keys(lc.env.Restore.brokers))
	for _, b := range lc.env.Image.Brokers() {
		ids = append(ids, b.ID)
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id int32) bool { return c.loads[id] != nil })
}

func (c *logCall) note(format string, args ...any) {
	c.plan.Notes = append(c.plan.Notes, fmt.Sprintf(format, args...))
}

// leaveOut adds a note about logs that the plan leaves out.
func (c *logCall) leaveOut(weight omissionWeight, format string, args ...any) {
	c.note(format, args...)
	c.omitted = append(c.omitted, omission{weight, c.plan.Notes[len(c.plan.Notes)-1]})
}

// withNote explains a refusal by the most important logs that were left out, or else by the last note.
func (c *logCall) withNote(refusal string) string {
	if n := len(c.omitted); n > 0 {
		refusal += ". " + slices.MaxFunc(c.omitted, func(a, b omission) int { return cmp.Compare(a.weight, b.weight) }).note
		if n > 1 {
			refusal += " Other partitions or topics that are left out: " + phrase.Thousands(n-1) + "."
		}
		return refusal
	}
	if n := len(c.plan.Notes); n > 0 {
		return refusal + ". " + c.plan.Notes[n-1]
	}
	return refusal
}

// digest identifies what an operator approves. It leaves out the sizes of logs, which may grow between the plan and the command.
func (c *logCall) digest() string {
	h := fnv.New64a()
	for _, l := range c.plan.Logs {
		_, _ = fmt.Fprintln(h, l.ID(), l.Broker, l.Reason)
	}
	for _, s := range c.plan.AtStake {
		_, _ = fmt.Fprintln(h, s.ID(), s.Certain)
	}
	_, _ = fmt.Fprintln(h, c.Action, c.plan.Assignments, c.plan.Notes)
	return fmt.Sprintf("%016x", h.Sum64())
}

// discard orders the deletion of logs. A deletion or a reassignment from a backup deletes its own. It cannot be undone, so logs has to be
// those of an approved plan. Their topics then stop waiting for an operator.
func (lc *LogCommands) discard(logs []unknownlogs.Log) {
	for _, l := range logs {
		id := l.ID()
		switch p := lc.env.Image.Partition(id); {
		case l.Reason.IsOrder():
			continue
		case l.Reason == unknownlogs.OtherID && p.IsVisibleOn(l.Broker):
			lc.env.TopicIDConflicts.ReplicaOffline(id, p, l.Broker) // it must not lead with an empty log while another replica has records
			lc.env.Outbox.QueueNewReplica(l.Broker, p.Slot())
		case l.Reason == unknownlogs.OtherID: // the broker is no replica any more, so no answer of it would end this mark
			lc.env.Image.SetFailedDir(p, l.Broker, false)
		}
		lc.env.TopicIDConflicts.DropRejection(l.Broker, id)
		lc.env.Outbox.DeleteOrphan(l.Broker, id)
	}
	for _, of := range unknownlogs.ByTopic(logs) {
		name := of[0].Topic
		lc.env.RemovedTopics.Drop(name, 0)
		lc.env.Restore.allowOrders(name)
		lc.env.Note(kernel.TopicNote(name, "an operator has discarded %s of topic %s", phrase.Many(len(of), "unknown log"), name))
	}
	lc.env.Restore.resolved(logs)
}

// adopts reports whether a partition is about to get the state of an adoption.
func (lc *LogCommands) adopts(id partition.ID) bool {
	if lc.call == nil {
		return false
	}
	a := lc.call.adoptions[id.Topic]
	return a != nil && a.holders[id.Number] != nil
}
