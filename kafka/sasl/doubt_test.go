package sasl

import (
	"context"
	"errors"
	"testing"
	"time"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Baton sends an error only if the brokers would send it, too.
func TestNoRejectionOnAGuess(t *testing.T) {
	s := config.SASL{Enabled: []string{Plain, GSSAPI, ScramSHA256, ScramSHA512, "OAUTHBEARER"}, Kerberos: &kerberos.Settings{},
		Unsupported: map[string]string{ScramSHA512: "a callback handler"}, FailureDelay: time.Second}
	server := NewServer(s, CredentialsFunc(func(_ context.Context, _, user string) (string, error) {
		return map[string]string{"damaged": "salt=?"}[user], nil
	}))
	for name, c := range map[string]struct {
		mechanism, message, doubt string
		answered                  bool
	}{
		"a mechanism of no broker":     {mechanism: "OTHER", answered: true},
		"a mechanism of some broker":   {mechanism: "OTHER", doubt: "broker 1 has it"},
		"a mechanism that Baton lacks": {mechanism: "OAUTHBEARER"},
		"a callback handler":           {mechanism: ScramSHA512},
		"a wrong password":             {mechanism: Plain, message: "\x00alice\x00x", answered: true},
		"maybe a new user":             {mechanism: Plain, message: "\x00alice\x00x", doubt: "the file has changed"},
		"unreadable credentials":       {mechanism: ScramSHA256, message: "n,,n=damaged,r=abc"},
		"a delegation token":           {mechanism: ScramSHA256, message: "n,,n=id,r=abc,tokenauth=TRUE"},
		"no ticket":                    {mechanism: GSSAPI, message: "\x60", answered: true},
	} {
		session := server.InPlaceOfBrokers(func(string) string { return c.doubt }).NewSession()
		handle := func(req kmsg.Request) Reply {
			frame, err := wire.AppendRequest(nil, nil, 1, req)
			if err != nil {
				t.Fatal(err)
			}
			r, _ := session.Handle(t.Context(), frame[4:])
			return r
		}
		r := handle(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: c.mechanism})
		if r.Err == nil && c.message != "" {
			r = handle(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte(c.message)})
		}
		if r.Err == nil || (r.Frame != nil) != c.answered {
			t.Errorf("%s: response %q, error %v", name, r.Frame, r.Err)
		}
		if c.mechanism == Plain && (r.Delay != s.FailureDelay || !errors.Is(r.Err, ErrRejected)) {
			t.Errorf("%s: passwords can be tried without the delay: %+v", name, r)
		}
	}
}
