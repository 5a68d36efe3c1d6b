package planner

import (
	"baton/epoch"

	"github.com/twmb/franz-go/pkg/kerr"
)

// AllocateProducerIDs (API key 67): a broker requests the next block of producer ids.
type AllocateProducerIDs struct {
	Broker      int32
	BrokerEpoch epoch.Broker
}

func (AllocateProducerIDs) call() {}

// AllocateProducerIDsReply has the block.
type AllocateProducerIDsReply struct {
	Err    *kerr.Error
	Start  int64
	Length int32
}

func (AllocateProducerIDsReply) reply() {}

// NextProducerIDs allocates the next block of 1000 ids in /latest_producer_id_block.
type NextProducerIDs struct{ Broker int32 }

func (NextProducerIDs) write() {}

// allocateProducerIDs allocates the next block for a broker.
func (m *Machine) allocateProducerIDs(token uint64, c AllocateProducerIDs) {
	switch {
	case m.image.Broker(c.Broker) == nil:
		m.reply(token, AllocateProducerIDsReply{Err: kerr.BrokerIDNotRegistered})
		return
	case m.staleEpoch(c.Broker, c.BrokerEpoch):
		m.reply(token, AllocateProducerIDsReply{Err: kerr.StaleBrokerEpoch})
		return
	}
	m.write(NextProducerIDs{Broker: c.Broker}, func(r Result) {
		m.setUnreadable(scopeProducerIDs, r.Bad)
		if r.Outcome != Applied {
			m.note(Note{Kind: NoteWriteFailed, Broker: c.Broker, Text: "cannot allocate producer ids: " + r.Reason})
			m.reply(token, AllocateProducerIDsReply{Err: kerr.UnknownServerError})
			return
		}
		m.reply(token, AllocateProducerIDsReply{Start: r.Start, Length: r.Length})
	})
}
