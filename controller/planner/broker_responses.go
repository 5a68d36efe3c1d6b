package planner

import (
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/deletion"
	"baton/controller/planner/internal/outbox"
	"baton/controller/planner/internal/reassign"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// brokerResponses passes what brokers have said from the outbox to the areas that it concerns. It has no state.
type brokerResponses struct{ base }

func (br *brokerResponses) Tick() { br.apply(br.ctx.Outbox.Tick()) }

// apply passes each fact to the area that it concerns, in the order in which the outbox has found them. The outbox calls no area itself, so
// a kind of fact without a case here has no effect.
func (br *brokerResponses) apply(facts []outbox.Fact) {
	m := br.m
	for _, fact := range facts {
		switch f := fact.(type) {
		case outbox.Problem:
			n := api.Note{Kind: api.NoteTold, Broker: f.Broker, Partition: f.Partition, Text: f.Text}
			if f.Alarm {
				n.Kind = api.NoteAlarm
			}
			m.ctx.Note(n)
		case outbox.StaleEpoch:
			m.ctx.Plan.Reclaim, m.ctx.Plan.RereadBrokers = f.OfController, !f.OfController
		case outbox.DeletionsConfirmed:
			m.topicDeletions.RemovedByBroker(f.Topics)
		case outbox.ReplicaDeleted:
			m.coldStart.LogDeleted(f.Broker, f.ID)
			switch tag := f.Tag.(type) {
			case deletion.DeletionRequest:
				m.topicDeletions.ReplicaDeleted(tag, deletion.Replica{ID: f.ID, Broker: f.Broker}, f.Code)
			case *reassign.ReplicaRemoval:
				m.reassignments.ReplicaDeleted(tag, deletion.Replica{ID: f.ID, Broker: f.Broker}, f.Code)
			}
		case outbox.EpochKnown:
			m.newerEpochs.EpochKnown(f)
		case outbox.NeedsEpoch:
			m.ctx.Scheduler.RequestEpoch(f.ID, partition.Refence)
		case outbox.PartitionErrors:
			br.partitionErrors(f)
		case outbox.LogsOpened:
			m.passedOver.LogsOpened(f)
		case outbox.WithholdingEnded:
			m.passedOver.WithholdingEnded(f)
		}
	}
}

// partitionErrors finds failed log directories and logs of other topics in a response to LeaderAndIsr, and reports the other errors. They
// share one note, because a response can have thousands. A rejected topic id that no area has resolved is sent again.
func (br *brokerResponses) partitionErrors(f outbox.PartitionErrors) {
	failed, first := 0, ""
	for _, e := range f.Errors {
		switch {
		case e.Missing:
		case br.m.topicIDConflicts.ProcessIDError(f.Broker, e.ID, e.Code):
			continue
		case e.Code == 0, e.Code == kerr.KafkaStorageError.Code:
			br.setLogDirState(f.Broker, e.ID, e.Code != 0)
			continue
		case e.Code == kerr.InconsistentTopicID.Code:
			br.ctx.Outbox.Retry(f.Broker, e)
		}
		failed++
		if failed == 1 {
			first = fmt.Sprintf("%v: not in the response", e.ID)
			if !e.Missing {
				first = fmt.Sprintf("%v: %v", e.ID, kerr.ErrorForCode(e.Code))
			}
		}
	}
	if failed > 0 {
		br.ctx.Note(api.Note{Kind: api.NoteTold, Broker: f.Broker,
			Text: fmt.Sprintf("broker %d rejected LeaderAndIsr for %d of %d partitions, first: %s", f.Broker, failed, f.Sent, first)})
	}
}

// setLogDirState notes whether a replica's log directory has failed, according to a LeaderAndIsr response. A change goes into all brokers'
// metadata, and has the partition decided, because such a replica counts as offline.
func (br *brokerResponses) setLogDirState(broker int32, id partition.ID, failed bool) {
	p := br.ctx.Image.Partition(id)
	if p == nil || slices.Contains(p.FailedDirBrokers(), broker) == failed {
		return
	}
	text := "is online again"
	if failed {
		text = "is offline: its log directory has failed"
		br.ctx.StateReads.ReplicaStops(broker, id)
	}
	br.ctx.Image.SetFailedDir(p, broker, failed)
	text = fmt.Sprintf("replica %d of %v %s", broker, id, text)
	br.ctx.DecisionRecord.AddReplica(text)
	br.ctx.Note(api.Note{Kind: api.NoteDirectory, Broker: broker, Partition: id, Text: text})
	br.ctx.Outbox.QueueMetadata(p)
	br.ctx.Scheduler.Recheck(id)
}
