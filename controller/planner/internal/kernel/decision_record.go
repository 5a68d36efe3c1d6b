package kernel

import (
	"fmt"
	"slices"
	"strings"

	"baton/cluster/brokerstate"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// DecisionRecord collects the reasons for the decisions of a step. The journal records them.
type DecisionRecord struct {
	base
	notes          []api.Note // the memory for the notes of a plan
	triggerDetails []string
	about          news.About   // the meaning of triggerDetails
	stepTrigger    *api.Trigger // built from the event and triggerDetails
	considered     []partition.Considered
	newChanges     pieces[Change]
}

// Begin starts the record of a step.
func (rec *DecisionRecord) Begin() {
	rec.triggerDetails, rec.about, rec.stepTrigger = rec.triggerDetails[:0], news.About{}, nil
}

// AddDetail adds news of a broker to the details of the step's trigger.
func (rec *DecisionRecord) AddDetail(broker int32, what news.Kind, text string) {
	if len(rec.triggerDetails) > 0 && rec.about.What != what {
		what = ""
	}
	rec.about.What, rec.about.Brokers = what, append(rec.about.Brokers, broker)
	rec.triggerDetails = append(rec.triggerDetails, text)
}

// AddReplica adds a detail about a replica, up to a limit, as there can be thousands.
func (rec *DecisionRecord) AddReplica(text string) {
	if len(rec.triggerDetails) < maxTriggerReplicas {
		rec.triggerDetails = append(rec.triggerDetails, text)
	}
}

func (rec *DecisionRecord) newChange() *Change { return rec.newChanges.next() }

// EmptyNotes returns an empty list for n notes, which reuses the memory of the previous one.
func (rec *DecisionRecord) EmptyNotes(n int) []api.Note {
	rec.notes = slices.Grow(rec.notes[:0], n)
	return rec.notes
}

// maxTriggerReplicas limits the replicas in a Trigger, because a log directory can contain thousands.
const maxTriggerReplicas = 20

// trigger returns the trigger of the step, and builds it on the first call.
func (rec *DecisionRecord) trigger() *api.Trigger {
	if rec.stepTrigger == nil {
		rec.stepTrigger = &api.Trigger{Event: api.EventName(rec.ctx.Event), Detail: detail(rec.ctx.Event), About: new(rec.about)}
		if rec.about.What == "" && len(rec.about.Brokers) > 1 {
			rec.stepTrigger.About.Notes = slices.Clone(rec.triggerDetails)
		}
		if len(rec.triggerDetails) > 0 {
			rec.stepTrigger.Detail = strings.Join(rec.triggerDetails, ", ")
		}
	}
	return rec.stepTrigger
}

// Consider returns for the journal why each replica was chosen or passed over. The results of many decisions share memory, so each is
// capped at its length. Elections treat stalled brokers like drained ones, and the journal has to tell them apart.
func (rec *DecisionRecord) Consider(in partition.Input, out isr.LeaderAndISR) []partition.Considered {
	const piece = 1024
	if most := len(in.Replicas) + len(in.Current.ISR); cap(rec.considered)-len(rec.considered) < most {
		rec.considered = make([]partition.Considered, 0, max(piece, most))
	}
	from := len(rec.considered)
	rec.considered = partition.Consider(rec.considered, in, out)
	for i := from; in.Drained != nil && i < len(rec.considered); i++ {
		c := &rec.considered[i]
		if c.Verdict == partition.IsDrained && !rec.ctx.Image.BrokerState(c.ID).Is(brokerstate.Drained) {
			c.Verdict = partition.HasStalled
		}
	}
	return rec.considered[from:len(rec.considered):len(rec.considered)]
}

// RecordResult records the result of a change.
func (rec *DecisionRecord) RecordResult(c *Change, r api.Result) {
	o := api.DecisionResult{Seq: c.Seq, ID: c.ID, What: r.Outcome, Version: r.Version, Took: rec.ctx.Now - c.DecidedAt, Reason: r.Reason}
	if r.Outcome == api.Conflict {
		o.Version = int32(r.Found.State.PartitionEpoch)
	}
	rec.ctx.Plan.Learned = append(rec.ctx.Plan.Learned, o)
}

// RuleText says for the journal whether an unclean election is allowed, and by which setting or command.
func RuleText(allowed bool, who string) string {
	if allowed {
		return "allowed by " + who
	}
	return "not allowed by " + who
}

// detail describes an event. It is empty for events whose effect is known only after a comparison with the image.
func detail(ev api.Event) string {
	switch e := ev.(type) {
	case api.Claimed:
		return fmt.Sprintf("claimed with %s and %s", phrase.Count(len(e.Brokers), "broker"), phrase.Count(len(e.Topics), "topic"))
	case api.TopicsChanged:
		return fmt.Sprintf("%s created or changed, %d deleted", phrase.Count(len(e.Topics), "topic"), len(e.Gone))
	case api.TopicConfigRead:
		return "the configuration of " + e.Topic + " was read"
	case api.DefaultsChanged:
		return "the cluster-wide dynamic default was read"
	case api.BrokerReplied:
		return fmt.Sprintf("broker %d responded to %v", e.Broker, e.Kind)
	case api.Call:
		return callDetail(e.Body)
	}
	return ""
}

// callDetail describes a call for the trigger of its decisions, empty if its name says enough.
func callDetail(body api.CallBody) string {
	switch b := body.(type) {
	case api.AlterPartition:
		return fmt.Sprintf("requested by broker %d", b.Broker)
	case api.ControlledShutdown:
		return fmt.Sprintf("requested by broker %d", b.Broker)
	case api.AlterReassignments:
		return fmt.Sprintf("%d partitions", len(b.Items))
	case api.CreateTopics:
		return phrase.Count(len(b.Topics), "topic")
	}
	return ""
}
