package planner

import (
	"fmt"
	"slices"
	"strings"

	"baton/internal/brokerstate"
	"baton/internal/news"
	"baton/isr"
	"baton/partition"
	"baton/recovery"
)

// decisionRecord collects the reasons for the decisions of a step. The journal records them.
type decisionRecord struct {
	base
	notes          []Note // the memory for the notes of a plan
	triggerDetails []string
	about          news.About // the meaning of triggerDetails
	stepTrigger    *Trigger   // built from the event and triggerDetails
	considered     []partition.Considered
	newChanges     pieces[change]
}

// begin starts the record of a step.
func (rec *decisionRecord) begin() {
	rec.triggerDetails, rec.about, rec.stepTrigger = rec.triggerDetails[:0], news.About{}, nil
}

// addDetail adds news of a broker to the details of the step's trigger.
func (rec *decisionRecord) addDetail(broker int32, what news.Kind, text string) {
	if len(rec.triggerDetails) > 0 && rec.about.What != what {
		what = ""
	}
	rec.about.What, rec.about.Brokers = what, append(rec.about.Brokers, broker)
	rec.triggerDetails = append(rec.triggerDetails, text)
}

// addReplica adds a detail about a replica, up to a limit, as there can be thousands.
func (rec *decisionRecord) addReplica(text string) {
	if len(rec.triggerDetails) < maxTriggerReplicas {
		rec.triggerDetails = append(rec.triggerDetails, text)
	}
}

func (rec *decisionRecord) newChange() *change { return rec.newChanges.next() }

// emptyNotes returns an empty list for n notes, which reuses the memory of the previous one.
func (rec *decisionRecord) emptyNotes(n int) []Note {
	rec.notes = slices.Grow(rec.notes[:0], n)
	return rec.notes
}

// Decision describes why a partition state is written: the trigger, the states before and after, and the replicas that were considered. It is for
// the journal only.
type Decision struct {
	Seq      uint64 // the number of the decision's Write, and of the DecisionResult that follows
	ID       partition.ID
	Trigger  *Trigger // the event that caused the decision; all decisions after one event share it
	Asked    *Asked   // the request that caused the decision, nil if the controller decided by itself
	Strategy partition.Strategy
	// From is the last acknowledged state, which has no leader and no ISR if the partition is new. To is the state to write. To.PartitionEpoch is the
	// version that the znode must have.
	From, To partition.State
	New      bool // the partition has no state yet
	Replicas []partition.Considered
	Unclean  string // whether a replica outside the ISR may lead, and by which setting or request; empty if the question did not arise
	// Measured are the live replicas whose logs were compared to choose the leader, in preference order. It is nil if none were compared.
	Measured []recovery.Candidate
}

// ISRChange is the strategy of a Decision that a leader asked for by AlterPartition.
const ISRChange partition.Strategy = "isr-change"

// Trigger is the event that led to a decision.
type Trigger struct {
	Event  string      // the type of the event: BrokersChanged, ElectLeaders, …
	Detail string      // more about the event, such as the brokers that registered or went offline; may be empty
	About  *news.About // what Detail means
}

// Asked describes a request: what it was, who sent it, and why. Who and Why are empty if unknown.
type Asked struct {
	Cause, Who, Why string
	ByJob           bool
}

// DecisionResult is the result of the Decision with the same Seq. Version is the znode's new version if What is Applied. Took is the time
// from the decision to its result.
type DecisionResult struct {
	Seq     uint64
	ID      partition.ID
	What    Outcome
	Version int32
	Took    Millis
	Reason  string
}

// maxTriggerReplicas limits the replicas in a Trigger, because a log directory can contain thousands.
const maxTriggerReplicas = 20

// trigger returns the trigger of the step, and builds it on the first call.
func (rec *decisionRecord) trigger() *Trigger {
	if rec.stepTrigger == nil {
		rec.stepTrigger = &Trigger{Event: EventName(rec.m.event), Detail: detail(rec.m.event), About: new(rec.about)}
		if rec.about.What == "" && len(rec.about.Brokers) > 1 {
			rec.stepTrigger.About.Notes = slices.Clone(rec.triggerDetails)
		}
		if len(rec.triggerDetails) > 0 {
			rec.stepTrigger.Detail = strings.Join(rec.triggerDetails, ", ")
		}
	}
	return rec.stepTrigger
}

// consider calls partition.Consider. Its results for many decisions share memory.
func (rec *decisionRecord) consider(in partition.Input, out isr.LeaderAndISR) []partition.Considered {
	const piece = 1024
	if most := len(in.Replicas) + len(in.Current.ISR); cap(rec.considered)-len(rec.considered) < most {
		rec.considered = make([]partition.Considered, 0, max(piece, most))
	}
	from := len(rec.considered)
	rec.considered = partition.Consider(rec.considered, in, out)
	for i := from; in.Drained != nil && i < len(rec.considered); i++ {
		c := &rec.considered[i]
		if c.Verdict == partition.IsDrained && !rec.m.image.BrokerState(c.ID).Is(brokerstate.Drained) {
			c.Verdict = partition.HasStalled
		}
	}
	return rec.considered[from:len(rec.considered):len(rec.considered)]
}

// recordResult records the result of a change.
func (rec *decisionRecord) recordResult(c *change, r Result) {
	o := DecisionResult{Seq: c.Seq, ID: c.ID, What: r.Outcome, Version: r.Version, Took: rec.m.now - c.decidedAt, Reason: r.Reason}
	if r.Outcome == Conflict {
		o.Version = int32(r.Found.State.PartitionEpoch)
	}
	rec.m.plan.Learned = append(rec.m.plan.Learned, o)
}

func ruleText(allowed bool, who string) string {
	if allowed {
		return "allowed by " + who
	}
	return "not allowed by " + who
}

// EventName returns the name of an event's type, or of its body's type if it is a Call. The journal and metrics use it.
func EventName(ev Event) string {
	if c, ok := ev.(Call); ok {
		return strings.TrimPrefix(fmt.Sprintf("%T", c.Body), "planner.")
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", ev), "planner.")
}

// detail describes an event. It is empty for events whose effect is known only after a comparison with the image.
func detail(ev Event) string {
	switch e := ev.(type) {
	case Claimed:
		return fmt.Sprintf("claimed with %d brokers and %d topics", len(e.Brokers), len(e.Topics))
	case TopicsChanged:
		return fmt.Sprintf("%d topics created or changed, %d deleted", len(e.Topics), len(e.Gone))
	case TopicConfigRead:
		return "the configuration of " + e.Topic + " was read"
	case DefaultsChanged:
		return "the cluster-wide dynamic default was read"
	case BrokerReplied:
		return fmt.Sprintf("broker %d responded to %v", e.Broker, e.Kind)
	case Call:
		return callDetail(e.Body)
	}
	return ""
}

func callDetail(body CallBody) string {
	switch b := body.(type) {
	case AlterPartition:
		return fmt.Sprintf("requested by broker %d", b.Broker)
	case ControlledShutdown:
		return fmt.Sprintf("requested by broker %d", b.Broker)
	case AlterReassignments:
		return fmt.Sprintf("%d partitions", len(b.Items))
	case CreateTopics:
		return fmt.Sprintf("%d topics", len(b.Topics))
	}
	return ""
}
