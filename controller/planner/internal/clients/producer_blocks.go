package clients

import (
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ProducerBlocks hands out blocks of producer ids. Only ZooKeeper knows the next block, so no failover can repeat one.
type ProducerBlocks struct{ base }

// Allocate allocates the next block for a broker. It answers only after ZooKeeper has acknowledged the block, because an id that is used
// twice can make a broker drop records.
func (pb *ProducerBlocks) Allocate(token uint64, c api.AllocateProducerIDs) {
	switch {
	case pb.env.Image.Broker(c.Broker) == nil:
		pb.env.Reply(token, api.AllocateProducerIDsReply{Err: kerr.BrokerIDNotRegistered})
		return
	case pb.env.StaleEpoch(c.Broker, c.BrokerEpoch):
		pb.env.Reply(token, api.AllocateProducerIDsReply{Err: kerr.StaleBrokerEpoch})
		return
	}
	pb.env.Write(api.NextProducerIDs{Broker: c.Broker, AboveClock: pb.env.IsColdStart()}, func(r api.Result) {
		pb.env.SetUnreadable(kernel.ScopeProducerIDs, r.Bad)
		if r.Outcome != api.Applied {
			pb.env.Note(api.Note{Kind: api.NoteWriteFailed, Broker: c.Broker, Text: "cannot allocate producer ids: " + r.Reason})
			pb.env.Reply(token, api.AllocateProducerIDsReply{Err: kerr.UnknownServerError})
			return
		}
		pb.env.Reply(token, api.AllocateProducerIDsReply{Start: r.Start, Length: r.Length})
	})
}
