package secure

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"baton/config"
)

// pemBlock finds PEM blocks as Kafka does: the text can be in one line, since properties files often have it that way.
var pemBlock = regexp.MustCompile(`-+BEGIN ([A-Z0-9 ]+)-+([^-]*)-+END [A-Z0-9 ]+-+`)

func readPEM(text string, s config.Store, trust bool) (*keyStore, error) {
	var certificates []*x509.Certificate
	var keys []crypto.PrivateKey
	var unread error
	for _, m := range pemBlock.FindAllStringSubmatch(text, -1) {
		kind, body := m[1], m[2]
		if trust && strings.HasSuffix(kind, "KEY") {
			continue
		}
		if strings.Contains(body, "DEK-Info") || strings.Contains(text, "Proc-Type: 4,ENCRYPTED") {
			return nil, errors.New("the private key is encrypted in OpenSSL's old format; convert it: openssl pkcs8 -topk8 -in old.pem -out key.pem")
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body), ""))
		if err != nil {
			return nil, fmt.Errorf("%s in PEM format: %w", strings.ToLower(kind), err)
		}
		switch {
		case strings.HasSuffix(kind, "CERTIFICATE"):
			c, err := x509.ParseCertificate(der)
			if err != nil {
				unread = fmt.Errorf("certificate in PEM format: %w", err)
				if trust {
					continue // the others count
				}
				return nil, unread
			}
			certificates = append(certificates, c)
		case kind == "ENCRYPTED PRIVATE KEY":
			key, err := decryptKey(der, s)
			if err != nil {
				return nil, err
			}
			keys = append(keys, key)
		case strings.HasSuffix(kind, "PRIVATE KEY"):
			key, err := parseKey(der)
			if err != nil {
				return nil, err
			}
			keys = append(keys, key)
		}
	}
	if len(certificates) == 0 && unread != nil {
		return nil, unread
	}
	if len(certificates) == 0 && len(keys) == 0 {
		return nil, errors.New("this is neither a JKS nor a PKCS#12 store, and has no certificate in PEM format")
	}
	out := &keyStore{trusted: certificates}
	for _, k := range keys {
		out.keys = append(out.keys, keyEntry{key: k, chain: chain(certificates, k)})
	}
	return out, nil
}

func decryptKey(der []byte, s config.Store) (crypto.PrivateKey, error) {
	password := cmp.Or(s.KeyPassword.Reveal(), s.Password.Reveal())
	if password == "" {
		return nil, fmt.Errorf("the private key is encrypted, but %s is not set", setting(s, "key.password"))
	}
	key, err := decryptPKCS8(der, password)
	if err != nil {
		if strings.Contains(err.Error(), "incorrect password") {
			return nil, fmt.Errorf("the password of the private key is wrong; check %s", setting(s, "key.password"))
		}
		return nil, fmt.Errorf("the private key cannot be decrypted: %w; encrypt it in a common way: openssl pkcs8 -topk8 -v2 aes-256-cbc", err)
	}
	return key, nil
}

func parseKey(der []byte) (crypto.PrivateKey, error) {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key, nil
	}
	return nil, fmt.Errorf("the private key cannot be read: %w", err)
}
