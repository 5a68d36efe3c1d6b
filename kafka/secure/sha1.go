package secure

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"time"
)

// maxChain limits the certificates between a host and its CA.
const maxChain = 10

// signedWithSHA1 reports whether a chain of certificates leads to a certificate in the trust store, if signatures with SHA-1 count. Go refuses them. Java
// refuses them only below the CAs that it trusts itself, and internal CAs have signed so for years. Without a trust store, those of the system count, so
// the answer is no.
func (m *material) signedWithSHA1(certificates []*x509.Certificate, now time.Time) bool {
	old, c := false, certificates[0]
	for range maxChain {
		if now.Before(c.NotBefore) || now.After(c.NotAfter) {
			return false
		}
		if issuer := issuerOf(c, m.trusted); issuer != nil {
			return old || hasSHA1(c)
		}
		issuer := issuerOf(c, certificates[1:])
		if issuer == nil || issuer.Equal(c) {
			return false
		}
		old, c = old || hasSHA1(c), issuer
	}
	return false
}

func issuerOf(c *x509.Certificate, among []*x509.Certificate) *x509.Certificate {
	for _, issuer := range among {
		mayIssue := !issuer.BasicConstraintsValid && issuer.Version < 3 || issuer.BasicConstraintsValid && issuer.IsCA && (issuer.KeyUsage == 0 || issuer.KeyUsage&x509.KeyUsageCertSign != 0)
		if mayIssue && bytes.Equal(issuer.RawSubject, c.RawIssuer) && hasSigned(issuer, c) {
			return issuer
		}
	}
	return nil
}

func hasSHA1(c *x509.Certificate) bool {
	return c.SignatureAlgorithm == x509.SHA1WithRSA || c.SignatureAlgorithm == x509.ECDSAWithSHA1
}

// hasSigned is x509.Certificate.CheckSignatureFrom with SHA-1.
func hasSigned(issuer, c *x509.Certificate) bool {
	if !hasSHA1(c) {
		return issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
	}
	digest := sha1.Sum(c.RawTBSCertificate)
	switch key := issuer.PublicKey.(type) {
	case *rsa.PublicKey:
		return c.SignatureAlgorithm == x509.SHA1WithRSA && rsa.VerifyPKCS1v15(key, crypto.SHA1, digest[:], c.Signature) == nil
	case *ecdsa.PublicKey:
		return c.SignatureAlgorithm == x509.ECDSAWithSHA1 && ecdsa.VerifyASN1(key, digest[:], c.Signature)
	}
	return false
}
