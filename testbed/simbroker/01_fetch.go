package simbroker

import (
	"maps"
	"slices"
	"time"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fetch, v4-17, for consumers and followers. From v12 on the response reports diverging logs, from v13 on topics are named by id. The
// broker never opens fetch sessions, which every client accepts.
func fetch(p *process, from *request, req *kmsg.FetchRequest, reply func(kmsg.Response)) {
	if req.SessionID != 0 {
		resp := respond[*kmsg.FetchResponse](req)
		resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		reply(resp)
		return
	}
	w := &fetchWait{from: from, req: req, reply: reply, follower: req.ReplicaID}
	if req.Version >= 15 {
		w.follower = req.ReplicaState.ID
	}
	for _, t := range req.Topics {
		name := p.fetchedTopic(req, &t)
		for _, fp := range t.Partitions {
			w.ids = append(w.ids, partition.ID{Topic: name, Number: fp.Partition})
		}
	}
	// Kafka reads first, so an immediate response has the high watermark from before this Fetch.
	resp, ready := w.read(p)
	p.updateFollowers(w)
	if ready || req.MaxWaitMillis <= 0 {
		w.finish(p, resp)
		return
	}
	if w.try(p, false) {
		return
	}
	for _, id := range w.ids {
		if p.waiting[id] == nil {
			p.waiting[id] = map[*fetchWait]struct{}{}
		}
		p.waiting[id][w] = struct{}{}
	}
	w.timer = p.after(time.Duration(req.MaxWaitMillis)*ms, func() { w.try(p, true) })
}

const readCommitted = 1 // an isolation level

// fetchWait is a Fetch request that waits for more bytes.
type fetchWait struct {
	from     *request
	req      *kmsg.FetchRequest
	reply    func(kmsg.Response)
	follower int32 // -1: a consumer
	ids      []partition.ID
	timer    *time.Timer
	done     bool
}

// updateFollowers updates the follower's position in each partition, once per Fetch.
func (p *process) updateFollowers(w *fetchWait) {
	if w.follower < 0 {
		return
	}
	i := 0
	for _, t := range w.req.Topics {
		for _, fp := range t.Partitions {
			r, e := p.fetchable(w, w.ids[i], t.TopicID, fp.CurrentLeaderEpoch)
			if e == nil && p.diverges(r, w.req.Version, &fp) == nil && r.log.covers(fp.FetchOffset) {
				p.fetched(r, w.follower, fp.FetchOffset)
			}
			i++
		}
	}
}

// fetchedTopic returns the name of a topic in a fetch, "" for an unknown id.
func (p *process) fetchedTopic(req *kmsg.FetchRequest, t *kmsg.FetchRequestTopic) string {
	if req.Version < 13 {
		return t.Topic
	}
	return p.cache.names[t.TopicID]
}

// try sends the response if there are enough bytes, an error, or something that cannot wait.
func (w *fetchWait) try(p *process, force bool) bool {
	if w.done {
		return true
	}
	resp, ready := w.read(p)
	if ready || force {
		w.finish(p, resp)
	}
	return w.done
}

// read returns the response as it would be now. ready means that it has enough bytes or cannot wait.
func (w *fetchWait) read(p *process) (resp *kmsg.FetchResponse, ready bool) {
	resp = respond[*kmsg.FetchResponse](w.req)
	size, urgent, i := 0, false, 0
	left := w.req.MaxBytes
	for _, t := range w.req.Topics {
		out := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for j := range t.Partitions {
			fp := &t.Partitions[j]
			pr, now := p.fetchOne(w, w.ids[i], t.TopicID, fp, min(fp.PartitionMaxBytes, left), size == 0)
			i++
			urgent = urgent || now || pr.ErrorCode != 0
			size += len(pr.RecordBatches)
			left = max(left-int32(len(pr.RecordBatches)), 0)
			out.Partitions = append(out.Partitions, pr)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, urgent || size >= int(w.req.MinBytes) && len(w.ids) > 0
}

func (w *fetchWait) finish(p *process, resp *kmsg.FetchResponse) {
	w.done = true
	if w.timer != nil {
		w.timer.Stop()
	}
	i, size := 0, 0
	for _, t := range resp.Topics {
		for _, pr := range t.Partitions {
			delete(p.waiting[w.ids[i]], w)
			if r := p.parts[w.ids[i]]; r != nil && r.followers[w.follower] != nil {
				r.followers[w.follower].sentHigh = pr.HighWatermark
			}
			i, size = i+1, size+len(pr.RecordBatches)
		}
	}
	if w.follower < 0 {
		if wait := p.throttle(w.from, size); wait > 0 {
			resp.Topics, resp.ThrottleMillis = nil, int32(wait/ms)
		}
	}
	w.reply(resp)
}

// fetchable returns the replica that serves a partition of a Fetch.
func (p *process) fetchable(w *fetchWait, id partition.ID, topicID [16]byte, epoch int32) (*replica, *kerr.Error) {
	switch {
	case w.follower >= 0 && !p.allowsClusterAction(w.from):
		return nil, kerr.TopicAuthorizationFailed
	case w.req.Version >= 13 && id.Topic == "":
		return nil, kerr.UnknownTopicID
	case w.follower < 0 && !p.allowsTopic(w.from, kmsg.ACLOperationRead, id.Topic):
		return nil, kerr.TopicAuthorizationFailed
	}
	if e := p.cache.check(id); e != nil {
		return nil, e
	}
	find := p.local
	if w.follower >= 0 || w.follower == consumer && w.req.Version < 11 { // from v11 on, followers serve consumers (KIP-392)
		find = p.leader
	}
	r, e := find(id, epoch)
	switch {
	case e != nil:
		return nil, e
	case w.req.Version >= 13 && r.log.topicID != topicID && (w.follower >= 0 || r.log.topicID != [16]byte{}):
		return nil, kerr.InconsistentTopicID
	case w.follower >= 0 && r.followers[w.follower] == nil && p.kafka >= v3_3:
		return nil, kerr.NotLeaderForPartition // the follower is not in the assignment
	}
	return r, nil
}

// fetchOne reads one partition. As in Kafka, only the first batch of the whole response may exceed maxBytes (KIP-74). urgent means that
// the response cannot wait for more bytes.
func (p *process) fetchOne(w *fetchWait, id partition.ID, topicID [16]byte, fp *kmsg.FetchRequestTopicPartition, maxBytes int32,
	first bool) (pr kmsg.FetchResponseTopicPartition, urgent bool) {
	pr = kmsg.NewFetchResponseTopicPartition()
	pr.Partition, pr.HighWatermark, pr.LastStableOffset, pr.LogStartOffset = fp.Partition, -1, -1, -1
	pr.RecordBatches = []byte{} // Kafka 2.4 cannot read a response with null records
	r, e := p.fetchable(w, id, topicID, fp.CurrentLeaderEpoch)
	if e != nil {
		pr.ErrorCode = e.Code
		pr.CurrentLeader.LeaderID, pr.CurrentLeader.LeaderEpoch = p.cache.leaderOf(id)
		return pr, true
	}
	fp, copying := withoutCopyMark(*fp)
	d := p.diverges(r, w.req.Version, fp)
	if d != nil && (d.Epoch == noEpoch || fp.FetchOffset < r.log.start) || d == nil && !r.log.covers(fp.FetchOffset) {
		pr.ErrorCode = kerr.OffsetOutOfRange.Code
		return pr, true
	}
	pr.HighWatermark, pr.LastStableOffset, pr.LogStartOffset = r.high, r.stable(), r.log.start
	if d != nil {
		pr.DivergingEpoch = *d
		return pr, true
	}
	upTo := r.log.end()
	switch f := r.followers[w.follower]; {
	case f != nil && copying:
		upTo, maxBytes, first, urgent = r.high-1, 0, true, true
	case f != nil:
		// A follower that does not know the current high watermark gets it at once (KIP-392).
		urgent = f.sentHigh < r.high
	case w.follower >= 0:
		return pr, false // an old leader sends no records to a follower that is not in the assignment
	case w.req.IsolationLevel == readCommitted:
		upTo = r.stable()
	case w.follower != futureReplica:
		upTo = r.high
	}
	pr.RecordBatches = r.log.read(fp.FetchOffset, upTo, maxBytes, first)
	return pr, urgent
}

// diverges compares the last fetched epoch with this log (truncation on fetch, 2.7+). It returns nil if they agree, and an unknown
// epoch if the log cannot tell.
func (p *process) diverges(r *replica, version int16, fp *kmsg.FetchRequestTopicPartition) *kmsg.FetchResponseTopicPartitionDivergingEpoch {
	if version < 12 || fp.LastFetchedEpoch < 0 {
		return nil
	}
	out := kmsg.NewFetchResponseTopicPartitionDivergingEpoch()
	epoch, end, found := r.log.endOf(fp.LastFetchedEpoch)
	if !found {
		out.Epoch = noEpoch
		return &out
	}
	if epoch < fp.LastFetchedEpoch || end < fp.FetchOffset {
		out.Epoch, out.EndOffset = epoch, end
		return &out
	}
	return nil
}

// wake retries the waiting fetches of one partition.
func (p *process) wake(id partition.ID) { p.wakePartitions([]partition.ID{id}) }

// wakeAll retries all waiting fetches.
func (p *process) wakeAll() {
	p.wakePartitions(slices.SortedFunc(maps.Keys(p.waiting), partition.Compare))
}

// wakePartitions retries each fetch that waits for one of the partitions. It tries each fetch once, because try reads all partitions of the
// fetch.
func (p *process) wakePartitions(ids []partition.ID) {
	var waits []*fetchWait
	seen := map[*fetchWait]struct{}{}
	for _, id := range ids {
		for w := range p.waiting[id] {
			if _, again := seen[w]; !again {
				seen[w] = struct{}{}
				waits = append(waits, w)
			}
		}
	}
	for _, w := range waits {
		w.try(p, false)
	}
	for _, id := range ids {
		if len(p.waiting[id]) == 0 {
			delete(p.waiting, id)
		}
	}
}
