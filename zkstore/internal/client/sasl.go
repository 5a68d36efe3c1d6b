package client

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"baton/internal/auth/kerberos"
	"baton/internal/backoff"
	"baton/zkstore/jute"
	"baton/zkstore/jute/digestmd5"

	"go.uber.org/zap"
)

// Login is a user of ZooKeeper's servers. It has the fields of zkstore.Login.
type Login struct {
	User     string
	Password string `json:"-"`
	Context  string
	Kerberos *kerberos.Client `json:"-"`
}

// String omits the password.
func (l Login) String() string { return l.User }

// maxLoginAnswer limits an answer of the exchange, with its header.
const maxLoginAnswer = digestmd5.MaxMessage + 64

// rejectionPauses are the times without further attempts after a server has rejected a login.
var rejectionPauses = backoff.Doubling[time.Duration]{First: time.Second, Max: 10 * time.Second}

// errLoginRequired is the answer to all requests of a client without a login, if the server requires one.
var errLoginRequired = errors.New("ZooKeeper requires a login: " +
	"set java.security.auth.login.config to the JAAS file of the brokers, with their login for ZooKeeper")

// loginError says why a login has failed. It never contains the password or a message of the exchange.
type loginError struct {
	text     string
	rejected bool // the server has rejected the login, so another attempt would fail, too
}

func (e *loginError) Error() string { return e.text }

// login authenticates a new connection. Java's client does not use a connection without it, either: brokers that have a login cannot
// connect to a server that supports none.
func (l *Login) login(c net.Conn, server string, deadline time.Time) error {
	if l.Kerberos != nil {
		return l.loginKerberos(c, server, deadline)
	}
	challenge, err := l.exchange(c, 1, []byte{})
	if err != nil {
		return err
	}
	if challenge == nil {
		return &loginError{fmt.Sprintf("the server does not support logins, so user %q of the JAAS context %s cannot log in; "+
			"if the brokers have zookeeper.sasl.client=false, Baton needs it, too", l.User, l.context()), true}
	}
	response, proof, err := digestmd5.Respond(challenge, l.User, l.Password, digestmd5.NewNonce())
	if err != nil {
		return &loginError{fmt.Sprintf("cannot log in as user %q: %v", l.User, err), true}
	}
	answer, err := l.exchange(c, 2, response)
	switch {
	case err != nil:
		return err
	case answer == nil: // the server is configured to keep connections whose login failed
		return l.rejected()
	case !bytes.Equal(answer, proof):
		return &loginError{fmt.Sprintf("the server accepts the login of user %q, but does not know the password: "+
			"is it a ZooKeeper server of this cluster?", l.User), true}
	}
	return nil
}

func (l *Login) rejected() error {
	return &loginError{fmt.Sprintf("the server rejected the login of user %q: "+
		"wrong user name or password in the JAAS context %s", l.User, l.context()), true}
}

func (l *Login) context() string { return cmp.Or(l.Context, "Client") }

// exchange sends one message and returns the answer, nil if it is null.
func (l *Login) exchange(c net.Conn, xid int32, message []byte) ([]byte, error) {
	noAnswer := func(err error) error {
		return &loginError{fmt.Sprintf("no answer to the login of user %q: %s", l.User, causeOf(err)), false}
	}
	if _, err := c.Write(jute.AppendFrame(nil, &jute.RequestHeader{Xid: xid, Op: jute.OpSASL}, &jute.SASLToken{Token: message})); err != nil {
		return nil, noAnswer(err)
	}
	h, d, err := decodeReply(jute.ReadFrame(c, maxLoginAnswer))
	switch {
	case err != nil:
		return nil, noAnswer(err)
	case h.Xid != xid:
		return nil, noAnswer(fmt.Errorf("unexpected answer to request %d", h.Xid))
	case h.Err == jute.AuthFailed, h.Err == jute.LoginRequired:
		return nil, l.rejected()
	case h.Err != jute.OK:
		return nil, noAnswer(h.Err)
	}
	var answer jute.SASLToken
	if answer.Decode(d); d.Err() != nil {
		return nil, noAnswer(d.Err())
	}
	return answer.Token, nil
}

// countLogin counts the result of a login as Kafka does.
func (s *Session) countLogin(err error) {
	switch {
	case isRejectedLogin(err):
		s.cfg.Metrics.AuthFailed()
	case err == nil && s.cfg.Login != nil:
		s.cfg.Metrics.SaslAuthenticated()
	}
}

// user is the field of log lines with the user who is logged in.
func (s *Session) user() zap.Field {
	if s.cfg.Login == nil {
		return zap.Skip()
	}
	return zap.String("user", s.cfg.Login.User)
}

// certificateField is the field of log lines with the subject of the client certificate.
func (s *Session) certificateField() zap.Field {
	if s.Certificate() == "" {
		return zap.Skip()
	}
	return zap.String("certificate", s.Certificate())
}

// loginPauses has the servers that have rejected a login. All sessions of the process share it: a new session follows each one that fails.
type loginPauses struct {
	mu     sync.Mutex
	pauses map[loginAttempt]loginPause // an entry stays after its pause, so that the next one is longer; a successful login removes it
}

type loginAttempt struct {
	server string
	login  Login
}

type loginPause struct {
	until  time.Time
	length time.Duration
	err    error
}

var pauses = loginPauses{pauses: map[loginAttempt]loginPause{}}

// check returns the last error while no attempt may be made.
func (p *loginPauses) check(server string, l *Login) error {
	if l == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if last, ok := p.pauses[loginAttempt{server, *l}]; ok && time.Now().Before(last.until) {
		return last.err
	}
	return nil
}

// note records the result of an attempt. known: the server has rejected this login before, so the error needs no log line.
func (p *loginPauses) note(server string, l *Login, err error) (known bool) {
	if l == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := loginAttempt{server, *l}
	if !isRejectedLogin(err) {
		if err == nil {
			delete(p.pauses, key)
		}
		return false
	}
	last, known := p.pauses[key]
	if time.Now().Before(last.until) {
		return true // check has returned this error
	}
	length := rejectionPauses.Next(last.length)
	p.pauses[key] = loginPause{time.Now().Add(length), length, err}
	return known
}

func isRejectedLogin(err error) bool {
	var l *loginError
	return errors.As(err, &l) && l.rejected
}
