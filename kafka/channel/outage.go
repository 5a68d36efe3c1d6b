package channel

import (
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"syscall"
	"time"

	"baton/internal/auth/oauth"
	"baton/internal/backoff"
	"baton/kafka/secure"

	"go.uber.org/zap"
)

// A broker registers before it opens its port, and answers clients as soon as the port is open. Until it has metadata, it takes every topic for a
// new one, and denies clients that may not create topics: some of them give up. So it has to be sent the metadata in the first moment.

const (
	// portPause is the pause between two attempts while a broker's port is closed. Such an attempt costs a packet in each direction.
	portPause = 50 * time.Millisecond
	// startTime is how long a broker may take to open its port or to accept the first connection. After that, the pause grows to Config.MaxBackoff.
	startTime = 2 * time.Minute
	// ordinaryOutage is how long a broker may be without a connection before that is logged as a warning. Restarts take less.
	ordinaryOutage = 30 * time.Second
)

// outage is the attempts to connect to a broker since the last connection that has worked.
type outage struct {
	since    time.Time // when the first attempt failed
	failures int       // the number of failures after the first one
	logged   string    // the last logged failure: an offline broker must not fill the log
	warned   bool
	idle     bool // the last failure was that the broker has closed an idle connection
	// unanswered is the error of a connection that the broker has closed instead of answering a request.
	unanswered error
}

// add counts a connection that has ended or could not be opened.
func (o *outage) add(healthy bool) {
	if healthy || o.since.IsZero() {
		*o = outage{since: time.Now(), logged: o.logged}
		return
	}
	o.failures++
}

// pauses returns the pauses between attempts that fail in a row.
func (c *Config) pauses() backoff.Doubling[time.Duration] {
	return backoff.Doubling[time.Duration]{First: c.Backoff, Max: c.MaxBackoff}
}

// pause returns the time until the next attempt. Up to 20 % of it is random, so that hundreds of channels do not connect at the same time. The seed
// is the time and the broker's id, so that tests with fake time are reproducible.
func (c *channel) pause(healthy bool, err error) time.Duration {
	if healthy && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)) {
		return time.Millisecond
	}
	cfg, o := &c.m.cfg, &c.outage
	d := cfg.pauses().Pause(o.failures)
	switch {
	case time.Since(o.since) >= startTime:
	case portClosed(err):
		d = min(d, portPause)
	case !c.served && !needsOperator(err):
		d = cfg.Backoff // a proxy may accept connections before the broker does
	}
	rng := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), uint64(c.broker.ID)))
	return d + time.Duration(rng.Int64N(int64(d/5+1)))
}

// portClosed reports whether there was no connection at all.
func portClosed(err error) bool {
	var op *net.OpError
	return errors.Is(err, syscall.ECONNREFUSED) || errors.As(err, &op) && op.Op == "dial"
}

// needsOperator reports whether a retry does not help.
func needsOperator(err error) bool { return errors.Is(err, errNotZK) || secure.Refused(err) }

// logFailure logs a failure once. Repetitions have the level debug.
func (c *channel) logFailure(addr string, healthy bool, err error) {
	o := &c.outage
	o.idle = errors.Is(err, errIdle)
	stopped := healthy && !o.idle && closedByBroker(err) // probably
	if stopped {
		o.unanswered = err
	}
	reason, level := err.Error(), zap.WarnLevel
	_, aboutToken := errors.AsType[*oauth.Error](err)
	switch long := time.Since(o.since) >= ordinaryOutage; {
	case aboutToken:
		level = zap.DebugLevel // the node logs it once for all connections
	case needsOperator(err):
		level = zap.ErrorLevel
	case o.idle:
		level = zap.DebugLevel // brokers close idle connections (connections.max.idle.ms)
	case !long && (portClosed(err) || !c.served || stopped):
		level = zap.InfoLevel // the broker is starting or stopping
	case long && !o.warned:
		o.warned, o.logged = true, ""
	}
	if reason == o.logged {
		level = zap.DebugLevel
	}
	o.logged = reason
	c.log.Log(level, "disconnected from broker", zap.String("address", addr), zap.Error(err))
}

// closedByBroker reports whether a connection has ended because the broker has closed it.
func closedByBroker(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrClosedPipe) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// logConnected logs a new connection. If the broker has closed the last one instead of answering, it has not stopped, but may reject the request,
// for example because it is too large.
func (c *channel) logConnected(addr string, s *session) {
	level := zap.InfoLevel
	if c.outage.idle {
		level = zap.DebugLevel
	}
	if err := c.outage.unanswered; err != nil {
		c.log.Warn("the broker closed the last connection instead of answering a request", zap.String("address", addr), zap.Error(err))
	}
	c.outage.logged, c.outage.unanswered = "", nil
	c.log.Log(level, "connected to broker", zap.String("address", addr), zap.Uint64("conn", s.conn),
		zap.Int16s("highest_versions", s.versions[:]))
}
