package sasl

import (
	"context"
	"net"
	"testing"

	"baton/config"
	"baton/kafka/wire"
)

func TestRepeatedLogin(t *testing.T) {
	const user = "a=b,c"
	for _, mechanism := range Mechanisms() {
		serverWith := func(password string) *Server {
			stored, _ := NewScram(mechanism, password, []byte("salt"), minIterations) // PLAIN needs none
			return NewServer(config.SASL{Enabled: Mechanisms(), Users: map[string]config.Secret{user: config.NewSecret(password)}},
				CredentialsFunc(func(context.Context, string, string) (string, error) { return stored, nil }))
		}
		logIn := func(s *Server, client func(context.Context, net.Conn) (net.Conn, error)) (*Session, error) {
			near, far := net.Pipe()
			defer near.Close()
			session := s.NewSession()
			go func() {
				for frame, err := wire.ReadFrame(far, nil, 1<<20); err == nil; frame, err = wire.ReadFrame(far, nil, 1<<20) {
					r, _ := session.Handle(t.Context(), frame)
					_, _ = far.Write(r.Frame)
				}
			}()
			_, err := client(t.Context(), near)
			return session, err
		}
		server := serverWith("old")
		first, err := logIn(server, func(ctx context.Context, nc net.Conn) (net.Conn, error) {
			return Login(ctx, nc, config.SASL{Mechanism: mechanism, User: user, Password: config.NewSecret("old")})
		})
		if err != nil {
			t.Fatal(err)
		}
		if again, err := logIn(server, first.Proof().Repeat); err != nil || again.Principal() != "User:"+user {
			t.Errorf("%s: the repeated login is %q: %v", mechanism, again.Principal(), err)
		}
		if _, err := logIn(serverWith("new"), first.Proof().Repeat); err == nil {
			t.Errorf("%s: a login can be repeated after the password has changed", mechanism)
		}
	}
}
