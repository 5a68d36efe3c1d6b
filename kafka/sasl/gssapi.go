package sasl

import (
	"context"
	"errors"
	"fmt"

	"baton/internal/auth/kerberos"
)

// gssapiServer is the server's side of GSSAPI.
type gssapiServer struct {
	settings *kerberos.Settings
	exchange *kerberos.Exchange
	name     string // the principal; after the login, the user name that the rules make of it
	opened   []byte // the answer to the first message, if openTicket has processed it
}

// openTicket processes the first message ahead of next, and returns the user of its ticket. ok is false if Baton cannot accept it.
func (g *gssapiServer) openTicket(ctx context.Context, message []byte) (user string, ok bool) {
	answer, _, err := g.next(ctx, message)
	if err != nil {
		return "", false
	}
	g.opened = answer
	user, err = g.settings.User(g.name)
	return user, err == nil
}

func (g *gssapiServer) user() string { return g.name }

func (g *gssapiServer) next(_ context.Context, message []byte) (answer []byte, done bool, err error) {
	if answer, g.opened = g.opened, nil; answer != nil {
		return answer, false, nil
	}
	answer, done, err = g.exchange.Next(message)
	g.name = g.exchange.Client()
	switch {
	case errors.Is(err, kerberos.ErrUndecided):
		return nil, false, fmt.Errorf("%w: %w", ErrUnverified, err)
	case errors.Is(err, kerberos.ErrShortMessage):
		return nil, false, fmt.Errorf("%w: %w", ErrProtocol, err)
	case err != nil:
		_, ofHost := errors.AsType[kerberos.HostError](err)
		return nil, false, &rejection{detail: err.Error(), ofHost: ofHost}
	case !done:
		return answer, false, nil
	}
	user, err := g.settings.User(g.name)
	if err != nil {
		return nil, false, &rejection{detail: err.Error()}
	}
	g.name = user
	// The last message has no answer. A client without SaslAuthenticate would take an empty one for the response to its first request.
	return nil, true, nil
}

// gssapiClient is the client's side of GSSAPI.
func gssapiClient(ctx context.Context, broker Broker) (clientSide, error) {
	if broker.Kerberos == nil {
		return clientSide{}, errors.New("no Krb5LoginModule is configured")
	}
	attempt, err := broker.Kerberos.Begin(ctx, broker.Host, "")
	if err != nil {
		return clientSide{}, err
	}
	answered := false
	return clientSide{first: attempt.First, rejected: withHint(attempt.Rejected), next: func(offer []byte) ([]byte, bool, error) {
		if answered {
			return nil, true, nil
		}
		answered = true
		answer, err := attempt.Answer(offer)
		return answer, false, err
	}}, nil
}
