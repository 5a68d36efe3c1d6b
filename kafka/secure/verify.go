package secure

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// verifyChain verifies the certificates of a peer like Java: a certificate that is itself in the trust store needs nothing else, and the
// extended key usage of CAs does not matter.
func (m *material) verifyChain(certificates []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) error {
	if len(certificates) == 0 {
		return errors.New("the peer sent no certificate")
	}
	leaf := certificates[0]
	if slices.ContainsFunc(m.trusted, leaf.Equal) {
		return nil
	}
	intermediates := x509.NewCertPool()
	for _, c := range certificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: m.roots, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil && !m.signedWithSHA1(certificates, now) {
		return err
	}
	if len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) > 0 &&
		!slices.Contains(leaf.ExtKeyUsage, usage) && !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return &usageError{leaf, usage}
	}
	return nil
}

// usageError means that the extended key usage of a certificate excludes its use.
type usageError struct {
	certificate *x509.Certificate
	usage       x509.ExtKeyUsage
}

func (e *usageError) Error() string {
	need, by := "serverAuth", "servers"
	if e.usage == x509.ExtKeyUsageClientAuth {
		need, by = "clientAuth", "clients"
	}
	return fmt.Sprintf("the certificate %q may not be used by %s; issue it again with %s in the extended key usage", e.certificate.Subject, by, need)
}

// VerifyHost reports whether a certificate is valid for a host name or an IP address, by Java's rules: if the certificate has no DNS name
// in its SAN, the common name counts. byName is true in that case. Go's own check refuses such certificates.
func VerifyHost(c *x509.Certificate, host string) (byName bool, _ error) {
	host = strings.TrimSuffix(strings.Trim(host, "[]"), ".")
	if ip := net.ParseIP(host); ip != nil {
		if slices.ContainsFunc(c.IPAddresses, ip.Equal) {
			return false, nil
		}
		return false, &hostError{c, host}
	}
	if len(c.DNSNames) > 0 {
		if slices.ContainsFunc(c.DNSNames, func(pattern string) bool { return matchesHost(pattern, host) }) {
			return false, nil
		}
		return false, &hostError{c, host}
	}
	if matchesHost(c.Subject.CommonName, host) {
		return true, nil
	}
	return false, &hostError{c, host}
}

// JavaRefuses reports whether Java accepts no certificate for a host name, because the name is invalid: it may only have letters, digits and hyphens.
func JavaRefuses(host string) bool {
	return net.ParseIP(strings.Trim(host, "[]")) == nil && slices.ContainsFunc(strings.Split(strings.TrimSuffix(host, "."), "."), func(label string) bool {
		return label == "" || strings.Trim(label, "-") != label || strings.ContainsFunc(label, func(r rune) bool {
			return r != '-' && r < 0x80 && (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
		})
	})
}

// matchesHost compares a host with a name. Each label of the name but the last one can have wildcards.
func matchesHost(pattern, host string) bool {
	pattern, host = strings.ToLower(strings.TrimSuffix(pattern, ".")), strings.ToLower(host)
	if !strings.Contains(pattern, "*") {
		return pattern == host && host != ""
	}
	patterns, labels := strings.Split(pattern, "."), strings.Split(host, ".")
	if len(patterns) != len(labels) || strings.Contains(patterns[len(patterns)-1], "*") {
		return false
	}
	for i, p := range patterns {
		if !matchesLabel(p, labels[i]) {
			return false
		}
	}
	return true
}

func matchesLabel(pattern, label string) bool {
	parts := strings.Split(pattern, "*")
	if len(parts) == 1 || label == "" {
		return pattern == label && label != ""
	}
	last := len(parts) - 1
	if !strings.HasPrefix(label, parts[0]) {
		return false
	}
	label = label[len(parts[0]):]
	for _, p := range parts[1:last] {
		i := strings.Index(label, p)
		if i < 0 {
			return false
		}
		label = label[i+len(p):]
	}
	return strings.HasSuffix(label, parts[last])
}

// hostError means that a certificate is not for the host that it was expected from.
type hostError struct {
	certificate *x509.Certificate
	host        string
}

func (e *hostError) Error() string {
	names := slices.Clone(e.certificate.DNSNames)
	for _, ip := range e.certificate.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 && e.certificate.Subject.CommonName != "" {
		names = []string{"CN " + e.certificate.Subject.CommonName}
	}
	for_ := "no host"
	if len(names) > 0 {
		for_ = strings.Join(names, ", ")
	}
	return fmt.Sprintf("the certificate is not valid for %q, but for %s; issue it again with this name in the SAN", e.host, for_)
}

// material are the stores of one listener, as they were read at some time.
type material struct {
	certificate *tls.Certificate    // nil: no key store
	trusted     []*x509.Certificate // nil: the system's CAs
	roots       *x509.CertPool      // of trusted
}
