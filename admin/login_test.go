package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	promconfig "github.com/prometheus/common/config"

	"baton/config"
	"baton/internal/auth/readers"
)

type onePassword struct{}

func (onePassword) Check(_, user, password string) error {
	if user != "ann" || password != "sesame" {
		return readers.ErrWrong
	}
	return nil
}

func TestWithALoginOnlyHealthChecksAreOpen(t *testing.T) {
	known := Principals{Readers: []string{config.Anonymous, "User:CN=reader"}}
	s := NewServer(exampleNode(), Options{Gatherer: prometheus.NewRegistry(), Login: onePassword{},
		TLS: &TLS{Principals: func() Principals { return known }}})
	as := func(who string) context.Context { return context.WithValue(t.Context(), principalKey{}, who) }
	for name, c := range map[string]struct {
		over                   transport
		ctx                    context.Context
		byPassword, byIdentity bool
	}{
		"plaintext":           {overPlaintext, t.Context(), true, false},
		"no certificate":      {overTLS, as(config.Anonymous), true, false},
		"another certificate": {overTLS, as("User:CN=other"), true, false},
		"a reader's":          {overTLS, as("User:CN=reader"), true, true},
		"no TLS":              {overTLS, context.WithValue(t.Context(), lacksTLSKey{}, true), false, false},
	} {
		for _, rt := range routes {
			for _, password := range []string{"", "wrong", "sesame"} {
				served := false
				rt.serve = func(*Server, http.ResponseWriter, *http.Request) { served = true }
				r, w := httptest.NewRequestWithContext(c.ctx, rt.Method, "http://localhost/", nil), httptest.NewRecorder()
				r.RemoteAddr, r.Header = "127.0.0.1:9", http.Header{"Content-Type": {"application/json"}}
				if password != "" {
					r.SetBasicAuth("ann", password)
				}
				s.authorized(c.over, rt).ServeHTTP(w, r)
				reads := rt.Access != ForCommanders && (c.byIdentity || c.byPassword && password == "sesame")
				if want := reads || slices.Contains(probes, rt.Path) || rt.Access == ForBatons && c.byPassword; served != want {
					t.Errorf("%s, password %q, %s %s: status %d", name, password, rt.Method, rt.Path, w.Code)
				}
			}
		}
	}
}

func TestClientsLogIn(t *testing.T) {
	s := NewServer(exampleNode(), Options{Listener: "127.0.0.1:0", Gatherer: prometheus.NewRegistry(), Login: onePassword{}})
	if err := s.Listen(); err != nil {
		t.Fatal(err)
	}
	serveAdmin(t, s)
	file := filepath.Join(t.TempDir(), "login")
	for password, want := range map[string]int{"sesame": http.StatusOK, "wrong": http.StatusUnauthorized} {
		settings, err := promconfig.LoadHTTPConfig("basic_auth: {username: ann, password: " + password + "}")
		if err != nil {
			t.Fatal(err)
		}
		scraper, err := promconfig.NewClientFromConfig(*settings, "baton", promconfig.WithKeepAlivesDisabled())
		if err != nil {
			t.Fatal(err)
		}
		resp, err := scraper.Get("http://" + s.Addr() + pathMetrics)
		if err != nil {
			t.Fatal(err)
		}
		if closeBody(resp); resp.StatusCode != want {
			t.Errorf("Prometheus with the password %s: status %d", password, resp.StatusCode)
		}
		command, _ := NewRemoteClient("http://"+s.Addr(), nil)
		if err := errors.Join(os.WriteFile(file, []byte("ann:"+password+"\n"), 0o600), command.LogIn(file)); err != nil {
			t.Fatal(err)
		}
		_, err = command.Status(t.Context())
		if (err == nil) != (want == http.StatusOK) || err != nil && !strings.Contains(err.Error(), "wrong") {
			t.Errorf("a command with the password %s: %v", password, err)
		}
	}
}

func TestABrowserWithoutALoginGetsASentence(t *testing.T) {
	h := NewServer(exampleNode(), Options{Login: onePassword{}}).handler(overPlaintext)
	for accept, want := range map[string]string{"text/html,*/*;q=0.8": "Reload this page to log in", "*/*": `"kind": "refused"`} {
		r, w := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://localhost/", nil), httptest.NewRecorder()
		r.Header.Set("Accept", accept)
		h.ServeHTTP(w, r)
		if w.Code != http.StatusUnauthorized || w.Header().Get("WWW-Authenticate") == "" || !strings.Contains(w.Body.String(), want) {
			t.Errorf("Accept %s: status %d, %s", accept, w.Code, w.Body)
		}
	}
}
