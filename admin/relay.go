package admin

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"go.uber.org/zap"

	"baton/internal/backoff"
	"baton/internal/sleep"
)

// Relay is the part of a Node that passes requests to the active Baton through ZooKeeper. It does not look into requests and responses.
type Relay interface {
	// Pass delivers a request at most once, and returns the response. An error that NotBegun has marked proves that the request was not
	// carried out, unless it is repeatable: that is given up when the role moves.
	Pass(ctx context.Context, request []byte, repeatable bool) (io.ReadCloser, error)
	// AnswerWith sets the function for the requests of other Batons.
	AnswerWith(Answerer)
	// RecordUnanswered adds a command to the journal that the active Baton may not have recorded.
	RecordUnanswered(command string, req Request, begun time.Time, err error)
}

// Answerer writes the response to a request that the Baton via has passed on. ctx ends when that Baton no longer waits.
type Answerer func(ctx context.Context, via string, request []byte, w io.Writer, flush func() error)

// ErrNoRelay is the error of Relay.Pass if no other Baton is active, or if this one has no session.
var ErrNoRelay = errors.New("no other Baton takes requests through ZooKeeper")

// moveWait is how long a request waits for an active Baton. A failover can take a session timeout, which is 18 s by default.
const moveWait = 30 * time.Second

var movePauses = backoff.Doubling[time.Duration]{First: 20 * time.Millisecond, Max: time.Second}

// passed is a request on its way through ZooKeeper.
type passed struct {
	Method    string          `json:"method"`
	URI       string          `json:"uri"`
	Principal string          `json:"principal,omitempty"` // of the client's certificate; absent: the client is on the standby's host
	Body      json.RawMessage `json:"body,omitempty"`
}

// passedHead is the first line of the response. The body follows it.
type passedHead struct {
	Status int         `json:"status"`
	Header http.Header `json:"header"`
}

type viaKey struct{}

// relayFor returns the way through ZooKeeper for a request, or nil if it must not use that. Only a client that may send commands to this
// Baton uses it: such a client could as well make this Baton the active one.
func (s *Server) relayFor(r *http.Request) Relay {
	if !isForwarded(r) && s.mayCommand(r) {
		return s.node
	}
	return nil
}

// untilBegun repeats try while it provably changes nothing because the role is moving, for at most moveWait. Clients that may only read
// get the first error. progress may be nil.
func (s *Server) untilBegun(r *http.Request, progress func(string), try func() error) error {
	start, err := time.Now(), try()
	if !IsNotBegun(err) || s.relayFor(r) == nil {
		return err
	}
	for n := 0; IsNotBegun(err) && time.Since(start) < moveWait; n++ {
		if progress != nil && time.Since(start) > time.Second {
			progress(fmt.Sprintf("waiting for up to %v for the active Baton: %v", moveWait, err))
			progress = nil
		}
		if !sleep.For(r.Context(), movePauses.Pause(n)) {
			break
		}
		err = try()
	}
	return err
}

// runAnywhere runs a command on this Baton, or on the active one if it needs that.
func (s *Server) runAnywhere(r *http.Request, name string, do commandFunc, b body, progress func(string)) (result any, _ error) {
	ctx, begun, relay := r.Context(), time.Now(), s.relayFor(r)
	var last Line // of the active Baton
	unanswered := false
	err := s.untilBegun(r, progress, func() (err error) {
		result, err = s.runHere(ctx, name, do, b, progress)
		if unanswered = IsNotBegun(err) && relay != nil; unanswered {
			last, err = passCommand(ctx, relay, r.URL.RequestURI(), b, progress, err)
		}
		return err
	})
	switch {
	case !unanswered:
		return result, err
	case err == nil && last.Result == nil:
		return nil, last.err()
	case err == nil:
		return last.Result, last.err()
	case IsNotBegun(err):
		err = fmt.Errorf("nothing was changed: %w", err)
	}
	relay.RecordUnanswered(name, Request{Who: sender(ctx, b.Who), Why: b.Why}, begun, err)
	return nil, err
}

// passCommand returns the last line of the active Baton's response to a command. instead is the error if there is no relay.
func passCommand(ctx context.Context, relay Relay, uri string, b body, progress func(string), instead error) (Line, error) {
	text, err := json.Marshal(b)
	if err != nil {
		return Line{}, fmt.Errorf("request: %w", err)
	}
	resp, err := pass(ctx, relay, passed{Method: http.MethodPost, URI: uri, Principal: principalOf(ctx), Body: text}, instead)
	if err != nil {
		return Line{}, err
	}
	defer closeBody(resp)
	switch {
	case resp.Header.Get(notBegunHeader) != "":
		return Line{}, NotBegun(responseError(resp, theActive))
	case resp.StatusCode == http.StatusNotFound:
		return Line{}, Refused("nothing was changed: the active Baton has an older release, which does not know %s", uri)
	case resp.StatusCode != http.StatusOK:
		return Line{}, responseError(resp, theActive)
	}
	last, err := lastLine(resp.Body, progress)
	if err != nil {
		return last, Unanswered(err)
	}
	return last, nil
}

// Unanswered returns the error for a request that the active Baton may have carried out.
func Unanswered(cause error) error {
	// The cause is not wrapped, so that no mark of it says that the request was not begun.
	return Unreachable("the active Baton has not answered, so the outcome is unknown; see `baton status` and `baton history`: %s",
		cause.Error())
}

// pass sends a request through ZooKeeper. instead is the error if there is no relay.
func pass(ctx context.Context, relay Relay, p passed, instead error) (*http.Response, error) {
	request, err := json.Marshal(p)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	answer, err := relay.Pass(ctx, request, p.Method == http.MethodGet)
	switch {
	case errors.Is(err, ErrNoRelay) && IsNotBegun(err):
		return nil, NotBegun(instead)
	case errors.Is(err, ErrNoRelay):
		return nil, instead
	case err != nil:
		return nil, err
	}
	var head passedHead
	rest := bufio.NewReader(answer)
	line, err := rest.ReadSlice('\n')
	if err = cmp.Or(err, json.Unmarshal(line, &head)); err != nil || http.StatusText(head.Status) == "" {
		_ = answer.Close()
		return nil, Unanswered(cmp.Or(err, fmt.Errorf("invalid status %d", head.Status)))
	}
	return &http.Response{StatusCode: head.Status, Status: http.StatusText(head.Status), Header: head.Header, Body: struct {
		io.Reader
		io.Closer
	}{rest, answer}}, nil
}

// answerPassed returns the function that serves the requests of other Batons with h.
func (s *Server) answerPassed(h http.Handler) Answerer {
	return func(ctx context.Context, via string, request []byte, out io.Writer, flush func() error) {
		defer func() { // as net/http does: a fault in a handler must not end the active controller
			if fault := recover(); fault != nil {
				s.log.Error("panic in the request of another Baton", zap.Any("panic", fault), zap.Stack("stack"))
			}
		}()
		w := &passedResponse{out: out, flush: flush, header: http.Header{}}
		var p passed
		var r *http.Request
		err := json.Unmarshal(request, &p)
		if err == nil {
			ctx = context.WithValue(context.WithValue(ctx, viaKey{}, via), principalKey{}, p.Principal)
			r, err = http.NewRequestWithContext(ctx, p.Method, p.URI, bytes.NewReader(p.Body))
		}
		if err != nil {
			writeError(w, http.StatusBadRequest, Usage("invalid request from %s: %w", via, err))
			return
		}
		r.RemoteAddr, r.Header = via, http.Header{forwardedBy: {"1"}, "Content-Type": {"application/json"}}
		h.ServeHTTP(w, r)
	}
}

// passedResponse is the http.ResponseWriter for a request that came through ZooKeeper.
type passedResponse struct {
	out    io.Writer
	flush  func() error
	header http.Header
	began  bool
}

func (w *passedResponse) Header() http.Header { return w.header }

func (w *passedResponse) WriteHeader(status int) {
	if !w.began {
		w.began = true
		_ = json.NewEncoder(w.out).Encode(passedHead{status, w.header}) // the next Write returns the error
	}
}

func (w *passedResponse) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.out.Write(p)
}

// FlushError is for http.ResponseController.
func (w *passedResponse) FlushError() error { return w.flush() }
