package channel

import (
	"context"

	"baton/internal/sleep"
)

// watchLoss reports what Config.AwaitLoss finds, until stop is called. The channel continues to connect meanwhile, because a broker that
// starts needs its metadata in the moment in which it opens its port. stop waits, so that no broker is reported after its ChannelUp.
func (c *channel) watchLoss() (stop func()) {
	cfg, served := &c.m.cfg, c.served
	ctx, cancel := context.WithCancel(c.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for n := 0; cfg.AwaitLoss != nil; n++ {
			e := cfg.AwaitLoss(ctx, c.broker)
			if e.Broker, e.Epoch, e.Served = c.broker.ID, c.broker.Epoch, served; ctx.Err() == nil && cfg.Gate() {
				c.m.sink(e)
			}
			if !sleep.For(ctx, cfg.pauses().Pause(n)) {
				return
			}
		}
	}()
	return func() { cancel(); <-done }
}
