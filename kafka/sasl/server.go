package sasl

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"baton/config"
	"baton/internal/auth/kerberos"
)

const (
	defaultMaxReceive = 512 << 10
	// credentialsTimeout is shorter than the timeouts of clients, so that they can connect to a broker in time.
	credentialsTimeout = 10 * time.Second
)

var (
	// ErrRejected: the client has not authenticated, with a wrong password for example.
	ErrRejected = errors.New("authentication failed")
	// ErrUnverified: Baton could not check the client's credentials. The client gets no response, because it would not try again
	// after one.
	ErrUnverified = errors.New("cannot verify the credentials")
	// ErrExpired: the session has ended, and the client has not authenticated again.
	ErrExpired = errors.New("the session has expired")
	// ErrProtocol: the client has sent an unexpected or invalid request.
	ErrProtocol = errors.New("unexpected request during authentication")
)

// Server authenticates the connections of one listener.
type Server struct {
	settings    config.SASL
	offered     []string
	credentials Credentials
	acceptor    *kerberos.Acceptor // not nil if GSSAPI is offered
	saltKey     []byte             // for the salts of unknown users
	doubt       Doubt              // nil: the server's settings are those of a broker
	routes      Routes             // nil: no login is relayed
}

// Doubt returns why the brokers may accept a login with a mechanism although Baton rejects it, "" if they would reject it, too.
type Doubt func(mechanism string) string

// InPlaceOfBrokers returns a server that sends an error only if the brokers would send it, too. Otherwise it closes the connection, because
// clients give up after an error, but connect to a broker after a disconnection.
func (s *Server) InPlaceOfBrokers(doubt Doubt) *Server {
	out := *s
	out.doubt = doubt
	return &out
}

// doubtAbout is Doubt for the error of an exchange, or with nil for a mechanism that is not enabled.
func (s *Server) doubtAbout(mechanism string, err error) string {
	if r, ok := errors.AsType[*rejection](err); ok && r.doubt != "" {
		return r.doubt
	}
	if s.doubt == nil {
		return ""
	}
	if r, ok := errors.AsType[*rejection](err); ok && r.ofHost {
		return "each broker has its own keytab and clock"
	}
	return s.doubt(mechanism)
}

// NewServer returns the server for a listener's settings. It offers those of the enabled mechanisms that Baton supports. credentials can
// be nil if SCRAM is not enabled.
func NewServer(s config.SASL, credentials Credentials) *Server {
	return NewServerWith(s, credentials, kerberos.NewLogins())
}

// NewServerWith is NewServer for a process with several listeners, which share what they know about Kerberos.
func NewServerWith(s config.SASL, credentials Credentials, logins *kerberos.Logins) *Server {
	if s.MaxReceiveSize <= 0 {
		s.MaxReceiveSize = defaultMaxReceive
	}
	out := &Server{settings: s, credentials: credentials, saltKey: make([]byte, 32)}
	_, _ = rand.Read(out.saltKey) // never fails
	if s.Kerberos != nil {
		out.acceptor = logins.Acceptor(s.Kerberos)
	}
	usable := map[string]bool{Plain: true, GSSAPI: out.acceptor != nil, ScramSHA256: credentials != nil, ScramSHA512: credentials != nil}
	for _, m := range s.Enabled {
		if usable[m] && s.Unsupported[m] == "" && !slices.Contains(out.offered, m) {
			out.offered = append(out.offered, m)
		}
	}
	return out
}

// MaxFrame is the largest frame that a client can send before it has authenticated.
func (s *Server) MaxFrame() int { return s.settings.MaxReceiveSize }

// exchange is the server's side of one login with a mechanism.
type exchange interface {
	// next processes a message of the client. answer is nil if the mechanism has none.
	next(ctx context.Context, message []byte) (answer []byte, done bool, err error)
	// user is the name that the client has given.
	user() string
}

func (s *Server) newExchange(mechanism string) exchange {
	switch mechanism {
	case Plain:
		return &plainServer{users: s.settings.Users}
	case GSSAPI:
		return &gssapiServer{settings: s.settings.Kerberos, exchange: s.acceptor.Begin()}
	}
	return &scramServer{server: s, mechanism: mechanism}
}

// rejection is an error whose text the client gets, as from a broker. detail is for the log only.
type rejection struct {
	text, detail string
	doubt        string // why a broker may accept the login
	ofHost       bool   // the cause is a kerberos.HostError
}

func (r *rejection) Error() string { return cmp.Or(r.detail, r.text) }

func (*rejection) Is(target error) bool { return target == ErrRejected }

// plainServer is PLAIN, RFC 4616. The texts are Kafka's.
type plainServer struct {
	users map[string]config.Secret
	judge Judge // nil: users decides
	proof *Proof
	name  string
}

func (p *plainServer) user() string { return p.name }

func (p *plainServer) next(ctx context.Context, message []byte) ([]byte, bool, error) {
	parts := strings.Split(string(message), "\x00")
	if len(parts) != 3 {
		return nil, false, &rejection{text: fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", min(len(parts), 4))}
	}
	p.name = parts[1]
	p.proof = &Proof{Mechanism: Plain, User: p.name, secret: config.NewSecret(parts[2])}
	switch {
	case p.name == "":
		return nil, false, &rejection{text: "Authentication failed: username not specified"}
	case parts[2] == "":
		return nil, false, &rejection{text: "Authentication failed: password not specified"}
	}
	if err := p.verify(ctx); err != nil {
		return nil, false, err
	}
	if parts[0] != "" && parts[0] != p.name {
		return nil, false, &rejection{text: "Authentication failed: Client requested an authorization id that is different from username"}
	}
	return []byte{}, true, nil
}

func (p *plainServer) verify(ctx context.Context) error {
	const text = "Authentication failed: Invalid username or password"
	switch _, known := p.users[p.name]; {
	case p.judge != nil && utf8.ValidString(p.name):
		if err := p.judge.JudgePassword(ctx, p.proof); errors.Is(err, ErrRejected) {
			return &rejection{text: text, detail: "the brokers reject the user or the password"}
		} else if err != nil {
			return &rejection{detail: "the password is not confirmed", doubt: err.Error()}
		}
	case !known:
		return &rejection{text: text, detail: "the listener's JAAS entry has no such user"}
	case !p.proof.ListedIn(p.users) || !utf8.ValidString(p.name):
		return &rejection{text: text, detail: "wrong password"}
	}
	return nil
}

// scramServer is the server's side of SCRAM. A login of an unknown user takes as many messages as one with a wrong password.
type scramServer struct {
	server          *Server
	mechanism, name string
	credential      scramCredential
	unknown         bool // there is no such user, so the login fails whatever the proof is
	proof           *Proof
	nonce, all      string // the texts that client and server sign
}

func (s *scramServer) user() string { return s.name }

func (s *scramServer) reject(detail string) error { return &rejection{detail: detail} }

func (s *scramServer) next(ctx context.Context, message []byte) ([]byte, bool, error) {
	if s.nonce == "" {
		answer, err := s.first(ctx, string(message))
		return answer, false, err
	}
	answer, err := s.final(string(message))
	return answer, err == nil, err
}

func (s *scramServer) first(ctx context.Context, message string) ([]byte, error) {
	m := clientFirstPattern.FindStringSubmatch(message)
	if m == nil {
		return nil, s.reject("the client's first SCRAM message is invalid")
	}
	s.name = nameUnescaper.Replace(m[3])
	if hasToken(m[5]) {
		return nil, fmt.Errorf("%w: only brokers can verify delegation tokens", ErrUnverified)
	}
	if m[1] != "" && nameUnescaper.Replace(m[1]) != s.name {
		return nil, &rejection{text: "Authentication failed: Client requested an authorization id that is different from username"}
	}
	ctx, cancel := context.WithTimeout(ctx, credentialsTimeout)
	defer cancel()
	text, err := s.server.credentials.Scram(ctx, s.mechanism, s.name)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnverified, err)
	}
	if text == "" {
		s.unknown, s.credential = true, s.server.unknownUser(s.mechanism, s.name)
	} else if s.credential, err = parseScram(s.mechanism, text); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnverified, err) // a running broker keeps the last valid credentials
	}
	s.nonce = m[4] + rand.Text()
	answer := fmt.Sprintf("r=%s,s=%s,i=%d", s.nonce, base64.StdEncoding.EncodeToString(s.credential.salt), s.credential.iterations)
	s.all = m[2] + "," + answer + ","
	return []byte(answer), nil
}

// hasToken reports whether the extensions of a client's first SCRAM message say that its user is a delegation token.
func hasToken(extensions string) bool {
	return strings.Contains(strings.ToLower(extensions)+",", ",tokenauth=true,")
}

// unknownUser returns credentials that no password has. The salt is the same at each login, like a user's.
func (s *Server) unknownUser(mechanism, user string) scramCredential {
	h := scramHash(mechanism)
	seed := mac(h, s.saltKey, user)
	salt := strings.ToLower(base64.StdEncoding.EncodeToString(seed))[:26] // Kafka's tools create salts of that length from letters and digits
	return scramCredential{salt: []byte(strings.NewReplacer("+", "a", "/", "b").Replace(salt)), storedKey: mac(h, seed, "1"), serverKey: mac(h, seed, "2"), iterations: minIterations}
}

func (s *scramServer) final(message string) ([]byte, error) {
	m := clientFinalPattern.FindStringSubmatch(message)
	if m == nil || m[2] != s.nonce {
		return nil, s.reject("the client's final SCRAM message is invalid")
	}
	h := scramHash(s.mechanism)
	proof, err := base64.StdEncoding.DecodeString(m[3])
	signature := mac(h, s.credential.storedKey, s.all+m[1])
	if err != nil || len(proof) != len(signature) {
		return nil, fmt.Errorf("%w: the proof has %d bytes", ErrProtocol, len(proof))
	}
	subtle.XORBytes(proof, proof, signature)
	same := subtle.ConstantTimeCompare(digest(h, proof), s.credential.storedKey) == 1
	switch {
	case s.unknown:
		return nil, s.reject("no such user")
	case !same:
		return nil, s.reject("wrong password")
	}
	s.proof = &Proof{s.mechanism, s.name, config.NewSecret(string(proof)), config.NewSecret(string(s.credential.serverKey))}
	return []byte("v=" + base64.StdEncoding.EncodeToString(mac(h, s.credential.serverKey, s.all+m[1]))), nil
}
