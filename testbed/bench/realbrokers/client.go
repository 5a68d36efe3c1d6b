package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
	"baton/testbed/e2e/kafka"
)

// client sends each request over a connection that has no other request in flight, so that a slow write delays no other.
type client struct {
	addrs map[int32]string // of the brokers
	turn  atomic.Int32     // chooses the broker for Metadata

	mu   sync.Mutex
	idle map[int32][]connection
}

type connection struct {
	net.Conn
	in *bufio.Reader
}

func (c *client) ask(ctx context.Context, broker int32, req kmsg.Request) (kmsg.Response, error) {
	conn, err := c.take(ctx, broker)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	resp, err := wiretest.Ask(conn, conn.in, "probe", 1, req)
	if !stop() || err != nil {
		_ = conn.Close()
		c.disconnect(broker)
		return resp, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle[broker] = append(c.idle[broker], conn)
	return resp, nil
}

func (c *client) take(ctx context.Context, broker int32) (connection, error) {
	c.mu.Lock()
	if idle := c.idle[broker]; len(idle) > 0 {
		defer c.mu.Unlock()
		c.idle[broker] = idle[:len(idle)-1]
		return idle[len(idle)-1], nil
	}
	c.mu.Unlock()
	addr, ok := c.addrs[broker]
	if !ok {
		return connection{}, fmt.Errorf("unknown broker %d", broker)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	return connection{conn, bufio.NewReader(conn)}, err
}

// disconnect closes the idle connections to a broker.
func (c *client) disconnect(broker int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.idle[broker] {
		_ = conn.Close()
	}
	delete(c.idle, broker)
}

// view is what a broker's metadata says about partitions.
type view map[partition]kmsg.MetadataResponseTopicPartition

// leader returns -1 for an unknown partition.
func (v view) leader(p partition) int32 {
	if state, ok := v[p]; ok {
		return state.Leader
	}
	return -1
}

// metadata asks the two brokers that never fail, in turns.
func (c *client) metadata(ctx context.Context, topics ...string) (view, error) {
	return c.metadataOf(ctx, 1+c.turn.Add(1)&1, topics...)
}

func (c *client) metadataOf(ctx context.Context, broker int32, topics ...string) (view, error) {
	req := &kmsg.MetadataRequest{Version: 9}
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := c.ask(ctx, broker, req)
	if err != nil {
		return nil, fmt.Errorf("metadata of broker %d: %w", broker, err)
	}
	v := view{}
	for _, t := range resp.(*kmsg.MetadataResponse).Topics {
		for _, p := range t.Partitions {
			v[partition{*t.Topic, p.Partition}] = p
		}
	}
	return v, nil
}

// produce writes one record with acks=all to partitions of one topic, and returns those that have not acknowledged it.
func (c *client) produce(ctx context.Context, leader int32, partitions ...partition) (failed []partition) {
	t := kmsg.ProduceRequestTopic{Topic: partitions[0].topic}
	for _, p := range partitions {
		t.Partitions = append(t.Partitions, kmsg.ProduceRequestTopicPartition{Partition: p.number, Records: kafka.OneRecord})
	}
	resp, err := c.ask(ctx, leader, &kmsg.ProduceRequest{Version: 8, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{t}})
	if err != nil {
		return partitions
	}
	for _, answered := range resp.(*kmsg.ProduceResponse).Topics {
		for _, p := range answered.Partitions {
			if p.ErrorCode != 0 {
				failed = append(failed, partition{t.Topic, p.Partition})
			}
		}
	}
	return failed
}

// sleep returns false if ctx has ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
