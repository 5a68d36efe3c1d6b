package stories

import (
	"context"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// steady is a topic that broker 1 does not lead.
var steady = filledTopic{name: "steady", replicas: inTurns(3, 3, 3)[1:]}

// Broker 1 loses its leaders and gets them back, twenty times under each controller. The test prints how long a producer with acks=all
// has waited, and fails if a record is lost. BATON_OTHER names the binary of another Baton to compare with.
func TestWaitsWhileLeadersMove(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak) // it mainly measures
	topic := filledTopic{name: "moved", replicas: inTurns(6, 3, 3)}
	s := beginFilled(t, kafka.Options{Brokers: 3,
		Overrides: map[string]string{"auto.leader.rebalance.enable": "true", "replica.fetch.backoff.ms": "1000"}}, topic, steady)
	waits := s.startClients(topic)

	// Kafka's controller has no drain. It makes the same elections if the order of the replicas is changed first.
	addr := s.servingBroker().Addr()
	s.measureMoves("Kafka's controller", waits, func(away bool) time.Time {
		order := map[bool][]int32{true: {2, 3, 1}, false: {1, 2, 3}}[away]
		reorder := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		reorder.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic.name,
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: 0, Replicas: order}, {Partition: 3, Replicas: order}}}}
		ask[*kmsg.AlterPartitionAssignmentsResponse](s, addr, reorder)
		s.eventually("the new order", func(context.Context) (bool, error) {
			now := s.assignment(topic.name).Partitions
			return now["0"][0] == int(order[0]) && now["3"][0] == int(order[0]), nil
		})
		s.more(30) // the new order has raised the leader epoch, whose wait does not count
		began, elect := anyMoment(), kmsg.NewPtrElectLeadersRequest()
		elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic.name, Partitions: []int32{0, 3}}}
		ask[*kmsg.ElectLeadersResponse](s, addr, elect)
		return began
	})
	for _, binary := range slices.Compact([]string{os.Getenv("BATON_OTHER"), ""}) {
		b := s.baton(batonproc.Options{Mode: batonproc.Active, Binary: binary})
		s.leads(b)
		s.more(30)
		s.measureMoves("Baton "+binary, waits, func(away bool) time.Time {
			began := anyMoment()
			if away {
				s.cli(b, 0, "drain", "1", "--yes")
			} else {
				s.cli(b, 0, "undrain", "1", "--yes")
			}
			return began
		})
		s.must(b.Terminate(s.ctx))
		s.embedded()
	}
	s.finish()
}

// anyMoment returns at a random point between two of the producer's requests. A move that always began right after an acknowledgement
// could end before the next write, and its wait would not be seen.
func anyMoment() time.Time {
	time.Sleep(rand.N(load.DefaultPace))
	return time.Now()
}

// measureMoves measures with one producer, and then while a second one writes to the partitions whose leaders stay. A follower asks for a
// new partition only after its pending fetch has ended, and a record in any other partition of that leader ends it.
func (s *story) measureMoves(controller string, waits *load.Waits, move func(away bool) time.Time) {
	s.Helper()
	s.logWaitsOfMoves(controller+", one producer", waits, move)
	other, err := load.Start(load.Options{Seeds: s.cluster.Seeds(), Targets: load.Partitions(steady.name, len(steady.replicas)), Rate: 40})
	s.must(err)
	s.must(other.WaitMore(s.ctx, 5))
	s.logWaitsOfMoves(controller+", two producers", waits, move)
	_, err = other.Stop(s.ctx)
	s.must(err)
}

// logWaitsOfMoves logs the longest wait of each move. move returns when it has requested the elections.
func (s *story) logWaitsOfMoves(controller string, waits *load.Waits, move func(away bool) time.Time) {
	s.Helper()
	longest := map[bool][]time.Duration{}
	for i := range 20 {
		away := i%2 == 0
		began := move(away)
		s.until("the leaders to move", func(replicas []int, st kafka.PartitionState) bool {
			return away && st.Leader != 1 || !away && st.Leader == replicas[0]
		}, s.topics...)
		s.more(25)
		longest[away] = append(longest[away], slices.Max(waits.During(began, time.Now())).Round(time.Millisecond))
	}
	s.Logf("%s: longest wait %v; drains %v; returns %v", controller, slices.Max(slices.Concat(longest[true], longest[false])),
		longest[true], longest[false])
}
