package replicalogs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/kafka/wire"
)

// The reasons have no figures that vary, so that an alarm that quotes them is not raised again and again.
var (
	errThrottled = errors.New("throttled by the broker's quota for clients")
	errTimeUp    = errors.New("no answer in time")
	errMissing   = errors.New("its response does not contain the partition")
)

// conn is a connection to a broker with one request at a time. The first request opens it. After an error, all requests fail with that
// error.
type conn struct {
	m    Measurer
	addr string
	// life ends when a request takes too long, or the caller's time is up. That ends a request to a broker that hangs.
	life context.Context
	end  context.CancelCauseFunc

	wire *wire.Conn // nil until the first request
	err  error
	// mutedUntil is when a broker that has throttled a response reads the next request. It is zero if none was throttled.
	mutedUntil time.Time
	// newestFetch is the broker's highest version of Fetch, 0 if it was not asked yet.
	newestFetch int16
	// epochs and batches limit the logs in a Fetch that reads the leader epoch cache, and in one that reads records.
	epochs, batches window
}

func (m Measurer) connTo(ctx context.Context, addr string) *conn {
	c := &conn{m: m, addr: addr, epochs: perRequest, batches: firstBatches}
	c.life, c.end = context.WithCancelCause(ctx)
	return c
}

func (c *conn) close() {
	c.end(nil)
	if c.wire != nil {
		c.wire.Close()
	}
}

// ask sends a request, as soon as the broker's quota allows that. The next request overwrites the records in the response.
func (c *conn) ask(req kmsg.Request) (resp kmsg.Response, err error) {
	if c.err == nil {
		c.err = c.awaitQuota()
	}
	if c.err == nil && c.wire == nil {
		c.err = c.limited("connect", c.open)
	}
	if c.err == nil {
		c.err = c.limited(kmsg.NameForKey(req.Key()), func() error {
			return c.wire.AskAndRead(c.life, req, func(body []byte) error {
				resp, err = wire.DecodeResponse(req.Key(), req.GetVersion(), body)
				return err
			})
		})
	}
	if c.err != nil {
		return nil, c.err
	}
	if t, ok := resp.(kmsg.ThrottleResponse); ok {
		if ms, _ := t.Throttle(); ms > 0 {
			c.mutedUntil = time.Now().Add(time.Duration(ms) * time.Millisecond)
		}
	}
	return resp, nil
}

func (c *conn) open() error {
	nc, err := c.m.Dial(c.life, c.addr)
	if err == nil {
		c.wire = wire.NewConn(nc)
	}
	return err
}

// awaitQuota waits for the throttle time of the last response. If that ends too late it fails at once, so that finished logs are not held
// back.
func (c *conn) awaitQuota() error {
	wait := time.Until(c.mutedUntil)
	if wait <= 0 {
		return nil
	}
	if deadline, ok := c.life.Deadline(); ok && deadline.Before(c.mutedUntil) || !sleep.For(c.life, wait) {
		return errThrottled
	}
	return nil
}

func (c *conn) wasThrottled() bool { return !c.mutedUntil.IsZero() }

// noAnswer is the error of a request that has timed out.
type noAnswer time.Duration

func (d noAnswer) Error() string { return fmt.Sprintf("no answer within %s", time.Duration(d)) }

// limited does one step within the time-out of a request.
func (c *conn) limited(step string, do func() error) error {
	timedOut := noAnswer(c.m.timeout())
	timer := time.AfterFunc(c.m.timeout(), func() { c.end(timedOut) })
	defer timer.Stop()
	switch err := do(); {
	case err == nil:
		return nil
	case c.life.Err() == nil:
		return fmt.Errorf("%s: %w", step, err)
	case errors.Is(context.Cause(c.life), timedOut):
		return timedOut
	case c.wasThrottled():
		return errThrottled
	}
	return errTimeUp
}

// refused returns the text for an error code.
func refused(code int16) string {
	switch err := kerr.TypedErrorForCode(code); err {
	case kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition:
		return "it has not opened the log: " + err.Message
	case kerr.TopicAuthorizationFailed:
		return "Baton's user lacks the permission DESCRIBE or READ on the topic: " + err.Message
	case nil:
		return fmt.Sprintf("error %d", code)
	default:
		return err.Message
	}
}
