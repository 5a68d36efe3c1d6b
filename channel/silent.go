package channel

import (
	"context"
	"time"

	"baton/internal/base/sleep"
	"baton/planner"
)

// When a broker's host is removed right after its process, connections are closed, but new ones get no answer. The channel's own attempt then waits
// for Config.ConnectTimeout, so another goroutine reports the silence. CrashDetection.Silent decides which silence counts.

// silencePause is the pause between two calls of CrashDetection.Silent.
const silencePause = 100 * time.Millisecond

// watchSilence reports the broker whenever it counts as silent, until stop is called. stop waits, so that a broker is never reported after its
// ChannelUp.
func (c *channel) watchSilence() (stop func()) {
	e := planner.BrokerRefused{Broker: c.broker.ID, Epoch: c.broker.Epoch, Served: c.served, Silent: true}
	ctx, cancel := context.WithCancel(c.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		cfg := &c.m.cfg
		for sleep.For(ctx, silencePause); ctx.Err() == nil; sleep.For(ctx, silencePause) {
			if loss := cfg.Loss(); loss.Silent != nil && loss.Silent(c.broker) && cfg.Gate() {
				c.report(ctx, e, loss)
				sleep.For(ctx, cfg.MaxBackoff)
			}
		}
	}()
	return func() { cancel(); <-done }
}
