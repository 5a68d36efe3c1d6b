package admin

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// relaying is a Node whose requests reach another one as if through ZooKeeper.
type relaying struct {
	*fakeNode
	to       *relaying // nil: it is active
	answerer Answerer
	passed   int
	drained  []Request
}

func (n *relaying) AnswerWith(a Answerer) { n.answerer = a }

func (n *relaying) Pass(ctx context.Context, request []byte, _ bool) (io.ReadCloser, error) {
	var response bytes.Buffer
	n.passed++
	n.to.answerer(ctx, "Baton 2", request, &response, func() error { return nil })
	return io.NopCloser(&response), nil
}

func (n *relaying) Active(bool) (*Peer, error) {
	if n.to == nil {
		return nil, nil // as documented
	}
	return nil, NotBegun(Unreachable("connect to Baton 1"))
}

func (n *relaying) Drain(_ context.Context, _ Drain, req Request) error {
	_, err := n.Active(false)
	if err == nil {
		n.drained = append(n.drained, req)
	}
	return err
}

func commanders(names ...string) Options {
	return Options{TLS: &TLS{Principals: func() Principals { return Principals{Commanders: names, Own: "User:baton"} }}}
}

func TestWhoMayPassRequests(t *testing.T) {
	for name, c := range map[string]struct {
		over              transport
		principal, header string
		remote            bool
		active            Options
		passes            bool
		who, refusal      string
	}{
		"socket":        {over: overSocket, active: commanders(), passes: true, who: "ann via Baton 2"},
		"this host":     {over: overPlaintext},
		"other host":    {over: overPlaintext, remote: true},
		"proxy":         {over: overPlaintext, header: "X-Forwarded-For"},
		"web page":      {over: overTLS, principal: "User:ops", header: "Origin"},
		"reader":        {over: overTLS, principal: "User:monitor"},
		"a Baton's own": {over: overTLS, principal: "User:baton"},
		"commander of both": {over: overTLS, principal: "User:ops", active: commanders("User:ops"), passes: true,
			who: "User:ops (ann) via Baton 2"},
		"of the standby alone": {over: overTLS, principal: "User:ops", active: commanders(), passes: true, refusal: "add it to admin.commanders"},
		"active without TLS":   {over: overTLS, principal: "User:ops", passes: true, refusal: "does not know User:ops"},
	} {
		t.Run(name, func(t *testing.T) {
			active := &relaying{fakeNode: exampleNode()}
			NewServer(active, c.active)
			standby := &relaying{fakeNode: &fakeNode{}, to: active}
			s := NewServer(standby, commanders("User:ops"))
			send := func(method, path, body string) string {
				ctx := context.WithValue(t.Context(), principalKey{}, c.principal)
				r, w := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, strings.NewReader(body)), httptest.NewRecorder()
				if r.Header.Set("Content-Type", "application/json"); !c.remote {
					r.RemoteAddr = "127.0.0.1:4000"
				}
				if c.header != "" {
					r.Header.Set(c.header, "x")
				}
				s.handler(c.over).ServeHTTP(w, r)
				return w.Body.String()
			}
			answer := send(http.MethodPost, PathDrain, `{"who":"ann","drain":{"brokers":[1]}}`)
			if accepted := slices.Equal(active.drained, []Request{{Who: c.who}}); accepted != (c.who != "") ||
				!accepted && len(active.drained) > 0 || !strings.Contains(answer, c.refusal) {
				t.Errorf("the active Baton has got %+v, and the client %s", active.drained, answer)
			}
			if answer = send(http.MethodGet, PathSnapshot, ""); c.who != "" && !strings.Contains(answer, "baton-snapshot") {
				t.Errorf("snapshot: %s", answer)
			}
			if want := map[bool]int{true: 2}[c.passes]; standby.passed != want {
				t.Errorf("%d requests went through ZooKeeper, want %d", standby.passed, want)
			}
		})
	}
}

// What is about one process, and the journals, stay out of reach for a client of ZooKeeper.
func TestRoutesThroughZooKeeper(t *testing.T) {
	active := &relaying{fakeNode: exampleNode()}
	NewServer(active, Options{})
	standby := &relaying{to: active}
	for _, p := range []passed{
		{Method: http.MethodPost, URI: PathReload}, {Method: http.MethodPost, URI: PathLogLevel}, {Method: http.MethodPost, URI: PathState},
		{Method: http.MethodPost, URI: PathTakeover}, {Method: http.MethodPost, URI: PathHandover},
		{Method: http.MethodGet, URI: "/debug/pprof/heap"}, {Method: http.MethodGet, URI: PathHistory},
		{Method: http.MethodGet, URI: PathJournals},
	} {
		resp, err := pass(t.Context(), standby, p, nil)
		if err != nil {
			t.Fatal(err)
		}
		if closeBody(resp); resp.StatusCode != http.StatusForbidden {
			t.Errorf("%s: status %d", p.URI, resp.StatusCode)
		}
	}
}
