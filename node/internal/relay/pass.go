package relay

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"

	"baton/admin"
	"baton/node/internal/batons"
	"baton/node/internal/role"
	"baton/node/internal/session"
)

// This file is the standby's side.

var errMoved = errors.New("the controller role has moved")

// Pass implements admin.Relay.
func (r *Relay) Pass(ctx context.Context, request []byte, repeatable bool) (_ io.ReadCloser, err error) {
	st := r.Role.State()
	if !session.OtherBatonIsActive(st.View, r.Env.ID()) {
		return nil, admin.NotBegun(admin.ErrNoRelay)
	}
	to := st.View.Controller.Owner
	active := memberOf(st.View, to)
	switch {
	case active == nil: // it has just ended
		return nil, admin.NotBegun(admin.ErrNoRelay)
	case st.Session == nil:
		return nil, admin.ErrNoRelay
	case !st.Session.LeaseValid():
		return nil, admin.Unreachable("nothing was changed: ZooKeeper has not confirmed the session of this Baton recently")
	}
	packed := compress(request)
	if len(packed) > maxUpload {
		return nil, admin.Refused("the request is too large to be passed on through ZooKeeper: run the command on %s", batons.Location(*active))
	}

	// A Baton that loses the role still answers what it has begun, as after a hand-back. One whose session has ended never will.
	name := batons.Label(*active)
	ended := fmt.Errorf("the ZooKeeper session of %s or of this Baton has ended", name)
	ctx, end := r.until(ctx, ended, func(st role.State) bool { return memberOf(st.View, to) == nil })
	defer func() {
		if err != nil {
			end()
		}
	}()
	whileActive, stop := r.until(ctx, errMoved, func(st role.State) bool {
		return st.View.Controller == nil || st.View.Controller.Owner != to
	})
	defer stop()

	messages := split(packed)
	x, err := st.Session.OpenExchange(ctx, to, messages[0])
	if err != nil {
		return nil, admin.NotBegun(admin.Unreachable("cannot pass the request to %s on %s: %w", name, batons.Location(*active), err))
	}
	if err := awaitReady(whileActive, x, name, messages[1:]...); err != nil {
		return nil, err
	}
	waiting := ctx
	if repeatable {
		waiting = whileActive
	}
	first, err := begin(waiting, x, name)
	if err != nil && repeatable && whileActive.Err() != nil {
		return nil, admin.NotBegun(admin.Unreachable("%s has not answered: %w", name, context.Cause(whileActive)))
	} else if err != nil {
		return nil, err
	}
	return first.open(func() (string, []byte, error) { return say(ctx, x, wordNext, nil) }, end)
}

// until returns a context that ends with a cause as soon as the role's state satisfies over.
func (r *Relay) until(ctx context.Context, cause error, over func(role.State) bool) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		_, _ = r.Role.Await(ctx, over) // with an error, ctx has ended or the process stops
		cancel(cause)
	}()
	return ctx, func() { cancel(nil) }
}

// split returns the messages of a compressed request.
func split(packed []byte) (messages [][]byte) {
	for ; len(packed) > maxContent; packed = packed[maxContent:] {
		messages = append(messages, message(wordUpload, packed[:maxContent]))
	}
	return append(messages, message(wordRequest, packed))
}

// awaitReady sends the remaining messages of a request, and waits until the active Baton has seen it. After an error, that has not begun
// it and never will.
func awaitReady(ctx context.Context, x turns, name string, remaining ...[]byte) error {
	limit := readyWait
	if len(remaining) > 0 {
		limit = partWait
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("%v have passed", limit))
	defer cancel()
	word, why, err := receive(ctx, x)
	for ; err == nil && word == wordNext && len(remaining) > 0; remaining = remaining[1:] {
		if err = x.Send(ctx, remaining[0]); err == nil {
			word, why, err = receive(ctx, x)
		}
	}
	switch err = cmp.Or(err, context.Cause(ctx)); {
	case err != nil:
		return admin.NotBegun(admin.Unreachable("%s has not taken the request from ZooKeeper: %w", name, err))
	case word == wordReady:
		return nil
	case word == wordRetry:
		return admin.NotBegun(admin.Unreachable("%s has not taken the request: %s", name, why))
	}
	return admin.Refused("nothing was changed: %s has refused the request: %s", name, why)
}

// begin lets the active Baton carry out a request, and waits for the start of its response.
func begin(ctx context.Context, x turns, name string) (*response, error) {
	word, content, err := say(ctx, x, wordBegin, nil)
	if err == nil && word == wordRetry {
		return nil, admin.NotBegun(admin.Unreachable("%s has not begun the request: %s", name, content))
	}
	out := &response{}
	if err := out.add(word, content, err); err != nil {
		return nil, admin.Unanswered(err)
	}
	return out, nil
}

// response reads the parts of a response, and fetches each when it is needed.
type response struct {
	part bytes.Reader
	last bool
	next func() (word string, content []byte, err error)
}

// add takes the next message of the active Baton.
func (r *response) add(word string, content []byte, err error) error {
	switch {
	case err != nil:
		return err
	case word == wordFailed:
		return errors.New(string(content))
	case word != wordPart && word != wordLast:
		return fmt.Errorf("expected a part of the response, found %.40q", word)
	}
	r.part.Reset(content)
	r.last = word == wordLast
	return nil
}

func (r *response) Read(p []byte) (int, error) {
	for r.part.Len() == 0 && !r.last {
		if err := r.add(r.next()); err != nil {
			return 0, err
		}
	}
	return r.part.Read(p)
}

// open returns the response as the active Baton has written it. Closing that calls end.
func (r *response) open(next func() (string, []byte, error), end func()) (io.ReadCloser, error) {
	r.next = next
	plain, err := gzip.NewReader(r)
	if err != nil {
		return nil, admin.Unanswered(err)
	}
	return closer{plain, end}, nil
}

type closer struct {
	io.Reader
	end func()
}

func (c closer) Close() error {
	c.end()
	return nil
}

func compress(plain []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write(plain) // a bytes.Buffer returns no errors
	_ = w.Close()
	return b.Bytes()
}
