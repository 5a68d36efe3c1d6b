package sim

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/isr"
	"baton/kafka/wire"
	"baton/partition"
	"baton/testbed/judge"
)

// checkSentStates checks each partition state in a control request. Deleted partitions have no state.
func (w *world) checkSentStates(who string, h wire.RequestHeader, epoch int32, body []byte) {
	judge := func(topic string, id [16]byte, number, leader, version int32) {
		if leader == isr.LeaderDuringDelete {
			return
		}
		p := partition.ID{Topic: topic, Number: number}
		if wrong := w.history.CheckSent(epoch, p, id, version); wrong != "" {
			w.violate(judge.A, "%s sends version %d of %v in controller epoch %d: %s", who, version, p, epoch, wrong)
		}
	}
	switch h.Key {
	case wire.LeaderAndIsr:
		r := kmsg.NewPtrLeaderAndISRRequest()
		if w.read(r, who, h, body) {
			for _, t := range r.TopicStates {
				for _, p := range t.PartitionStates {
					judge(t.Topic, t.TopicID, p.Partition, p.Leader, p.ZKVersion)
				}
			}
		}
	case wire.UpdateMetadata:
		r := kmsg.NewPtrUpdateMetadataRequest()
		if w.read(r, who, h, body) {
			for _, t := range r.TopicStates {
				for _, p := range t.PartitionStates {
					judge(t.Topic, t.TopicID, p.Partition, p.Leader, p.ZKVersion)
				}
			}
		}
	}
}

// read decodes a request. Its version must be one of 2.4 or later, which group partitions by topic.
func (w *world) read(r kmsg.Request, who string, h wire.RequestHeader, body []byte) bool {
	r.SetVersion(h.Version)
	err := r.ReadFrom(body)
	if h.Version < 4 || h.Key == wire.UpdateMetadata && h.Version < 6 {
		err = fmt.Errorf("version %d", h.Version)
	}
	if err != nil {
		w.violate(judge.A, "%s sends %s that cannot be checked: %v", who, kmsg.NameForKey(h.Key), err)
	}
	return err == nil
}
