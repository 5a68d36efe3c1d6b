package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"baton/config"
)

var probes = []string{"/livez", "/readyz", "/leader", "/standby"}

// guarded is a node that knows its brokers, and one other Baton.
type guarded struct {
	*fakeNode
	open       atomic.Bool
	own, other *Key
	heard      []LostCluster
}

func newGuarded() *guarded { return &guarded{fakeNode: exampleNode(), own: NewKey(), other: NewKey()} }

func (g *guarded) IsOpen() bool                               { return g.open.Load() }
func (g *guarded) PublicKey() string                          { return g.own.Public() }
func (g *guarded) IsBaton(_ context.Context, key string) bool { return key == g.other.Public() }
func (g *guarded) HearOfLoss(l LostCluster)                   { g.heard = append(g.heard, l) }

type keepRequest struct{ kept **http.Request }

func (k keepRequest) RoundTrip(r *http.Request) (*http.Response, error) {
	*k.kept = r
	return &http.Response{Body: http.NoBody}, nil
}

func signed(r *http.Request, by, to *Key) *http.Request {
	resp, _ := signing{keepRequest{&r}, by, to.Public()}.RoundTrip(r)
	closeBody(resp)
	return r
}

func TestWhoReadsFromWhichCluster(t *testing.T) {
	n := newGuarded()
	const everything, ifOpen, nothing = "everything", "on an open cluster", "nothing"
	for name, c := range map[string]struct {
		over      transport
		principal string
		listed    []string
		change    func(*http.Request) *http.Request
		reads     string
	}{
		"a stranger":             {over: overPlaintext, reads: ifOpen},
		"a Kafka client":         {over: overTLS, principal: "User:app", reads: ifOpen},
		"one that is not listed": {over: overTLS, principal: "User:app", listed: []string{"User:monitor"}, reads: nothing},
		"no certificate":         {over: overTLS, principal: config.Anonymous, reads: nothing},
		"a reader":               {over: overTLS, principal: "User:monitor", listed: []string{"User:monitor"}, reads: everything},
		"a commander":            {over: overTLS, principal: "User:ops", reads: everything},
		"the own certificate":    {over: overTLS, principal: "User:baton", reads: everything},
		"a Baton": {over: overPlaintext, reads: everything,
			change: func(r *http.Request) *http.Request { return signed(r, n.other, n.own) }},
		"a key that is not registered": {over: overPlaintext, reads: ifOpen,
			change: func(r *http.Request) *http.Request { return signed(r, NewKey(), n.own) }},
		"a signature for another process": {over: overPlaintext, reads: ifOpen,
			change: func(r *http.Request) *http.Request { return signed(r, n.other, NewKey()) }},
		"a signature of another request": {over: overPlaintext, reads: ifOpen, change: func(r *http.Request) *http.Request {
			r = signed(r, n.other, n.own)
			r.URL.RawQuery = "limit=1"
			return r
		}},
	} {
		known := Principals{Readers: c.listed, Commanders: []string{"User:ops"}, Own: "User:baton"}
		s := NewServer(n, Options{TLS: &TLS{Principals: func() Principals { return known }}})
		for _, open := range []bool{false, true} {
			n.open.Store(open)
			for _, rt := range routes {
				if rt.Access == ForCommanders || rt.Access == ForBatons {
					continue
				}
				served, unnamed := false, false
				rt.serve = func(_ *Server, _ http.ResponseWriter, r *http.Request) { served, unnamed = true, isStranger(r) }
				ctx := context.WithValue(t.Context(), principalKey{}, c.principal)
				r := httptest.NewRequestWithContext(ctx, rt.Method, "http://localhost/", nil)
				if c.change != nil {
					r = c.change(r)
				}
				s.authorized(c.over, rt).ServeHTTP(httptest.NewRecorder(), r)
				onlyMetrics := rt.Path == pathMetrics && c.reads == ifOpen
				want := c.reads == everything || open && (c.reads == ifOpen || rt.Path == pathVersion) || slices.Contains(probes, rt.Path)
				if served != (want || onlyMetrics) || unnamed != onlyMetrics {
					t.Errorf("%s, open %t, %s: served %t, as a stranger %t", name, open, rt.Path, served, unnamed)
				}
			}
		}
	}
}

func TestAStrangerLearnsHowToLogInAndNoName(t *testing.T) {
	n, registry := newGuarded(), prometheus.NewRegistry()
	n.notReady = "topic merger has replicas on this id"
	verdict := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "baton_verdict_info"}, []string{"verdict_summary"})
	registry.MustRegister(verdict)
	verdict.WithLabelValues("merger-0 has no leader.").Set(1)
	h := NewServer(n, Options{Gatherer: registry}).Handler()
	if code, body := get(t, h, "/"); code != http.StatusForbidden || !strings.Contains(body, "admin.users.file") {
		t.Errorf("the page: %d %s", code, body)
	}
	for _, open := range []bool{false, true, false} {
		n.open.Store(open)
		for _, path := range []string{"/readyz", pathMetrics} {
			if _, body := get(t, h, path); strings.Contains(body, "merger") != open {
				t.Errorf("%s, open %t: %s", path, open, body)
			}
		}
	}
}

func TestAStrangersStreamEndsWhenTheClusterCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newGuarded()
		n.open.Store(true)
		ended := false
		stream := Route{Access: ForReaders, serve: func(_ *Server, _ http.ResponseWriter, r *http.Request) {
			n.open.Store(false)
			<-r.Context().Done()
			ended = true
		}}
		if get(t, NewServer(n, Options{}).authorized(overPlaintext, stream), "/"); !ended {
			t.Error("the stream was refused on an open cluster")
		}
	})
}

func TestOnlyAClientOfZooKeeperTellsOfALoss(t *testing.T) {
	n := newGuarded()
	h := NewServer(n, Options{}).Handler()
	for receiver, want := range map[*Key]int{NewKey(): http.StatusForbidden, n.own: http.StatusOK} {
		n.heard = nil
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, PathLostCluster, strings.NewReader(`{"id":"a"}`))
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, signed(r, NewKey(), receiver)); w.Code != want || (len(n.heard) == 1) != (want == http.StatusOK) {
			t.Errorf("status %d, want %d; the node has heard %v", w.Code, want, n.heard)
		}
	}
}

// A new label has to be judged here: can its value have the name of a topic or a user?
func TestEachLabelIsJudged(t *testing.T) {
	harmless := strings.Fields("api broker broker_id commit go guard how image job_state kind listener log_dir peer phase quantile reason " +
		"result role step_state strategy trigger verdict_impact version")
	page, err := os.ReadFile(filepath.Join("..", "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| ([\\w, ]*) \\|").FindAllStringSubmatch(string(page), -1)
	if len(rows) < 100 {
		t.Fatalf("only %d metrics were found", len(rows))
	}
	for _, row := range rows {
		for label := range strings.FieldsSeq(strings.ReplaceAll(row[2], ",", " ")) {
			if !slices.Contains(harmless, label) && unnamedTexts[label] == "" && !slices.Contains(namingMetrics, row[1]) {
				t.Errorf("strangers get the label %s of %s", label, row[1])
			}
		}
	}
}
