package config

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"baton/internal/auth/oauth"
)

const oauthBearer = "OAUTHBEARER"

func oauthSpecs() []spec {
	const option = " of Baton's login at the token endpoint. Default: the option "
	specs := []spec{
		scoped(oauth.URLKey, "", "Where Baton gets the token for its login with OAUTHBEARER: the URL of a token endpoint, or file:/PATH for a "+
			"file with a token, which Baton reads again when it changes. This key and the others for that login can also have the prefix of a "+
			"listener and a mechanism.", func(s *spec) { s.mask = oauth.ShowURL }),
		scoped(oauth.IDKey, "", "Client id"+option+"clientId of the login module."),
		scoped(oauth.SecretKey, "", "Client secret"+option+"clientSecret of the login module.", hidden),
		scoped(oauth.ScopeKey, "", "Scope"+option+"scope of the login module."),
		scoped(oauth.EncodeKey, "false", "Whether client id and secret are URL-encoded in the request to the token endpoint."),
		scoped(oauth.SubjectKey, "sub", "The claim of a token that has the user's name. It must have the same value as on the brokers."),
		scoped(oauth.ConnectKey, "10000", "How long Baton waits for a connection to the token endpoint, in ms. At most 300000 count."),
		scoped(oauth.ReadKey, "10000", "How long Baton waits for the response of the token endpoint, in ms. At most 300000 count."),
		scoped(oauth.PauseKey, "100", "The pause after a failed request to the token endpoint, in ms. It doubles with each failure."),
		scoped(oauth.MaxKey, "10000", "The longest pause between requests to the token endpoint, in ms. At most 300000 count. "+
			"Baton never stops trying."),
		scoped(oauth.FactorKey, "0.8", "The part of a token's lifetime after which Baton gets a new one, from 0.5 to 1."),
		scoped(oauth.JitterKey, "0.05", "The most that is added at random to "+oauth.FactorKey+", from 0 to 0.25."),
		scoped(oauth.PeriodKey, "60", "How long Baton uses a token at least, in seconds, if it lives long enough."),
		scoped(oauth.BufferKey, "300", "How long before a token expires Baton gets a new one at the latest, in seconds, "+
			"if it lives long enough."),
	}
	for i := range specs {
		specs[i].reload = true
	}
	return specs
}

// moduleOf returns the login module of a mechanism with which Baton can log in, "" for any other.
func moduleOf(mechanism string) string {
	if mechanism == oauthBearer {
		return oauth.Module
	}
	return mechanisms[mechanism]
}

// oauthKey returns the key that has a setting of the login: the one with the prefix of the listener and the mechanism takes precedence.
func (s scope) oauthKey(key string) string {
	own := s.prefix() + "oauthbearer." + key
	if _, given := s.raw[own]; given || key == oauth.HandlerKey { // brokers ignore a handler without that prefix
		return own
	}
	return s.find(key)
}

// oauthLogin reads Baton's login with OAUTHBEARER. It returns nil if it has recorded an error.
func (s scope) oauthLogin() *oauth.Settings {
	all := scope{s.loader, ""}
	value := func(key string) string {
		if key == oauth.HandlerKey {
			return s.plainValue(s.oauthKey(key))
		}
		return all.text(s.oauthKey(key))
	}
	m := loginModule{scope: s, key: s.loginKey(oauthBearer)}
	read := func() (ok bool) { m, ok = s.module(oauthBearer); return ok }
	_, given := s.c.scoped[m.key]
	if empty := m; !given && value(oauth.URLKey)+value(oauth.HandlerKey) != "" { // Baton may need no login module
		if len(s.attempt(func() { read() })) > 0 {
			m = empty
		}
	} else if !read() {
		return nil
	}
	out, err := oauth.ReadSettings(oauth.Input{Value: value, Options: slices.Collect(maps.Keys(m.options)), Option: m.option})
	if e, ok := errors.AsType[*oauth.SettingError](err); ok {
		if e.Key == oauth.ModuleKey && (given || m.line > 0) {
			m.wrong(e.Expected)
		} else if e.Key == oauth.ModuleKey {
			all.wrong(m.key, e.Expected)
		} else {
			all.wrong(s.oauthKey(e.Key), e.Expected)
		}
		return nil
	}
	out.Listener = s.listener
	return out
}

// ownOAuthLogin is login for OAUTHBEARER.
func (s scope) ownOAuthLogin(out *SASL) {
	if out.OAuth = s.oauthLogin(); out.OAuth != nil && out.OAuth.SendsSecretInClear() {
		s.warn(SeverityWarn, []string{s.oauthKey(oauth.URLKey)},
			"the token endpoint %s has no TLS: Baton sends its client secret unencrypted", out.OAuth.Source)
	}
}

// forwardingOAuthLogin is forwardingLogin for OAUTHBEARER between brokers. They have a login of their own for a second listener that they
// use. On a listener of clients, Baton tries the token that it has for the brokers.
func (s scope) forwardingOAuthLogin(out *SASL) {
	if out.User != "" || out.Mechanism != oauthBearer || !slices.Contains(out.Enabled, oauthBearer) {
		return
	}
	if s.usedByBrokers() {
		out.OAuth = s.oauthLogin()
	}
	if out.OAuth == nil {
		out.OAuth = scope{s.loader, s.c.ControllerListener()}.oauthLogin()
	}
}

// isOAuthModule reports whether a key has a login module for OAUTHBEARER. Unlike the others, it can be reloaded.
func isOAuthModule(key string) bool { return strings.HasSuffix(key, ".oauthbearer."+loginKey) }

// sameOAuth compares the logins with OAUTHBEARER of all listeners that have one in both configurations.
func sameOAuth(a, b map[string]ListenerSecurity) bool {
	for name, s := range a {
		if x, y := s.SASL.OAuth, b[name].SASL.OAuth; x != nil && y != nil && !reflect.DeepEqual(x, y) {
			return false
		}
	}
	return true
}
