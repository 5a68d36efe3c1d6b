package security

import (
	"context"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"baton/analysis/verdict"
	"baton/controller/journal/entry"
	"baton/internal/auth/oauth"
	"baton/internal/sleep"
	"baton/node/internal/record"
)

// tokenPause is the time between two looks at the state of the tokens. It sends no request: endpoints limit or bill them.
const tokenPause = 250 * time.Millisecond

// tokens returns the client for the controller's listener, nil if Baton does not log in there with OAUTHBEARER.
func (s *Security) tokens() *oauth.Client {
	if s.stores == nil {
		return nil
	}
	return s.stores.OAuthClient(s.env.Config().ControllerListener())
}

// WatchTokens renews the OAuth tokens until ctx ends, and reports once when that begins to fail or works again. It calls newUser when a
// token names another user than the one before.
func (s *Security) WatchTokens(ctx context.Context, j record.Journal, newUser func()) {
	own := s.tokens()
	if own == nil {
		return
	}
	s.env.Metrics.TokenExpiry(s.stores.TokenExpiry)
	for _, c := range s.stores.OAuthClients() {
		go c.Renew(ctx)
	}
	var user string
	var before tokenState
	for sleep.For(ctx, tokenPause) {
		if now := own.Subject(); now != user {
			user = now
			newUser()
		}
		now := tokenState{own.Outage(), own.Rejection()}
		if level, news := now.news(before); news != "" {
			s.env.Log.Log(level, news)
			j.Remark(entry.OAuth, news)
		}
		before = now
	}
}

// tokenState is what is wrong with the tokens. Both fields are nil if nothing is.
type tokenState struct {
	outage    *oauth.Outage
	rejection *oauth.Error
}

// news describes what has changed, "" if nothing has. An endpoint that fails in one way and then in another is the same outage.
func (now tokenState) news(before tokenState) (zapcore.Level, string) {
	o, old := now.outage, before.outage
	switch {
	case o == nil && old != nil:
		return zap.InfoLevel, "Baton gets OAuth tokens again"
	case o != nil && (old == nil || old.Err.Kind != o.Err.Kind) && o.Valid:
		return zap.WarnLevel, "Baton gets no new OAuth token: " + o.Err.Error()
	case o != nil && (old == nil || old.Err.Kind != o.Err.Kind):
		return zap.ErrorLevel, "Baton has no valid OAuth token, so it cannot log in to brokers: " + o.Err.Error()
	case o != nil && old.Valid && !o.Valid:
		return zap.ErrorLevel, "Baton's last OAuth token has expired, so it cannot log in to brokers"
	case now.rejection != nil && before.rejection == nil:
		return zap.ErrorLevel, "a broker does not accept Baton's login: " + now.rejection.Error()
	}
	return zap.InfoLevel, ""
}

// TokenOutage returns why Baton gets no OAuth tokens, nil if it gets them or needs none.
func (s *Security) TokenOutage() *oauth.Outage {
	if own := s.tokens(); own != nil {
		return own.Outage()
	}
	return nil
}

// NoTokenEndpoint reports whether Baton's last requests for a token had no answer.
func (s *Security) NoTokenEndpoint() bool {
	o := s.TokenOutage()
	return o != nil && o.Err.Kind == oauth.Unreachable
}

// AddTokenFacts adds what is wrong with the OAuth tokens to the facts of the verdict.
func (s *Security) AddTokenFacts(f *verdict.Facts) {
	own := s.tokens()
	if own == nil {
		return
	}
	if o := own.Outage(); o != nil {
		f.Tokens = &verdict.Tokens{Since: o.Since, Expires: o.Expires, Valid: o.Valid, NoEndpoint: o.Err.Kind == oauth.Unreachable,
			Why: o.Err.Text, Fix: o.Err.Fix}
	}
	if e := own.Rejection(); e != nil {
		f.RejectedToken = &verdict.RejectedToken{Why: e.Text, Fix: e.Fix}
	}
}
