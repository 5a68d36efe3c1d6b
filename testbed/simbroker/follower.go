package simbroker

import (
	"slices"
	"time"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitionFetchBytes is replica.fetch.max.bytes.
const partitionFetchBytes = 1 << 20

// fetcher fetches from one leader while this broker follows any of its partitions.
type fetcher struct {
	link
	leader int32
	// source is the leader's address at the last LeaderAndIsr that named it, and belongs to the loop. Kafka's fetcher does not look at the
	// live brokers again, so it goes on fetching from a leader that has lost its ZooKeeper session.
	source string
}

// fetchPlan is one request to the leader, created on the loop. Without a request, wait is the time until the next try. ended means that no
// partition follows the leader any more.
type fetchPlan struct {
	req    kmsg.Request
	ids    map[[16]byte]string
	sent   map[partition.ID]position
	copies int // partitions that ask for old records
	addr   string
	wait   time.Duration
	ended  bool
}

// position is the follower's position when it sent the Fetch. The response is ignored if the position has changed since.
type position struct {
	epoch  int32
	offset int64
}

// fetchFrom gives the fetcher for a live leader its address. It starts that fetcher, if there is none.
func (p *process) fetchFrom(leader int32) {
	f := p.fetchers[leader]
	if f == nil {
		f = &fetcher{link: link{p: p}, leader: leader}
		p.fetchers[leader] = f
		p.spawn(f.run)
	}
	f.source = p.cache.address(leader, p.opts.InterBroker)
}

func (f *fetcher) run() {
	defer f.disconnect()
	for {
		plan, ok := ask(f.p, func() fetchPlan { return f.p.planFetch(f.leader) })
		if !ok || plan.ended {
			return
		}
		if plan.req == nil {
			if !f.p.sleep(plan.wait) {
				return
			}
			continue
		}
		resp, err := f.once(plan)
		if err != nil {
			f.disconnect()
			if !f.p.sleep(f.p.opts.FetchBackoff) {
				return
			}
			continue
		}
		if !f.p.awaitCopy(resp) || !f.p.post(func() { f.p.processResponse(plan, resp) }) {
			return
		}
	}
}

func (f *fetcher) once(plan fetchPlan) (resp kmsg.Response, err error) {
	if f.conn == nil {
		if f.conn, err = f.p.dial(plan.addr); err != nil {
			return nil, err
		}
	}
	resp, err = f.exchange(plan.req)
	if fetched, ok := resp.(*kmsg.FetchResponse); ok {
		err = kerr.ErrorForCode(fetched.ErrorCode)
	}
	return resp, err
}

// planFetch creates a Fetch for all partitions that follow a leader and are neither in back-off nor throttled. v13+ need all topic
// ids. If one is missing, v12 with topic names is used. A replica that has to find its position first does that before.
func (p *process) planFetch(leader int32) fetchPlan {
	plan := fetchPlan{ids: map[[16]byte]string{}, sent: map[partition.ID]position{}, wait: p.opts.FetchBackoff, ended: true}
	var ready []*replica
	version, now := fetchVersions.in(p.ibp), time.Now()
	for _, r := range p.parts {
		if r.role != following || r.leader != leader || r.failed {
			continue
		}
		plan.ended = false
		if left := max(r.notBefore.Sub(now), p.throttles.holdsBack(r)); left > 0 {
			plan.wait = min(plan.wait, left)
			continue
		}
		ready = append(ready, r)
		if r.log.topicID == ([16]byte{}) {
			version = min(version, 12)
		}
	}
	if plan.ended {
		delete(p.fetchers, leader)
		return plan
	}
	if plan.addr = p.fetchers[leader].source; plan.addr == "" || len(ready) == 0 {
		return plan
	}
	slices.SortFunc(ready, func(a, b *replica) int { return partition.Compare(a.id, b.id) })
	if plan.req = p.positionRequest(ready, &plan); plan.req == nil {
		plan.req = p.fetchRequest(version, ready, &plan)
	}
	return plan
}

func (p *process) fetchRequest(version int16, ready []*replica, plan *fetchPlan) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID = version, p.opts.ID
	req.ReplicaState.ID, req.ReplicaState.Epoch = p.opts.ID, noBrokerEpoch
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(p.opts.FetchWait/ms), 1, 10<<20
	req.SessionEpoch = -1
	for _, r := range ready {
		n := len(req.Topics)
		if n == 0 || req.Topics[n-1].Topic != r.id.Topic {
			t := kmsg.FetchRequestTopic{Topic: r.id.Topic, TopicID: r.log.topicID}
			req.Topics, plan.ids[t.TopicID] = append(req.Topics, t), t.Topic
			n++
		}
		fp := kmsg.NewFetchRequestTopicPartition()
		fp.Partition, fp.CurrentLeaderEpoch, fp.FetchOffset = r.id.Number, r.leaderEpoch, r.log.end()
		fp.LastFetchedEpoch, fp.PartitionMaxBytes = r.log.lastEpoch(), partitionFetchBytes
		if r.log.missing > 0 {
			fp.FetchOffset += copyMark
			plan.copies++
		}
		plan.sent[r.id] = position{r.leaderEpoch, r.log.end()}
		req.Topics[n-1].Partitions = append(req.Topics[n-1].Partitions, fp)
	}
	return req
}

// processResponse processes the leader's response to a plan.
func (p *process) processResponse(plan fetchPlan, resp kmsg.Response) {
	fetched, ok := resp.(*kmsg.FetchResponse)
	if !ok {
		p.processPosition(plan, resp)
		return
	}
	for _, t := range fetched.Topics {
		name := t.Topic
		if fetched.Version >= 13 {
			name = plan.ids[t.TopicID]
		}
		for i := range t.Partitions {
			if r := p.unmoved(plan, name, t.Partitions[i].Partition); r != nil {
				p.processFetchedPartition(r, &t.Partitions[i], plan.copies)
			}
		}
	}
}

// unmoved returns a follower whose position is still the one in the plan, otherwise nil.
func (p *process) unmoved(plan fetchPlan, topic string, number int32) *replica {
	id := partition.ID{Topic: topic, Number: number}
	if r := p.parts[id]; r != nil && r.role == following && !r.offline && (position{r.leaderEpoch, r.log.end()}) == plan.sent[id] {
		return r
	}
	return nil
}

// backOff processes the leader's error for a partition, and reports whether there is one.
func (p *process) backOff(r *replica, code int16) bool {
	if code == kerr.FencedLeaderEpoch.Code {
		r.failed = true // the follower waits for a LeaderAndIsr
	} else if code != 0 {
		r.notBefore = time.Now().Add(p.opts.FetchBackoff)
	}
	return code != 0
}

func (p *process) processFetchedPartition(r *replica, pr *kmsg.FetchResponseTopicPartition, copies int) {
	if pr.ErrorCode == kerr.OffsetOutOfRange.Code {
		// The leader cannot tell where the logs diverge, so all uncommitted records are removed. It may also have purged the position.
		r.log.truncate(r.high)
		r.asks = forLogStart
	}
	switch {
	case p.backOff(r, pr.ErrorCode):
		return
	case pr.DivergingEpoch.Epoch >= 0:
		p.truncate(r, pr.DivergingEpoch.Epoch, pr.DivergingEpoch.EndOffset)
		return
	}
	batches, err := parseBatches(wholeBatches(pr.RecordBatches))
	if err != nil {
		r.notBefore = time.Now().Add(p.opts.FetchBackoff)
		return
	}
	for _, b := range batches {
		if b.base == r.log.end() || len(r.log.batches) == 0 && b.last >= r.log.start { // a log may start within a batch
			r.log.append(b)
		}
	}
	p.throttles.record(r.id, int64(len(pr.RecordBatches)))
	r.inSync = r.log.missing == 0 && r.log.end() >= pr.HighWatermark
	r.high = max(min(pr.HighWatermark, r.log.end()), 0)
	r.log.purge(min(pr.LogStartOffset, r.high))
	if r.log.missing > 0 {
		p.copyPiece(r, max(copies, 1))
	}
}

// truncate removes records that the leader does not have. epoch is the leader's largest epoch that is not above this log's last one,
// and end is its end offset (KIP-101, KIP-279).
func (p *process) truncate(r *replica, epoch int32, end int64) {
	to := min(end, r.log.end())
	if _, ourEnd, found := r.log.endOf(epoch); found {
		to = min(to, ourEnd)
	}
	p.logf("%v: truncating from %d to %d", r.id, r.log.end(), to)
	r.log.truncate(to)
	r.high = min(r.high, r.log.end())
}
