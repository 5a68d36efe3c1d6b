package stories

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
)

// BenchmarkElectionDuringLogins measures a preferred election, alone and while 1,000 clients log in to Baton at once: the time from the request to the write in
// ZooKeeper, by ZooKeeper's clock, which has milliseconds. The clients run on the same machine.
// The short form has 20 clients.
func BenchmarkElectionDuringLogins(b *testing.B) {
	for _, mechanism := range []string{kafka.ScramSHA512, kafka.GSSAPI} {
		b.Run(mechanism, func(b *testing.B) {
			o := kafka.Options{Brokers: 2, Protocol: kafka.SASLPlaintext, Mechanism: mechanism}
			if mechanism == kafka.GSSAPI {
				o.KDC = kdctest.Start(b, localkdc.Options{}).KDC
			} else {
				tier.Need(b, tier.Release) // each variant starts a cluster
			}
			e := newElections(b, o)
			e.measure(func(int, *sync.WaitGroup) error {
				nc, err := kafka.Dial(e.Context(), e.baton.Addr())
				for ; errors.Is(err, io.EOF); e.repeated.Add(1) { // Baton closes the connection of a slow client while others wait
					nc, err = kafka.Dial(e.Context(), e.baton.Addr())
				}
				if err == nil {
					_ = nc.Close()
				}
				return err
			})
		})
	}
}

// oneLogin is the login of a client with a number. all is done when all clients have ended.
type oneLogin func(client int, all *sync.WaitGroup) error

// measure runs the benchmark's loop, and reports its results.
func (e *elections) measure(login oneLogin) {
	var alone, during, logins []time.Duration
	for e.Loop() {
		e.swapReplicas()
		alone = append(alone, e.elect())
		e.swapReplicas()
		logins = append(logins, e.logIn(kafka.Sized[int32](20, 1000), login, func() { during = append(during, e.elect()) }))
	}
	for unit, times := range map[string][]time.Duration{"alone": alone, "during-logins": during, "for-all-logins": logins} {
		slices.Sort(times)
		e.ReportMetric(float64(times[len(times)/2].Milliseconds()), "median-ms-"+unit)
		e.ReportMetric(float64(times[len(times)-1].Milliseconds()), "max-ms-"+unit)
	}
	e.ReportMetric(float64(e.repeated.Load()), "repeated-logins")
	e.ReportMetric(0, "ns/op")
}

// elections moves the leader of one partition between two brokers.
type elections struct {
	*testing.B
	cluster  *kafka.Cluster
	baton    *batonproc.Baton
	nc       net.Conn
	in       *bufio.Reader
	replicas []int32
	repeated atomic.Int32 // logins
}

const electedTopic = "orders"

func newElections(b *testing.B, o kafka.Options) *elections {
	e := &elections{B: b, cluster: kafka.Start(b, o), replicas: []int32{1, 2}}
	must(b, e.cluster.CreateTopicOn(b.Context(), electedTopic, e.replicas))
	e.baton = batonproc.Start(b, batonproc.Options{Cluster: e.cluster})
	must(b, e.baton.WaitActive(b.Context()))
	must(b, e.baton.WaitReady(b.Context()))
	var err error
	e.nc, err = kafka.Dial(b.Context(), e.baton.Addr())
	must(b, err)
	b.Cleanup(func() { _ = e.nc.Close() })
	e.in = bufio.NewReader(e.nc)
	return e
}

func (e *elections) ask(req kmsg.Request) {
	_, err := wiretest.Ask(e.nc, e.in, "benchmark", 1, req)
	must(e, err)
}

// swapReplicas makes the follower the preferred leader.
func (e *elections) swapReplicas() {
	slices.Reverse(e.replicas)
	e.ask(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 30_000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: electedTopic, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: e.replicas}}}}})
	must(e, kafka.Eventually(e.Context(), "the new order of replicas", func(context.Context) (bool, error) {
		a, err := e.cluster.Assignment(electedTopic)
		return err == nil && !a.Reassigning("0") && a.Partitions["0"][0] == int(e.replicas[0]), err
	}))
}

func (e *elections) elect() time.Duration {
	begun := time.Now().UnixMilli()
	e.ask(&kmsg.ElectLeadersRequest{Version: 1, TimeoutMillis: 30_000, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: electedTopic, Partitions: []int32{0}}}})
	_, stat, err := e.cluster.Conn.Get("/brokers/topics/" + electedTopic + "/partitions/0/state")
	must(e, err)
	if state, err := e.cluster.State(electedTopic, "0"); err != nil || state.Leader != int(e.replicas[0]) {
		e.Fatalf("no election: %+v, %v", state, err)
	}
	return time.Duration(stat.Mtime-begun) * time.Millisecond
}

// logIn returns how long the logins of all clients take. It calls meanwhile when a tenth of them have ended.
func (e *elections) logIn(clients int32, login oneLogin, meanwhile func()) time.Duration {
	var wg sync.WaitGroup
	var ended atomic.Int32
	start, tenth := make(chan struct{}), make(chan struct{})
	for client := range clients {
		wg.Go(func() {
			<-start
			if err := login(int(client), &wg); err != nil {
				e.Error(err)
			}
			if ended.Add(1) == clients/10 {
				close(tenth)
			}
		})
	}
	begun := time.Now()
	close(start)
	<-tenth
	meanwhile()
	wg.Wait()
	return time.Since(begun)
}
