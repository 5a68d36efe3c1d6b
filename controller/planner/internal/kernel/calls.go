package kernel

import (
	"fmt"
	"maps"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/internal/phrase"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Reply answers an open call.
func (ctx *Context) Reply(token uint64, body api.ReplyBody) {
	delete(ctx.Calls, token)
	ctx.Plan.Replies = append(ctx.Plan.Replies, api.Reply{Token: token, Body: body})
}

// ItemsCall is the common part of calls with several items. They are answered when no item is pending, at the latest at the deadline.
type ItemsCall struct {
	Token    uint64
	Pending  map[int]bool // items not answered yet, by index
	deadline api.Millis
	HurryAt  api.Millis // when the waits end that only improve the call's success
	// order has the items that were pending when all were looked at last, and checkAllAt is when that happens again.
	order      []int
	checkAllAt api.Millis
}

// checkItemsEvery is how often all items of a call are looked at. In between, the first one that is not ready shows that the call has to
// wait. A call with thousands of items lasts thousands of steps.
const checkItemsEvery api.Millis = 100

// ItemsCall returns a call without pending items that ends after timeout.
func (ctx *Context) ItemsCall(token uint64, timeout api.Millis) ItemsCall {
	return ItemsCall{Token: token, Pending: map[int]bool{}, deadline: ctx.Now + timeout, HurryAt: ctx.HurryAt(timeout)}
}

// HurryAt returns when the waits of a new call end that only improve its success. Java's admin client gives up at the very time-out that
// it has sent, so only an error may take that long. A call without a time-out does not wait for its result.
func (ctx *Context) HurryAt(timeout api.Millis) api.Millis {
	if timeout <= 0 {
		return Never
	}
	return ctx.Now + timeout/2
}

// Finished removes the items that are ready from Pending, and reports whether the call can be answered: none is left, or its deadline has
// passed. It runs in each step, so it usually stops at the first item that is not ready, and looks at all only in each checkItemsEvery. At
// the deadline it has to look at all, because those that stay pending are answered with a time-out.
func (c *ItemsCall) Finished(now api.Millis, ready func(i int) bool) bool {
	for len(c.order) > 0 && (!c.Pending[c.order[0]] || ready(c.order[0])) {
		delete(c.Pending, c.order[0])
		c.order = c.order[1:]
	}
	if len(c.order) == 0 || now >= min(c.checkAllAt, c.deadline) {
		maps.DeleteFunc(c.Pending, func(i int, _ bool) bool { return ready(i) })
		c.order, c.checkAllAt = ordered.Keys(c.Pending), now+checkItemsEvery
	}
	return len(c.Pending) == 0 || now >= c.deadline
}

// StaleEpoch reports whether a request has another broker epoch than the broker's registration. It also does if the broker is not
// registered.
func (ctx *Context) StaleEpoch(broker int32, e epoch.Broker) bool {
	b := ctx.Image.Broker(broker)
	return b == nil || b.Epoch != e
}

// Rejection is why an item of a call is refused, with Kafka's error.
type Rejection struct {
	Code *kerr.Error
	Text string
}

// maxRefusal is the maximum length of an error message in bytes. The message may quote a name or a list from the request, and Kafka's
// protocol limits a string to 32767 bytes.
const maxRefusal = 8_000

// Refuse returns a rejection whose text fits into a response.
func Refuse(code *kerr.Error, format string, args ...any) *Rejection {
	return &Rejection{code, Truncate(fmt.Sprintf(format, args...))}
}

// Truncate shortens an error message so that it fits into a response.
func Truncate(text string) string { return phrase.ShortenBytes(text, maxRefusal) }
