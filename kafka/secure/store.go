package secure

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	keystore "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"

	"baton/config"
	"baton/internal/phrase"
)

// maxStoreSize limits what is read of a store. The trust store of a JVM has about 200 kB.
const maxStoreSize = 8 << 20

// keyStore is a store that was read: of each key its certificates, and certificates without a key.
type keyStore struct {
	keys    []keyEntry
	trusted []*x509.Certificate // as Java would trust them: of a key's certificates only the first
}

type keyEntry struct {
	alias string
	key   crypto.PrivateKey
	chain []*x509.Certificate // the first one belongs to the key
}

// storeError is an error about a store. It names the setting and the file.
type storeError struct {
	store config.Store
	err   error
}

func (e *storeError) Unwrap() error { return e.err }

func (e *storeError) Error() string {
	if e.store.Location == "" {
		return e.store.Key + ": " + e.err.Error()
	}
	return e.store.Key + ": " + e.store.Location + ": " + e.err.Error()
}

// setting is another key of the same group as the store's own: with the same prefix, such as listener.name.internal.
func setting(s config.Store, name string) string {
	if strings.HasPrefix(s.Key, "--") && strings.HasSuffix(name, ".location") { // a command names its files with flags
		return strings.Fields(s.Key)[0]
	}
	prefix := ""
	if i := strings.LastIndex(s.Key, "ssl."); i >= 0 {
		prefix = s.Key[:i]
	}
	if prefix == "zookeeper." && name == "key.password" {
		name = "keystore.password" // these stores have one password
	}
	return prefix + "ssl." + name
}

func configured(s config.Store) bool { return s.Location != "" || s.Certificates != "" }

// identity reads the certificate and the key of a key store.
func identity(s config.Store, now time.Time) (*tls.Certificate, error) {
	c, err := readIdentity(s, now)
	if err != nil {
		return nil, &storeError{s, err}
	}
	return c, nil
}

func readIdentity(s config.Store, now time.Time) (*tls.Certificate, error) {
	ks, err := read(s, false)
	switch {
	case err != nil:
		return nil, err
	case len(ks.keys) == 0:
		return nil, errors.New("the store has no private key, only certificates; a key store needs the key of this host's certificate")
	}
	e := chooseKey(ks.keys, now)
	if len(e.chain) == 0 {
		return nil, errors.New("the store has a private key, but no certificate for it")
	}
	leaf := e.chain[0]
	switch {
	case !matches(leaf, e.key):
		return nil, fmt.Errorf("the certificate %q does not match the private key; create the store again with the certificate that was issued for this key", leaf.Subject)
	case s.AnyTime:
	case now.After(leaf.NotAfter):
		return nil, &validityError{fmt.Sprintf("the certificate %q expired on %s; renew it", leaf.Subject, leaf.NotAfter.UTC().Format(time.RFC3339))}
	case now.Before(leaf.NotBefore):
		return nil, &validityError{fmt.Sprintf("the certificate %q is not valid before %s; check this host's clock", leaf.Subject, leaf.NotBefore.UTC().Format(time.RFC3339))}
	}
	c := &tls.Certificate{PrivateKey: e.key, Leaf: leaf}
	for _, x := range e.chain {
		c.Certificate = append(c.Certificate, x.Raw)
	}
	return c, nil
}

// validityError: a certificate is not valid at this time.
type validityError struct{ text string }

func (e *validityError) Error() string { return e.text }

// chooseKey returns the key with the certificate that expires last, of those that are valid now. Java also uses one of several keys.
func chooseKey(keys []keyEntry, now time.Time) keyEntry {
	rank := func(e keyEntry) (usable bool, expires time.Time) {
		if len(e.chain) == 0 {
			return false, time.Time{}
		}
		return matches(e.chain[0], e.key) && !now.Before(e.chain[0].NotBefore), e.chain[0].NotAfter
	}
	return slices.MaxFunc(keys, func(a, b keyEntry) int {
		usableA, expiresA := rank(a)
		usableB, expiresB := rank(b)
		if usableA != usableB {
			return map[bool]int{true: 1, false: -1}[usableA]
		}
		return expiresA.Compare(expiresB)
	})
}

// authorities reads the certificates of a trust store.
func authorities(s config.Store) ([]*x509.Certificate, error) {
	ks, err := read(s, true)
	if err == nil && len(ks.trusted) == 0 {
		err = errors.New("the trust store is empty; import the CA's certificate: keytool -importcert -alias ca -file ca.pem -keystore STORE")
	}
	if err != nil {
		return nil, &storeError{s, err}
	}
	return ks.trusted, nil
}

// read reads a store. Files are recognized by their content: the type JKS often stands for a PKCS#12 file, since keytool has written these
// by default since Java 9, and Java opens both as JKS.
func read(s config.Store, trust bool) (*keyStore, error) {
	if s.Location == "" {
		return readPEM(s.Certificates+"\n"+s.PrivateKey.Reveal(), s, trust)
	}
	data, err := readFile(s.Location)
	if err != nil {
		return nil, err
	}
	switch {
	case len(data) == 0:
		return nil, errors.New("the file is empty")
	case bytes.HasPrefix(data, []byte{0xFE, 0xED, 0xFE, 0xED}):
		return readJKS(data, s, trust)
	case bytes.HasPrefix(data, []byte{0xCE, 0xCE, 0xCE, 0xCE}):
		return nil, fmt.Errorf("the store has the type JCEKS, which only Java reads; convert it: "+
			"keytool -importkeystore -srckeystore %s -srcstoretype JCEKS -destkeystore converted.p12 -deststoretype PKCS12",
			phrase.Quote(s.Location))
	case data[0] == 0x30:
		return readPKCS12(data, s, trust)
	}
	return readPEM(string(data), s, trust)
}

func readFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, cause(err)
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, cause(err)
	case info.IsDir():
		return nil, errors.New("this is a directory; the setting needs the file of a store")
	case info.Size() > maxStoreSize:
		return nil, fmt.Errorf("the file has %d bytes, which is too much for a store", info.Size())
	}
	data, err := io.ReadAll(io.LimitReader(f, maxStoreSize))
	return data, cause(err)
}

// cause is an error of package os without the name of the file, which messages have already.
func cause(err error) error {
	if pe, ok := errors.AsType[*os.PathError](err); ok {
		return pe.Err
	}
	return err
}

func wrongPassword(s config.Store, trust bool) error {
	name := "keystore.password"
	if trust {
		name = "truststore.password"
	}
	if s.Password.Reveal() == "" {
		return fmt.Errorf("the store needs a password, but %s is not set", setting(s, name))
	}
	return fmt.Errorf("wrong password, or the file is damaged; check %s", setting(s, name))
}

// withEmptyPassword gives a JKS store the digest for an empty password. Java checks no digest without a password, but the library does.
func withEmptyPassword(store []byte) []byte {
	content := store[:len(store)-sha1.Size]
	digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), content)) // the format's fixed salt
	return slices.Concat(content, digest[:])
}

func isWrongDigest(err error) bool {
	return err != nil && strings.Contains(err.Error(), "invalid digest")
}

func readJKS(data []byte, s config.Store, trust bool) (*keyStore, error) {
	in, password := keystore.New(keystore.WithOrderedAliases(), keystore.WithCaseExactAliases()), s.Password.Reveal()
	text := bytes.NewReader(data)
	err := in.Load(text, []byte(password))
	if isWrongDigest(err) && trust && password == "" {
		err = in.Load(bytes.NewReader(withEmptyPassword(data[:len(data)-text.Len()])), nil)
	}
	if isWrongDigest(err) {
		return nil, wrongPassword(s, trust)
	} else if err != nil {
		return nil, fmt.Errorf("the JKS store is damaged: %w", err)
	}
	out := &keyStore{}
	var unread error
	for _, alias := range in.Aliases() {
		if in.IsTrustedCertificateEntry(alias) {
			e, err := in.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, err
			}
			c, err := x509.ParseCertificate(e.Certificate.Content)
			if err != nil {
				unread = fmt.Errorf("certificate %q: %w", alias, err)
				continue // as Java does; the others count
			}
			out.trusted = append(out.trusted, c)
			continue
		}
		certificates, err := in.GetPrivateKeyEntryCertificateChain(alias)
		if err != nil {
			return nil, err
		}
		entry := keyEntry{alias: alias}
		for _, c := range certificates {
			parsed, err := x509.ParseCertificate(c.Content)
			if err != nil {
				return nil, fmt.Errorf("certificate of key %q: %w", alias, err)
			}
			entry.chain = append(entry.chain, parsed)
		}
		out.trusted = append(out.trusted, entry.chain[:min(1, len(entry.chain))]...)
		out.keys = append(out.keys, entry)
	}
	if trust {
		if len(out.trusted) == 0 {
			return out, unread
		}
		return out, nil
	}
	keyPassword := cmp.Or(s.KeyPassword.Reveal(), password)
	for i := range out.keys {
		e, err := in.GetPrivateKeyEntry(out.keys[i].alias, []byte(keyPassword))
		if err != nil {
			return nil, fmt.Errorf("the password of the key %q is wrong; check %s", out.keys[i].alias, setting(s, "key.password"))
		}
		if out.keys[i].key, err = parseKey(e.PrivateKey); err != nil {
			return nil, err
		}
	}
	return out, nil
}

func readPKCS12(data []byte, s config.Store, trust bool) (*keyStore, error) {
	password := s.Password.Reveal()
	if trust {
		trusted, err := pkcs12.DecodeTrustStore(data, password)
		switch {
		case err == nil:
			return &keyStore{trusted: trusted}, nil
		case strings.Contains(err.Error(), "no MAC") && password != "":
			return withoutPassword(data, s, trust)
		case errors.Is(err, pkcs12.ErrIncorrectPassword):
			return nil, wrongPassword(s, trust)
		case strings.Contains(err.Error(), "not marked as trusted") && !hasKey(data, password):
			return nil, errors.New("the certificates in this PKCS#12 file are not marked as trusted, so Java ignores them; " +
				"import the CA's certificate into a new store: keytool -importcert -alias ca -file ca.pem -keystore trust.p12 -storetype PKCS12")
		}
	}
	key, first, others, err := pkcs12.DecodeChain(data, password)
	switch {
	case err == nil:
	case strings.HasSuffix(err.Error(), "this file has 0"): // what keytool leaves when the last entry is deleted
		return &keyStore{}, nil
	case strings.Contains(err.Error(), "no MAC") && password != "":
		return withoutPassword(data, s, trust)
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return nil, wrongPassword(s, trust)
	case strings.Contains(err.Error(), "exactly one key bag"):
		return severalKeys(data, s)
	case strings.Contains(err.Error(), "private key missing"):
		return &keyStore{}, nil
	case strings.Contains(err.Error(), "certificate missing"):
		return &keyStore{keys: []keyEntry{{key: key}}}, nil
	case strings.Contains(err.Error(), "shrouded key bag"):
		return nil, errors.New("the key's password differs from the store's, which Baton cannot read; create the store again with one password")
	default:
		return nil, fmt.Errorf("the PKCS#12 file cannot be read: %w", err)
	}
	all := append([]*x509.Certificate{first}, others...)
	entry := keyEntry{key: key, chain: chain(all, key)}
	out := &keyStore{keys: []keyEntry{entry}, trusted: entry.chain[:1]}
	// Java writes a trusted certificate once more if it also is in the chain of a key.
	for i, c := range all {
		again := slices.ContainsFunc(all[:i], c.Equal)
		if again || !slices.ContainsFunc(entry.chain, c.Equal) {
			out.trusted = append(out.trusted, c)
		}
	}
	return out, nil
}

// withoutPassword reads a store that has no password: Java opens it with any.
func withoutPassword(data []byte, s config.Store, trust bool) (*keyStore, error) {
	s.Password = config.Secret{}
	return readPKCS12(data, s, trust)
}

// severalKeys reads a key store with more than one key.
func severalKeys(data []byte, s config.Store) (*keyStore, error) {
	blocks, err := pkcs12.ToPEM(data, s.Password.Reveal()) //nolint:staticcheck // the only function that reads such stores
	if err != nil {                                        // for example because it also has trusted certificates
		return nil, fmt.Errorf("the store has several private keys, and Baton cannot read it (%w); create a store with one key: "+
			"keytool -importkeystore -srckeystore %s -srcalias ALIAS -destkeystore one.p12 -deststoretype PKCS12", err, phrase.Quote(s.Location))
	}
	var all []*x509.Certificate
	out := &keyStore{}
	for _, b := range blocks {
		if b.Type == "CERTIFICATE" {
			c, err := x509.ParseCertificate(b.Bytes)
			if err != nil {
				return nil, fmt.Errorf("certificate: %w", err)
			}
			all = append(all, c)
			continue
		}
		key, err := parseKey(b.Bytes)
		if err != nil {
			return nil, err
		}
		out.keys = append(out.keys, keyEntry{key: key})
	}
	for i := range out.keys {
		out.keys[i].chain = chain(all, out.keys[i].key)
		out.trusted = append(out.trusted, out.keys[i].chain[:min(1, len(out.keys[i].chain))]...)
	}
	return out, nil
}

func hasKey(data []byte, password string) bool {
	_, _, _, err := pkcs12.DecodeChain(data, password)
	return err == nil || !strings.Contains(err.Error(), "private key missing")
}

// chain returns the certificate of the key, its issuer, the issuer of that and so on, as far as they are known. If none belongs to the key,
// it returns all in their order.
func chain(all []*x509.Certificate, key crypto.PrivateKey) []*x509.Certificate {
	i := slices.IndexFunc(all, func(c *x509.Certificate) bool { return matches(c, key) })
	if i < 0 {
		return all
	}
	found := []*x509.Certificate{all[i]}
	for {
		last := found[len(found)-1]
		i := slices.IndexFunc(all, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubject, last.RawIssuer) && !slices.ContainsFunc(found, c.Equal) && last.CheckSignatureFrom(c) == nil
		})
		if i < 0 {
			return found
		}
		found = append(found, all[i])
	}
}

func matches(c *x509.Certificate, key crypto.PrivateKey) bool {
	k, ok := key.(interface{ Public() crypto.PublicKey })
	if !ok {
		return false
	}
	public, ok := k.Public().(interface{ Equal(x crypto.PublicKey) bool })
	return ok && public.Equal(c.PublicKey)
}
