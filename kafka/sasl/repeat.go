package sasl

// Repeated logins. After a login with PLAIN or SCRAM, Baton has what it needs to log in to a broker as the same client. It does so only to
// learn what the brokers think of that client, so the login itself needs no second connection.

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net"
	"strings"

	"baton/config"
)

// Proof is what a client has shown in a login with a password. It is as secret as the password.
type Proof struct {
	Mechanism, User string
	secret          config.Secret // the password for PLAIN, the client key for SCRAM
	serverKey       config.Secret // only for SCRAM
}

// Judge can be implemented by an Upstream. It then decides about passwords for PLAIN instead of the server's settings.
type Judge interface {
	// JudgePassword returns nil for a valid password, and ErrRejected if the brokers reject it. After any other error, the client gets no
	// response.
	JudgePassword(ctx context.Context, p *Proof) error
}

// Proof returns that of the last login, nil if that was relayed or had no password.
func (s *Session) Proof() *Proof { return s.proof }

// Mechanism returns that of the current or the last login, "" before the first one has begun.
func (s *Session) Mechanism() string { return s.mechanism }

// ListedIn reports whether users for PLAIN include the user with this password.
func (p *Proof) ListedIn(users map[string]config.Secret) bool {
	password, known := users[p.User]
	return subtle.ConstantTimeCompare([]byte(password.Reveal()), []byte(p.secret.Reveal())) == 1 && known
}

// Digest identifies the user and the password.
func (p *Proof) Digest() [sha256.Size]byte {
	return sha256.Sum256([]byte(p.User + "\x00" + p.secret.Reveal()))
}

// Repeat is Login as the client.
func (p *Proof) Repeat(ctx context.Context, nc net.Conn) (net.Conn, error) {
	if p.Mechanism == Plain {
		return Login(ctx, nc, config.SASL{Mechanism: Plain, User: p.User, Password: p.secret})
	}
	return LoginAt(ctx, nc, config.SASL{Mechanism: p.Mechanism, User: p.User}, Broker{scram: p})
}

var nameEscaper = strings.NewReplacer("=", "=3D", ",", "=2C")

// scramClient logs in with the client key instead of the password. The key fits because the brokers have the same salt, from ZooKeeper.
func (p *Proof) scramClient() clientSide {
	h, key, text := scramHash(p.Mechanism), []byte(p.secret.Reveal()), base64.StdEncoding.EncodeToString
	bare, signed := "n="+nameEscaper.Replace(p.User)+",r="+rand.Text(), ""
	next := func(message []byte) ([]byte, bool, error) {
		if signed != "" {
			if string(message) != "v="+text(mac(h, []byte(p.serverKey.Reveal()), signed)) {
				return nil, false, errNotTheBroker
			}
			return nil, true, nil
		}
		if err := checkServerFirst([]byte(bare), message); err != nil {
			return nil, false, err
		}
		final := "c=biws,r=" + string(serverFirstPattern.FindSubmatch(message)[1])
		signed = bare + "," + string(message) + "," + final
		proof := mac(h, digest(h, key), signed)
		subtle.XORBytes(proof, proof, key)
		return []byte(final + ",p=" + text(proof)), false, nil
	}
	return clientSide{first: []byte("n,," + bare), next: next, rejected: withHint(func() string { return "the password may have changed" })}
}
