package sasl

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"regexp"
	"strconv"
	"strings"

	"baton/config"

	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// SCRAM, RFC 5802, as Kafka has it: without channel binding, and without the preparation of names and passwords.

const (
	minIterations = 4096
	// maxIterations is the highest number that the client accepts from a server. Kafka's tools allow up to 16384.
	maxIterations = 1 << 20
)

// The messages have the patterns of Kafka's brokers, which allow ASCII characters only.
const (
	saslName   = `(?:[\x01-\x2b\x2d-\x3c\x3e-\x7f]|=2C|=3D)+`
	printable  = `[\x21-\x2b\x2d-\x7e]+`
	base64Text = `(?:[a-zA-Z0-9/+]{4})*(?:[a-zA-Z0-9/+]{3}=|[a-zA-Z0-9/+]{2}==)?`
	extensions = `(?:,[A-Za-z]+=[\x01-\x2b\x2d-\x7f]+)*`
)

var (
	clientFirstPattern = regexp.MustCompile(`^n,(?:a=(` + saslName + `))?,(?:m=[\x01-\x2b\x2d-\x7f]+,)?(n=(` + saslName + `),r=(` + printable + `)(` + extensions + `))$`)
	serverFirstPattern = regexp.MustCompile(`^r=(` + printable + `),s=(` + base64Text + `),i=([0-9]+)` + extensions + `$`)
	clientFinalPattern = regexp.MustCompile(`^(c=` + base64Text + `,r=(` + printable + `)` + extensions + `),p=(` + base64Text + `)$`)

	nameUnescaper = strings.NewReplacer("=3D", "=", "=2C", ",")
)

// scramHash returns the hash function of a SCRAM mechanism, or nil.
func scramHash(mechanism string) func() hash.Hash {
	switch mechanism {
	case ScramSHA256:
		return sha256.New
	case ScramSHA512:
		return sha512.New
	}
	return nil
}

func mac(h func() hash.Hash, key []byte, text string) []byte {
	m := hmac.New(h, key)
	_, _ = m.Write([]byte(text))
	return m.Sum(nil)
}

func digest(h func() hash.Hash, b []byte) []byte {
	d := h()
	_, _ = d.Write(b)
	return d.Sum(nil)
}

// scramCredential is what a server knows of a user's password.
type scramCredential struct {
	salt, storedKey, serverKey []byte
	iterations                 int
}

// NewScram returns the credentials for a password, in the format in which /config/users has them.
func NewScram(mechanism, password string, salt []byte, iterations int) (string, error) {
	h := scramHash(mechanism)
	if h == nil {
		return "", fmt.Errorf("%s is not a SCRAM mechanism", mechanism)
	}
	salted, err := pbkdf2.Key(h, password, salt, iterations, h().Size())
	if err != nil {
		return "", err
	}
	text := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("salt=%s,stored_key=%s,server_key=%s,iterations=%d", text(salt), text(digest(h, mac(h, salted, "Client Key"))),
		text(mac(h, salted, "Server Key")), iterations), nil
}

// parseScram parses credentials. Its errors do not contain them.
func parseScram(mechanism, text string) (c scramCredential, err error) {
	fields := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(part, "=")
		fields[name] = value
	}
	size := scramHash(mechanism)().Size()
	for name, to := range map[string]*[]byte{"salt": &c.salt, "stored_key": &c.storedKey, "server_key": &c.serverKey} {
		if *to, err = base64.StdEncoding.DecodeString(fields[name]); err != nil || len(*to) == 0 || name != "salt" && len(*to) != size {
			return c, fmt.Errorf("the user's credentials have no valid %s", name)
		}
	}
	if c.iterations, err = strconv.Atoi(fields["iterations"]); err != nil || c.iterations < minIterations {
		return c, fmt.Errorf("the user's credentials have fewer than %d iterations", minIterations)
	}
	return c, nil
}

var errNotTheBroker = errors.New("the broker does not know the user's password, so it can be another server: check its address")

// scramClient is clientMechanism for SCRAM. A login is done when the broker has proved that it knows the password.
func scramClient(s *config.SASL) (first []byte, next func([]byte) (answer []byte, done bool, err error), err error) {
	// The library rejects an empty password. HMAC pads its key with zeros, so a single zero is the same password.
	auth := scram.Auth{User: s.User, Pass: cmp.Or(s.Password.Reveal(), "\x00"), IsToken: s.Token}
	mechanism := auth.AsSha256Mechanism()
	if s.Mechanism == ScramSHA512 {
		mechanism = auth.AsSha512Mechanism()
	}
	session, first, err := mechanism.Authenticate(context.Background(), "")
	proved := false // the client has sent its proof
	return first, func(message []byte) ([]byte, bool, error) {
		if !proved {
			if err := checkServerFirst(first, message); err != nil {
				return nil, false, err
			}
		}
		done, answer, err := session.Challenge(message)
		if err != nil && proved {
			err = errNotTheBroker
		}
		proved = true
		return answer, done, err
	}, err
}

// checkServerFirst rejects what the library accepts: a nonce to which the broker has added nothing, and iterations that would take hours.
func checkServerFirst(clientFirst, message []byte) error {
	m := serverFirstPattern.FindSubmatch(message)
	if m == nil || bytes.Contains(clientFirst, m[1]) {
		return errors.New("the broker's first SCRAM message is invalid")
	}
	if n, err := strconv.Atoi(string(m[3])); err != nil || n < minIterations || n > maxIterations {
		return fmt.Errorf("the broker requires %s iterations for SCRAM: expected %d to %d", m[3], minIterations, maxIterations)
	}
	return nil
}
