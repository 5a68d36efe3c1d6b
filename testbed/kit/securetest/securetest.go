// Package securetest makes certificates, and writes them as the key stores and trust stores that Kafka reads. Tests, simulated brokers and
// baton dev use it, so it does not import testing.
package securetest

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"

	keystore "github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// Formats of stores, as in ssl.keystore.type.
const (
	PEM    = "PEM"
	JKS    = "JKS"
	PKCS12 = "PKCS12"
)

// Pair is a certificate with its key.
type Pair struct {
	Certificate *x509.Certificate
	Key         crypto.Signer
	Issuer      *Pair // nil: self-signed
}

// Options describe a certificate. All fields are optional.
type Options struct {
	Name      pkix.Name // default: the first host as common name
	Hosts     []string  // DNS names and IP addresses of the SAN
	NotBefore time.Time // default: an hour ago
	NotAfter  time.Time // default: in ten years
	Usages    []x509.ExtKeyUsage
	Key       crypto.Signer // default: a new EC key
	CA        bool
}

// NewCA makes a self-signed CA.
func NewCA(name string) (*Pair, error) {
	return (*Pair)(nil).Issue(Options{Name: pkix.Name{CommonName: name}, CA: true})
}

// Host makes a certificate for servers and clients on the given hosts.
func (p *Pair) Host(hosts ...string) (*Pair, error) { return p.Issue(Options{Hosts: hosts}) }

// Issue makes a certificate that p has signed. If p is nil, the certificate is self-signed.
func (p *Pair) Issue(o Options) (*Pair, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 120))
	if err != nil {
		return nil, err
	}
	key := o.Key
	if key == nil {
		if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
			return nil, err
		}
	}
	t := &x509.Certificate{
		SerialNumber: serial, Subject: o.Name, NotBefore: o.NotBefore, NotAfter: o.NotAfter, ExtKeyUsage: o.Usages,
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true, IsCA: o.CA,
	}
	if o.CA {
		t.KeyUsage |= x509.KeyUsageCertSign
	}
	if t.Subject.String() == "" && len(o.Hosts) > 0 {
		t.Subject.CommonName = o.Hosts[0]
	}
	if t.NotBefore.IsZero() {
		t.NotBefore = time.Now().Add(-time.Hour)
	}
	if t.NotAfter.IsZero() {
		t.NotAfter = time.Now().AddDate(10, 0, 0)
	}
	for _, h := range o.Hosts {
		if ip := net.ParseIP(h); ip != nil {
			t.IPAddresses = append(t.IPAddresses, ip)
		} else {
			t.DNSNames = append(t.DNSNames, h)
		}
	}
	parent, signer := t, key
	if p != nil {
		parent, signer = p.Certificate, p.Key
	}
	der, err := x509.CreateCertificate(rand.Reader, t, parent, key.Public(), signer)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(der)
	return &Pair{Certificate: c, Key: key, Issuer: p}, err
}

// Chain is the certificate and those of its issuers, without the CA itself unless p is one.
func (p *Pair) Chain() []*x509.Certificate {
	chain := []*x509.Certificate{p.Certificate}
	for i := p.Issuer; i != nil && i.Issuer != nil; i = i.Issuer {
		chain = append(chain, i.Certificate)
	}
	return chain
}

// KeyStore is a key store with the certificate, its chain and its key. The password of the key is that of the store. A PEM store is not
// encrypted and needs no password.
func (p *Pair) KeyStore(format, password string) ([]byte, error) {
	chain := p.Chain()
	der, err := x509.MarshalPKCS8PrivateKey(p.Key)
	if err != nil {
		return nil, err
	}
	switch format {
	case PEM:
		return append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), Certificates(chain...)...), nil
	case PKCS12:
		return pkcs12.Modern2023.Encode(p.Key, chain[0], chain[1:], password)
	case JKS:
		ks, entry := keystore.New(), keystore.PrivateKeyEntry{CreationTime: time.Now(), PrivateKey: der}
		for _, c := range chain {
			entry.CertificateChain = append(entry.CertificateChain, keystore.Certificate{Type: "X509", Content: c.Raw})
		}
		if err := ks.SetPrivateKeyEntry("key", entry, []byte(password)); err != nil {
			return nil, err
		}
		return storeJKS(ks, password)
	}
	return nil, fmt.Errorf("unknown format %q", format)
}

// TrustStore is a trust store with the given certificates.
func TrustStore(format, password string, certificates ...*x509.Certificate) ([]byte, error) {
	switch format {
	case PEM:
		return Certificates(certificates...), nil
	case PKCS12:
		var entries []pkcs12.TrustStoreEntry
		for i, c := range certificates {
			entries = append(entries, pkcs12.TrustStoreEntry{Cert: c, FriendlyName: fmt.Sprintf("ca%d", i)})
		}
		return pkcs12.Modern2023.EncodeTrustStoreEntries(entries, password)
	case JKS:
		ks := keystore.New(keystore.WithOrderedAliases())
		for i, c := range certificates {
			entry := keystore.TrustedCertificateEntry{CreationTime: time.Now(), Certificate: keystore.Certificate{Type: "X509", Content: c.Raw}}
			if err := ks.SetTrustedCertificateEntry(fmt.Sprintf("ca%d", i), entry); err != nil {
				return nil, err
			}
		}
		return storeJKS(ks, password)
	}
	return nil, fmt.Errorf("unknown format %q", format)
}

func storeJKS(ks keystore.KeyStore, password string) ([]byte, error) {
	var b bytes.Buffer
	err := ks.Store(&b, []byte(password))
	return b.Bytes(), err
}

// Certificates are certificates as PEM text.
func Certificates(certificates ...*x509.Certificate) []byte {
	var text []byte
	for _, c := range certificates {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return text
}

// Files are the files of a key store and of a trust store, which have the same format and password.
type Files struct{ Format, KeyStore, TrustStore, Password string }

// Write writes the key store of p, and a trust store with its CA, into dir. The files' names begin with name.
func (p *Pair) Write(dir, name, format, password string) (Files, error) {
	f := Files{format, filepath.Join(dir, name+".keystore"), filepath.Join(dir, name+".truststore"), password}
	keys, err := p.KeyStore(format, password)
	if err != nil {
		return f, err
	}
	ca := p
	for ca.Issuer != nil {
		ca = ca.Issuer
	}
	trusted, err := TrustStore(format, password, ca.Certificate)
	if err != nil {
		return f, err
	}
	if err := os.WriteFile(f.KeyStore, keys, 0o600); err != nil {
		return f, err
	}
	return f, os.WriteFile(f.TrustStore, trusted, 0o600)
}

// Settings are the ssl.* settings for the files, for a broker, a client or Baton. Kafka refuses a password for PEM files that are not
// encrypted.
func (f Files) Settings() map[string]string {
	m := map[string]string{
		"ssl.keystore.type": f.Format, "ssl.keystore.location": f.KeyStore,
		"ssl.truststore.type": f.Format, "ssl.truststore.location": f.TrustStore,
	}
	if f.Format != PEM {
		m["ssl.keystore.password"], m["ssl.key.password"], m["ssl.truststore.password"] = f.Password, f.Password, f.Password
	}
	return m
}
