// Package oauthtest is an OAuth server for tests: a token endpoint for client credentials, and the JWKS with which brokers
// verify its tokens.
package oauthtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net"
	"net/http"
	"sync"
	"time"
)

// The paths of a server, and the claims of its tokens.
const (
	TokenPath, KeysPath = "/token", "/jwks"
	Issuer, Audience    = "https://issuer.test", "kafka"
)

// Secret returns the secret of a client. Each client id is valid, and is the subject of its tokens.
func Secret(client string) string { return "secret-of-" + client }

// Server is safe for concurrent use.
type Server struct {
	listen func() (net.Listener, error)
	key    *ecdsa.PrivateKey

	mu       sync.Mutex
	http     *http.Server // nil: it is stopped
	lifetime time.Duration
	claims   map[string]map[string]any // by client
	issued   []string
	requests int
}

// Start starts a server whose tokens have a lifetime. listen is called for each start, and has to open the same address.
func Start(listen func() (net.Listener, error), lifetime time.Duration) (*Server, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	s := &Server{listen: listen, key: key, lifetime: lifetime, claims: map[string]map[string]any{}}
	return s, s.Start()
}

// Start starts a stopped server again.
func (s *Server) Start() error {
	l, err := s.listen()
	if err != nil {
		return err
	}
	routes := http.NewServeMux()
	routes.HandleFunc("POST "+TokenPath, s.token)
	routes.HandleFunc("GET "+KeysPath, s.keys)
	server := &http.Server{Handler: routes, ReadHeaderTimeout: time.Minute}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.http = server
	go func() { _ = server.Serve(l) }()
	return nil
}

// Stop closes the port and all connections.
func (s *Server) Stop() {
	s.mu.Lock()
	server := s.http
	s.http = nil
	s.mu.Unlock()
	if server != nil {
		_ = server.Close()
	}
}

// SetClaims replaces claims in the next tokens of a client. nil restores the usual ones.
func (s *Server) SetClaims(client string, claims map[string]any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims[client] = claims
}

// Requests returns how many requests for a token there were.
func (s *Server) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// Issued returns all tokens so far.
func (s *Server) Issued() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.issued...)
}

var encode = base64.RawURLEncoding.EncodeToString

// Issue returns a signed token for a client, also while the server is stopped.
func (s *Server) Issue(client string, lifetime time.Duration) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	claims := map[string]any{"sub": client, "iss": Issuer, "aud": Audience, "iat": now.Add(min(lifetime, 0)).Unix(),
		"exp": now.Add(lifetime).Unix()}
	for name, value := range s.claims[client] {
		claims[name] = value
	}
	payload, err := json.Marshal(claims)
	if err != nil {
		panic(err)
	}
	signed := encode([]byte(`{"alg":"ES256","kid":"1"}`)) + "." + encode(payload)
	digest := sha256.Sum256([]byte(signed))
	r, t, err := ecdsa.Sign(rand.Reader, s.key, digest[:])
	if err != nil {
		panic(err)
	}
	token := signed + "." + encode(append(r.FillBytes(make([]byte, 32)), t.FillBytes(make([]byte, 32))...))
	s.issued = append(s.issued, token)
	return token
}

func (s *Server) token(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.requests++
	s.mu.Unlock()
	client, secret, _ := r.BasicAuth()
	if secret != Secret(client) || r.PostFormValue("grant_type") != "client_credentials" {
		// Some servers repeat the request, so a client must not show the description.
		respond(w, http.StatusUnauthorized, map[string]any{"error": "invalid_client", "error_description": "wrong secret " + secret})
		return
	}
	respond(w, http.StatusOK, map[string]any{"access_token": s.Issue(client, s.lifetime), "expires_in": s.lifetime.Seconds()})
}

func (s *Server) keys(w http.ResponseWriter, _ *http.Request) {
	point, err := s.key.PublicKey.Bytes() // 4, x, y
	if err != nil {
		panic(err)
	}
	respond(w, http.StatusOK, map[string]any{"keys": []map[string]string{
		{"kty": "EC", "crv": "P-256", "alg": "ES256", "use": "sig", "kid": "1", "x": encode(point[1:33]), "y": encode(point[33:])}}})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have gone
}
