package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/kafka/wire"
	"baton/partition"
	"baton/testbed/simbroker"
)

// This consumer does what a current Java consumer with read_committed does, on a second listener: it takes the leader, the leader epoch and
// the topic id from the metadata. A producer keeps a transaction open most of the time, which is no failure.

const clientListener = "CLIENT"

func bothListeners(broker int32) []simbroker.Listener {
	host := brokerHost(int(broker))
	return []simbroker.Listener{{Name: "PLAINTEXT", Addr: host + ":9092"}, {Name: clientListener, Addr: host + ":9094"}}
}

func (w *world) askAsClient(ctx context.Context, addr string, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	nc, err := w.net.Host(client).Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return wire.AskOnce(ctx, nc, req)
}

func (v *verdicts) consume(ctx context.Context, id partition.ID) writeResult {
	byID := v.varies().protocol() >= "3.1"
	metadata := &kmsg.MetadataRequest{Version: 9, Topics: []kmsg.MetadataRequestTopic{{Topic: &id.Topic}}}
	fetch := kmsg.NewPtrFetchRequest()
	if fetch.Version, fetch.IsolationLevel = 11, 1; byID {
		metadata.Version, fetch.Version = 12, 13
	}
	resp, err := v.askAsClient(ctx, bothListeners(controllerBroker)[1].Addr, metadata)
	if err != nil || len(resp.(*kmsg.MetadataResponse).Topics[0].Partitions) == 0 {
		return otherFailure
	}
	topic := resp.(*kmsg.MetadataResponse).Topics[0]
	p, wanted := topic.Partitions[id.Number], kmsg.NewFetchRequestTopicPartition()
	if p.ErrorCode == kerr.ListenerNotFound.Code {
		return listenerLacks
	} else if p.Leader < 0 {
		return otherFailure
	}
	wanted.Partition, wanted.CurrentLeaderEpoch = id.Number, p.LeaderEpoch
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: id.Topic, TopicID: topic.TopicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
	if resp, err = v.askAsClient(ctx, bothListeners(p.Leader)[1].Addr, fetch); err != nil {
		return otherFailure
	}
	switch got := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]; {
	case got.ErrorCode != 0:
		return consumerRefused
	case got.LastStableOffset < got.HighWatermark && v.hasLostMarker(id) && v.looksOrdinary():
		return consumerWaits
	case got.LastStableOffset < got.HighWatermark && v.hasLostMarker(id):
		return consumerBlocked
	}
	return writeWorks
}

// coordinator is the transaction coordinator of the broker that never fails.
type coordinator struct {
	mu   sync.Mutex
	all  []simbroker.Transaction // the producer id is the index
	lost map[partition.ID]bool   // a marker is lost
	// When it was lost, and how many transactions had begun by then.
	lostAt time.Time
	begun  int
}

func (c *coordinator) transactions() []simbroker.Transaction {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.all)
}

func (c *coordinator) hasLostMarker(id partition.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lost[id]
}

func (c *coordinator) begin(id partition.ID) (producer int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	producer = int64(len(c.all))
	c.all = append(c.all, simbroker.Transaction{TransactionalID: fmt.Sprint("job-", producer), ProducerID: producer, State: "Ongoing",
		Topics: []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: id.Topic, Partitions: []int32{id.Number}}}})
	return producer
}

func (c *coordinator) finish(producer int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all[producer].State, c.all[producer].Topics = "CompleteCommit", nil
}

func (c *coordinator) setLost(id partition.ID, lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lost, c.lostAt, c.begun = map[partition.ID]bool{id: lost}, time.Now(), len(c.all)
}

// looksOrdinary reports whether the marker was lost since Baton's last round of questions, or an earlier transaction still runs.
func (c *coordinator) looksOrdinary() bool {
	const round = 30 * time.Second
	c.mu.Lock()
	defer c.mu.Unlock()
	runs := func(t simbroker.Transaction) bool { return t.State == "Ongoing" }
	return time.Since(c.lostAt) < round || slices.ContainsFunc(c.all[:c.begun], runs)
}

// transact keeps writing transactions of 30 s.
func (v *verdicts) transact(ctx context.Context, id partition.ID) {
	for ctx.Err() == nil {
		producer := v.openTransaction(ctx, id)
		sleep.For(ctx, 30*time.Second)
		v.writeMarker(ctx, id, producer)
		v.finish(producer)
	}
}

// withLeader repeats a write until the leader of a partition has accepted it.
func (v *verdicts) withLeader(ctx context.Context, id partition.ID, write func(*wire.Conn) error) {
	try := func() bool {
		p, _ := v.history.Partition(id)
		if !p.Led() {
			return false
		}
		dialing, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		nc, err := v.net.Host(client).Dial(dialing, bothListeners(p.State.Leader)[0].Addr)
		if err != nil {
			return false
		}
		defer nc.Close()
		return write(wire.NewConn(nc)) == nil
	}
	for !try() && sleep.For(ctx, time.Second) {
	}
}

const transactionalBatch = 0x10

func (v *verdicts) openTransaction(ctx context.Context, id partition.ID) (producer int64) {
	producer = v.begin(id)
	v.withLeader(ctx, id, func(conn *wire.Conn) error {
		return writeBatch(ctx, conn, id, acksAll, kmsg.RecordBatch{Attributes: transactionalBatch, ProducerID: producer})
	})
	return producer
}

func markerRequest(id partition.ID, producer int64) kmsg.Request {
	return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{ProducerID: producer,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: id.Topic, Partitions: []int32{id.Number}}}}}}
}

// writeMarker also writes a record with acks=all behind it, because a simulated broker does not wait for the followers of a marker.
func (v *verdicts) writeMarker(ctx context.Context, id partition.ID, producer int64) {
	v.withLeader(ctx, id, func(conn *wire.Conn) error {
		asking, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		resp, err := conn.Ask(asking, markerRequest(id, producer))
		if err != nil {
			return err
		}
		return errors.Join(kerr.ErrorForCode(resp.(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode),
			tryWrite(ctx, conn, id, acksAll))
	})
}

// faultsOfConsumers needs brokers from 3.1 on for topic ids and coordinators that can be asked.
func (j *judged) faultsOfConsumers() events {
	if j.varies().protocol() < "3.1" {
		return events{{3, j.loseListener}, {1, j.crashLoop}}
	}
	return events{{2, j.loseListener}, {3, j.changeTopicID}, {3, j.loseMarker}, {1, j.stayOffline}}
}

func (j *judged) loseListener(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, _ *rand.Rand) {
		j.kill(ctx, m)
		m.b.SetListeners(bothListeners(m.id)[:1])
		j.restart(ctx, m)
		j.awaitEnd()
		j.kill(ctx, m)
		m.b.SetListeners(bothListeners(m.id))
	})
}

// changeTopicID gives the logs of running brokers another id than the metadata has.
func (j *judged) changeTopicID(ctx context.Context, r *rand.Rand) {
	j.afflict(ctx, r, func(m *machine, _ *rand.Rand) {
		j.trace.add("step: the log of %v on %s gets another topic id", j.focus, m.host)
		own := m.b.SwapTopicID(j.focus, [16]byte{15: 5})
		j.awaitEnd()
		j.kill(ctx, m)
		m.b.Disk().SwapTopicID(j.focus, own)
	})
}

func (j *judged) loseMarker(ctx context.Context, _ *rand.Rand) {
	if j.judge.hasLostMarker(j.focus) {
		return
	}
	j.faults.Go(func() {
		producer := j.judge.openTransaction(ctx, j.focus)
		j.trace.add("step: a marker of %v is lost", j.focus)
		j.judge.finish(producer)
		j.judge.setLost(j.focus, true)
		j.awaitEnd()
		j.judge.writeMarker(ctx, j.focus, producer)
		j.judge.setLost(j.focus, false)
	})
}
