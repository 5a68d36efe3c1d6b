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

	"baton/admin/facts/brokerview"
	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/cluster/leaders"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/isr"
	"baton/kafka/consumer"
	"baton/kafka/wire"
	"baton/partition"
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
	Hung      *consumer.Hung   // nil unless a running Baton asks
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
	image  *cluster.Image
	addrs  map[int32]string
	reread func(context.Context, []string) (*api.Claimed, error)

	asker   consumer.Asker
	cluster consumer.Cluster

	mu        sync.Mutex
	watch     *leaders.Watch
	consumers *leaders.Consumers
	refused   time.Time // when a leader has last refused
}

// questions are partitions by their leaders, and grouped by topic.
type questions map[int32][]consumer.Question

// ask asks all leaders in mem, and those that refuse again. reread reads some topics from the same source as mem.
func (d *Direct) ask(ctx context.Context, mem *planner.Memory, in consumer.Cluster,
	reread func(context.Context, []string) (*api.Claimed, error)) leaders.Findings {
	if end, ok := ctx.Deadline(); ok { // leaders that hang must leave time for the rest of the look
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)*2/3)
		defer cancel()
	}
	q := &inquiry{Direct: d, image: mem.Image, addrs: d.addresses(mem.Image), reread: reread, watch: leaders.NewWatch(),
		consumers: leaders.NewConsumers(), asker: consumer.Asker{Dial: d.Dial, Timeout: cmp.Or(d.Timeout, leaderTimeout), Hung: d.Hung}}
	defer q.asker.Close()
	in.Addresses = phrase.Each(mem.Image.Brokers(), func(b *cluster.Broker) string { return q.addrs[b.ID] })
	q.cluster = in
	open := questions{}
	for i := range mem.Topics {
		t := &mem.Topics[i]
		for j := range t.Partitions {
			if p := &t.Partitions[j]; p.Known && !t.Marked && !t.Deleting && q.addrs[p.State.Leader] != "" {
				open[p.State.Leader] = append(open[p.State.Leader], consumer.Question{Named: named(t, p), TopicID: t.ID})
			}
		}
	}
	open = q.round(ctx, open)
	refused := q.refused // the wait for a leader that hangs also counts as patience with the others
	for _, after := range []time.Duration{usualMove, leaders.Patience} {
		if len(open) > 0 {
			sleep.For(ctx, time.Until(refused.Add(after))) // if ctx ends, the requests fail
			open = q.withoutMoved(ctx, q.round(ctx, open))
		}
	}
	found := q.watch.Findings(time.Now())
	q.consumers.AddTo(&found, in.Longest, time.Now())
	found.Withheld = q.consumers.Withholds(0, time.Now())
	return found
}

// round asks each broker for its partitions, and returns those that are in doubt.
func (q *inquiry) round(ctx context.Context, asked questions) questions {
	brokers, open := slices.Sorted(maps.Keys(asked)), questions{}
	parallel.For(len(brokers), leadersAtOnce, func(i int) {
		id := brokers[i]
		codes, err := q.askBroker(ctx, q.addrs[id], asked[id])
		reads, withheld := []leaders.Read(nil), false
		if err == nil { // a broker that hangs must not take the time-out twice
			reads, withheld = q.askAsConsumer(ctx, id, asked[id])
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		now := time.Now()
		if err != nil {
			q.giveUp(id, asked[id], err)
			return
		}
		q.consumers.Withheld(id, withheld, now)
		for _, r := range reads {
			q.consumers.Note(r, q.cluster.Longest, now)
		}
		for j, n := range asked[id] {
			if q.watch.Answered(n.Named, codes[j], now); q.watch.Doubts(n.ID) || q.consumers.Doubts(n.ID) {
				open[id], q.refused = append(open[id], n), now
			}
		}
	})
	return open
}

func (q *inquiry) askAsConsumer(ctx context.Context, broker int32, all []consumer.Question) (_ []leaders.Read, withheld bool) {
	conn := q.asker.To(q.addrs[broker])
	defer conn.Close()
	reads, err := conn.Read(ctx, all, q.cluster)
	return reads, consumer.Withheld(err)
}

func (q *inquiry) giveUp(broker int32, asked []consumer.Question, err error) {
	if b := q.image.Broker(broker); b != nil {
		q.watch.GiveUp(broker, b.Epoch, err.Error())
	}
	for _, n := range asked {
		q.forget(n.ID)
	}
}

func (q *inquiry) forget(id partition.ID) {
	q.watch.Forget(id)
	q.consumers.Drop(id)
}

// withoutMoved drops the refusals of leaders that another one has replaced.
func (q *inquiry) withoutMoved(ctx context.Context, refused questions) questions {
	topics := map[string]bool{}
	for _, all := range refused {
		for _, n := range all {
			topics[n.ID.Topic] = true
		}
	}
	if len(topics) == 0 {
		return nil
	}
	read, err := q.reread(ctx, slices.Sorted(maps.Keys(topics)))
	if err != nil {
		for id, all := range refused {
			q.giveUp(id, all, fmt.Errorf("it has refused, and it is unknown whether the leaders have moved: %w", err))
		}
		return nil
	}
	mem, _ := planner.Watched(read)
	current, leaderless, left := map[leaders.Named]bool{}, map[partition.ID]bool{}, questions{}
	for i := range mem.Topics {
		for j, t := 0, &mem.Topics[i]; j < len(t.Partitions) && !t.Marked && !t.Deleting; j++ {
			n := named(t, &t.Partitions[j])
			current[n], leaderless[n.ID] = t.Partitions[j].Known, t.Partitions[j].Known && n.Leader == isr.NoLeader
		}
	}
	for id, all := range refused {
		for _, n := range all {
			if current[n.Named] || leaderless[n.ID] {
				left[id] = append(left[id], n)
			} else {
				q.forget(n.ID)
			}
		}
	}
	return left
}

// askBroker returns a broker's error code for each partition. They are grouped by topic.
func (d *Direct) askBroker(ctx context.Context, addr string, all []consumer.Question) (codes []int16, err error) {
	var c *wire.Conn
	ask := func(some []consumer.Question) (kmsg.Response, error) {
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

// offsetsRequest asks for the high watermarks whatever the leader epochs are.
func offsetsRequest(some []consumer.Question) kmsg.Request {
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
func appendCodes(codes []int16, some []consumer.Question, resp *kmsg.ListOffsetsResponse) ([]int16, error) {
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
	switch {
	case found.DeniedTopics > 0:
		d.LeadersUnasked = "leaders of " + phrase.Many(found.DeniedTopics, "topic") + " not asked: no permission to describe"
	case found.UnreadTopics > 0:
		d.LeadersUnasked = phrase.Many(found.UnreadTopics, "topic") + " not tried as a consumer: no permission to read"
	case found.Withheld:
		d.LeadersUnasked = "some topics not tried as a consumer: a quota, or no answer"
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
			if p.Refusal, p.ConsumerRefusal, p.Unconfirmed = word.Refusal, word.ConsumerRefusal, word.Unconfirmed; word.Hangs {
				p.HangingTransaction = &word.Stable
			}
		}
	}
}
