package javacheck_test

import (
	"context"
	"testing"

	"baton/config"
	"baton/kafka/sasl"
	"baton/kafka/wire"
	"baton/testbed/e2e/javacheck"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkedBroker relays every login, and has Java parse each request that a broker would get.
type checkedBroker struct {
	t      *testing.T
	java   *javacheck.Checker
	answer kmsg.SASLAuthenticateResponse
}

func (checkedBroker) Route(string) config.LoginRoute {
	return config.LoginRoute{Way: config.LoginRelayed}
}
func (checkedBroker) RelaysUser(_, _ string) (relay, _ bool) { return true, false }

func (b checkedBroker) Open(ctx context.Context, handshake *kmsg.SASLHandshakeRequest, _ sasl.Need) error {
	_, err := b.Ask(ctx, handshake)
	return err
}

func (b checkedBroker) Ask(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if err := b.java.Check(javacheck.Request, req.Key(), req.GetVersion(), req.AppendTo(nil)); err != nil {
		b.t.Errorf("%s: %v", kmsg.NameForKey(req.Key()), err)
	}
	switch req.(type) {
	case *kmsg.SASLAuthenticateRequest:
		return &b.answer, nil
	case *kmsg.CreateDelegationTokenRequest:
		return &kmsg.CreateDelegationTokenResponse{ErrorCode: kerr.InvalidPrincipalType.Code, PrincipalType: "User", PrincipalName: "a"}, nil
	}
	return req.ResponseKind(), nil
}

// Baton encodes the messages of a relayed login again, because client and broker can use different versions.
func TestRelayedLoginsParseInJava(t *testing.T) {
	java := javacheck.New(t)
	for _, answer := range []kmsg.SASLAuthenticateResponse{
		{SessionLifetimeMillis: 4000},
		{ErrorMessage: new(""), SASLAuthBytes: make([]byte, 300)},
		{ErrorCode: kerr.SaslAuthenticationFailed.Code, ErrorMessage: new("Authentication failed")},
	} {
		for version := range int16(3) {
			b := checkedBroker{t, java, answer}
			s := sasl.NewServer(config.SASL{}, nil).Relaying(b).NewRelayingSession(b)
			for _, req := range []kmsg.Request{&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "OAUTHBEARER"},
				&kmsg.SASLAuthenticateRequest{Version: version, SASLAuthBytes: []byte("a token")}} {
				frame, err := wire.AppendRequest(nil, nil, javacheck.Correlation, req)
				if err != nil {
					t.Fatal(err)
				}
				r, _ := s.Handle(t.Context(), frame[4:])
				if r.Frame == nil {
					t.Fatalf("%s: %v", kmsg.NameForKey(req.Key()), r.Err)
				}
				if err := java.Frame(javacheck.Response, req.Key(), req.GetVersion(), r.Frame[4:]); err != nil {
					t.Errorf("%s v%d: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
				}
			}
			if s.Unconfirmed(nil) {
				if err := s.Confirm(t.Context()); err != nil {
					t.Error(err)
				}
			}
			if want := answer.SessionLifetimeMillis > 0; s.Authenticated() != want {
				t.Errorf("after %+v, authenticated is %v", answer, !want)
			}
		}
	}
}
