package sasl

// Relayed logins. Baton answers SaslHandshake itself, and decides with the client's first message whether it verifies the login or passes
// it on to a broker. It does not have to understand a relayed mechanism: a login counts only when the broker names the principal.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/config"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Routes decides which logins of a listener are relayed. See config.Config.LoginRoute and RelaysUser.
type Routes interface {
	Route(mechanism string) config.LoginRoute
	RelaysUser(mechanism, user string) (relay, verify bool)
}

// Relaying returns a server whose sessions relay logins, if they have an Upstream.
func (s *Server) Relaying(routes Routes) *Server {
	out := *s
	out.routes = routes
	return &out
}

// Upstream is one client's own connection to the same listener of a broker.
type Upstream interface {
	// Open connects to a broker that accepts the SaslHandshake request. After it has succeeded, the connection is never replaced.
	Open(ctx context.Context, handshake *kmsg.SASLHandshakeRequest, need Need) error
	Asker
}

// Asker sends a request on a connection to a broker.
type Asker interface {
	Ask(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// Need says which brokers can verify a login, and whether it is worth waiting for them.
type Need struct {
	// OwnHostOnly: only the broker on Baton's host can.
	OwnHostOnly bool
	// Optional: if Baton verifies the login itself, the client loses only the requests for delegation tokens.
	Optional bool
}

// NewRelayingSession is NewSession for a connection whose logins can be relayed.
func (s *Server) NewRelayingSession(up Upstream) *Session { return &Session{server: s, upstream: up} }

// Relayed reports whether the Upstream has the client's login, or a part of it.
func (s *Session) Relayed() bool { return s.relay != nil }

// relay is the state of a session whose logins a broker verifies.
type relay struct {
	answered bool      // the broker has answered a message of the current login without an error
	last     bool      // its answer looks like the last one of the mechanism
	expires  time.Time // by the broker's last answer; zero: the session has no lifetime
}

// route returns the route of a mechanism.
func (s *Session) route(mechanism string) config.LoginRoute {
	if s.upstream == nil || s.server.routes == nil {
		return config.LoginRoute{Way: config.LoginVerified}
	}
	return s.server.routes.Route(mechanism)
}

// relays reports whether a login with a mechanism can be relayed on this connection. A renewed login takes the way of the first one.
func (s *Session) relays(mechanism string) bool {
	if s.logins > 0 {
		return s.Relayed() && mechanism == s.first
	}
	return s.route(mechanism).Way == config.LoginRelayed
}

// chooseVerifier decides with the first message of a login who verifies it. The session is Relayed afterwards if a broker does.
func (s *Session) chooseVerifier(ctx context.Context, message []byte) error {
	handshake := &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: s.mechanism}
	switch {
	case s.Relayed() && s.mechanism != s.first:
		return fmt.Errorf("%w: it was %s", errOtherMechanism, s.first)
	case s.Relayed():
		return s.renew(ctx, handshake)
	case s.logins > 0:
		return nil
	}
	route := s.route(s.mechanism)
	relays, verifies := route.Way == config.LoginRelayed, s.exchange != nil
	if relays && verifies {
		if user, known := s.claimedUser(ctx, message); known && route.Verifiable {
			relays, verifies = s.server.routes.RelaysUser(s.mechanism, user)
		} else {
			verifies = false
		}
	}
	err := fmt.Errorf("only brokers can verify logins with %s", s.mechanism)
	if relays {
		need := Need{OwnHostOnly: route.OwnHostOnly, Optional: verifies && route.Permissions != config.PermitByAsking}
		if err = s.upstream.Open(ctx, handshake, need); err == nil {
			s.relay = &relay{}
			return nil
		}
	}
	if !verifies {
		return fmt.Errorf("%w: %w", ErrUnverified, err)
	}
	return nil
}

// claimedUser returns the user that the first message of a login names. known is false if only a broker can verify that login.
func (s *Session) claimedUser(ctx context.Context, message []byte) (user string, known bool) {
	switch x := s.exchange.(type) {
	case *gssapiServer:
		return x.openTicket(ctx, message)
	case *scramServer:
		m := clientFirstPattern.FindStringSubmatch(string(message))
		if m == nil || hasToken(m[5]) {
			return "", false
		}
		return nameUnescaper.Replace(m[3]), true
	}
	parts := strings.SplitN(string(message), "\x00", 3)
	if len(parts) != 3 {
		return "", false
	}
	return parts[1], true
}

// renew begins another login on the broker's connection.
func (s *Session) renew(ctx context.Context, handshake *kmsg.SASLHandshakeRequest) error {
	*s.relay = relay{}
	resp, err := askAs[*kmsg.SASLHandshakeResponse](ctx, s.upstream, handshake)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("%w: the broker does not renew the login: %w", ErrUnverified, err)
	}
	return nil
}

// relayMessage passes a message of the client to the broker. The error is ErrRejected if the response is the broker's refusal.
// The broker always gets SaslAuthenticate v1: older forms lack the lifetime of the session, which Baton has to enforce, too.
func (s *Session) relayMessage(ctx context.Context, message []byte) (*kmsg.SASLAuthenticateResponse, error) {
	req := &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: message}
	resp, err := askAs[*kmsg.SASLAuthenticateResponse](ctx, s.upstream, req)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrUnverified, err)
	case resp.ErrorCode == kerr.SaslAuthenticationFailed.Code:
		// The broker's text is only for the client, because a callback handler may quote the credentials in it.
		return resp, fmt.Errorf("%w: the broker has rejected a login with %s, and its log says why", ErrRejected, s.mechanism)
	case resp.ErrorCode != 0:
		return nil, fmt.Errorf("%w: the broker has answered a login with %s with error %d", ErrUnverified, s.mechanism, resp.ErrorCode)
	}
	*s.relay = relay{answered: true, last: resp.SessionLifetimeMillis > 0 || looksLast(s.mechanism, resp.SASLAuthBytes)}
	if ms := min(resp.SessionLifetimeMillis, maxLifetime.Milliseconds()); ms > 0 {
		s.relay.expires = time.Now().Add(time.Duration(ms) * time.Millisecond)
	}
	return resp, nil
}

// maxLifetime keeps the end of a session within the range of time.Duration.
const maxLifetime = 100 * 365 * 24 * time.Hour

// looksLast reports whether a broker's answer ends a successful login with a mechanism that Kafka has. With other mechanisms, only the
// client's next request tells.
func looksLast(mechanism string, answer []byte) bool {
	if isScram(mechanism) {
		return bytes.HasPrefix(answer, []byte("v="))
	}
	return len(answer) == 0 && isKafkas(mechanism)
}

func isScram(mechanism string) bool { return mechanism == ScramSHA256 || mechanism == ScramSHA512 }

func isKafkas(mechanism string) bool {
	return isScram(mechanism) || slices.Contains([]string{Plain, GSSAPI, "OAUTHBEARER"}, mechanism)
}

// relayRaw relays a message that has no Kafka header.
func (s *Session) relayRaw(ctx context.Context, message []byte) Reply {
	if !isKafkas(s.mechanism) {
		return Reply{Err: fmt.Errorf("%w: after SaslHandshake v0, the end of a login with %s cannot be recognized", ErrUnverified, s.mechanism)}
	}
	resp, err := s.relayMessage(ctx, message)
	switch {
	case err != nil:
		return Reply{Err: err}
	case s.relay.last && s.mechanism == GSSAPI: // its last message has no answer
		return Reply{}
	}
	return Reply{Frame: rawFrame(resp.SASLAuthBytes)}
}

// Unconfirmed reports whether a relayed login seems to be complete, so that the caller has to call Confirm. next is the client's next
// frame, or nil if it has sent none yet.
func (s *Session) Unconfirmed(next []byte) bool {
	if !s.Relayed() || s.state != stateExchange || !s.relay.answered {
		return false
	}
	return s.relay.last || next != nil && !s.raw && keyOf(next) != keyAuthenticate
}

// Confirm completes a relayed login if the broker names its principal. After an error, the caller closes the connection.
func (s *Session) Confirm(ctx context.Context) error {
	principal, err := AskPrincipal(ctx, s.upstream)
	if err != nil {
		return err
	}
	if s.logins > 0 && principal != s.principal {
		return fmt.Errorf("%w: a renewed login has changed the principal from %s to %s", ErrRejected, s.principal, principal)
	}
	s.complete(principal, s.relay.expires)
	*s.relay = relay{}
	return nil
}

// AskPrincipal asks a broker for the principal of a connection. It requests a delegation token with a renewer that is not a user. A broker
// refuses that before it creates anything, also without a key for tokens, and names the principal in its refusal. Only these two refusals
// prove a login: SaslAuthenticate also has no error for an expired OAuth token.
func AskPrincipal(ctx context.Context, up Asker) (string, error) {
	req := &kmsg.CreateDelegationTokenRequest{Version: 1, MaxLifetimeMillis: 1,
		Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "NoUser", PrincipalName: "baton"}}}
	resp, err := askAs[*kmsg.CreateDelegationTokenResponse](ctx, up, req)
	switch {
	case err != nil:
		return "", fmt.Errorf("%w: the broker has not confirmed the login: %w", ErrUnverified, err)
	case resp.ErrorCode == kerr.IllegalSaslState.Code:
		return "", fmt.Errorf("%w: the login is not complete", ErrProtocol)
	case resp.ErrorCode != kerr.InvalidPrincipalType.Code && resp.ErrorCode != kerr.DelegationTokenRequestNotAllowed.Code:
		return "", fmt.Errorf("%w: the broker has answered the question for the principal with error %d", ErrUnverified, resp.ErrorCode)
	case resp.PrincipalType == "":
		return "", fmt.Errorf("%w: the broker has named no principal", ErrUnverified)
	}
	return resp.PrincipalType + ":" + resp.PrincipalName, nil
}

func askAs[T kmsg.Response](ctx context.Context, up Asker, req kmsg.Request) (T, error) {
	resp, err := up.Ask(ctx, req)
	t, ok := resp.(T)
	if err == nil && !ok {
		err = errors.New("unexpected type of response")
	}
	return t, err
}
