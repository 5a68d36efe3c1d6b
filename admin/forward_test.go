package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// standby is a Node that forwards queries.
type standby struct {
	*fakeNode
	to      *Peer
	err     error
	remotes []bool
}

func (s *standby) Active(remote bool) (*Peer, error) {
	s.remotes = append(s.remotes, remote)
	return s.to, s.err
}

func peerOf(s *httptest.Server) *Peer {
	return NewPeer(strings.TrimPrefix(s.URL, "http://"), func(ctx context.Context, addr string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	}, 10*time.Second)
}

func TestForward(t *testing.T) {
	active := httptest.NewServer(localHandler(exampleNode(), Options{}))
	defer active.Close()
	n := &standby{fakeNode: &fakeNode{st: Status{Instance: Instance{Name: "baton-b"}}}, to: peerOf(active)}
	h := NewServer(n, Options{}).Handler()
	for path, want := range map[string]string{
		PathProblems + "?limit=1":    `"omitted": 1`,
		PathBrokers:                  `"state": "offline"`,
		PathExplain + "/ledger/0":    "no replica of the ISR [2] is online",
		PathCanStop + "/1":           `"ok": false`,
		PathWhatIf + "?fail=1":       `"uncleanElections": 0`,
		PathSnapshot:                 `"format":"baton-snapshot"`,
		PathStatus + "?active=true":  `"name": "baton-a"`,
		PathStatus:                   `"name": "baton-b"`,
		PathExplain + "/a%2Fb%3Fc/0": "unknown topic a/b?c",
	} {
		if _, body := get(t, h, path); !strings.Contains(body, want) {
			t.Errorf("%s: %s, want %s", path, body, want)
		}
	}
	// The client is on 192.0.2.1, and has no certificate.
	if n.remotes[0] != true {
		t.Error("a request from another host was not marked as remote")
	}
}

// Two standbys that take each other for the active controller must not forward a request in a circle.
func TestForwardOnce(t *testing.T) {
	a, b := &standby{fakeNode: &fakeNode{}}, &standby{fakeNode: &fakeNode{}}
	sa, sb := httptest.NewServer(localHandler(a, Options{})), httptest.NewServer(localHandler(b, Options{}))
	defer sa.Close()
	defer sb.Close()
	a.to, b.to = peerOf(sb), peerOf(sa)
	reader := NewServer(a, Options{}).Handler() // an operator's request would be repeated while the role moves
	if code, body := get(t, reader, PathBrokers); code != http.StatusServiceUnavailable ||
		!strings.Contains(body, "the active controller has changed") {
		t.Errorf("%d %s", code, body)
	}
	if len(a.remotes) != 1 || len(b.remotes) != 1 {
		t.Errorf("%d and %d requests", len(a.remotes), len(b.remotes))
	}
	sb.Close()
	if code, body := get(t, reader, PathBrokers); code != http.StatusServiceUnavailable ||
		!strings.Contains(body, "cannot connect to the active one") {
		t.Errorf("the active Baton has ended: %d %s", code, body)
	}
	a.err = errors.New("connect to Baton 2000001 on host-a")
	if code, body := get(t, reader, PathBrokers); code != http.StatusServiceUnavailable ||
		!strings.Contains(body, "connect to Baton 2000001 on host-a") {
		t.Errorf("not reachable: %d %s", code, body)
	}
}

func TestForwardTimeout(t *testing.T) {
	s := NewServer(&standby{fakeNode: &fakeNode{}, to: &Peer{}}, Options{})
	for range maxForwarding {
		s.forwardSlots <- struct{}{}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, PathBrokers, nil))
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "timed out") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestPage(t *testing.T) {
	w := httptest.NewRecorder()
	localHandler(&fakeNode{}, Options{}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	policy := w.Header().Get("Content-Security-Policy")
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "<title>? Baton</title>") || !strings.Contains(policy, "default-src 'none'") || strings.Contains(policy, "unsafe") ||
		strings.Count(policy, "'sha256-") != 2 {
		t.Errorf("status %d, policy %q", w.Code, policy)
	}
	page := strings.ReplaceAll(w.Body.String(), "http://www.w3.org/2000/svg", "") // a name, which no browser loads
	for _, banned := range []string{"http://", "https://", "innerHTML", "insertAdjacentHTML", "document.write", " style=", " onclick="} {
		if strings.Contains(page, banned) {
			t.Errorf("the page has %q", banned)
		}
	}
	if code, _ := get(t, localHandler(&fakeNode{}, Options{}), "/other"); code != http.StatusNotFound {
		t.Errorf("/other: %d", code)
	}
}
