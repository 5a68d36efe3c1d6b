package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/controller/api"

	"github.com/twmb/franz-go/pkg/kerr"
)

func codeOf(e *kerr.Error) int16 {
	if e == nil {
		return 0
	}
	return e.Code
}

var errReply = errors.New("unexpected reply from the controller")

// callTimed calls the controller with a request that has a timeout of its own. If this process is not the active
// controller, or the timeout has passed, it returns the error code for every item of the request in failed. Normally
// the planner answers REQUEST_TIMED_OUT at the client's timeout. The later limit here applies only during a takeover.
func callTimed[T api.ReplyBody](ctx context.Context, r *request, body api.CallBody, timeout api.Millis) (reply T, failed *kerr.Error, err error) {
	reply, err = callWithin[T](ctx, r, body, r.cfg.CallTimeout+time.Duration(min(max(timeout, 0), 600_000))*time.Millisecond)
	failed, err = errorCode(err)
	return reply, failed, err
}

// errorCode returns the error code for an error of the controller, or the error itself if clients have no code for it.
func errorCode(err error) (*kerr.Error, error) {
	switch {
	case errors.Is(err, api.ErrNotActive):
		return kerr.NotController, nil
	case errors.Is(err, context.DeadlineExceeded):
		return kerr.RequestTimedOut, nil
	}
	return nil, err
}

// callAs calls the controller and waits no longer than its sender would.
func callAs[T api.ReplyBody](ctx context.Context, r *request, body api.CallBody) (T, error) {
	return callWithin[T](ctx, r, body, r.cfg.CallTimeout)
}

func callWithin[T api.ReplyBody](ctx context.Context, r *request, body api.CallBody, limit time.Duration) (zero T, _ error) {
	if r.undecided != nil { // the client gets no response, so it must not have changed anything
		return zero, r.undecided
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	reply, err := r.ctl.Call(ctx, body)
	if err != nil {
		return zero, err
	}
	t, ok := reply.(T)
	if !ok {
		return zero, fmt.Errorf("%w: %T", errReply, reply)
	}
	return t, nil
}
