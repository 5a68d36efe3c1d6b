package simbroker

import (
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// producerIDs is the current block of producer ids and the next one. The broker requests the next block when 90 percent of the current
// one are used.
type producerIDs struct {
	next, end int64 // end is the first id beyond
	after     *idBlock
	requested bool
	prefetch  int64
}

type idBlock struct{ start, end int64 }

// InitProducerId, v0-5. Without a block of producer ids the result is COORDINATOR_LOAD_IN_PROGRESS (3.3+), and the client tries again.
// Transactions are not supported.
func initProducerID(p *process, _ *request, req *kmsg.InitProducerIDRequest) kmsg.Response {
	resp := respond[*kmsg.InitProducerIDResponse](req)
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if req.TransactionalID != nil {
		resp.ErrorCode = kerr.CoordinatorNotAvailable.Code
		return resp
	}
	id, ok := p.pids.take()
	if !ok || id >= p.pids.prefetch {
		p.requestProducerIDs()
	}
	if !ok {
		resp.ErrorCode = kerr.CoordinatorLoadInProgress.Code
		return resp
	}
	resp.ProducerID, resp.ProducerEpoch = id, 0
	return resp
}

func (b *producerIDs) take() (int64, bool) {
	if b.next >= b.end && b.after != nil {
		b.next, b.end, b.after = b.after.start, b.after.end, nil
		b.prefetch = b.next + (b.end-b.next)*9/10
	}
	if b.next >= b.end {
		return 0, false
	}
	b.next++
	return b.next - 1, true
}

// requestProducerIDs sends AllocateProducerIds, at most one at a time. After a failure, the next client that needs an id triggers a new
// request, but not within 50 ms (3.6+).
func (p *process) requestProducerIDs() {
	if p.pids.requested || p.pids.after != nil {
		return
	}
	p.pids.requested = true
	broker := p.epoch
	p.forward.send(controllerCall{
		build: func(version versionsOf) (kmsg.Request, bool) {
			req := kmsg.NewPtrAllocateProducerIDsRequest()
			req.BrokerID, req.BrokerEpoch = p.opts.ID, broker
			_, ok := version(wire.AllocateProducerIDs, 0)
			return req, ok
		},
		notController: func(resp kmsg.Response) bool {
			return resp.(*kmsg.AllocateProducerIDsResponse).ErrorCode == kerr.NotController.Code
		},
		done: func(resp kmsg.Response) { p.receivedProducerIDs(resp.(*kmsg.AllocateProducerIDsResponse)) },
	})
}

func (p *process) receivedProducerIDs(resp *kmsg.AllocateProducerIDsResponse) {
	// A block that starts below the current one would assign the same ids twice.
	if resp.ErrorCode != 0 || resp.ProducerIDStart < p.pids.end {
		p.logf("AllocateProducerIds: error %d, block from %d", resp.ErrorCode, resp.ProducerIDStart)
		p.after(50*ms, func() { p.pids.requested = false })
		return
	}
	p.pids.requested = false
	p.pids.after = &idBlock{resp.ProducerIDStart, resp.ProducerIDStart + int64(resp.ProducerIDLen)}
}
