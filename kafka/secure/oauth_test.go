package secure

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"baton/config"
	"baton/internal/auth/oauth"
)

func TestTokenEndpointWithTLS(t *testing.T) {
	answer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"access_token":"abc"}`) })
	server, plain := httptest.NewUnstartedServer(answer), httptest.NewServer(answer)
	server.Config.ErrorLog, server.TLS = log.New(io.Discard, "", 0), &tls.Config{}
	server.StartTLS()
	defer server.Close()
	defer plain.Close()
	trust := filepath.Join(t.TempDir(), "ca.pem")
	os.WriteFile(trust, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600)
	byName := strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	for name, c := range map[string]struct {
		url     string
		options map[string]string
		want    string
	}{
		"a trust store":    {server.URL, map[string]string{"ssl.truststore.location": trust}, "<nil>"},
		"the system's CAs": {server.URL, nil, "which is not in the trust store"},
		"a missing store":  {server.URL, map[string]string{"ssl.truststore.location": trust + "x"}, "with TLS: ssl.truststore.location"},
		"another host":     {byName, map[string]string{"ssl.truststore.location": trust}, "cannot be used with TLS"},
		"any host":         {byName, map[string]string{"ssl.truststore.location": trust, "ssl.endpoint.identification.algorithm": ""}, "<nil>"},
		"no TLS":           {strings.Replace(plain.URL, "http", "https", 1), nil, "does not use TLS"},
	} {
		settings := map[string]string{oauth.URLKey: c.url, oauth.IDKey: "kafka", oauth.SecretKey: "sesame"}
		s, err := oauth.ReadSettings(oauth.Input{Value: func(key string) string { return settings[key] },
			Options: slices.Collect(maps.Keys(c.options)), Option: func(name string) string { return c.options[name] }})
		if err != nil {
			t.Fatal(err)
		}
		l, err := New([]config.ListenerSecurity{{Listener: "L", Protocol: config.SASLPlaintext, SASL: config.SASL{OAuth: s}}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := l.OAuthClient("L").Token(t.Context()); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
