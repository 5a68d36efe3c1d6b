package stories

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Controllers are stopped in the middle of deletions and reassignments: Baton is killed, or hands back, and Kafka's own
// controller ends what it has begun; a broker that is the controller is killed with a write in its hand, and Baton takes the
// role and ends what that one has begun. The simulation (sim) stops Baton at every step, too, but has no controller of
// Kafka's.
//
// The broker is killed because a controller of Kafka's that is caught here and lives on is of no use any more: the requests
// that it had collected stay, and each further one fails ("state change requests batch is not empty") should it be elected again.
func TestCrashPoints(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // sim has every point
	s := begin(t, kafka.Options{ZooKeeperProxies: true, Proxies: []string{kafka.Internal}, BrokerSession: 4 * time.Second,
		Overrides: map[string]string{"log.segment.delete.delay.ms": "200"}}, "busy")
	proxy, err := kafka.NewZooKeeperProxy(s, s.cluster.ZooKeeper.Servers[0].Addr())
	s.must(err)
	b := s.baton(batonproc.Options{Mode: batonproc.Standby, Sets: map[string]string{
		"zookeeper.connect": proxy.Addr(), "zookeeper.session.timeout.ms": "2000"}})
	s.stands(b)
	for _, c := range crashes() {
		if !t.Run(c.String(), func(t *testing.T) {
			if c.kafka {
				s.on(t).kafkaStops(b, c)
			} else {
				s.on(t).batonStops(b, proxy, c)
			}
		}) {
			t.FailNow()
		}
	}
	s.must(s.cluster.WaitISRFull(s.ctx, "busy"))
	s.neverLeaderless(s.finish())
}

// crash is where a controller is stopped.
type crash struct {
	kafka    bool  // it is Kafka's
	deletes  bool  // or it reassigns
	write    int   // at its write to ZooKeeper that is the nth to name the topic
	request  int16 // or at this request to broker 1
	after    bool  // the write is applied, and not answered
	handback bool  // it is not killed, but gives the role up
}

func (c crash) String() string {
	who, what, at := "Baton", "reassignment", fmt.Sprintf("write %d", c.write)
	if c.kafka {
		who = "Kafka"
	}
	if c.deletes {
		what = "deletion"
	}
	if c.request != 0 {
		at = fmt.Sprintf("request %d", c.request)
	}
	if c.after {
		at += ", applied"
	}
	if c.handback {
		at += ", handed back"
	}
	return who + ", " + what + ", " + at
}

// crashes lists the points. A deletion of Baton's has three writes: marker, check and znodes; a reassignment of two
// partitions five or more: topic, epochs, ISRs, leaders and the topic again. Kafka writes one partition after the other.
func crashes() []crash {
	var all []crash
	for _, deletes := range []bool{true, false} {
		for n := 1; n <= 5; n++ {
			if !deletes || n <= 3 {
				all = append(all, crash{deletes: deletes, write: n}, crash{deletes: deletes, write: n, after: true})
			}
			all = append(all, crash{kafka: true, deletes: deletes, write: 2 * n}, crash{kafka: true, deletes: deletes, write: 2*n - 1})
		}
		for _, key := range []int16{leaderAndIsr, updateMetadata, stopReplica} {
			if !deletes || key != leaderAndIsr {
				all = append(all, crash{deletes: deletes, request: key}, crash{deletes: deletes, request: key, handback: true})
			}
		}
	}
	return all
}

// batonStops has Kafka's controller end what Baton has begun.
func (s *story) batonStops(b *batonproc.Baton, proxy *kafka.TCPProxy, c crash) {
	if s.tenure().holder != b.ID() {
		s.cli(b, 0, "takeover", "--yes")
	}
	s.leads(b)
	w := s.operation(c)
	var held *kafka.Held
	if c.request != 0 {
		held = s.cluster.Broker(1).Proxy(kafka.Internal).HoldNext(sentBy(b, c.request))
	} else {
		held = proxy.HoldNext(naming(w.topic, c.write))
	}
	s.catches(held, w, b.Addr())
	switch {
	case c.handback:
		s.cli(b, 0, "handback", "--yes", "--reason", "a crash point")
	case c.after:
		s.must(b.Pause())
		held.Release()
		_, err := held.Response(s.ctx)
		s.must(err)
		s.must(b.Kill())
	default:
		s.must(b.Kill())
	}
	s.ends(w, s.servingBroker().Addr())
	if c.request != 0 {
		held.Release() // too late
		s.ends(w, s.servingBroker().Addr())
	}
	if !c.handback {
		s.forgetTakeover()
		s.must(b.Start())
	}
	s.stands(b)
}

// kafkaStops has Baton end what Kafka's controller has begun.
func (s *story) kafkaStops(b *batonproc.Baton, c crash) {
	if s.tenure().holder == b.ID() {
		s.cli(b, 0, "handback", "--yes", "--reason", "a crash point")
	}
	broker := s.servingBroker()
	w := s.operation(c)
	held := broker.ZooKeeperProxy().HoldNext(naming(w.topic, c.write))
	s.catches(held, w, broker.Addr())
	s.must(broker.Kill())
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	s.must(broker.Restart(s.ctx))
	s.ends(w, b.Addr())
}

// catches asks a controller, and waits until the step is in the proxy's hand.
func (s *story) catches(held *kafka.Held, w operation, addr string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, awhile)
	defer cancel()
	go w.ask(s.ctx, addr)
	if _, err := held.Wait(ctx); err != nil && w.kafka {
		s.ends(w, addr)
		tier.Unable(s, "Kafka has done all with fewer writes than %d", w.write)
	} else {
		s.must(err)
	}
}

// naming matches the nth write that names a topic.
func naming(topic string, n int) func(_, _ int16, frame []byte) bool {
	const create, remove, setData, multi, create2 = 1, 2, 5, 14, 15
	path := []byte("/" + topic)
	return func(_, _ int16, frame []byte) bool {
		switch binary.BigEndian.Uint32(frame[4:]) {
		case create, remove, setData, multi, create2:
		default:
			return false
		}
		if bytes.Contains(frame, path) {
			n--
		}
		return n == 0 && bytes.Contains(frame, path)
	}
}

// operation is the deletion or the reassignment that a crash interrupts.
type operation struct {
	crash
	topic string
}

// placed is where an operation's topic is, and movedTo where it goes: its leader leaves broker 1.
var (
	placed  = [][]int32{{1, 2}, {2, 1}}
	movedTo = targets{0: {3, 2}, 1: {2, 3}}
)

// operation creates the topic for a crash.
func (s *story) operation(c crash) operation {
	s.Helper()
	// Of one length, so that no name is a part of another.
	name := fmt.Sprintf("work-%08x", uint32(time.Now().UnixNano()))
	s.must(s.cluster.CreateTopicOn(s.ctx, name, placed...))
	s.agree(name)
	return operation{c, name}
}

// ask asks a controller for it. What is answered does not matter, as the controller is to be stopped.
func (w operation) ask(ctx context.Context, addr string) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if w.deletes {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.Version, req.TimeoutMillis, req.TopicNames = 5, 10_000, []string{w.topic}
		_, _ = kafka.Ask(ctx, addr, req)
		return
	}
	_, _ = kafka.Ask(ctx, addr, reassignment(w.topic, movedTo))
}

// begun reports whether ZooKeeper has all of it: Kafka's controller writes one partition after the other, in the order of a
// hash map, so that of a reassignment it may know only half.
func (s *story) begun(w operation) bool {
	s.Helper()
	data, _, err := s.cluster.Conn.Get("/brokers/topics/" + w.topic)
	if errors.Is(err, zk.ErrNoNode) {
		return true
	}
	s.must(err)
	marked, _, err := s.cluster.Conn.Exists("/admin/delete_topics/" + w.topic)
	s.must(err)
	return marked || !w.deletes && !bytes.Contains(data, []byte(`"0":[1,2]`)) && !bytes.Contains(data, []byte(`"1":[2,1]`))
}

// ends waits until the operation is complete. If no controller has recorded the request, it is sent again.
func (s *story) ends(w operation, addr string) {
	s.Helper()
	if !s.begun(w) {
		w.ask(s.ctx, addr)
	}
	if w.deletes {
		ctx, cancel := context.WithTimeout(s.ctx, awhile)
		defer cancel()
		s.forgotten(ctx, w.topic)
		for _, broker := range s.cluster.Brokers {
			s.noLogs(broker.ID(), w.topic) // those that are being deleted have time: a broker begins half a minute after its start
		}
		s.unknown(w.topic)
		return
	}
	s.moved(w.topic, movedTo)
	s.must(s.cluster.WaitISRFull(s.ctx, w.topic))
	s.noLogs(1, w.topic)
	s.agree(w.topic)
}

// agree waits until every broker's metadata of a topic matches ZooKeeper.
func (s *story) agree(topic string) {
	s.Helper()
	s.eventually("brokers to agree on "+topic, func(ctx context.Context) (bool, error) {
		states, assignment := s.statesOf(topic)[topic], s.assignment(topic)
		for _, broker := range s.cluster.Brokers {
			resp, err := metadata(ctx, broker.Addr(), topic)
			if err != nil {
				return false, err
			}
			if code := resp.Topics[0].ErrorCode; code != 0 {
				return false, fmt.Errorf("broker %d: %w", broker.ID(), kerr.ErrorForCode(code))
			}
			for _, p := range resp.Topics[0].Partitions {
				st, replicas := states[id(int(p.Partition))], assignment.Partitions[id(int(p.Partition))]
				says := fmt.Sprint(p.Leader, p.LeaderEpoch, ordered(p.ISR), ordered(p.Replicas))
				if is := fmt.Sprint(st.Leader, st.LeaderEpoch, ordered(st.ISR), ordered(replicas)); says != is {
					return false, fmt.Errorf("broker %d says %s of %s-%d, ZooKeeper %s", broker.ID(), says, topic, p.Partition, is)
				}
			}
		}
		return true, nil
	})
}
