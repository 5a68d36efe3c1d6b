package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/auth/oauth"
	"baton/kafka/probe"
	"baton/kafka/sasl"
	"baton/kafka/wire"
)

// Token is the result of getting the token for Baton's login with OAUTHBEARER.
type Token struct {
	Source   string // the endpoint or the file; "" for Kafka's unsecured login
	Err, Fix string
	ValidFor time.Duration // 0 if the token does not show it
}

// readToken gets the token with which the prober logs in to the brokers.
func (f *Facts) readToken(ctx context.Context, p Prober) {
	if p.tokens == nil {
		return
	}
	listener := f.Config.ControllerListener()
	f.Token = &Token{Source: f.Config.ListenerSecurity(listener).SASL.OAuth.Source}
	t, err := p.tokens.Token(ctx) // the settings limit its time
	if e, ok := errors.AsType[*oauth.Error](err); ok {
		f.Token.Err, f.Token.Fix = e.Text, e.Fix
		return
	}
	if t.Subject != "" {
		f.Principal = f.Config.MapPrincipal(listener, "User:"+t.Subject)
	}
	if !t.Expires.IsZero() {
		f.Token.ValidFor = time.Until(t.Expires)
	}
}

// askPrincipal asks a broker for Baton's principal. Its callback handler may take it from another claim, and some tokens have no claims.
func (f *Facts) askPrincipal(ctx context.Context, p Prober) {
	i := slices.IndexFunc(f.Brokers, func(b Broker) bool { return b.APIs != nil })
	if f.Token == nil || i < 0 {
		return
	}
	c, err := p.brokers().Connect(ctx, f.Brokers[i].Addr)
	if err != nil {
		return
	}
	defer c.Close()
	if principal, err := sasl.AskPrincipal(ctx, ownConnection{c}); err == nil { // otherwise that of the token stays
		f.Principal = principal
	}
}

// ownConnection has Baton's own login.
type ownConnection struct{ *wire.Conn }

// Ask implements sasl.Asker.
func (c ownConnection) Ask(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	return probe.Ask[kmsg.Response](c.Conn, req)
}

// noteTokenError keeps an error that is about the token. All brokers have the same one, so it is reported once.
func (b *Broker) noteTokenError(err error) {
	if e, ok := errors.AsType[*oauth.Error](err); ok {
		b.TokenErr, b.TokenFix = e.Text, e.Fix
	}
}

// token checks that Baton gets a token, and that the brokers accept it.
func (e *evaluation) token() {
	const item = "OAuth token"
	t := e.Token
	if t == nil {
		return
	}
	failed := func(b Broker) bool { return b.TokenErr != "" }
	switch i := slices.IndexFunc(e.Brokers, failed); {
	case t.Err != "":
		e.add(Fail, item, t.Fix, "Baton cannot log in to the brokers: %s", t.Err)
	case i >= 0:
		e.add(Fail, item, e.Brokers[i].TokenFix, "Baton cannot log in to brokers %s: %s", joinFirst(e.brokerIDs(failed)), e.Brokers[i].TokenErr)
	case t.Source == "":
		e.add(Warn, item, "use signed tokens in production: "+oauth.URLKey,
			"Baton makes unsecured tokens for %s, like the brokers: every client can do that for any user", e.principal())
	default:
		detail := "from " + t.Source
		if e.Principal != "" {
			detail += ", for " + e.principal()
		}
		if t.ValidFor > 0 {
			detail += fmt.Sprintf(", valid for %s", t.ValidFor.Round(time.Second))
		}
		e.add(OK, item, "", "%s", detail)
	}
}
