package admin

// Batons recognise each other by signatures. Each process makes a key, and registers the public half in its znode. So ZooKeeper has no
// secret, and a request to a forged registration gives none away. A signature is only valid for one request to one process.

import (
	"crypto/ed25519"
	"encoding/base64"
	"net/http"
	"strings"
)

// signatureHeader has the sender's public key and the signature.
const signatureHeader = "Baton-Signature"

var keyEncoding = base64.RawURLEncoding

// Key signs the requests of one process to other Batons.
type Key struct{ private ed25519.PrivateKey }

// NewKey returns a random key.
func NewKey() *Key {
	_, private, _ := ed25519.GenerateKey(nil) // the system's source of randomness does not fail
	return &Key{private}
}

// Public returns what other Batons verify its signatures with.
func (k *Key) Public() string {
	return keyEncoding.EncodeToString(k.private.Public().(ed25519.PublicKey))
}

func signedText(r *http.Request, receiver string) []byte {
	return []byte(receiver + " " + r.Method + " " + r.URL.RequestURI())
}

// signing adds a signature to each request.
type signing struct {
	http.RoundTripper
	key      *Key
	receiver string // its public key
}

// RoundTrip implements http.RoundTripper.
func (t signing) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set(signatureHeader, t.key.Public()+" "+keyEncoding.EncodeToString(ed25519.Sign(t.key.private, signedText(r, t.receiver))))
	return t.RoundTripper.RoundTrip(r)
}

// signerOf returns the public key that has signed a request for this process, "" if none has.
func (s *Server) signerOf(r *http.Request) string {
	signer, signed, _ := strings.Cut(r.Header.Get(signatureHeader), " ")
	key, _ := keyEncoding.DecodeString(signer) // an invalid text fails the test below
	signature, _ := keyEncoding.DecodeString(signed)
	if len(key) != ed25519.PublicKeySize || !ed25519.Verify(key, signedText(r, s.node.PublicKey()), signature) {
		return ""
	}
	return signer
}

// isFromBaton reports whether a running Baton of this cluster has sent a request.
func (s *Server) isFromBaton(r *http.Request) bool {
	signer := s.signerOf(r)
	return signer != "" && s.node.IsBaton(r.Context(), signer)
}
