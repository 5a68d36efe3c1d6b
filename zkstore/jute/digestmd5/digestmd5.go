// Package digestmd5 has the messages of SASL DIGEST-MD5 (RFC 2831) as ZooKeeper's clients and servers exchange them. It does no I/O.
//
//	client → server: an empty message
//	server → client: Challenge
//	client → server: Respond
//	server → client: the proof that it knows the password, too
//
// The result of each function equals that of Java's classes, which ZooKeeper uses.
package digestmd5

import (
	"crypto/md5"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

const (
	// Realm is what ZooKeeper's servers and clients have compiled in as the name of the server.
	Realm = "zk-sasl-md5"
	uri   = "zookeeper/" + Realm
	// count is the number of requests with a nonce. Each exchange has a new nonce.
	count = "00000001"
	// MaxMessage is the largest message that Java accepts from a client. Those of a server are shorter.
	MaxMessage = 4096
)

// ErrPassword says that the other side has another password for the user, or does not know the user.
var ErrPassword = errors.New("wrong user name or password")

// NewNonce returns a random text that is used once.
func NewNonce() string {
	b := make([]byte, 30)
	_, _ = rand.Read(b) // never fails
	return base64.StdEncoding.EncodeToString(b)
}

// Challenge is a server's first message.
func Challenge(nonce string) []byte {
	return fmt.Appendf(nil, `realm="%s",nonce="%s",charset=utf-8,algorithm=md5-sess`, Realm, quote(nonce))
}

// Respond answers a challenge. The server then has to send the proof.
func Respond(challenge []byte, user, password, cnonce string) (response, proof []byte, err error) {
	c, err := parse(challenge)
	if err != nil {
		return nil, nil, fmt.Errorf("the server's challenge: %w", err)
	}
	e := exchange{user: user, password: password, nonce: c.first("nonce"), cnonce: cnonce, uri: uri, authzid: user, realm: c.first("realm")}
	switch {
	case e.nonce == "":
		return nil, nil, errors.New("the server's challenge has no nonce")
	case c.first("algorithm") != "md5-sess":
		return nil, nil, fmt.Errorf("the server's challenge has the algorithm %q instead of md5-sess", c.first("algorithm"))
	case c.first("charset") != "utf-8" && !isASCII(user+password):
		return nil, nil, errors.New("the server does not support UTF-8, so user name and password must be ASCII")
	case len(c["qop"]) > 0 && !hasToken(c["qop"], "auth"):
		return nil, nil, errors.New("the server requires encryption within SASL, which ZooKeeper's clients do not support")
	}
	var b strings.Builder
	if c.first("charset") == "utf-8" {
		b.WriteString("charset=utf-8,")
	}
	fmt.Fprintf(&b, `username="%s",`, quote(user))
	if e.realm != "" {
		fmt.Fprintf(&b, `realm="%s",`, quote(e.realm))
	}
	fmt.Fprintf(&b, `nonce="%s",nc=%s,cnonce="%s",digest-uri="%s",maxbuf=65536,response=%s,qop=auth,authzid="%s"`,
		quote(e.nonce), count, quote(cnonce), uri, e.digest("AUTHENTICATE"), quote(user))
	if b.Len() > MaxMessage {
		return nil, nil, errors.New("the user name is too long")
	}
	return []byte(b.String()), []byte("rspauth=" + e.digest("")), nil
}

// Verify checks a client's response to the challenge with this nonce. It returns the user and the proof that the client expects.
func Verify(response []byte, nonce string, passwords map[string]string) (user string, proof []byte, err error) {
	c, err := parse(response)
	if err != nil {
		return "", nil, fmt.Errorf("the client's response: %w", err)
	}
	user = c.first("username")
	password, known := passwords[user]
	e := exchange{user: user, password: password, nonce: nonce, cnonce: c.first("cnonce"), uri: uri, authzid: c.first("authzid"), realm: c.first("realm")}
	if c.first("nonce") != nonce || e.realm != Realm || !strings.EqualFold(c.first("digest-uri"), uri) || e.cnonce == "" ||
		len(c["qop"]) > 0 && c.first("qop") != "auth" || len(c["nc"]) > 0 && c.first("nc") != count {
		return "", nil, errors.New("the client's response does not belong to the challenge")
	}
	e.uri = c.first("digest-uri")
	if subtle.ConstantTimeCompare([]byte(c.first("response")), []byte(e.digest("AUTHENTICATE"))) == 0 || !known {
		return "", nil, ErrPassword
	}
	return user, []byte("rspauth=" + e.digest("")), nil
}

// exchange has everything that both sides compute their digests from.
type exchange struct{ user, realm, password, nonce, cnonce, uri, authzid string }

// digest is the value of `response` with the method AUTHENTICATE, and that of `rspauth` without a method.
func (e exchange) digest(method string) string {
	secret := md5.Sum([]byte(latin1(e.user) + ":" + latin1(e.realm) + ":" + latin1(e.password)))
	session := string(secret[:]) + ":" + e.nonce + ":" + e.cnonce
	if e.authzid != "" {
		session += ":" + e.authzid
	}
	return hash(hash(session) + ":" + e.nonce + ":" + count + ":" + e.cnonce + ":auth:" + hash(method+":"+e.uri))
}

func hash(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

// latin1 encodes a text in ISO 8859-1 if that has all its characters. RFC 2831 requires this, although the text is sent in UTF-8.
func latin1(s string) string {
	b := make([]byte, 0, len(s))
	for _, r := range s {
		if r > 0xff {
			return s
		}
		b = append(b, byte(r))
	}
	return string(b)
}

func isASCII(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return r >= utf8.RuneSelf }) < 0
}

func quote(s string) string { return strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) }

// directives are the values of a message, by their names.
type directives map[string][]string

func (d directives) first(name string) string {
	if len(d[name]) == 0 {
		return ""
	}
	return d[name][0]
}

// hasToken reports whether a comma-separated list has a value.
func hasToken(lists []string, want string) bool {
	for _, list := range lists {
		for token := range strings.SplitSeq(list, ",") {
			if strings.TrimSpace(token) == want {
				return true
			}
		}
	}
	return false
}

// parse reads `name=value,name="value",…`. Only a realm and the lists qop and cipher may be there more than once. Errors contain no value.
func parse(message []byte) (directives, error) {
	if len(message) > MaxMessage {
		return nil, fmt.Errorf("%d bytes are too many", len(message))
	}
	out, s := directives{}, string(message)
	for {
		s = strings.TrimLeft(s, ", \t\r\n")
		if s == "" {
			return out, nil
		}
		name, rest, ok := strings.Cut(s, "=")
		name = strings.ToLower(strings.TrimSpace(name))
		if !ok || name == "" || strings.ContainsAny(name, "\", \t\r\n") {
			return nil, errors.New("expected name=value")
		}
		value, rest, ok := cutValue(strings.TrimLeft(rest, " \t\r\n"))
		switch {
		case !ok:
			return nil, fmt.Errorf("the value of %.20q does not end", name)
		case len(out[name]) > 0 && name != "realm" && name != "qop" && name != "cipher":
			return nil, fmt.Errorf("%.20q is there twice", name)
		}
		out[name] = append(out[name], value)
		if s = strings.TrimLeft(rest, " \t\r\n"); s != "" && s[0] != ',' {
			return nil, fmt.Errorf("expected a comma after the value of %.20q", name)
		}
	}
}

// cutValue splits a message after the value with which it begins, and removes the value's quotes and escapes.
func cutValue(s string) (value, rest string, ok bool) {
	if s == "" || s[0] != '"' {
		end := strings.IndexAny(s, ", \t\r\n")
		if end < 0 {
			end = len(s)
		}
		return s[:end], s[end:], true
	}
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '"':
			return b.String(), s[i+1:], true
		case s[i] == '\\' && i+1 < len(s):
			i++
		}
		b.WriteByte(s[i])
	}
	return "", "", false
}
