package simzk

import (
	"regexp"
	"slices"
	"strings"

	"baton/zkstore/jute"
	"baton/zkstore/jute/digestmd5"
)

// login is the state of a connection's SASL exchange.
type login struct {
	nonce  string // of the challenge that was sent
	done   bool
	gssapi func([]byte) ([]byte, string, error) // nil: the mechanism is not GSSAPI
}

// sasl handles one message of a SASL exchange.
func (c *conn) sasl(h jute.RequestHeader, d *jute.Decoder) {
	var r jute.SASLToken
	if r.Decode(d); d.Err() != nil || r.Token == nil {
		c.close()
		return
	}
	users := c.srv.o.Users
	var answer jute.SASLToken
	// A real server has one mechanism. This one can have both: only DIGEST-MD5 begins with an empty message.
	if begin := c.srv.o.GSSAPI; begin != nil && c.login.gssapi == nil && c.login.nonce == "" && (len(r.Token) > 0 || len(users) == 0) {
		c.login.gssapi = begin()
	}
	switch {
	case c.login.gssapi != nil:
		token, id, err := c.login.gssapi(r.Token)
		if err != nil {
			c.rejectLogin(h, err)
			return
		}
		if answer.Token = token; id != "" {
			c.identify(identity{"sasl", id})
		}
	case len(users) == 0: // ZooKeeper responds like this if its JAAS file has no context Server
	case c.login.nonce == "": // the content of the first message is ignored
		c.login.nonce = digestmd5.NewNonce()
		answer.Token = digestmd5.Challenge(c.login.nonce)
	default:
		user, proof, err := digestmd5.Verify(r.Token, c.login.nonce, users)
		if err != nil || c.login.done {
			c.rejectLogin(h, err)
			return
		}
		c.login.done = true
		c.identify(identity{"sasl", user})
		answer.Token = proof
	}
	c.send(&jute.ReplyHeader{Xid: h.Xid}, &answer)
}

func (c *conn) rejectLogin(h jute.RequestHeader, err error) {
	code := jute.AuthFailed
	if c.srv.o.RequireLogin {
		code = jute.LoginRequired
	}
	c.srv.o.Log.Info("login failed", "client", c.netConn.RemoteAddr(), "err", err)
	c.send(&jute.ReplyHeader{Xid: h.Xid, Err: code}, &jute.SASLToken{})
	c.close()
}

func (c *conn) loggedIn() bool {
	return slices.ContainsFunc(c.identities, func(id identity) bool { return id.scheme == "sasl" })
}

var principal = regexp.MustCompile(`^[^/@]*(/[^/@]*)?@[^/@]*$`)

// validPrincipal reports whether an id can be that of a Kerberos principal, which ZooKeeper requires of all ids of the scheme sasl.
func validPrincipal(id string) bool { return !strings.Contains(id, "@") || principal.MatchString(id) }
