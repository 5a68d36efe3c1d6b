package simbroker

import (
	"slices"
	"time"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Produce, v3-11: acks 0, 1 and all.
func produce(p *process, from *request, req *kmsg.ProduceRequest, reply func(kmsg.Response)) {
	w := &produceCall{resp: respond[*kmsg.ProduceResponse](req), reply: reply}
	if req.Acks == 0 {
		w.reply = func(kmsg.Response) { reply(nil) }
	}
	var waits []*produceWait
	for _, t := range req.Topics {
		out := kmsg.ProduceResponseTopic{Topic: t.Topic}
		for _, rp := range t.Partitions {
			pr := kmsg.NewProduceResponseTopicPartition()
			pr.Partition, pr.BaseOffset, pr.LogAppendTime = rp.Partition, -1, -1
			id := partition.ID{Topic: t.Topic, Number: rp.Partition}
			var base, end int64
			err := p.checkTopic(from, kmsg.ACLOperationWrite, id)
			if err == nil {
				base, end, err = p.append(id, rp.Records, req.Acks)
			}
			if pr.ErrorCode = code(err); err == nil {
				pr.BaseOffset, pr.LogStartOffset = base, p.parts[id].log.start
				if req.Acks == -1 {
					waits = append(waits, &produceWait{call: w, topic: len(w.resp.Topics), index: len(out.Partitions), id: id, end: end})
				}
			} else {
				pr.CurrentLeader.LeaderID, pr.CurrentLeader.LeaderEpoch = p.cache.leaderOf(id)
			}
			out.Partitions = append(out.Partitions, pr)
		}
		w.resp.Topics = append(w.resp.Topics, out)
	}
	w.open = len(waits) + 1
	for _, pw := range waits {
		r := p.parts[pw.id]
		r.produces = append(r.produces, pw)
		p.settleProduces(r)
	}
	if w.closeOne(); w.open > 0 {
		w.timer = p.after(time.Duration(req.TimeoutMillis)*ms, func() { p.expireProduce(w, waits) })
	}
}

// produceCall is a Produce request that may wait for the replicas of several partitions.
type produceCall struct {
	resp  *kmsg.ProduceResponse
	reply func(kmsg.Response)
	open  int
	timer *time.Timer
}

func (w *produceCall) closeOne() {
	if w.open--; w.open > 0 {
		return
	}
	if w.timer != nil {
		w.timer.Stop()
	}
	w.reply(w.resp)
}

// produceWait is one partition of a produceCall.
type produceWait struct {
	call         *produceCall
	topic, index int
	id           partition.ID
	end          int64
	done         bool
}

func (w *produceWait) set(err *kerr.Error) {
	if w.done {
		return
	}
	w.done = true
	w.call.resp.Topics[w.topic].Partitions[w.index].ErrorCode = code(err)
	w.call.closeOne()
}

// failProduces answers the waiting Produce requests, because the broker no longer leads the partition.
func (r *replica) failProduces(err *kerr.Error) {
	for _, w := range r.produces {
		w.set(err)
	}
	r.produces = nil
}

// append appends to a partition that this broker leads.
func (p *process) append(id partition.ID, records []byte, acks int16) (base, end int64, e *kerr.Error) {
	r, e := p.leader(id, noEpoch)
	if e != nil {
		return 0, 0, e
	}
	batches, err := parseBatches(records)
	switch {
	case err != nil || len(batches) == 0:
		return 0, 0, kerr.CorruptMessage
	case len(batches) > 1: // since v3
		return 0, 0, kerr.InvalidRecord
	// With acks=all, the committed ISR is checked before anything is written.
	case acks == -1 && !p.enough(r, r.isr):
		return 0, 0, kerr.NotEnoughReplicas
	}
	rb := &batches[0]
	at, known, e := r.log.sequence(rb)
	if e == kerr.OutOfOrderSequenceNumber && p.opts.OutOfSequence != nil {
		p.opts.OutOfSequence(id, r.leaderEpoch)
	}
	if e != nil || known {
		return at, at + rb.lastDelta() + 1, e
	}
	rb.place(r.log.end(), r.leaderEpoch)
	r.log.append(*rb)
	base, end = rb.base, r.log.end()
	p.advance(r)
	p.wake(r.id)
	return base, end, nil
}

// settleProduces answers the Produce requests whose records are below the high watermark. A new leader epoch of the same leader does
// not change this. If the ISR has become too small since the append, the records are in the log, but with fewer copies than
// min.insync.replicas.
func (p *process) settleProduces(r *replica) {
	r.produces = slices.DeleteFunc(r.produces, func(w *produceWait) bool {
		switch {
		case w.done:
		case r.high < w.end:
			return false
		case !p.enough(r, r.maximal()):
			w.set(kerr.NotEnoughReplicasAfterAppend)
		default:
			if i := r.log.find(w.end - 1); p.opts.Acknowledged != nil && i < len(r.log.batches) {
				p.opts.Acknowledged(r.id, Record{Epoch: r.log.batches[i].epoch, Offset: w.end - 1})
			}
			w.set(nil)
		}
		return true
	})
}

func (p *process) expireProduce(w *produceCall, waits []*produceWait) {
	for _, pw := range waits {
		if r := p.parts[pw.id]; r != nil {
			r.produces = slices.DeleteFunc(r.produces, func(o *produceWait) bool { return o == pw })
		}
		pw.set(kerr.RequestTimedOut)
	}
}

// leader returns a partition that this broker leads. epoch is the leader epoch that the client knows, or noEpoch.
func (p *process) leader(id partition.ID, epoch int32) (*replica, *kerr.Error) {
	r, err := p.local(id, epoch)
	if err == kerr.ReplicaNotAvailable || err == nil && r.role != leading {
		return nil, kerr.NotLeaderForPartition
	}
	return r, err
}

// fenced compares the leader epoch that a client knows with the current one.
func (r *replica) fenced(epoch int32) *kerr.Error {
	switch {
	case epoch != noEpoch && epoch < r.leaderEpoch:
		return kerr.FencedLeaderEpoch
	case epoch != noEpoch && epoch > r.leaderEpoch:
		return kerr.UnknownLeaderEpoch
	}
	return nil
}

// local returns a replica with an open log, whether or not it is the leader. Any replica serves debugging consumers and reads within
// the broker. A replica has no log until a LeaderAndIsr names it. A LeaderAndIsr with an unknown leader also opens the log.
func (p *process) local(id partition.ID, epoch int32) (*replica, *kerr.Error) {
	r := p.parts[id]
	switch {
	case r != nil && r.offline:
		return nil, kerr.KafkaStorageError
	case r == nil && p.cache.check(id) != nil:
		return nil, kerr.UnknownTopicOrPartition
	case r == nil && p.kafka < v2_6:
		return nil, kerr.ReplicaNotAvailable
	case r == nil || r.log == nil:
		return nil, kerr.NotLeaderForPartition
	}
	if err := r.fenced(epoch); err != nil {
		return nil, err
	}
	return r, nil
}
