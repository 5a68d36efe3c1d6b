package simbroker

import (
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
)

// A log knows its open transactions from its batches. No coordinator is simulated: a test writes the markers, and says in the Options what
// the coordinator of a broker knows.

// The bits in the attributes of a batch.
const transactionalBit, controlBit = 0x10, 0x20

// Transaction is what a coordinator knows of a transactional id.
type Transaction = kmsg.DescribeTransactionsResponseTransactionState

// openTransaction has the first offset of a transaction, and the timestamp of its last batch.
type openTransaction struct{ first, written int64 }

func (l *plog) storeTransaction(b *batch, producer int64) {
	switch attributes := binary.BigEndian.Uint16(b.raw[atAttributes:]); {
	case attributes&controlBit != 0:
		delete(l.open, producer)
	case attributes&transactionalBit != 0:
		t, known := l.open[producer]
		if t.written = b.maxTimestamp; !known {
			t.first = b.base
		}
		if l.open == nil {
			l.open = map[int64]openTransaction{}
		}
		l.open[producer] = t
	}
}

// stable returns the last stable offset.
func (r *replica) stable() int64 {
	offset := r.high
	for _, t := range r.log.open {
		offset = min(offset, max(t.first, r.log.start))
	}
	return offset
}

// WriteTxnMarkers, v0-1. It does not wait for followers.
func writeTxnMarkers(p *process, _ *request, req *kmsg.WriteTxnMarkersRequest) kmsg.Response {
	resp := respond[*kmsg.WriteTxnMarkersResponse](req)
	for _, m := range req.Markers {
		marker := kmsg.RecordBatch{Magic: 2, Length: batchHeader - atEpoch, Attributes: transactionalBit | controlBit, ProducerID: m.ProducerID,
			ProducerEpoch: m.ProducerEpoch, FirstSequence: -1, MaxTimestamp: time.Now().UnixMilli()}
		out := kmsg.WriteTxnMarkersResponseMarker{ProducerID: m.ProducerID}
		for _, t := range m.Topics {
			topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic}
			for _, n := range t.Partitions {
				_, _, err := p.append(partition.ID{Topic: t.Topic, Number: n}, marker.AppendTo(nil), -1)
				topic.Partitions = append(topic.Partitions, kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: n, ErrorCode: code(err)})
			}
			out.Topics = append(out.Topics, topic)
		}
		resp.Markers = append(resp.Markers, out)
	}
	return resp
}

// DescribeProducers, v0. It has only the producers with open transactions.
func describeProducers(p *process, from *request, req *kmsg.DescribeProducersRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeProducersResponse](req)
	for _, t := range req.Topics {
		out := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, n := range t.Partitions {
			id, answer := partition.ID{Topic: t.Topic, Number: n}, kmsg.DescribeProducersResponseTopicPartition{Partition: n}
			r, err := p.local(id, noEpoch)
			if answer.ErrorCode = code(cmp.Or(p.checkTopic(from, kmsg.ACLOperationRead, id), err)); answer.ErrorCode == 0 {
				for producer, open := range r.log.open {
					answer.ActiveProducers = append(answer.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
						ProducerID: producer, LastTimestamp: open.written, CurrentTxnStartOffset: open.first})
				}
			}
			out.Partitions = append(out.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (p *process) transactions() []Transaction {
	if p.opts.Transactions == nil {
		return nil
	}
	return p.opts.Transactions()
}

func (p *process) allowsTransaction(from *request, id string) bool {
	return p.allows(from, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTransactionalId, id)
}

// ListTransactions, v0-1, without the filter by duration. It leaves out the ids that the client may not describe.
func listTransactions(p *process, from *request, req *kmsg.ListTransactionsRequest) kmsg.Response {
	resp := respond[*kmsg.ListTransactionsResponse](req)
	for _, t := range p.transactions() {
		if (len(req.ProducerIDFilters) == 0 || slices.Contains(req.ProducerIDFilters, t.ProducerID)) &&
			(len(req.StateFilters) == 0 || slices.Contains(req.StateFilters, t.State)) && p.allowsTransaction(from, t.TransactionalID) {
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: t.TransactionalID, ProducerID: t.ProducerID, TransactionState: t.State})
		}
	}
	return resp
}

// DescribeTransactions, v0.
func describeTransactions(p *process, from *request, req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	resp, all := respond[*kmsg.DescribeTransactionsResponse](req), p.transactions()
	for _, id := range req.TransactionalIDs {
		answer := Transaction{TransactionalID: id, ErrorCode: kerr.NotCoordinator.Code}
		if i := slices.IndexFunc(all, func(t Transaction) bool { return t.TransactionalID == id }); !p.allowsTransaction(from, id) {
			answer.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		} else if i >= 0 {
			answer = all[i]
		}
		resp.TransactionStates = append(resp.TransactionStates, answer)
	}
	return resp
}
