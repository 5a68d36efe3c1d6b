package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"time"

	"baton/analysis/verdict"
)

// Forwarder is the part of a Node that knows the other Batons.
type Forwarder interface {
	// Active returns how to reach the active Baton, nil if that is this one or none is. The error says which Baton on which host to ask instead. remote: the
	// request came from another host without authentication, so it must not reach a Baton that listens on loopback only.
	Active(remote bool) (*Peer, error)
}

const (
	// forwardedBy is the header of a forwarded request. Such a request is not forwarded again.
	forwardedBy = "Baton-Forwarded"
	// notBegunHeader is the header of a response whose error NotBegun has marked.
	notBegunHeader = "Baton-Not-Begun"
)

var errActiveChanged = NotBegun(Unreachable("the active controller has changed; try again"))

const (
	// maxForwarding limits concurrent requests to the active Baton.
	maxForwarding = 16
	// connectWait is how long a query waits for a connection to the active Baton if it can go through ZooKeeper instead.
	connectWait = 1500 * time.Millisecond
)

func isForwarded(r *http.Request) bool { return r.Header.Get(forwardedBy) != "" }

// byActive returns the handler of a query that only the active Baton can answer. A standby forwards it. It has checked the client's access
// already; the active Baton then checks that of the standby, which is a reader.
func byActive(serve handler) passable {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		if err := s.untilBegun(r, nil, func() error { return s.answerQuery(w, r, serve) }); err != nil {
			writeError(w, http.StatusServiceUnavailable, err)
		}
	}
}

// attempt is a response that stays empty if the handler's error is marked by NotBegun, so that the request can be tried again.
type attempt struct {
	http.ResponseWriter
	notBegun error
}

// Unwrap is for http.ResponseController.
func (a *attempt) Unwrap() http.ResponseWriter { return a.ResponseWriter }

// answerQuery sends the response of the active Baton. If it returns an error, it has sent nothing.
func (s *Server) answerQuery(w http.ResponseWriter, r *http.Request, serve handler) error {
	ctx, cancel := context.WithTimeout(r.Context(), snapshotWait)
	defer cancel()
	other, err := s.askOther(ctx, r, r.URL.RequestURI(), func(resp *http.Response) error {
		defer limitWriting(w)()
		w.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
		w.WriteHeader(resp.StatusCode)
		if _, err := io.Copy(w, resp.Body); err != nil {
			panic(http.ErrAbortHandler) // the client must not take half of a response for all of it
		}
		return nil
	})
	if other {
		return err
	}
	here := &attempt{ResponseWriter: w}
	serve(s, here, r)
	return here.notBegun
}

// askOther sends a query to the active Baton for the client of r, and calls read with the response. If this Baton or none is active, it
// does nothing and returns false.
func (s *Server) askOther(ctx context.Context, r *http.Request, uri string, read func(*http.Response) error) (other bool, _ error) {
	peer, err := s.activePeer(r)
	switch {
	case peer == nil && err == nil:
		return false, nil
	case isForwarded(r):
		return true, errActiveChanged
	}
	select {
	case s.forwardSlots <- struct{}{}:
		defer func() { <-s.forwardSlots }()
	case <-ctx.Done():
		return true, Unreachable("timed out waiting for other requests to the active controller")
	}
	relay := s.relayFor(r)
	var resp *http.Response
	if err == nil {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		if relay != nil { // a firewall may drop the packets
			slow := time.AfterFunc(connectWait, cancel)
			defer slow.Stop()
			ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { slow.Stop() }})
		}
		resp, err = peer.query(ctx, uri)
	}
	if err != nil && relay != nil {
		resp, err = pass(ctx, relay, passed{Method: http.MethodGet, URI: uri, Principal: principalOf(ctx)}, err)
	}
	if err != nil {
		return true, err
	}
	defer closeBody(resp)
	if resp.Header.Get(notBegunHeader) != "" {
		return true, NotBegun(responseError(resp, theActive))
	}
	return true, read(resp)
}

// theActive names the source of a forwarded response.
const theActive = "the active Baton"

// fetchOther is askOther for a small response, which it decodes.
func fetchOther[T any](ctx context.Context, s *Server, r *http.Request, uri string, wait time.Duration) (v T, other bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	other, err = s.askOther(ctx, r, uri, func(resp *http.Response) (err error) {
		if resp.StatusCode != http.StatusOK {
			return Unreachable("the active Baton responded: %w", responseError(resp, "it"))
		}
		v, err = decode[T](resp, nil, theActive)
		return err
	})
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = Unreachable("%s within %v", verdict.NoAnswer, wait)
	}
	return v, other, err
}

// query forwards a query. It returns an error if the peer cannot be reached, or does not let this Baton read.
func (p *Peer) query(ctx context.Context, uri string) (*http.Response, error) {
	resp, err := p.send(ctx, uri, true)
	if err != nil {
		return nil, Unreachable("this Baton is not the active controller, and cannot connect to the active one: %w", err)
	}
	if isDenied(resp) {
		defer closeBody(resp)
		return nil, fmt.Errorf("the active Baton responded: %w", p.errorOf(resp))
	}
	return resp, nil
}

// send sends a GET request, and returns the response whatever its status is.
func (p *Peer) send(ctx context.Context, uri string, forwarded bool) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.addr+uri, nil)
	if err != nil {
		return nil, err
	}
	if forwarded {
		r.Header.Set(forwardedBy, "1")
	}
	resp, err := p.http.Do(r)
	if failed, ok := errors.AsType[*url.Error](err); ok { // its URL has http even if the dialer adds TLS
		err = fmt.Errorf("admin.listener %s: %w", p.addr, failed.Err)
	}
	return resp, err
}
