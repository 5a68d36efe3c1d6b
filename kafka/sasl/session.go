package sasl

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	keyHandshake    int16 = 17
	keyAuthenticate int16 = 36

	// minReauthInterval is how long a client has to wait between the starts of two re-authentications.
	minReauthInterval = time.Second

	// gssapiTag is the first byte of a client's first GSSAPI token. No API key begins with it.
	gssapiTag = 0x60
)

// errOtherMechanism: the client gets no response, like that of a broker.
var errOtherMechanism = fmt.Errorf("%w: a session cannot be renewed with another mechanism", ErrRejected)

type state int

const (
	stateNew       state = iota // ApiVersions, SaslHandshake or a GSSAPI token
	stateHandshake              // SaslHandshake or a GSSAPI token
	stateExchange               // the messages of a mechanism
	stateComplete
)

// Session is the authentication state of one connection. Only one goroutine can use it. The caller passes all frames of the client to
// Handle.
type Session struct {
	server    *Server
	state     state
	exchange  exchange // nil: Baton cannot verify the mechanism
	mechanism string
	raw       bool // the client has sent SaslHandshake v0, or none: its messages have no Kafka header
	logins    int
	principal string    // of the last successful login
	first     string    // mechanism of the first login, which later ones have to use, too
	expires   time.Time // zero: the session has no lifetime
	reauth    time.Time // start of the last re-authentication
	chosen    bool      // it is decided who verifies the current login
	upstream  Upstream  // nil: no login is relayed
	proof     *Proof    // of the last successful login
	relay     *relay    // nil: Baton verifies the logins
}

// NewSession returns the state of a new connection.
func (s *Server) NewSession() *Session { return &Session{server: s} }

// Authenticated reports whether the client has logged in, and is not in the middle of another login.
func (s *Session) Authenticated() bool { return s.state == stateComplete }

// Principal returns the principal of the last successful login, such as User:alice. It is empty before.
func (s *Session) Principal() string { return s.principal }

// Logins returns the number of successful logins. Those after the first one are re-authentications.
func (s *Session) Logins() int { return s.logins }

// Reply tells the caller what to do after a frame.
type Reply struct {
	Frame []byte        // the response with its length; nil: none
	Delay time.Duration // wait that long before sending Frame and closing the connection
	Err   error         // not nil: close the connection after sending Frame
}

// Handle processes a frame of the client, without its length. ok is false if the caller has to answer the request itself: ApiVersions
// before the login, and all other requests after it. After an ApiVersions response without an error, call VersionsSent.
func (s *Session) Handle(ctx context.Context, frame []byte) (r Reply, ok bool) {
	if s.state == stateExchange {
		return s.token(ctx, frame), true
	}
	key := keyOf(frame)
	if s.state == stateComplete {
		return s.afterLogin(key, frame)
	}
	switch {
	case key == wire.ApiVersions && s.state == stateNew:
		return Reply{}, false
	case key == keyHandshake:
		return s.handshake(frame), true
	case key>>8 == gssapiTag && (slices.Contains(s.server.offered, GSSAPI) || s.relays(GSSAPI)):
		// Brokers accept a token without SaslHandshake, which is how sarama up to 1.46 logs in.
		s.begin(GSSAPI, true)
		return s.token(ctx, frame), true
	}
	return s.rejected(nil, fmt.Errorf("%w: API key %d before SaslHandshake", ErrProtocol, key)), true
}

// keyOf returns the API key of a frame, -1 if it is too short.
func keyOf(frame []byte) int16 {
	if len(frame) < 2 {
		return -1
	}
	return int16(binary.BigEndian.Uint16(frame))
}

// VersionsSent records that the client knows the supported versions. It has to log in then.
func (s *Session) VersionsSent() {
	if s.state == stateNew {
		s.state = stateHandshake
	}
}

func (s *Session) afterLogin(key int16, frame []byte) (Reply, bool) {
	now := time.Now()
	switch {
	case key == keyHandshake && !s.expires.IsZero() && (s.reauth.IsZero() || now.Sub(s.reauth) >= minReauthInterval):
		s.reauth = now
		return s.handshake(frame), true
	case !s.expires.IsZero() && now.After(s.expires):
		return Reply{Err: ErrExpired}, true
	case key == keyHandshake || key == keyAuthenticate:
		return s.unexpected(frame), true
	}
	return Reply{}, false
}

// unexpected answers a SASL request after the login, as brokers do.
func (s *Session) unexpected(frame []byte) Reply {
	h, _, err := wire.ParseRequestHeader(frame)
	if err != nil {
		return Reply{Err: fmt.Errorf("%w: %w", ErrProtocol, err)}
	}
	if h.Key == keyHandshake {
		resp := kmsg.NewPtrSASLHandshakeResponse()
		resp.Version, resp.ErrorCode = h.Version, kerr.IllegalSaslState.Code
		return Reply{Frame: wire.AppendResponse(nil, h.CorrelationID, resp)}
	}
	text := "SaslAuthenticate request received after successful authentication"
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	resp.Version, resp.ErrorCode, resp.ErrorMessage = h.Version, kerr.IllegalSaslState.Code, &text
	return Reply{Frame: wire.AppendResponse(nil, h.CorrelationID, resp)}
}

// rejected ends the connection after the delay for failed logins.
func (s *Session) rejected(frame []byte, err error) Reply {
	return Reply{Frame: frame, Delay: s.server.settings.FailureDelay, Err: err}
}

func (s *Session) handshake(frame []byte) Reply {
	h, body, err := wire.ParseRequestHeader(frame)
	if err == nil && h.Version > 1 {
		err = fmt.Errorf("SaslHandshake has no version %d", h.Version)
	}
	if err != nil || len(body) < 2 || int(binary.BigEndian.Uint16(body)) > len(body)-2 {
		return Reply{Err: fmt.Errorf("%w: invalid SaslHandshake request: %w", ErrProtocol, err)}
	}
	mechanism := string(body[2 : 2+binary.BigEndian.Uint16(body)])
	resp := kmsg.NewPtrSASLHandshakeResponse()
	resp.Version, resp.SupportedMechanisms = h.Version, s.mechanisms(mechanism)
	switch {
	case slices.Contains(resp.SupportedMechanisms, mechanism):
	case slices.Contains(s.server.settings.Enabled, mechanism):
		// The brokers support it. The client connects to one of them if it gets no response.
		return Reply{Err: fmt.Errorf("%w: only brokers can verify logins with %s", ErrUnverified, mechanism)}
	default:
		if why := s.server.doubtAbout(mechanism, nil); why != "" {
			return Reply{Err: fmt.Errorf("%w: the mechanism %.40q is not enabled for Baton, but %s", ErrUnverified, mechanism, why)}
		}
		err := fmt.Errorf("%w: the mechanism %.40q is not enabled", ErrRejected, mechanism)
		if s.logins > 0 {
			return Reply{Err: err}
		}
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		return s.rejected(wire.AppendResponse(nil, h.CorrelationID, resp), err)
	}
	s.begin(mechanism, h.Version == 0)
	return Reply{Frame: wire.AppendResponse(nil, h.CorrelationID, resp)}
}

// mechanisms returns the mechanisms that Baton verifies or relays. Only the brokers may have the one that the client wants.
func (s *Session) mechanisms(wanted string) []string {
	out := slices.Clone(s.server.offered)
	for _, m := range append(slices.Clone(s.server.settings.Enabled), wanted) {
		if !slices.Contains(out, m) && s.relays(m) {
			out = append(out, m)
		}
	}
	return out
}

// begin starts the exchange of a mechanism.
func (s *Session) begin(mechanism string, raw bool) {
	s.state, s.mechanism, s.raw = stateExchange, mechanism, raw
	if s.exchange, s.chosen = nil, false; slices.Contains(s.server.offered, mechanism) {
		s.exchange = s.server.newExchange(mechanism)
	}
	if plain, ok := s.exchange.(*plainServer); ok {
		plain.judge, _ = s.upstream.(Judge)
	}
	if s.Relayed() {
		*s.relay = relay{}
	}
}

// choose calls chooseVerifier for the first message of a login.
func (s *Session) choose(ctx context.Context, message []byte) error {
	if s.chosen {
		return nil
	}
	s.chosen = true
	return s.chooseVerifier(ctx, message)
}

func rawFrame(message []byte) []byte {
	return wire.EndFrame(append(wire.BeginFrame(nil), message...), 0)
}

// token processes a frame of a mechanism's exchange.
func (s *Session) token(ctx context.Context, frame []byte) Reply {
	if s.raw {
		if err := s.choose(ctx, frame); err != nil {
			return Reply{Err: err}
		}
		if s.Relayed() {
			return s.relayRaw(ctx, frame)
		}
		answer, err := s.step(ctx, frame)
		switch {
		case errors.Is(err, ErrRejected):
			return s.rejected(nil, s.explained(err))
		case err != nil:
			return Reply{Err: s.explained(err)}
		case answer == nil:
			return Reply{}
		}
		return Reply{Frame: rawFrame(answer)}
	}
	h, body, err := wire.ParseRequestHeader(frame)
	if err != nil {
		return Reply{Err: fmt.Errorf("%w: %w", ErrProtocol, err)}
	}
	if h.Key != keyAuthenticate {
		return s.rejected(illegalState(h), fmt.Errorf("%w: API key %d instead of SaslAuthenticate", ErrProtocol, h.Key))
	}
	message, err := authBytes(h.Version, body)
	if err != nil {
		return Reply{Err: fmt.Errorf("%w: %w", ErrProtocol, err)}
	}
	if err := s.choose(ctx, message); err != nil {
		return Reply{Err: err}
	}
	if s.Relayed() {
		resp, err := s.relayMessage(ctx, message)
		if resp == nil {
			return Reply{Err: err}
		}
		resp.Version = h.Version
		return Reply{Frame: wire.AppendResponse(nil, h.CorrelationID, resp), Err: err} // the broker has delayed a failure already
	}
	resp, text := kmsg.NewPtrSASLAuthenticateResponse(), ""
	resp.Version, resp.ErrorMessage = h.Version, &text
	answer, err := s.step(ctx, message)
	switch {
	case errors.Is(err, errOtherMechanism):
		return s.rejected(nil, s.explained(err))
	case errors.Is(err, ErrRejected):
		if why := s.server.doubtAbout(s.mechanism, err); why != "" {
			// The delay stays, because the closed connection also shows that a password is wrong.
			return s.rejected(nil, fmt.Errorf("%w; the client gets no error, because %s", s.explained(err), why))
		}
		text = s.textFor(err)
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		return s.rejected(wire.AppendResponse(nil, h.CorrelationID, resp), s.explained(err))
	case err != nil:
		return Reply{Err: s.explained(err)}
	}
	resp.SASLAuthBytes = answer
	if s.state == stateComplete && !s.expires.IsZero() {
		resp.SessionLifetimeMillis = s.server.settings.MaxReauth[s.mechanism].Milliseconds()
	}
	return Reply{Frame: wire.AppendResponse(nil, h.CorrelationID, resp)}
}

// step passes a message to the mechanism, and completes the login after the last one.
func (s *Session) step(ctx context.Context, message []byte) ([]byte, error) {
	if s.first != "" && s.mechanism != s.first {
		return nil, fmt.Errorf("%w: it was %s", errOtherMechanism, s.first)
	}
	answer, done, err := s.exchange.next(ctx, message)
	if err != nil || !done {
		return answer, err
	}
	user := s.exchange.user()
	if before := strings.TrimPrefix(s.principal, "User:"); s.logins > 0 && user != before {
		return nil, &rejection{text: fmt.Sprintf("Cannot change principals during re-authentication from User.%s: User.%s", before, user)}
	}
	var expires time.Time
	if d := s.server.settings.MaxReauth[s.mechanism]; d > 0 {
		expires = time.Now().Add(d)
	}
	switch x := s.exchange.(type) {
	case *plainServer:
		s.proof = x.proof
	case *scramServer:
		s.proof = x.proof
	}
	s.complete("User:"+user, expires)
	return answer, nil
}

// complete records a successful login.
func (s *Session) complete(principal string, expires time.Time) {
	s.state, s.principal, s.first, s.expires = stateComplete, principal, s.mechanism, expires
	s.logins++
}

// explained adds the user and the mechanism to an error for the log.
func (s *Session) explained(err error) error {
	return fmt.Errorf("user %.100q with %s: %w", s.exchange.user(), s.mechanism, err)
}

// textFor returns the text of a SaslAuthenticate response. It is the same for all causes that depend on the user's password.
func (s *Session) textFor(err error) string {
	var r *rejection
	if errors.As(err, &r) && r.text != "" {
		return r.text
	}
	during := "authentication"
	if s.logins > 0 {
		during = "re-authentication"
	}
	return fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s", during, s.mechanism)
}

// authBytes returns the only field of a SaslAuthenticate request. Version 2 has tagged fields after it, which are not used.
func authBytes(version int16, body []byte) ([]byte, error) {
	var n int64
	var at int
	switch {
	case version > 2:
		return nil, fmt.Errorf("SaslAuthenticate has no version %d", version)
	case version == 2:
		size, used := binary.Uvarint(body)
		if used <= 0 || size > uint64(len(body)) {
			return nil, errors.New("invalid SaslAuthenticate request")
		}
		n, at = int64(size)-1, used
	case len(body) >= 4:
		n, at = int64(int32(binary.BigEndian.Uint32(body))), 4
	default:
		return nil, errors.New("invalid SaslAuthenticate request")
	}
	if n < 0 || n > int64(len(body)-at) {
		return nil, errors.New("invalid SaslAuthenticate request")
	}
	return body[at : at+int(n)], nil
}

// illegalState returns the response to a request that is not expected during the exchange. It is nil if the API has no error code for the
// whole request.
func illegalState(h wire.RequestHeader) []byte {
	resp := kmsg.ResponseForKey(h.Key)
	if resp == nil || h.Version > resp.MaxVersion() {
		return nil
	}
	code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode")
	if !code.IsValid() {
		return nil
	}
	code.SetInt(int64(kerr.IllegalSaslState.Code))
	resp.SetVersion(h.Version)
	return wire.AppendResponse(nil, h.CorrelationID, resp)
}
