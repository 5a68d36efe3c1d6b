package address

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/config"
	"baton/internal/auth/oauth"
	"baton/kafka/sasl"
	"baton/kafka/secure"
	"baton/kafka/wire"
)

// This file explains a failed connection to a broker: what was tried, and how far it got. It advises only what fits that point.

// errNoMetadata marks the failure of a server that has answered ApiVersions, which brokers do before a login.
var errNoMetadata = errors.New("the broker answers ApiVersions, but not Metadata")

// bootstrapError explains why no server has answered. errs has an error for each one.
func (c Client) bootstrapError(addrs []string, errs []error) error {
	for i, err := range errs {
		if errors.Is(err, errKRaft) {
			return kraftError(addrs[i])
		}
		if login := c.loginError(err); login != nil {
			return login
		}
	}
	// A server that has accepted the connection says more than one that is offline.
	i := max(slices.IndexFunc(errs, func(err error) bool { return !isNoConnection(err) }), 0)
	text := c.howFar(errs[i])
	if len(addrs) > 1 {
		text = addrs[i] + ": " + text
	}
	return admin.Unreachable("cannot connect to a broker at %s with %s: %s", strings.Join(addrs, ","), c.tried(), text)
}

// tried returns the protocol with its origin.
func (c Client) tried() string {
	if c.File == "" {
		return c.Protocol
	}
	return c.Protocol + " (" + c.settings.Origin + ")"
}

func isNoConnection(err error) bool {
	_, login := errors.AsType[*sasl.LoginError](err) // it may be about the connection to a KDC
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial" && !login
}

func (c Client) howFar(err error) string {
	const tlsAlert = 0x1503 // the first two bytes of its record
	size, badSize := errors.AsType[*wire.FrameSizeError](err)
	login, inLogin := errors.AsType[*sasl.LoginError](err)
	_, inTLS := errors.AsType[*secure.HandshakeError](err)
	silent := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	open := "the TCP connection is open"
	if strings.HasSuffix(c.Protocol, config.SSL) && !inTLS {
		open = "TLS works"
	}
	switch {
	case isNoConnection(err):
		return "no TCP connection: " + err.Error()
	case inTLS:
		return open + ", but the TLS handshake fails: " + secure.Why(err)
	case answersHTTP(err):
		return open + ", but the port does not speak Kafka's protocol: it looks like HTTP, as on Baton's admin port"
	case badSize && size.Size>>16 == tlsAlert:
		return "the server answers with TLS; " + c.setProtocol("security.protocol=SSL or SASL_SSL")
	case inLogin:
		return fmt.Sprintf("%s, but the login with %s fails: %v", open, login.Mechanism, login.Cause)
	case errors.Is(err, errNoMetadata) && !silent && !c.logsIn():
		return fmt.Sprintf("%v, so it expects a login; %s", errNoMetadata, c.setProtocol("security.protocol=SASL_"+c.Protocol))
	case errors.Is(err, errNoMetadata):
		return err.Error()
	case silent:
		return open + ", but the server does not answer in time"
	case c.secured != nil:
		return fmt.Sprintf("%s, but the server does not answer as a broker: %v", open, err)
	}
	return fmt.Sprintf("%s, but the server does not answer as a broker: %v. If the listener uses TLS, %s. "+
		"If this is the address of ZooKeeper, use --zookeeper", open, err, c.setProtocol("its security.protocol"))
}

// answersHTTP reports whether the first bytes of a response, which were read as the size of a frame, are "HTTP".
func answersHTTP(err error) bool {
	size, ok := errors.AsType[*wire.FrameSizeError](err)
	return ok && size.Size == 'H'<<24|'T'<<16|'T'<<8|'P'
}

func (c Client) setProtocol(setting string) string {
	if c.File == "" {
		return "set --command-config to a client properties file with " + setting
	}
	return "set " + setting + " in that file"
}

// loginError returns an error in the terms of the client properties, because the text of a LoginError names settings of Baton. It is nil
// unless a login was rejected, or has no token.
func (c Client) loginError(err error) error {
	e, aboutLogin := errors.AsType[*sasl.LoginError](err)
	token, aboutToken := errors.AsType[*oauth.Error](err)
	switch {
	case aboutToken && token.Kind == oauth.Unreachable:
		return admin.Unreachable("%s: %w", c.File, token)
	case aboutToken:
		return fmt.Errorf("%s: %w", c.File, token)
	case !aboutLogin || !e.Rejected:
		return nil
	case errors.Is(e, kerr.IllegalSaslState):
		return fmt.Errorf("%s: security.protocol=%s: the listener of broker %s expects no login; set security.protocol=%s",
			c.File, c.Protocol, e.Broker, strings.TrimPrefix(c.Protocol, "SASL_"))
	case errors.Is(e, kerr.UnsupportedSaslMechanism):
		return fmt.Errorf("%s: sasl.mechanism=%s: the listener of broker %s does not support this mechanism", c.File, e.Mechanism, e.Broker)
	case errors.Is(e, kerr.SaslAuthenticationFailed) && e.Mechanism != sasl.GSSAPI:
		return fmt.Errorf("%s: broker %s rejected user %q or the password, with sasl.mechanism=%s over %s",
			c.settings.Login, e.Broker, e.User, e.Mechanism, c.Protocol)
	}
	return fmt.Errorf("%s: broker %s rejected the login of user %q with %s: %w", c.settings.Login, e.Broker, e.User, e.Mechanism, e.Cause)
}
