package clientprops

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"baton/config"
	"baton/internal/auth/jaas"
	"baton/internal/auth/oauth"
)

// oauth reads the login for OAUTHBEARER.
func (r *reader) oauth(s *config.SASL) {
	expected := oauth.Module + ` required clientId="…" clientSecret="…";`
	var m jaas.Module
	if r.find(loginKey) != nil || r.value(oauth.URLKey) == "" {
		var ok bool
		if m, ok = r.module(expected); !ok {
			return
		}
		if !strings.HasSuffix(m.Class, "OAuthBearerLoginModule") {
			r.bad(loginKey, expected)
			return
		}
	} else if found, _, err := r.findSection(expected); err == nil && found.Class == oauth.Module {
		m = found
	} else { // the file itself can have the credentials, and the JAAS file may be meant for another cluster
		r.section = ""
	}
	var err error
	s.OAuth, err = oauth.ReadSettings(oauth.Input{Value: r.value, Options: slices.Collect(maps.Keys(m.Options)),
		Option: func(name string) string { return m.Options[name] }})
	if e, ok := errors.AsType[*oauth.SettingError](err); ok {
		r.bad(e.Key, e.Expected)
	}
}
