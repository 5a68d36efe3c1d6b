package server

import (
	"context"
	"strings"
	"time"

	"baton/cluster/quota"
	"baton/controller/api"
	"baton/internal/sleep"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Quotas on controller_mutation_rate (KIP-599). As with brokers, a client over its quota gets a throttle time, and
// its connection is not read during that time, because older clients do not know the field and newer ones may ignore
// it. From a certain version on, such requests are rejected with THROTTLING_QUOTA_EXCEEDED, which older clients would
// take for a failure.

// anonymous is the principal of clients on a listener without authentication.
const anonymous = "ANONYMOUS"

// caller identifies the sender of a request. From version strictFrom on, the request is rejected if the client is
// over its quota.
func (r *request) caller(strictFrom int16) api.Caller {
	_, user, _ := strings.Cut(r.principal, ":") // quotas are for names, whatever the type of the principal
	return api.Caller{Client: quota.Client{User: user, ID: r.clientID}, Strict: r.version >= strictFrom}
}

// neverRefused is a strictFrom for topics that are created automatically: they count towards the quota, but are
// always created.
const neverRefused = 1<<15 - 1

// throttleTime returns the throttle time in a response.
func throttleTime(resp kmsg.Response) time.Duration {
	var ms int32
	if t, ok := resp.(kmsg.ThrottleResponse); ok {
		ms, _ = t.Throttle()
	}
	return time.Duration(ms) * time.Millisecond
}

// throttle reads nothing from the connection for the throttle time, at most for the idle timeout.
func (c *conn) throttle(ctx context.Context, key kmsg.Key, wait time.Duration) {
	if wait <= 0 {
		return
	}
	c.cfg.Metrics.Throttled(key.Int16())
	sleep.For(ctx, min(wait, c.cfg.IdleTimeout))
}
