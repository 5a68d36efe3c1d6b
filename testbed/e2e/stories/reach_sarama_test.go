package stories

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"baton/internal/sleep"
	"baton/testbed/e2e/kafka"
)

// saramaCrowd is independent producers and consumer groups of the topic orders, with sarama's default time-outs. It is their dialer, so
// it sees each time-out without measuring a time.
type saramaCrowd struct {
	story    *story
	stop     func()
	clients  []sarama.Client
	progress []*crowdProgress
	reached  sync.Map // has the addresses that have accepted a connection
	timeouts atomic.Int32
}

// crowdProgress counts the records of one client. It is also the handler of a consumer group.
type crowdProgress struct {
	mu      sync.Mutex
	records int
	last    time.Time
	longest time.Duration // between two records
}

func (p *crowdProgress) add() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.records++; p.records > 1 {
		p.longest = max(p.longest, time.Since(p.last))
	}
	p.last = time.Now()
}

func (p *crowdProgress) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records
}

func (*crowdProgress) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (*crowdProgress) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (p *crowdProgress) ConsumeClaim(_ sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for range claim.Messages() {
		p.add()
	}
	return nil
}

// startSaramaCrowd returns when each client has records.
func (s *story) startSaramaCrowd(producers, groups int) *saramaCrowd {
	ctx, cancel := context.WithCancel(s.ctx)
	var running sync.WaitGroup
	c := &saramaCrowd{story: s, stop: func() { cancel(); running.Wait() }}
	s.Cleanup(c.stop)
	for i := range producers + groups {
		client, progress := c.newClient(), new(crowdProgress)
		c.clients, c.progress = append(c.clients, client), append(c.progress, progress)
		producer, err := sarama.NewSyncProducerFromClient(client)
		s.must(err)
		group, err := sarama.NewConsumerGroupFromClient(fmt.Sprint("crowd-", i), client)
		s.must(err)
		running.Go(func() {
			defer client.Close()
			defer producer.Close()
			defer group.Close()
			for ; ctx.Err() == nil; sleep.For(ctx, 200*time.Millisecond) {
				if i >= producers {
					_ = group.Consume(ctx, []string{"orders"}, progress) // goOn fails if the error lasts
				} else if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders"}); err == nil {
					progress.add()
				}
			}
		})
	}
	c.awaitRecords()
	return c
}

func (c *saramaCrowd) newClient() sarama.Client {
	s, config := c.story, sarama.NewConfig()
	config.Version = sarama.V2_4_0_0
	config.Producer.Return.Successes, config.Producer.RequiredAcks = true, sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	config.Net.Proxy.Enable, config.Net.Proxy.Dialer = true, c
	seed := s.cluster.Broker(1).Addr(kafka.Client)
	if kafka.ClientFile(seed) != "" {
		trust, err := s.cluster.ClientTLS("")
		s.must(err)
		config.Net.TLS.Enable, config.Net.TLS.Config = true, trust
		config.Net.SASL.Enable, config.Net.SASL.User, config.Net.SASL.Password = true, "client", kafka.Password("client")
	}
	client, err := sarama.NewClient([]string{seed}, config)
	s.must(err)
	return client
}

// Dial implements the dialer of sarama.
func (c *saramaCrowd) Dial(network, addr string) (net.Conn, error) {
	nc, err := net.DialTimeout(network, addr, sarama.NewConfig().Net.DialTimeout)
	if err != nil {
		return nil, c.note(err)
	}
	c.reached.Store(addr, true)
	return crowdConn{nc, c}, nil
}

func (c *saramaCrowd) note(err error) error {
	if os.IsTimeout(err) {
		c.timeouts.Add(1)
	}
	return err
}

type crowdConn struct {
	net.Conn
	crowd *saramaCrowd
}

func (c crowdConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	return n, c.crowd.note(err)
}

// awaitRecords waits until each client has more records than the topic has partitions.
func (c *saramaCrowd) awaitRecords() {
	var before []int
	for _, p := range c.progress {
		before = append(before, p.count())
	}
	for i, p := range c.progress {
		c.story.eventually(fmt.Sprint("records of client ", i), func(context.Context) (bool, error) { return p.count() > before[i]+6, nil })
	}
}

// goOn waits until a client has chosen a Baton for its metadata, and all clients have new records.
func (c *saramaCrowd) goOn(baton string) {
	c.awaitRecords()
	c.story.eventually("a client to ask "+baton, func(context.Context) (bool, error) {
		for _, client := range c.clients {
			_ = client.RefreshMetadata("orders") // they do so every ten minutes; the dialer notes a time-out
		}
		_, asked := c.reached.Load(baton)
		return asked, nil
	})
	c.awaitRecords()
}

// finish stops the clients, and fails if one has waited for a time-out.
func (c *saramaCrowd) finish() {
	c.stop()
	var longest time.Duration
	for _, p := range c.progress {
		longest = max(longest, p.longest)
	}
	c.story.Logf("the longest wait of %d sarama clients was %.1f s", len(c.clients), longest.Seconds())
	if n := c.timeouts.Load(); n > 0 {
		c.story.Errorf("sarama clients have waited for %d time-outs", n)
	}
}
