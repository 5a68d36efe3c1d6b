package sasl

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/config"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// logIn does the client's part of a login without a connection.
func logIn(ctx context.Context, session *Session, s config.SASL) error {
	l := &login{settings: s}
	l.send = func(frame []byte) ([]byte, error) {
		r, ok := session.Handle(ctx, frame[4:])
		if !ok || r.Frame == nil {
			return nil, io.EOF
		}
		return r.Frame[4:], nil
	}
	_, err := l.exchange(ctx, l.ask)
	return err
}

// TestRandomLogins: a login succeeds if and only if the password is right, whatever characters names and passwords have.
func TestRandomLogins(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 8))
	word := func(alphabet []rune) string {
		out := make([]rune, 1+rng.IntN(20))
		for i := range out {
			out[i] = alphabet[rng.IntN(len(alphabet))]
		}
		return string(out)
	}
	ascii, all := []rune("ab=,C2D3 \"\\\x7f\x01/*%"), []rune("ab=,\u00e9\u4e16\U0001f600 \u00a0\u2168")
	for i := range 200 {
		mechanism := Mechanisms()[i%3]
		user, password := word(ascii), word(all)
		if mechanism == Plain {
			user = word(all)
		}
		given := password
		if rng.IntN(2) == 0 {
			given = word(all)
		}
		s := config.SASL{Mechanism: mechanism, User: user, Password: config.NewSecret(given), Enabled: Mechanisms(), Users: map[string]config.Secret{user: config.NewSecret(password)}}
		session := NewServer(s, users{user: password}).NewSession()
		err := logIn(t.Context(), session, s)
		var login *LoginError
		if (err == nil) != (given == password) || errors.As(err, &login) {
			t.Errorf("%s: user %q, password %q, given %q: %v", mechanism, user, password, given, err)
		}
		if want := "User:" + user; err == nil && session.Principal() != want {
			t.Errorf("principal %q, want %q", session.Principal(), want)
		}
	}
}

// The client's messages do not reveal whether a user exists. (Kafka's brokers reject unknown users after the first one.)
func TestUnknownUserIsLikeWrongPassword(t *testing.T) {
	server := NewServer(settings(ScramSHA256, "", ""), users{"alice": "secret"})
	responses := func(user string) (out []string) {
		session := server.NewSession()
		ask := func(req kmsg.Request) []byte {
			frame, err := wire.AppendRequest(nil, nil, 1, req)
			if err != nil {
				t.Fatal(err)
			}
			r, _ := session.Handle(t.Context(), frame[4:])
			out = append(out, string(r.Frame))
			return r.Frame
		}
		ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: ScramSHA256})
		client, token, err := (scram.Auth{User: user, Pass: "x", Nonce: []byte("nonce")}).AsSha256Mechanism().Authenticate(t.Context(), "")
		for range 2 {
			if err != nil {
				t.Fatal(err)
			}
			resp := kmsg.NewPtrSASLAuthenticateResponse()
			if err := resp.ReadFrom(ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: token})[8:]); err != nil {
				t.Fatal(err)
			}
			if resp.ErrorCode == 0 {
				_, token, err = client.Challenge(resp.SASLAuthBytes)
			}
		}
		return out
	}
	known, unknown, again := responses("alice"), responses("bob"), responses("bob")
	salt := func(all []string) string {
		_, s, _ := strings.Cut(all[1], ",s=")
		return s
	}
	if len(known) != 3 || len(unknown) != 3 || known[2] != unknown[2] || salt(unknown) != salt(again) || salt(unknown) == salt(responses("carol")) {
		t.Errorf("known: %q\nunknown: %q\nagain: %q", known, unknown, again)
	}
}

// TestSessionLifetime: a client can renew its session, also after its end, but at most once a second.
func TestSessionLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := settings(Plain, "alice", "secret")
		s.MaxReauth = map[string]time.Duration{Plain: 10 * time.Second}
		session := NewServer(s, nil).NewSession()
		groups := []byte("\x00\x10\x00\x00\x00\x00\x00\x01\xff\xff")
		served := func() bool {
			r, ok := session.Handle(t.Context(), groups)
			return !ok && r.Err == nil
		}
		for range 3 {
			if err := logIn(t.Context(), session, s); err != nil || !served() {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if err := logIn(t.Context(), session, s); err != nil || logIn(t.Context(), session, s) == nil || !served() {
			t.Errorf("renewed twice in a second, or %v", err)
		}
		time.Sleep(11 * time.Second)
		if r, ok := session.Handle(t.Context(), groups); !ok || !errors.Is(r.Err, ErrExpired) {
			t.Errorf("a request after the end of the session: %v, %v", ok, r.Err)
		}
		if err := logIn(t.Context(), session, s); err != nil || !served() || session.Logins() != 5 {
			t.Errorf("%d logins: %v", session.Logins(), err)
		}
		s.User = "bob"
		time.Sleep(time.Second)
		if err := logIn(t.Context(), session, s); err == nil || session.Authenticated() || session.Principal() != "User:alice" {
			t.Errorf("renewed as another user: %v, principal %s", err, session.Principal())
		}
	})
}

// FuzzSession looks for frames that cause a panic or an invalid response, or that authenticate a client without the password. The input has
// frames with a length of two bytes.
func FuzzSession(f *testing.F) {
	hello := func(version byte, mechanism string) string {
		return "\x00\x11\x00" + string(rune(version)) + "\x00\x00\x00\x01\xff\xff\x00" + string(rune(len(mechanism))) + mechanism
	}
	token := func(text string) string {
		return "\x00\x24\x00\x01\x00\x00\x00\x01\xff\xff\x00\x00\x00" + string(rune(len(text))) + text
	}
	for _, frames := range [][]string{
		{hello(1, Plain), token("\x00alice\x00wrong")}, {hello(0, Plain), "\x00alice\x00wrong"}, {hello(1, ScramSHA256), token("n,,n=alice,r=abc"), token("c=biws,r=abc,p=AAAA")},
		{hello(0, ScramSHA512), "n,a=b,n=bob,r=abc,x=y"}, {"\x00\x12\x00\x00\x00\x00\x00\x01\xff\xff"}, {hello(1, Plain), "\x00\x24\x00\x02\x00\x00\x00\x01\xff\xff\x00\x05\x00ab\x00\x00"},
		{hello(1, Plain), "\x00\x03\x00\x01\x00\x00\x00\x01\xff\xff\x00\x00\x00\x00"},
	} {
		var in []byte
		for _, frame := range frames {
			in = append(binary.BigEndian.AppendUint16(in, uint16(len(frame))), frame...)
		}
		f.Add(in)
	}
	secret := strings.Repeat("secret", 10)
	s := settings(Plain, "", "")
	s.Users["alice"] = config.NewSecret(secret)
	credentials, err := NewScram(ScramSHA256, secret, []byte("salt"), minIterations)
	if err != nil {
		f.Fatal(err)
	}
	server := NewServer(s, CredentialsFunc(func(_ context.Context, mechanism, user string) (string, error) {
		if mechanism == ScramSHA256 && user == "alice" {
			return credentials, nil
		}
		return "", nil
	}))
	f.Fuzz(func(t *testing.T, in []byte) {
		if bytes.Contains(in, []byte(secret)) {
			return
		}
		session := server.NewSession()
		for len(in) >= 2 {
			n := min(int(binary.BigEndian.Uint16(in)), len(in)-2)
			r, ok := session.Handle(t.Context(), in[2:2+n])
			in = in[2+n:]
			if len(r.Frame) > 0 && int(binary.BigEndian.Uint32(r.Frame)) != len(r.Frame)-4 {
				t.Fatalf("a response of %d bytes has the length %x", len(r.Frame), r.Frame[:4])
			}
			if session.Authenticated() || session.Principal() != "" {
				t.Fatal("authenticated without the password")
			}
			if r.Err != nil {
				return
			}
			if !ok {
				session.VersionsSent()
			}
		}
	})
}

// CredentialsFunc is a function that implements Credentials.
type CredentialsFunc func(ctx context.Context, mechanism, user string) (string, error)

// Scram implements Credentials.
func (f CredentialsFunc) Scram(ctx context.Context, mechanism, user string) (string, error) {
	return f(ctx, mechanism, user)
}
