package leaderends

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster/stall"
	"baton/controller/api"
	"baton/epoch"
	"baton/kafka/wire"
	"baton/partition"
)

const (
	// brokerTimeout is how long a broker may take for the requests about up to perRequest partitions.
	brokerTimeout = 5 * time.Second
	// perRequest is the maximum number of partitions in a request.
	perRequest = 1000
	// maxQueued limits the steps that wait for a broker.
	maxQueued = 5

	asConsumer int32 = -1
	debugging  int32 = -2 // a replica id for reads up to the log's end
	latest     int64 = -1

	listOffsetsVersion int16 = 5 // since Kafka 2.3; the latest version that 2.4 has
	epochEndVersion    int16 = 3 // since Kafka 2.3; earlier versions are only for brokers
)

// peer is one broker. One goroutine at a time sends requests to it.
type peer struct {
	used uint64 // the last round with a request

	mu    sync.Mutex
	queue []*batch
	busy  bool // a goroutine processes the queue

	// Only that goroutine uses these.
	addr string
	conn *wire.Conn
	// These are about the partitions of the current request, and keep their memory for the next one.
	request     offsetsRequest
	ends, highs []offset
	before      []stall.Sample // the previous samples
}

var errNoListener = errors.New("the broker does not have this listener")

// ask passes the batches to one goroutine for each broker. If the queue of a broker is full, its partitions count as failed.
func (s *Sampler) ask(ctx context.Context, some batches) {
	for id, b := range some {
		p := s.peers[id]
		if p == nil {
			p = &peer{}
			s.peers[id] = p
		}
		p.used = s.round
		s.o.Leaders.noteQuestion(b)
		p.mu.Lock()
		switch {
		case len(p.queue) == maxQueued:
			s.o.Metrics.Sampled(0, len(b.logs))
		case p.busy:
			p.queue = append(p.queue, b)
		default:
			p.queue, p.busy = append(p.queue, b), true
			s.wg.Go(func() { s.work(ctx, p) })
		}
		p.mu.Unlock()
	}
}

// work processes the queue of a broker until it is empty.
func (s *Sampler) work(ctx context.Context, p *peer) {
	for {
		p.mu.Lock()
		if len(p.queue) == 0 {
			p.busy = false
			p.mu.Unlock()
			return
		}
		b := p.queue[0]
		p.queue = slices.Delete(p.queue, 0, 1)
		p.mu.Unlock()
		s.askBroker(ctx, p, b)
		spareBatches.Put(b)
	}
}

// awaitsAnswers reports whether a broker has requests of a round to answer.
func (s *Sampler) awaitsAnswers() bool {
	for _, p := range s.peers {
		p.mu.Lock()
		busy := p.busy
		p.mu.Unlock()
		if busy {
			return true
		}
	}
	return false
}

// dropPeers closes the connections to brokers that are not leaders any more.
func (s *Sampler) dropPeers(round uint64) {
	for id, p := range s.peers {
		p.mu.Lock()
		idle := !p.busy
		p.mu.Unlock()
		if p.used != round && idle {
			p.close()
			delete(s.peers, id)
		}
	}
}

func (s *Sampler) askBroker(ctx context.Context, p *peer, b *batch) {
	answered := 0
	for logs := range slices.Chunk(b.logs, perRequest) {
		begun := time.Now()
		n, err := s.sampleLogs(ctx, p, b, logs)
		if answered += n; err != nil {
			s.o.Leaders.noteFailure(ctx, b, begun, err)
			break
		}
	}
	s.o.Metrics.Sampled(answered, len(b.logs)-answered)
}

// sampleLogs reads the ends and the high watermarks of some logs in a batch, and returns how many ends it has got.
func (s *Sampler) sampleLogs(ctx context.Context, p *peer, b *batch, logs []leader) (answered int, _ error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	when := time.Now()
	if err := s.listOffsets(ctx, p, b, logs, debugging, &p.ends); err != nil {
		return 0, err
	}
	if s.o.Stalls != nil {
		p.before = s.book.before(p.before, logs)
	}
	answered = s.book.take(logs, p.ends, when, (*mark).sampled)
	s.reportFenced(logs, p.ends)
	// The high watermark of a new leader epoch counts only after its beginning is known; see mark.high.
	if slices.ContainsFunc(logs, func(l leader) bool { return l.asks }) {
		if err := s.askEpochs(ctx, p, b, logs, when); err != nil {
			return answered, err
		}
	}
	if err := s.listOffsets(ctx, p, b, logs, asConsumer, &p.highs); err != nil {
		return answered, err
	}
	s.book.take(logs, p.highs, when, (*mark).high)
	s.reportFenced(logs, p.highs)
	s.o.Leaders.noteAnswers(b.broker, logs, p.highs)
	s.noteSamples(logs, p.before, p.ends, p.highs)
	return answered, nil
}

// askEpochs asks where the leader epochs end that the marks of some logs need. when is the time of the request for the logs' ends.
func (s *Sampler) askEpochs(ctx context.Context, p *peer, b *batch, logs []leader, when time.Time) error {
	asking := slices.DeleteFunc(slices.Clone(logs), func(l leader) bool { return !l.asks })
	return p.ask(ctx, s.o.Dial, b.addr, epochsOf(asking), func(body []byte) error {
		resp, err := wire.DecodeResponse(kmsg.OffsetForLeaderEpoch.Int16(), epochEndVersion, body)
		if err == nil {
			s.takeEpochs(asking, resp.(*kmsg.OffsetForLeaderEpochResponse), when)
		}
		return err
	})
}

// ask sends a request over the existing connection, or over a new one if that has failed. It passes the body of the response to read.
func (p *peer) ask(ctx context.Context, dial func(context.Context, string) (net.Conn, error), addr string, req kmsg.Request,
	read func(body []byte) error) error {
	if p.addr != addr {
		p.close()
	}
	if p.conn != nil && p.conn.Open() {
		if err := p.conn.AskAndRead(ctx, req, read); err == nil || ctx.Err() != nil {
			return err
		}
	}
	if addr == "" {
		return errNoListener
	}
	conn, err := dial(ctx, addr)
	if err != nil {
		return err
	}
	p.addr, p.conn = addr, wire.NewConn(conn)
	return p.conn.AskAndRead(ctx, req, read)
}

// listOffsets sends one request. The answers replace those in out.
func (p *peer) listOffsets(ctx context.Context, dial func(context.Context, string) (net.Conn, error), addr string, logs []leader,
	replica int32, out *[]offset) error {
	return p.ask(ctx, dial, addr, p.request.fill(logs, replica), func(body []byte) (err error) {
		*out, err = readOffsets((*out)[:0], body, logs)
		return err
	})
}

func (p *peer) close() {
	if p.conn != nil {
		p.conn.Close()
		p.conn = nil
	}
}

// byTopic groups partitions, which are sorted by topic.
func byTopic(logs []leader, do func(topic string, logs []leader)) {
	for len(logs) > 0 {
		n := slices.IndexFunc(logs, func(l leader) bool { return l.id.Topic != logs[0].id.Topic })
		if n < 0 {
			n = len(logs)
		}
		do(logs[0].id.Topic, logs[:n])
		logs = logs[n:]
	}
}

func epochsOf(logs []leader) kmsg.Request {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = epochEndVersion, debugging
	byTopic(logs, func(topic string, logs []leader) {
		t := kmsg.OffsetForLeaderEpochRequestTopic{Topic: topic}
		t.Partitions = slices.Grow(t.Partitions, len(logs))
		for _, l := range logs {
			p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = l.id.Number, l.epoch, l.before
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	})
	return req
}

// asked finds the partitions of a response in the request. Usually they have the same order.
type asked struct {
	logs []leader
	next int
	at   map[partition.ID]int // the index of each partition in logs; built only for a response in another order
}

func (a *asked) find(topic string, number int32) (l leader, ok bool) {
	if !a.seek(topic, number) {
		return l, false
	}
	return a.logs[a.next-1], true
}

// seek sets next behind a partition, and reports whether the request has it.
func (a *asked) seek(topic string, number int32) bool {
	id := partition.ID{Topic: topic, Number: number}
	if a.next < len(a.logs) && a.logs[a.next].id == id {
		a.next++
		return true
	}
	if a.at == nil {
		a.at = make(map[partition.ID]int, len(a.logs))
		for i, l := range a.logs {
			a.at[l.id] = i
		}
	}
	i, ok := a.at[id]
	if ok {
		a.next = i + 1
	}
	return ok
}

// reportFenced passes on the partitions for which the leader has another leader epoch than the controller.
func (s *Sampler) reportFenced(logs []leader, answers []offset) {
	var fenced []api.FencedLeader
	for _, o := range answers {
		unknown, follows := o.code == kerr.UnknownLeaderEpoch.Code, o.code == kerr.NotLeaderForPartition.Code
		if l := &logs[o.log]; unknown || follows || o.code == kerr.FencedLeaderEpoch.Code {
			fenced = append(fenced, api.FencedLeader{ID: l.id, Epoch: epoch.Leader(l.epoch), Unknown: unknown, Follows: follows})
		}
	}
	if len(fenced) > 0 && s.o.Fenced != nil {
		s.o.Fenced(api.LeadersFenced{Broker: logs[0].broker, Partitions: fenced})
	}
}

// takeEpochs follows the request for the ends of the same logs, which was sent at the given time.
func (s *Sampler) takeEpochs(logs []leader, resp *kmsg.OffsetForLeaderEpochResponse, when time.Time) {
	all := asked{logs: logs}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			l, ok := all.find(t.Topic, p.Partition)
			e := epochEnd{newest: p.LeaderEpoch, end: p.EndOffset, unknown: p.EndOffset < 0}
			if ok && e.unknown {
				e.end, ok = s.book.logEnd(l, when)
			}
			if !ok || p.ErrorCode != 0 {
				continue
			}
			if loss := s.book.checkDoubted(l, e); loss.Records > 0 && s.o.LostEarlier != nil {
				s.o.LostEarlier(loss)
			}
			if lost := s.book.setEpochEnd(l, e); lost.Records > 0 && s.o.Lost != nil {
				s.o.Lost(l.id, l.broker, lost.Offset, lost.Records)
			}
		}
	}
}
