package main

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
	"baton/partition"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
)

func TestAnAddressShowsWhatConsumersSee(t *testing.T) {
	t.Parallel()
	h, c, orders := newUserHost(t), newLastingCluster(t), partition.ID{Topic: "orders"}
	status := "status --bootstrap-server " + c.brokers[0].Addr("PLAINTEXT")
	file := h.firstHour(c)
	stop := h.run(file)
	h.await("takeover --yes", "is the active controller")
	h.await(status, "Consumer groups cannot work", "offsets.topic.replication.factor=3", "Transactions cannot work")
	h.await("check --config "+file, "consumer groups cannot work", "transactions cannot work")

	var known atomic.Pointer[simbroker.Transaction]
	known.Store(&simbroker.Transaction{TransactionalID: "job", ProducerID: 7, State: "Ongoing",
		Topics: []kmsg.DescribeTransactionsResponseTransactionStateTopic{{Topic: orders.Topic, Partitions: []int32{0}}}})
	o := testcluster.Options(3, c.address, time.Minute)
	o.Transactions = func() []simbroker.Transaction { return []simbroker.Transaction{*known.Load()} }
	testcluster.StartBroker(t, o)
	h.await("explain orders-0", "leader 1")
	stop() // so that the command has to ask the leaders itself
	nc, err := net.Dial("tcp", c.brokers[0].Addr("PLAINTEXT"))
	h.must(err)
	const transactional, afterLength = 0x10, 49
	batch := kmsg.RecordBatch{Magic: 2, Length: afterLength, Attributes: transactional, ProducerID: 7, MaxTimestamp: 1}
	records := []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}
	_, err = wire.AskOnce(t.Context(), nc, &kmsg.ProduceRequest{Version: 7, Acks: -1, TimeoutMillis: 30_000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: orders.Topic, Partitions: records}}})
	h.must(err)
	if r := h.baton(status); strings.Contains(r.out, "read_committed") {
		t.Errorf("the transaction goes on:\n%s", r.out)
	}
	known.Store(&simbroker.Transaction{TransactionalID: "job", ProducerID: 7, State: "CompleteCommit"})
	h.await(status, "Consumers with read_committed cannot read orders-0")

	c.brokers[0].SwapTopicID(orders, [16]byte{15: 5})
	h.await(status, "Java consumers cannot read orders-0", "INCONSISTENT_TOPIC_ID")
}
