package relay

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/admin"
	"baton/zkstore"
)

// side is one side of an exchange in memory.
type side struct {
	t       *testing.T
	out, in chan []byte
}

func (s side) Send(_ context.Context, m []byte) error {
	if len(m) > zkstore.MaxMessage {
		s.t.Errorf("a message has %d bytes", len(m))
	}
	s.out <- m
	return nil
}

func (s side) Receive(ctx context.Context) ([]byte, error) {
	select {
	case m := <-s.in:
		return m, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// ask runs an exchange in which the standby takes a while between ready and begin.
func ask(t *testing.T, delay time.Duration, handle func(context.Context, *spool)) (io.Reader, error) {
	ctx, there, back := t.Context(), make(chan []byte, 1), make(chan []byte, 1)
	go func() { _ = serve(ctx, side{t, back, there}, handle) }()
	x := side{t, there, back}
	if err := awaitReady(ctx, x, "Baton 1"); err != nil {
		return nil, err
	}
	time.Sleep(delay)
	r, err := begin(ctx, x, "Baton 1")
	if err != nil {
		return nil, err
	}
	return r.open(func() (string, []byte, error) { return say(ctx, x, wordNext, nil) }, func() {})
}

func TestALateConfirmationBeginsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := 0
		handle := func(context.Context, *spool) { begun++ }
		if _, err := ask(t, beginWait+time.Millisecond, handle); !admin.IsNotBegun(err) || begun != 0 {
			t.Errorf("too late: begun %d times, %v", begun, err)
		}
		if _, err := ask(t, beginWait, handle); err != nil || begun != 1 {
			t.Errorf("in time: begun %d times, %v", begun, err)
		}
	})
}

func TestProgressArrivesBeforeTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, err := ask(t, 0, func(ctx context.Context, w *spool) {
			_, _ = io.WriteString(w, "first")
			_ = w.Flush()
			<-ctx.Done()
		})
		got := make([]byte, 5)
		if err == nil {
			_, err = io.ReadFull(r, got)
		}
		if err != nil || string(got) != "first" {
			t.Errorf("%q, %v", got, err)
		}
	})
}

func TestSizesOfResponses(t *testing.T) {
	noise := make([]byte, maxResponse+1<<20) // it cannot be compressed
	_, _ = rand.Read(noise)
	large := noise[:3*maxContent]
	r, err := ask(t, 0, func(_ context.Context, w *spool) { _, _ = w.Write(large) })
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, large) {
		t.Errorf("%d of %d bytes, %v", len(got), len(large), err)
	}
	_, err = ask(t, 0, func(_ context.Context, w *spool) { _, _ = w.Write(noise) })
	if err == nil || admin.IsNotBegun(err) || !strings.Contains(err.Error(), "on the host of the active Baton") {
		t.Errorf("a response that is too large: %v", err)
	}
}

func TestInvalidRequests(t *testing.T) {
	for want, first := range map[string][]byte{
		"expected a request, found":     []byte("drain 1"),
		"expected a compressed request": message(wordRequest, []byte("drain 1")),
		"expected a request of at most": message(wordRequest, compress(make([]byte, maxRequest+1))),
	} {
		if _, err := collect(t.Context(), nil, first); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

func TestLargeRequestsPassInParts(t *testing.T) {
	request := make([]byte, 3*maxContent) // it cannot be compressed
	_, _ = rand.Read(request)
	ctx, there, back := t.Context(), make(chan []byte, 1), make(chan []byte, 1)
	messages, got := split(compress(request)), make(chan []byte, 1)
	go func() {
		x := side{t, back, there}
		collected, _ := collect(ctx, x, messages[0])
		got <- collected
		_ = x.Send(ctx, message(wordReady, nil))
	}()
	if err := awaitReady(ctx, side{t, there, back}, "Baton 1", messages[1:]...); err != nil || !bytes.Equal(<-got, request) {
		t.Errorf("the request has not arrived in %d parts: %v", len(messages), err)
	}
}
