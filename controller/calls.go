package controller

import (
	"context"
	"errors"

	"baton/controller/api"
)

// Call passes a call to the machine and waits for the reply.
func (t *Term) Call(ctx context.Context, body api.CallBody) (api.ReplyBody, error) {
	select {
	case <-t.ready:
	case <-t.done:
		return nil, api.ErrNotActive
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if !servedToTheEnd(body) {
		if err := t.admin.begin(ctx, t.done); err != nil {
			return nil, err
		}
		defer t.admin.end()
	}
	ch := make(chan api.ReplyBody, 1)
	t.mu.Lock()
	t.token++
	token := t.token
	t.calls[token] = ch
	t.mu.Unlock()
	call := api.Call{Token: token, Body: body}
	if err := t.queue.add(entry{event: call, class: classOf(call)}); err != nil {
		t.forget(token)
		return nil, err
	}
	select {
	case r, ok := <-ch:
		if !ok {
			return nil, api.ErrNotActive
		}
		return r, nil
	case <-ctx.Done():
		t.forget(token)
		return nil, ctx.Err()
	}
}

func (t *Term) forget(token uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.calls, token)
}

// endCalls replies to all waiting calls. reason is never nil.
func (t *Term) endCalls(reason error) {
	rest := t.queue.close()
	unwritten := t.applyResults(rest, errors.Is(reason, errResigning)) && !t.exec.unanswered.Load()
	t.exec.deliver(t.machine.Step(t.now(), api.RoleLost{Reason: reason.Error(), Unwritten: unwritten}).Replies)
	for _, e := range rest {
		if c, ok := e.event.(api.Call); ok {
			t.exec.deliver(t.machine.Step(t.now(), c).Replies)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for token, ch := range t.calls {
		close(ch) // calls that were not in the queue any more
		delete(t.calls, token)
	}
}

// applyResults passes the machine the results of writes that the event loop has not reached, as long as calls wait. Only the replies of its
// plans take effect. It reports whether the machine has all results.
func (t *Term) applyResults(rest []entry, resigned bool) bool {
	for _, e := range rest {
		if _, ok := e.event.(api.Committed); !ok {
			continue
		}
		if resigned || !t.hasCalls() {
			return false
		}
		plan := t.machine.Step(t.now(), e.event)
		t.exec.deliver(plan.Replies)
		resigned = plan.Resign != ""
	}
	return true
}

func (t *Term) hasCalls() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.calls) > 0
}
