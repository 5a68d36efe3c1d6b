package oauth

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"regexp"
	"strings"
	"time"

	"baton/internal/plaintext"
)

// maxBytes limits a token file and the response of an endpoint. Brokers accept logins of 512 KiB by default.
const maxBytes = 256 << 10

// Token is an access token. Its claims are read without any verification, which is the brokers' job.
type Token struct {
	Subject string    // the user's name; "" if the token is no JWT, or lacks the claim
	Expires time.Time // zero: unknown

	issuer, audience string
	received         time.Time
	secret           *bearer // fmt prints only the address of a pointer in an unexported field
}

type bearer struct{ value, extensions string }

// Message returns the first message of a login, as in RFC 7628.
func (t *Token) Message() []byte {
	return []byte("n,,\x01auth=Bearer " + t.secret.value + "\x01" + t.secret.extensions + "\x01")
}

// Outlives reports whether the token is still valid at a time.
func (t *Token) Outlives(at time.Time) bool {
	return t != nil && (t.Expires.IsZero() || t.Expires.After(at))
}

// Conceal removes the token and its parts from a text. A broker's callback handler can put anything into its error message.
func (t *Token) Conceal(text string) string {
	for _, part := range append([]string{t.secret.value}, strings.Split(t.secret.value, ".")...) {
		if len(part) >= 8 || part == t.secret.value {
			text = strings.ReplaceAll(text, part, "[hidden]")
		}
	}
	return text
}

// tokenPattern is b64token of RFC 6750. It also keeps the separators of a login out of the token.
var tokenPattern = regexp.MustCompile(`^[A-Za-z0-9._~+/-]+=*$`)

// parseToken returns nil if the text is no token. lifetime counts if the token does not say when it expires; 0 is unknown.
func (s *Settings) parseToken(text string, now time.Time, lifetime time.Duration) *Token {
	if !tokenPattern.MatchString(text) {
		return nil
	}
	t := &Token{received: now, secret: &bearer{text, s.secrets.extensions}}
	if lifetime > 0 {
		t.Expires = now.Add(lifetime)
	}
	var claims map[string]any
	if parts := strings.Split(text, "."); len(parts) == 3 {
		if payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "=")); err == nil {
			_ = json.Unmarshal(payload, &claims) // without claims, the token is opaque
		}
	}
	t.Subject, _ = claims[s.subjectClaim].(string)
	t.issuer, t.audience = showClaim(claims["iss"]), showClaim(claims["aud"])
	if exp, ok := claims["exp"].(float64); ok {
		t.Expires = time.UnixMilli(int64(min(max(exp, 1), math.MaxUint32) * 1000))
	}
	return t
}

func showClaim(value any) string {
	if value == nil {
		return "none"
	}
	return fmt.Sprintf("%.100q", strings.Trim(fmt.Sprint(value), "[]"))
}

// unsecuredSkew is how much a broker's clock may be behind. Kafka's unsecured validator rejects a token that is issued in the future.
const unsecuredSkew = time.Minute

// makeUnsecured makes a JWT without a signature, as Kafka's default login does.
func (s *Settings) makeUnsecured(now time.Time) (*Token, *Error) {
	claims := maps.Clone(s.secrets.claims)
	claims["iat"], claims["exp"] = now.Add(-unsecuredSkew).Unix(), float64(now.Add(s.lifetime).UnixMilli())/1000
	payload, err := json.Marshal(claims)
	if err != nil {
		return nil, &Error{Text: "cannot make an unsecured token", Fix: "correct the unsecuredLogin options of the login module"}
	}
	encode := base64.RawURLEncoding.EncodeToString
	return s.parseToken(encode([]byte(`{"alg":"none"}`))+"."+encode(payload)+".", now, 0), nil
}

// readFile reads a file that has nothing but the token.
func (s *Settings) readFile(now time.Time) (*Token, *Error) {
	data, err := readRegular(s.file)
	if err != nil {
		return nil, &Error{Text: "cannot read the token file: " + err.Error(), Fix: "correct " + URLKey + ", or let Baton's user read the file"}
	}
	text, err := plaintext.File(s.file, data)
	if err != nil {
		return nil, &Error{Text: "cannot read the token file " + err.Error(), Fix: "write only the access token into it, in UTF-8"}
	}
	t := s.parseToken(strings.TrimSpace(string(text)), now, 0)
	if t == nil || len(data) > maxBytes {
		return nil, &Error{Text: "the token file " + s.file + " has no token",
			Fix: "write only the access token into it, on one line, without JSON, quotes or the word Bearer"}
	}
	return t, nil
}

// readRegular reads a little more than maxBytes at most. It does not open a pipe, which could block for ever.
func readRegular(path string) ([]byte, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	return io.ReadAll(io.LimitReader(f, maxBytes+1))
}

// expired explains a token that has expired when it arrives.
func (s *Settings) expired(t *Token) *Error {
	when := t.Expires.UTC().Format(time.RFC3339)
	if s.file != "" {
		return &Error{Kind: Expired, Text: "the token in " + s.file + " has expired at " + when,
			Fix: "write a new token into the file, which Baton reads again by itself, or correct the clock of this host"}
	}
	return &Error{Kind: Expired, Text: "the token endpoint " + s.Source + " returns a token that has expired",
		Fix: "synchronize the clocks of this host and of the endpoint, and check the lifetime of its tokens"}
}

// rejected explains why a broker may not accept a token. Kafka's validator tells the reason only to its own log.
func (s *Settings) rejected(t *Token) *Error {
	if s.Source == "" {
		return &Error{Kind: Rejected, Text: fmt.Sprintf("the unsecured token of %.100q is rejected", t.Subject),
			Fix: "if the brokers want signed tokens, set " + URLKey + "; otherwise compare the unsecuredLogin options with theirs"}
	}
	return &Error{Kind: Rejected,
		Text: fmt.Sprintf("the token from %s is rejected (subject %.100q, issuer %s, audience %s)", s.Source, t.Subject, t.issuer, t.audience),
		Fix: "compare it with the brokers' sasl.oauthbearer.expected.issuer, sasl.oauthbearer.expected.audience and " +
			"sasl.oauthbearer.jwks.endpoint.url; a broker's log has the reason"}
}
