package oauth

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"baton/testbed/kit/plaintexttest"
)

const secret = "sesame +1"

type pairs = map[string]string

func read(settings, options pairs) (*Settings, error) {
	return ReadSettings(Input{Value: func(key string) string { return settings[key] }, Options: slices.Collect(maps.Keys(options)),
		Option: func(name string) string { return options[name] }})
}

func mustRead(t *testing.T, settings, options pairs) *Settings {
	t.Helper()
	s, err := read(settings, options)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var credentials = pairs{"clientId": "kafka", "clientSecret": secret}

func dialTCP(ctx context.Context, _ *Settings, addr string, _ bool) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

func jwt(claims string) string {
	return "eyJhbGciOiJSUzI1NiJ9." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + ".c2lnbmF0dXJl"
}

func expiring(d time.Duration) string {
	return jwt(fmt.Sprintf(`{"sub":"kafka","exp":%d}`, time.Now().Add(d).Unix()))
}

func TestRequest(t *testing.T) {
	var got string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/old" {
			http.Redirect(w, r, "/token", http.StatusTemporaryRedirect)
			return
		}
		id, password, _ := r.BasicAuth()
		body, _ := io.ReadAll(r.Body)
		got = fmt.Sprint(r.Method, " ", r.Header.Get("Content-Type"), " ", id, ":", password, " ", string(body))
		fmt.Fprint(w, `{"access_token":"opaque","expires_in":"600"}`)
	}))
	defer server.Close()
	const form = "POST application/x-www-form-urlencoded "
	url := server.URL + "/token"
	for name, c := range map[string]struct {
		settings, options pairs
		request, message  string
	}{
		"Kafka's handler": {pairs{URLKey: url, HandlerKey: kafkasHandlers[1]},
			pairs{"clientId": "kafka", "clientSecret": secret, "scope": "a b", "extension_pool": "p", "extension_cluster": "c"},
			"kafka:sesame +1 grant_type=client_credentials&scope=a+b", "cluster=c\x01pool=p\x01"},
		"an encoded header": {pairs{URLKey: url, EncodeKey: "TRUE"}, credentials, "kafka:sesame+%2B1 grant_type=client_credentials", ""},
		"a redirect":        {pairs{URLKey: server.URL + "/old"}, credentials, "kafka:sesame +1 grant_type=client_credentials", ""},
		"Baton's own settings": {pairs{URLKey: url, HandlerKey: "com.example.Handler", IDKey: "baton", SecretKey: "own", ScopeKey: "s"},
			credentials, "baton:own grant_type=client_credentials&scope=s", ""},
		"Strimzi": {pairs{HandlerKey: "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"},
			pairs{"oauth.token.endpoint.uri": url, "oauth.client.id": "s", "oauth.client.secret": "z", "oauth.audience": "kafka"},
			"s:z audience=kafka&grant_type=client_credentials", ""},
	} {
		token, err := NewClient(mustRead(t, c.settings, c.options), dialTCP).Token(t.Context())
		if err != nil || got != form+c.request {
			t.Fatalf("%s: %q, %v", name, got, err)
		}
		if m := string(token.Message()); m != "n,,\x01auth=Bearer opaque\x01"+c.message+"\x01" {
			t.Errorf("%s: %q", name, m)
		}
		if !token.Outlives(time.Now().Add(time.Minute)) || token.Outlives(time.Now().Add(11*time.Minute)) {
			t.Errorf("%s: expires at %v", name, token.Expires)
		}
	}
}

func TestFailuresOfTheEndpoint(t *testing.T) {
	var elsewhere atomic.Int32
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { elsewhere.Add(1) }))
	defer other.Close()
	answer := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status); fmt.Fprint(w, body) }
	}
	for want, c := range map[string]struct {
		kind   Kind
		handle http.HandlerFunc
	}{
		`refuses the client "kafka" or its secret (HTTP status 401, invalid_client)`: {Refused,
			answer(401, `{"error":"invalid_client","error_description":"`+secret+`"}`)},
		"(HTTP status 400);":                {Refused, answer(400, `{"error":"`+secret+`"}`)},
		"refuses the scope":                 {Refused, answer(400, `{"error":"invalid_scope"}`)},
		"does not work (HTTP status 503)":   {Unreachable, answer(503, secret)},
		"does not work (HTTP status 429)":   {Unreachable, answer(429, "")},
		"no access_token (HTTP status 200)": {Unusable, answer(200, "<html>"+secret)},
		"no access_token (HTTP status 201)": {Unusable, answer(201, `{"access_token":"a\u0001b"}`)},
		"no access_token (HTTP status 404)": {Unusable, answer(404, `{"access_token":"a"}`)},
		"returns more than":                 {Unusable, answer(200, strings.Repeat(" ", 2*maxBytes))},
		"returns a token that has expired":  {Expired, answer(200, `{"expires_in":600,"access_token":"`+expiring(-time.Minute)+`"}`)},
		"to which Baton does not send its": {Unusable, func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, other.URL, http.StatusTemporaryRedirect)
		}},
		"ended without a valid HTTP response": {Unreachable, func(w http.ResponseWriter, _ *http.Request) {
			nc, _, _ := http.NewResponseController(w).Hijack()
			fmt.Fprint(nc, secret+"\r\n\r\n")
			nc.Close()
		}},
	} {
		server := httptest.NewServer(c.handle)
		url := strings.Replace(server.URL, "//", "//user:sesame@", 1) + "/token?key=sesame"
		s := mustRead(t, pairs{URLKey: url}, credentials)
		client := NewClient(s, dialTCP)
		_, err := client.Token(t.Context())
		server.Close()
		e, ok := errors.AsType[*Error](err)
		if !ok || e.Kind != c.kind || !strings.Contains(err.Error(), want) || !errors.Is(err, ErrNoToken) ||
			errors.Is(err, ErrNoEndpoint) != (c.kind == Unreachable) {
			t.Errorf("want %q of kind %d, got %#v", want, c.kind, err)
		}
		if text := fmt.Sprintf("%v %+v %#v %+v", err, *s, *s, client.Outage()); strings.Contains(text, "sesame") {
			t.Error(text)
		}
	}
	if elsewhere.Load() != 0 {
		t.Error("a redirect has led to another server")
	}
}

func TestASilentEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustRead(t, pairs{URLKey: "http://idp/token"}, credentials)
		c := NewClient(s, func(context.Context, *Settings, string, bool) (net.Conn, error) {
			ours, _ := net.Pipe()
			return ours, nil
		})
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Token(ctx); !errors.Is(err, ErrNoEndpoint) || time.Since(began) != time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		if _, err := c.Token(t.Context()); !strings.Contains(fmt.Sprint(err), "timed out") || time.Since(began) != 20*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		time.Sleep(time.Second) // the next request is due, and no login waits for it
		if _, err := c.Token(t.Context()); err == nil || time.Since(began) != 21*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		time.Sleep(time.Minute)
	})
}

func TestPausesWithoutAnEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		s := mustRead(t, pairs{URLKey: "http://idp/token"}, credentials)
		c := NewClient(s, func(context.Context, *Settings, string, bool) (net.Conn, error) {
			requests.Add(1)
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		go c.Renew(ctx)
		for ctx.Err() == nil {
			_, _ = c.Token(t.Context())
			time.Sleep(10 * time.Millisecond)
		}
		if n := requests.Load(); n < 30 || n > 35 {
			t.Errorf("%d requests in a minute", n)
		}
	})
}

func TestTimeOfRenewal(t *testing.T) {
	now, s := time.Now(), mustRead(t, pairs{URLKey: "http://idp/token"}, credentials)
	for life, want := range map[time.Duration][2]time.Duration{
		time.Hour:         {48 * time.Minute, 51 * time.Minute},
		10 * time.Minute:  {5 * time.Minute, 5 * time.Minute},
		100 * time.Second: {80 * time.Second, 85 * time.Second},
		time.Millisecond:  {shortestUse, shortestUse},
	} {
		for random, d := range want {
			if got := s.use(&Token{Expires: now.Add(life)}, now, float64(random)); got.Round(time.Millisecond) != d {
				t.Errorf("a token for %v is used for %v, want %v", life, got, d)
			}
		}
	}
}

func TestTokenFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "a token")
		c := NewClient(mustRead(t, pairs{URLKey: "file://" + strings.ReplaceAll(path, " ", "%20")}, nil), nil)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go c.Renew(ctx)
		expect := func(content []byte, want string) {
			t.Helper()
			if content != nil {
				synctest.Wait() // Renew may be reading the file, and a part of the content could be a valid token
				os.WriteFile(path, content, 0o600)
			}
			time.Sleep(filePause + 2*renewTick)
			token, err := c.Token(ctx)
			got := fmt.Sprint(err)
			if err == nil {
				got = string(token.Message())
			}
			if !strings.Contains(got, want) {
				t.Errorf("%q: got %q, want %q", content, got, want)
			}
		}
		expect(nil, "no such file")
		for _, text := range []string{"", "Bearer abc", `{"access_token":"abc"}`, "abc\ndef", strings.Repeat("a", maxBytes+1)} {
			expect([]byte(text), "write only the access token")
		}
		expect([]byte(expiring(-time.Hour)), "has expired at 1999-12-31T23:00")
		for name, content := range plaintexttest.Variants(expiring(time.Hour) + "\n") {
			c := NewClient(c.settings, nil)
			os.WriteFile(path, content, 0o600)
			if token, err := c.Token(ctx); err != nil || token.Subject != "kafka" {
				t.Errorf("%s: %v", name, err)
			}
		}
		short := expiring(time.Minute)
		expect([]byte(short), short)
		expect([]byte{}, short) // the file is being written
		time.Sleep(time.Minute)
		expect([]byte(short), "has expired at")
		if o := c.Outage(); o == nil || o.Valid || o.Err.Kind != Expired {
			t.Errorf("%+v", o)
		}
		if expect([]byte("new"), "Bearer new"); c.Outage() != nil {
			t.Errorf("%+v", c.Outage())
		}
	})
}

func TestUnsecuredLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := mustRead(t, pairs{URLKey: "http://for.another.listener"}, pairs{"unsecuredLoginPrincipalClaimName": "name",
			"unsecuredLoginStringClaim_name": `a"b`, "unsecuredLoginNumberClaim_n": "1.5", "unsecuredLoginListClaim_scope": "|x|y",
			"unsecuredLoginLifetimeSeconds": "90", "unsecuredLoginExtension_trace": "1"})
		token, err := NewClient(s, nil).Token(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		parts := strings.Split(token.secret.value, ".")
		payload, _ := base64.RawURLEncoding.DecodeString(parts[1])
		if want := `{"exp":946684890,"iat":946684740,"n":1.5,"name":"a\"b","scope":["x","y"]}`; string(payload) != want || !json.Valid(payload) ||
			parts[0] != "eyJhbGciOiJub25lIn0" || parts[2] != "" || token.Subject != `a"b` || token.secret.extensions != "trace=1\x01" {
			t.Errorf("%s in %q, %+v", payload, parts, token)
		}
		if text := token.Conceal("bad " + token.secret.value + ", " + parts[1]); text != "bad [hidden], [hidden]" {
			t.Error(text)
		}
	})
}

func TestMistakesInSettings(t *testing.T) {
	const url = "https://idp/token"
	for want, c := range map[string]struct{ settings, options pairs }{
		HandlerKey + ": expected Kafka's own handler":               {pairs{HandlerKey: "com.example.Handler"}, credentials},
		URLKey + ": expected the URL of a token endpoint":           {pairs{HandlerKey: kafkasHandlers[0]}, credentials},
		URLKey + ": expected the URL of a token":                    {pairs{URLKey: "idp:8080/token"}, credentials},
		URLKey + ": expected the URL of a":                          {pairs{URLKey: "file://token"}, nil},
		"the options clientId and clientSecret":                     {pairs{URLKey: url}, pairs{"clientId": "kafka"}},
		"the option unsecuredLoginStringClaim_sub":                  {nil, credentials},
		"a number in each option":                                   {nil, pairs{"unsecuredLoginNumberClaim_n": "NaN"}},
		"unsecuredLoginLifetimeSeconds, at least 1":                 {nil, pairs{"unsecuredLoginLifetimeSeconds": "1h"}},
		"extensions whose names":                                    {pairs{URLKey: url}, pairs{"extension_auth": "x"}},
		FactorKey + ": expected a number from 0.5 to 1":             {pairs{URLKey: url, FactorKey: "0,8"}, credentials},
		ReadKey + ": expected a number of milliseconds":             {pairs{URLKey: url, ReadKey: "10s"}, credentials},
		"sasl.oauthbearer.header.urlencode: expected true or false": {pairs{URLKey: url, EncodeKey: "yes"}, credentials},
	} {
		if _, err := read(c.settings, c.options); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}

func TestShowURL(t *testing.T) {
	for url, want := range map[string]string{
		"https://idp/realms/a/token":  "https://idp/realms/a/token",
		"file:/run/a@b/token":         "file:/run/a@b/token",
		"https://idp/token?key=a":     "https://idp/token?[hidden]",
		"https://u:p@idp/token#a":     "https://[hidden]@idp/token#[hidden]",
		"https://u:1/p@idp/token":     "https://[hidden]@idp/token",
		"https://u:p?x@idp/token":     "https://[hidden]",
		"https://idp/token?k=a@b":     "https://[hidden]",
		"u:p@idp/token with a space ": "[hidden]@idp/token with a space ",
	} {
		if got := ShowURL(url); got != want {
			t.Errorf("%s: %s, want %s", url, got, want)
		}
	}
}
