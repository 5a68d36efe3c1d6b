package simbroker

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/sasl"
	"baton/kafka/wire"
)

// loginSession is the state of the login of one connection; see sasl.Session.
type loginSession interface {
	Handle(ctx context.Context, frame []byte) (_ sasl.Reply, handled bool)
	VersionsSent()
	Authenticated() bool
	Principal() string
}

// oauthSession is the login on a listener with only OAUTHBEARER. It verifies the claims of a token, but no signature. As in Kafka 3.9, a
// session ends with its token, and can be renewed afterwards if no other request comes first.
type oauthSession struct {
	audience  string        // sasl.oauthbearer.expected.audience; "": any
	prefix    string        // of user names, as Strimzi's oauth.username.prefix
	maxReauth time.Duration // 0: no limit

	user              string
	expires           time.Time
	exchange, refused bool // a login is in progress; its token was not accepted
}

var bearerToken = regexp.MustCompile(`^n,,\x01auth=Bearer [^.\x01]+\.([^.\x01]+)\.[^.\x01]*\x01(?:[A-Za-z]+=[^\x01]+\x01)*\x01$`)

// VersionsSent implements loginSession.
func (*oauthSession) VersionsSent() {}

// Authenticated implements loginSession.
func (s *oauthSession) Authenticated() bool { return s.user != "" && !s.exchange }

// Principal implements loginSession.
func (s *oauthSession) Principal() string {
	if s.user == "" {
		return ""
	}
	return "User:" + s.user
}

// Handle implements loginSession.
func (s *oauthSession) Handle(_ context.Context, frame []byte) (sasl.Reply, bool) {
	h, body, err := wire.ParseRequestHeader(frame)
	respondWith := func(resp kmsg.Response, err error) (sasl.Reply, bool) {
		resp.SetVersion(h.Version)
		return sasl.Reply{Frame: wire.AppendResponse(nil, h.CorrelationID, resp), Err: err}, true
	}
	switch key := kmsg.Key(h.Key); {
	case key == kmsg.SASLHandshake && err == nil:
		s.exchange = true
		return respondWith(&kmsg.SASLHandshakeResponse{SupportedMechanisms: []string{sasl.OAuthBearer}}, nil)
	case key == kmsg.SASLAuthenticate && s.refused:
		return respondWith(&kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code, ErrorMessage: new(invalidToken)},
			sasl.ErrRejected)
	case key == kmsg.SASLAuthenticate && s.exchange:
		req := &kmsg.SASLAuthenticateRequest{Version: h.Version}
		if err := req.ReadFrom(body); err != nil {
			return sasl.Reply{Err: fmt.Errorf("%w: %w", sasl.ErrProtocol, err)}, true
		}
		return respondWith(s.verify(req.SASLAuthBytes), nil)
	case key == kmsg.ApiVersions && s.user == "" && !s.exchange:
	case !s.Authenticated():
		return sasl.Reply{Err: sasl.ErrProtocol}, true
	case time.Now().After(s.expires):
		return sasl.Reply{Err: sasl.ErrExpired}, true
	case key == kmsg.CreateDelegationToken: // simulated brokers have no delegation tokens, and a refusal names the principal
		return respondWith(&kmsg.CreateDelegationTokenResponse{ErrorCode: kerr.InvalidPrincipalType.Code, PrincipalType: "User",
			PrincipalName: s.user}, nil)
	}
	return sasl.Reply{}, false
}

const invalidToken = `{"status":"invalid_token"}`

// verify answers the first message of a login. Like Kafka, it reports a bad token with error 0.
func (s *oauthSession) verify(message []byte) *kmsg.SASLAuthenticateResponse {
	var claims struct {
		Sub, Aud string
		Exp      float64
	}
	if m := bearerToken.FindSubmatch(message); m != nil {
		payload, _ := base64.RawURLEncoding.DecodeString(string(m[1]))
		_ = json.Unmarshal(payload, &claims) // without claims, the token is refused
	}
	lifetime := time.Until(time.UnixMilli(int64(claims.Exp * 1000)))
	if s.refused = claims.Sub == "" || lifetime <= 0 || s.audience != "" && claims.Aud != s.audience; s.refused {
		return &kmsg.SASLAuthenticateResponse{SASLAuthBytes: []byte(invalidToken)}
	}
	if s.maxReauth > 0 {
		lifetime = min(lifetime, s.maxReauth)
	}
	s.user, s.expires, s.exchange = s.prefix+claims.Sub, time.Now().Add(lifetime), false
	return &kmsg.SASLAuthenticateResponse{SessionLifetimeMillis: lifetime.Milliseconds()}
}
