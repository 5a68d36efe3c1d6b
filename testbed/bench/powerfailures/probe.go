package main

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

const (
	probeInterval = 250 * time.Millisecond
	// shortestPause is the time without an answer from which a partition counts as offline, and not its broker as busy.
	shortestPause = 2 * time.Second
)

// probe measures how long partitions are offline. The states in ZooKeeper do not tell that: without a controller, they name dead leaders.
type probe struct {
	end     context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	last    map[load.Target]time.Time // of an answer
	offline map[load.Target]time.Duration
}

func newProbe(now time.Time) *probe {
	p := &probe{last: map[load.Target]time.Time{}, offline: map[load.Target]time.Duration{}}
	for _, t := range targets(topics...) {
		p.last[t] = now
	}
	return p
}

func startProbe(ctx context.Context, addrs []string) *probe {
	p := newProbe(time.Now())
	ctx, p.end = context.WithCancel(ctx)
	for _, addr := range addrs {
		p.running.Go(func() {
			for ; ctx.Err() == nil; sleep.For(ctx, probeInterval) {
				p.ask(ctx, addr)
			}
		})
	}
	return p
}

// ask asks a broker where all partitions end. It answers for those that it leads.
func (p *probe) ask(ctx context.Context, addr string) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req := load.EndOffsetsRequest(targets(topics...))
	req.Version = 5 // the newest of Kafka 2.4
	resp, err := kafka.Ask(ctx, addr, req)
	if err != nil {
		return
	}
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for _, answer := range t.Partitions {
			if answer.ErrorCode == 0 {
				p.answered(load.Target{Topic: t.Topic, Partition: answer.Partition}, time.Now())
			}
		}
	}
}

func (p *probe) answered(t load.Target, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if pause := now.Sub(p.last[t]); pause >= shortestPause {
		p.offline[t] += pause
	}
	p.last[t] = now
}

func (p *probe) stop() {
	p.end()
	p.running.Wait()
}

// times returns how long each partition was offline until now, without those that never were. The probe must have stopped.
func (p *probe) times(now time.Time) (out []time.Duration) {
	for _, t := range targets(topics...) {
		if p.answered(t, now); p.offline[t] > 0 {
			out = append(out, p.offline[t])
		}
	}
	return out
}
