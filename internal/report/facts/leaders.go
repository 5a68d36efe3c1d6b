package facts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/internal/base/parallel"
	"baton/internal/base/phrase"
	"baton/internal/base/sleep"
	"baton/internal/model/leaders"
	"baton/internal/report/brokerview"
	"baton/partition"
	"baton/planner"
	"baton/snapshot"
	"baton/wire"
)

// This file gets the word of the leaders for a single look, and puts that of any source into the document. Package leaders has the rule.

const (
	// leadersAtOnce is large, because each broker that hangs takes the whole time-out.
	leadersAtOnce = 64
	// leadersPerRequest limits the partitions in a request, and leaderTimeout the time for it, together with the login.
	leadersPerRequest = 5000
	leaderTimeout     = 5 * time.Second
	// usualMove is enough for most moves of a leader, so a look that meets one seldom takes all of leaders.Patience.
	usualMove = 300 * time.Millisecond

	listOffsetsVersion = 5 // since Kafka 2.3
)

// Direct is how a source without samples reaches the leaders.
type Direct struct {
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
	Addresses map[int32]string // of the brokers that have answered before; the verdict names the others anyway
	Listener  string           // without Addresses, each registered broker is asked on this listener
	Timeout   time.Duration    // for a request; 0: leaderTimeout
}

// SamplesOff is the clause for a Baton whose settings forbid it to ask the leaders.
const SamplesOff = "leaders not asked: leader.log.sample.interval.ms=0"

// addresses returns where the brokers of an image are asked.
func (d *Direct) addresses(im *cluster.Image) map[int32]string {
	if d.Addresses != nil {
		return d.Addresses
	}
	out := map[int32]string{}
	for _, b := range im.Brokers() {
		if e, ok := b.Endpoint(d.Listener); ok {
			out[b.ID] = e.Address()
		}
	}
	return out
}

func directOf(v *brokerview.View) *Direct {
	d := &Direct{Dial: v.Dial, Addresses: map[int32]string{}}
	for i := range v.Brokers {
		if n := &v.Brokers[i]; n.Err == nil {
			d.Addresses[n.ID] = n.Addr()
		}
	}
	return d
}

func named(t *planner.TopicMemory, p *cluster.Partition) leaders.Named {
	return leaders.Named{ID: partition.ID{Topic: t.Name, Number: p.Number}, Created: t.Created, Leader: p.State.Leader,
		Epoch: int32(p.State.LeaderEpoch)}
}

// inquiry is the questions of one look.
type inquiry struct {
	*Direct
	image *cluster.Image
	addrs map[int32]string

	mu      sync.Mutex
	watch   *leaders.Watch
	refused time.Time // when a leader has last refused
}

// ask asks all leaders in mem, and those that refuse again. reread reads some topics from the same source as mem.
func (d *Direct) ask(ctx context.Context, mem *planner.Memory,
	reread func(context.Context, []string) (*planner.Claimed, error)) leaders.Findings {
	if end, ok := ctx.Deadline(); ok { // leaders that hang must leave time for the rest of the look
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)*2/3)
		defer cancel()
	}
	q, open := &inquiry{Direct: d, image: mem.Image, addrs: d.addresses(mem.Image), watch: leaders.NewWatch()}, map[int32][]leaders.Named{}
	for i := range mem.Topics {
		t := &mem.Topics[i]
		for j := range t.Partitions {
			if p := &t.Partitions[j]; p.Known && !t.Marked && !t.Deleting && q.addrs[p.State.Leader] != "" {
				open[p.State.Leader] = append(open[p.State.Leader], named(t, p))
			}
		}
	}
	open = q.round(ctx, open)
	refused := q.refused // the wait for a leader that hangs also counts as patience with the others
	for _, after := range []time.Duration{usualMove, leaders.Patience} {
		if len(open) > 0 {
			sleep.For(ctx, time.Until(refused.Add(after))) // if ctx ends, the requests fail
			open = q.withoutMoved(ctx, q.round(ctx, open), reread)
		}
	}
	return q.watch.Findings(time.Now())
}

// round asks each broker for its partitions, and returns those that it has refused.
func (q *inquiry) round(ctx context.Context, asked map[int32][]leaders.Named) map[int32][]leaders.Named {
	brokers, refused := slices.Sorted(maps.Keys(asked)), map[int32][]leaders.Named{}
	parallel.For(len(brokers), leadersAtOnce, func(i int) {
		id := brokers[i]
		codes, err := q.askBroker(ctx, q.addrs[id], asked[id])
		q.mu.Lock()
		defer q.mu.Unlock()
		now := time.Now()
		if err != nil {
			q.giveUp(id, asked[id], err)
			return
		}
		for j, n := range asked[id] {
			if q.watch.Answered(n, codes[j], now); q.watch.Doubts(n.ID) {
				refused[id], q.refused = append(refused[id], n), now
			}
		}
	})
	return refused
}

func (q *inquiry) giveUp(broker int32, asked []leaders.Named, err error) {
	if b := q.image.Broker(broker); b != nil {
		q.watch.GiveUp(broker, b.Epoch, err.Error())
	}
	for _, n := range asked {
		q.watch.Forget(n.ID)
	}
}

// withoutMoved drops the refusals of leaders that the source does not name any more.
func (q *inquiry) withoutMoved(ctx context.Context, refused map[int32][]leaders.Named,
	reread func(context.Context, []string) (*planner.Claimed, error)) map[int32][]leaders.Named {
	topics := map[string]bool{}
	for _, all := range refused {
		for _, n := range all {
			topics[n.ID.Topic] = true
		}
	}
	if len(topics) == 0 {
		return nil
	}
	read, err := reread(ctx, slices.Sorted(maps.Keys(topics)))
	if err != nil {
		for id, all := range refused {
			q.giveUp(id, all, fmt.Errorf("it has refused, and it is unknown whether the leaders have moved: %w", err))
		}
		return nil
	}
	mem, _ := planner.Watched(read)
	current, left := map[leaders.Named]bool{}, map[int32][]leaders.Named{}
	for i := range mem.Topics {
		for j, t := 0, &mem.Topics[i]; j < len(t.Partitions) && !t.Marked && !t.Deleting; j++ {
			current[named(t, &t.Partitions[j])] = t.Partitions[j].Known
		}
	}
	for id, all := range refused {
		for _, n := range all {
			if current[n] {
				left[id] = append(left[id], n)
			} else {
				q.watch.Forget(n.ID)
			}
		}
	}
	return left
}

// askBroker returns a broker's error code for each partition. They are grouped by topic.
func (d *Direct) askBroker(ctx context.Context, addr string, all []leaders.Named) (codes []int16, err error) {
	var c *wire.Conn
	ask := func(some []leaders.Named) (kmsg.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, cmp.Or(d.Timeout, leaderTimeout))
		defer cancel()
		if c == nil {
			nc, err := d.Dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			c = wire.NewConn(nc)
		}
		resp, err := c.Ask(ctx, offsetsRequest(some))
		if err != nil && ctx.Err() != nil {
			return nil, errors.New("it has not answered ListOffsets in time")
		}
		return resp, err
	}
	defer func() {
		if c != nil {
			c.Close()
		}
	}()
	for some := range slices.Chunk(all, leadersPerRequest) {
		resp, err := ask(some)
		if err != nil {
			return nil, err
		}
		if codes, err = appendCodes(codes, some, resp.(*kmsg.ListOffsetsResponse)); err != nil {
			return nil, err
		}
	}
	return codes, nil
}

// offsetsRequest asks for the high watermarks as a consumer, whatever the leader epochs are.
func offsetsRequest(some []leaders.Named) kmsg.Request {
	req := &kmsg.ListOffsetsRequest{Version: listOffsetsVersion, ReplicaID: -1}
	for i, n := range some {
		if i == 0 || n.ID.Topic != some[i-1].ID.Topic {
			req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: n.ID.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: n.ID.Number, CurrentLeaderEpoch: -1, Timestamp: -1})
	}
	return req
}

// appendCodes appends the codes in the order of the request. A broker answers for denied topics last.
func appendCodes(codes []int16, some []leaders.Named, resp *kmsg.ListOffsetsResponse) ([]int16, error) {
	got := make(map[partition.ID]int16, len(some))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			got[partition.ID{Topic: t.Topic, Number: p.Partition}] = p.ErrorCode
		}
	}
	for _, n := range some {
		code, ok := got[n.ID]
		if !ok {
			return nil, fmt.Errorf("its answer to ListOffsets lacks %v", n.ID)
		}
		codes = append(codes, code)
	}
	return codes, nil
}

// addLeaders puts the findings into a document. unsampled is why no leader was asked, "" if they were.
func addLeaders(d *snapshot.Document, found *leaders.Findings, unsampled string) {
	if found.DeniedTopics > 0 {
		d.LeadersUnasked = "leaders of " + phrase.Many(found.DeniedTopics, "topic") + " not asked: no permission to describe"
	}
	d.LeadersUnasked = cmp.Or(unsampled, d.LeadersUnasked)
	for id, s := range found.Silent {
		if b := d.Broker(id); b != nil && b.Epoch == int64(s.Registration) {
			b.SilentLeader = s.Why
		}
	}
	for t, p := range d.AllPartitions() {
		n := leaders.Named{ID: partition.ID{Topic: t.Name, Number: p.Number}, Created: t.Created, Leader: p.Leader, Epoch: p.LeaderEpoch}
		if word := found.Of(n); word != (leaders.Word{}) && !t.Marked && !t.Deleting && d.LeaderOnline(p) {
			p.Refusal, p.Unconfirmed = word.Refusal, word.Unconfirmed
		}
	}
}
