package channel

import (
	"context"
	"sync/atomic"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/sleep"

	"go.uber.org/zap"
)

// lastConn is the number of the last connection of this process. It is not reset for a new Manager, so that events of an earlier term are
// never mistaken for events of this one.
var lastConn atomic.Uint64

// channel keeps the connection to one broker.
type channel struct {
	m      *Manager
	broker cluster.Broker
	log    *zap.Logger
	ctx    context.Context
	cancel context.CancelFunc
	done   chan struct{} // closed when run has returned

	// current is set from before the ChannelUp of a connection until before its ChannelDown, and nil otherwise. Only run changes it, and only run uses
	// the fields below.
	current atomic.Pointer[session]
	served  bool // a connection to this registration has worked before
	outage  outage
	failed  [len(apiKeys)]bool // for each kind of request, whether the last one has failed
	// stopWatch ends watchLoss, which runs while there is no connection.
	stopWatch func()
}

func newChannel(m *Manager, b cluster.Broker) *channel {
	c := &channel{
		m: m, broker: b, done: make(chan struct{}),
		log: m.cfg.Log.With(zap.Int32("broker", b.ID), zap.Int64("broker_epoch", int64(b.Epoch))),
	}
	c.ctx, c.cancel = context.WithCancel(m.ctx)
	return c
}

// send passes the request to the connection for which it was made.
func (c *channel) send(r api.Request) {
	s := c.current.Load()
	if s == nil || s.conn != r.Conn {
		return
	}
	select {
	case s.requests <- queued{r, time.Now()}:
	default:
		// If the request was dropped, the planner would wait for ever. It can handle a lost connection.
		c.log.Error("more than one request in flight, closing the connection", zap.Uint64("seq", r.Seq))
		s.abort("more than one request in flight")
	}
}

// run connects to the broker until the channel is closed. It first waits until the replaced channel has ended, so that a broker never receives
// requests from both.
func (c *channel) run(before <-chan struct{}) {
	defer close(c.done)
	defer c.cancel()
	if before != nil {
		<-before
	}
	cfg := &c.m.cfg
	ep, ok := c.broker.Endpoint(cfg.Listener)
	if !ok {
		c.log.Error("cannot send requests to the broker: it has no endpoint for the controller's listener",
			zap.String("listener", cfg.Listener))
		<-c.ctx.Done()
		return
	}
	addr := ep.Address()
	c.stopWatch = c.watchLoss()
	defer func() { c.stopWatch() }()
	for c.ctx.Err() == nil {
		if !cfg.Gate() {
			c.outage = outage{logged: c.outage.logged}
			sleep.For(c.ctx, cfg.Backoff)
			continue
		}
		healthy, err := c.connect(addr)
		if c.ctx.Err() != nil {
			return
		}
		c.outage.add(healthy)
		c.logFailure(addr, healthy, err)
		sleep.For(c.ctx, c.pause(healthy, err))
	}
}

// connect opens one connection and uses it until it fails. healthy means that the connection worked, so that the next attempt is not delayed.
func (c *channel) connect(addr string) (healthy bool, err error) {
	ctx, cancel := context.WithTimeout(c.ctx, c.m.cfg.ConnectTimeout)
	nc, err := c.m.cfg.Dial(ctx, addr)
	cancel()
	if err != nil {
		return false, err
	}
	s := newSession(c, nc)
	defer s.close()
	if err := s.handshake(); err != nil {
		return false, err
	}
	start := time.Now()
	s.conn = lastConn.Add(1)
	c.current.Store(s) // before ChannelUp, which may cause a Send immediately
	c.served = true
	c.stopWatch()
	c.logConnected(addr, s)
	c.m.cfg.Metrics.Connected(c.broker.ID, true)
	c.m.sink(api.ChannelUp{Broker: c.broker.ID, Epoch: c.broker.Epoch, Conn: s.conn, StrictMinISR: s.strictMinISR})

	err = s.serve()

	c.current.Store(nil)
	s.close()
	c.m.cfg.Metrics.Connected(c.broker.ID, false)
	if c.m.ctx.Err() == nil {
		c.m.sink(api.ChannelDown{Broker: c.broker.ID, Conn: s.conn, Reason: err.Error()})
	}
	c.stopWatch = c.watchLoss()
	return s.answered || time.Since(start) > c.m.cfg.MaxBackoff, err
}
