package oauth

import "errors"

var (
	// ErrNoToken means that Baton has no token to log in with. It says nothing about a broker. Every *Error of Client.Token matches it.
	ErrNoToken = errors.New("no OAuth token")
	// ErrNoEndpoint means that the token endpoint does not work. Unlike wrong settings, that may hit the brokers, too.
	ErrNoEndpoint = errors.New("the token endpoint does not answer")
)

// Error is a failure that an operator can end. It contains no secret, no token, and no free text of the token endpoint.
type Error struct {
	Text, Fix string
	Kind      Kind
}

// Kind is the cause of an Error.
type Kind int

// The causes.
const (
	Unusable    Kind = iota // the token file or the endpoint's response has no token that can be used
	Unreachable             // the token endpoint does not answer, or reports a failure of its own
	Refused                 // the token endpoint refuses Baton's request
	Expired                 // the newest token has expired
	Rejected                // Baton has a token, and a broker does not accept it
)

func (e *Error) Error() string { return e.Text + "; " + e.Fix }

// Is implements errors.Is.
func (e *Error) Is(target error) bool {
	return target == ErrNoToken && e.Kind != Rejected || target == ErrNoEndpoint && e.Kind == Unreachable
}
