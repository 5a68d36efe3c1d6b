package sasl

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"baton/config"
	"baton/kafka/wire"
)

type users map[string]string

func (u users) Scram(_ context.Context, mechanism, user string) (string, error) {
	password, ok := u[user]
	if !ok {
		return "", nil
	}
	return NewScram(mechanism, password, []byte("salt"), minIterations)
}

func settings(mechanism, user, password string) config.SASL {
	return config.SASL{
		Mechanism: mechanism, User: user, Password: config.NewSecret(password), Enabled: Mechanisms(),
		Users: map[string]config.Secret{"alice": config.NewSecret("secret")},
	}
}

// serve answers the frames of a connection until it ends.
func serve(ctx context.Context, nc net.Conn, s *Session) error {
	defer func() { _ = nc.Close() }()
	for {
		frame, err := wire.ReadFrame(nc, nil, s.server.MaxFrame())
		if err != nil {
			return err
		}
		r, ok := s.Handle(ctx, frame)
		if !ok {
			return errors.New("unexpected request")
		}
		if _, err := nc.Write(r.Frame); err != nil {
			return err
		}
		if r.Err != nil {
			return r.Err
		}
	}
}

// The client checks the server as well.
func TestScramClientRejectsServer(t *testing.T) {
	for serverFirst, want := range map[string]string{
		"r=%sx,s=c2FsdA==,i=4096":    errNotTheBroker.Error(),
		"r=%sx,s=c2FsdA==,i=4095":    "requires 4095 iterations",
		"r=%sx,s=c2FsdA==,i=1048577": "requires 1048577 iterations",
		"r=%s,s=c2FsdA==,i=4096":     "invalid",
		"r=x%s,s=c2FsdA==,i=4096":    "nonce",
	} {
		first, next, err := scramClient(new(settings(ScramSHA256, "alice", "secret")))
		if err != nil {
			t.Fatal(err)
		}
		_, nonce, _ := strings.Cut(string(first), ",r=")
		if _, _, err = next(fmt.Appendf(nil, serverFirst, nonce)); err == nil {
			_, _, err = next([]byte("v=AAAA"))
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", serverFirst, err, want)
		}
	}
}

func TestScramWithEmptyPassword(t *testing.T) {
	s := settings(ScramSHA256, "alice", "")
	client, server := net.Pipe()
	defer client.Close()
	go serve(t.Context(), server, NewServer(s, users{"alice": ""}).NewSession())
	if _, err := Login(t.Context(), client, s); err != nil {
		t.Error(err)
	}
}

func TestLogin(t *testing.T) {
	for _, mechanism := range Mechanisms() {
		for _, c := range []struct {
			user, password string
			ok             bool
		}{{"alice", "secret", true}, {"alice", "other", false}, {"bob", "secret", false}} {
			s := settings(mechanism, c.user, c.password)
			session := NewServer(s, users{"alice": "secret"}).NewSession()
			client, server := net.Pipe()
			ended := make(chan error, 1)
			go func() { ended <- serve(t.Context(), server, session) }()
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			_, err := Login(ctx, client, s)
			cancel()
			_ = client.Close()
			if (err == nil) != c.ok {
				t.Errorf("%s, %s: %v", mechanism, c.user, err)
			}
			serr := <-ended
			if errors.Is(serr, ErrRejected) == c.ok {
				t.Errorf("%s, %s: the server reports %v", mechanism, c.user, serr)
			}
			if (session.Principal() == "User:alice") != c.ok {
				t.Errorf("%s, %s: principal %q", mechanism, c.user, session.Principal())
			}
			t.Log(err, serr)
		}
	}
}
