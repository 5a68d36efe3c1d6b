package sasl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"baton/internal/auth/oauth"
)

// OAuthBearer is the mechanism of RFC 7628. Baton logs in with it, and leaves the verification of such logins to brokers.
const OAuthBearer = "OAUTHBEARER"

// oauthClient is the client's side of OAUTHBEARER. A broker answers a bad token with error 0 and a JSON document, and reports the failure
// only after the client has acknowledged that. So only an empty answer to the first message is a success.
func oauthClient(ctx context.Context, tokens *oauth.Client) (clientSide, error) {
	if tokens == nil {
		return clientSide{}, errors.New("no OAuthBearerLoginModule is configured")
	}
	token, err := tokens.Token(ctx)
	if err != nil {
		return clientSide{}, err
	}
	var refusal []byte
	rejected := func(cause error) error {
		if refusal == nil {
			refusal = []byte(cause.Error())
		}
		answer := strings.Join(strings.Fields(token.Conceal(string(refusal))), " ")
		return fmt.Errorf("the broker answers %#.300q: %w", answer, tokens.Rejected(token))
	}
	next := func(message []byte) ([]byte, bool, error) {
		if refusal != nil {
			return nil, false, rejected(nil)
		}
		if len(message) == 0 {
			return nil, true, nil
		}
		refusal = message
		return []byte{1}, false, nil
	}
	return clientSide{first: token.Message(), next: next, rejected: rejected}, nil
}

// sessionMargin is the part of a session's end in which no request is sent, because the broker may read it too late.
const sessionMargin = time.Second

// tokenHelps reports whether a login would make the session of a connection longer. A session ends with its token at the latest, so while
// there is no new token, the old session is used to its end. After that, the result is an error that matches oauth.ErrNoToken: a broker
// closes the connection at the next request, but it still accepts a login.
func (c *conn) tokenHelps() (bool, error) {
	end := c.start.Add(c.lifetime)
	usable := time.Until(end) > min(sessionMargin, time.Duration((1-reauthLatest)*float64(c.lifetime)))
	ctx, cancel := context.WithDeadline(context.Background(), c.loginDeadline())
	defer cancel()
	token, err := c.broker.OAuth.Token(ctx)
	switch {
	case err != nil && usable: // some brokers do not end a session with its token
		return false, nil
	case err != nil:
		return false, err
	case token.Outlives(end.Add(sessionMargin)):
		return true, nil
	case usable:
		return false, nil
	case token.Outlives(time.Now().Add(2 * sessionMargin)):
		return true, nil
	}
	// The token ends in a moment. A login with it would give a session that has ended already, and that the broker reports as endless.
	time.Sleep(min(time.Until(token.Expires), time.Until(c.loginDeadline())))
	_, err = c.broker.OAuth.Token(ctx)
	return err == nil, err
}
