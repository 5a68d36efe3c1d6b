package oauth

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Dial opens a connection to the token endpoint, with TLS by the settings if secured is true. Its errors are shown to operators.
type Dial func(ctx context.Context, s *Settings, addr string, secured bool) (net.Conn, error)

// maxRedirects limits the redirects within the endpoint's server.
const maxRedirects = 3

// errorCodes are those of RFC 6749. Nothing else of a response is shown, because a server may repeat the request in it.
var errorCodes = []string{"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type",
	"invalid_scope", "access_denied", "server_error", "temporarily_unavailable"}

// dialError marks the errors of Dial. Those of net/http can quote the URL and the response.
type dialError struct{ error }

// request asks the endpoint for a token with the client credentials grant of RFC 6749.
func (s *Settings) request(dial Dial) (*Token, *Error) {
	ctx, cancel := context.WithTimeout(context.Background(), s.connectTimeout+s.readTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.secrets.url, strings.NewReader(s.secrets.form.Encode()))
	if err != nil {
		return nil, s.failed(Unusable, "has no valid URL", "correct "+URLKey)
	}
	id, secret := s.clientID, s.secrets.clientSecret
	if s.encodeHeader {
		id, secret = url.QueryEscape(id), url.QueryEscape(secret)
	}
	req.SetBasicAuth(id, secret)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	began := time.Now()
	resp, err := s.httpClient(dial).Do(req)
	if err != nil {
		return nil, s.unreachable(err)
	}
	defer resp.Body.Close() //nolint:errcheck // only read
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxBytes+1))
	if err != nil {
		return nil, s.unreachable(err)
	}
	return s.readResponse(resp.StatusCode, body, began)
}

// httpClient uses no proxy: Kafka's client takes one from options of the JVM, which Baton does not have.
// It follows a redirect only if the secret stays with the same server.
func (s *Settings) httpClient(dial Dial) *http.Client {
	open := func(secured bool) func(context.Context, string, string) (net.Conn, error) {
		return func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, s.connectTimeout)
			defer cancel()
			nc, err := dial(ctx, s, addr, secured)
			if err != nil {
				return nil, dialError{err}
			}
			return nc, nil
		}
	}
	return &http.Client{
		Transport: &http.Transport{DialContext: open(false), DialTLSContext: open(true), DisableKeepAlives: true,
			ResponseHeaderTimeout: s.readTimeout, MaxResponseHeaderBytes: maxBytes},
		CheckRedirect: func(next *http.Request, before []*http.Request) error {
			first := before[0].URL
			if len(before) > maxRedirects || next.Method != http.MethodPost || next.URL.Scheme != first.Scheme || next.URL.Host != first.Host {
				return http.ErrUseLastResponse
			}
			return nil
		},
	}
}

func (s *Settings) failed(kind Kind, what, fix string) *Error {
	return &Error{Kind: kind, Text: "the token endpoint " + s.Source + " " + what, Fix: fix}
}

// unreachable explains a request without a complete response. The text stays the same while the cause does: it has no local port.
func (s *Settings) unreachable(err error) *Error {
	const fix = "start it, repair the network to it, or correct " + URLKey
	dialing, noConnection := errors.AsType[dialError](err)
	if noConnection {
		err = dialing.error
	}
	why := "the connection has ended without a valid HTTP response"
	timeout, _ := errors.AsType[net.Error](err)
	name, noName := errors.AsType[*net.DNSError](err)
	op, ofNetwork := errors.AsType[*net.OpError](err)
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case noName:
		why = "DNS does not resolve " + name.Name
	case timeout != nil && timeout.Timeout():
		why = "timed out"
	case ofNetwork && op.Op != "remote error":
		why = op.Err.Error()
	case noTLS:
		return s.failed(Unusable, "does not use TLS", "correct "+URLKey)
	case ofNetwork || noConnection && !errors.Is(err, io.EOF):
		return s.failed(Unusable, "cannot be used with TLS: "+err.Error(),
			"correct the ssl.* options of the login module, such as ssl.truststore.location; the listener's settings do not apply to it")
	}
	return s.failed(Unreachable, "does not answer: "+why, fix)
}

// readResponse takes the token from a response.
func (s *Settings) readResponse(status int, body []byte, began time.Time) (*Token, *Error) {
	var r struct {
		Token     string `json:"access_token"`
		ExpiresIn any    `json:"expires_in"` // some servers send the number as text
		Error     string `json:"error"`
	}
	_ = json.Unmarshal(body, &r) // what is missing is reported below
	answer := fmt.Sprintf("HTTP status %d", status)
	if slices.Contains(errorCodes, r.Error) {
		answer += ", " + r.Error
	}
	switch {
	case status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout:
		return nil, s.failed(Unreachable, "does not work ("+answer+")", "repair it; its log has the reason")
	case r.Error == "invalid_scope":
		return nil, s.failed(Refused, fmt.Sprintf("refuses the scope %.100q (%s)", s.secrets.form.Get("scope"), answer),
			"correct the option scope of the login module, or "+ScopeKey)
	case status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden:
		return nil, s.failed(Refused, fmt.Sprintf("refuses the client %.100q or its secret (%s)", s.clientID, answer),
			"correct clientId and clientSecret of the login module, or "+SecretKey+", and allow the client the grant client_credentials")
	case status >= 300 && status < 400:
		return nil, s.failed(Unusable, "redirects to another address ("+answer+"), to which Baton does not send its secret",
			"set "+URLKey+" to the final address")
	case len(body) > maxBytes:
		return nil, s.failed(Unusable, fmt.Sprintf("returns more than %d bytes", maxBytes), "correct "+URLKey)
	}
	seconds, _ := strconv.ParseFloat(fmt.Sprint(r.ExpiresIn), 64)
	t := s.parseToken(r.Token, began, time.Duration(min(seconds, math.MaxInt32))*time.Second)
	if t == nil || status >= 300 {
		return nil, s.failed(Unusable, "returns no access_token ("+answer+")",
			"set "+URLKey+" to the token_endpoint in the server's /.well-known/openid-configuration")
	}
	return t, nil
}
