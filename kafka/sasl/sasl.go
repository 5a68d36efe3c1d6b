// Package sasl authenticates connections with SASL, in both directions. Login is the client side, for connections to
// brokers. Server is the server side, for the connections of brokers and clients to Baton.
//
// It supports GSSAPI (Kerberos), PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512, with Kafka's requests SaslHandshake and SaslAuthenticate. A session can
// have a lifetime (connections.max.reauth.ms). Then the client has to authenticate again on the same connection.
// A Server can also relay the logins of any mechanism to a broker, see relay.go.
package sasl

import (
	"context"
)

// The supported mechanisms.
const (
	GSSAPI      = "GSSAPI"
	Plain       = "PLAIN"
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
)

// Mechanisms returns the supported mechanisms with a user name and a password.
func Mechanisms() []string { return []string{Plain, ScramSHA256, ScramSHA512} }

// Credentials has the credentials of SCRAM users.
type Credentials interface {
	// Scram returns a user's credentials for a mechanism, in Kafka's text format (see NewScram). They are empty if the user has
	// none. After an error, the connection is closed without a response, so that the client tries again or connects to a broker.
	Scram(ctx context.Context, mechanism, user string) (string, error)
}
