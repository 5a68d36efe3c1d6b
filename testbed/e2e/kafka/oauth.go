package kafka

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"baton/internal/auth/oauth"
	"baton/testbed/kit/oauthtest"

	"github.com/twmb/franz-go/pkg/sasl"
	kgooauth "github.com/twmb/franz-go/pkg/sasl/oauth"
)

// TokenEndpoint issues signed tokens on a loopback port, and has the keys with which brokers verify them. Kafka can use it since 3.1.
type TokenEndpoint struct {
	*oauthtest.Server
	URL string // without a path
}

// StartTokenEndpoint starts an endpoint that lives until env ends.
func StartTokenEndpoint(env Env, lifetime time.Duration) (*TokenEndpoint, error) {
	ports, err := ReservePorts(env, 1)
	if err != nil {
		return nil, err
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[0]))
	s, err := oauthtest.Start(func() (net.Listener, error) { return net.Listen("tcp", addr) }, lifetime)
	if err != nil {
		return nil, err
	}
	env.Cleanup(s.Stop)
	return &TokenEndpoint{s, "http://" + addr}, nil
}

// oauthHandler returns one of Kafka's handlers. Kafka 3.4 has moved them.
func (o *Options) oauthHandler(name string) string {
	if !AtLeast(o.Version, 3, 4) {
		name = "secured." + name
	}
	return "org.apache.kafka.common.security.oauthbearer." + name
}

func oauthLogin(user string) string {
	return fmt.Sprintf("%s required clientId=%q clientSecret=%q;", oauth.Module, user, oauthtest.Secret(user))
}

// oauthProperties are the brokers'.
func (o *Options) oauthProperties() properties {
	p := properties{oauth.URLKey: o.Tokens.URL + oauthtest.TokenPath, "sasl.oauthbearer.jwks.endpoint.url": o.Tokens.URL + oauthtest.KeysPath,
		"sasl.oauthbearer.expected.audience": oauthtest.Audience, "sasl.oauthbearer.expected.issuer": oauthtest.Issuer}
	for _, l := range o.listeners() {
		prefix := "listener.name." + strings.ToLower(l) + ".oauthbearer."
		p[prefix+"sasl.server.callback.handler.class"] = o.oauthHandler("OAuthBearerValidatorCallbackHandler")
		if p[prefix+oauth.ModuleKey] = oauth.Module + " required;"; l == Internal {
			p[prefix+oauth.ModuleKey], p[prefix+oauth.HandlerKey] = oauthLogin(userOf(l)), o.oauthHandler("OAuthBearerLoginCallbackHandler")
		}
	}
	return p
}

// oauthAccess returns the mechanism of a user, and adds a login at the endpoint to the properties of Java's clients. The mechanism has a
// token also while the endpoint is stopped, so that a test can go on working with the cluster.
func (o *Options) oauthAccess(user string, p properties) sasl.Mechanism {
	p.merge(properties{"sasl.mechanism": OAuthBearer, oauth.ModuleKey: oauthLogin(user), oauth.URLKey: o.Tokens.URL + oauthtest.TokenPath,
		oauth.HandlerKey: o.oauthHandler("OAuthBearerLoginCallbackHandler")})
	return kgooauth.Oauth(func(context.Context) (kgooauth.Auth, error) {
		return kgooauth.Auth{Token: o.Tokens.Issue(user, time.Hour)}, nil
	})
}
