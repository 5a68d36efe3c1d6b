package secure

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"baton/kafka/sasl"
)

// HandshakeError is a failed TLS handshake. Its text says what differs between the two sides, and what helps.
type HandshakeError struct {
	Peer   string
	Reason string // a word for metrics
	Text   string
	Err    error
}

func (e *HandshakeError) Error() string { return "TLS handshake with " + e.Peer + ": " + e.Text }

// storesError says why the TLS stores of a listener cannot be used.
type storesError struct {
	listener string
	err      error
}

func (e *storesError) Error() string { return "listener " + e.listener + ": " + e.err.Error() }
func (e *storesError) Unwrap() error { return e.err }

// Why returns the text of an error about one listener or one peer without its name, for callers that name it themselves.
func Why(err error) string {
	if e, ok := errors.AsType[*storesError](err); ok {
		return e.err.Error()
	}
	if e, ok := errors.AsType[*HandshakeError](err); ok {
		return e.Text
	}
	return err.Error()
}

func (e *HandshakeError) Unwrap() error { return e.Err }

// Refused reports whether a connection failed because of the settings or the certificate of one side, so that a retry does not help.
func Refused(err error) bool {
	if h, ok := errors.AsType[*HandshakeError](err); ok {
		return h.Reason == reasonCertificate || h.Reason == reasonProtocol
	}
	l, ok := errors.AsType[*sasl.LoginError](err)
	return ok && l.Rejected
}

// Reasons of failed handshakes, for metrics.
const (
	reasonCertificate = "certificate"
	reasonProtocol    = "protocol"
	reasonClosed      = "closed"
	reasonOther       = "other"
)

// alert returns the text of an alert that the peer has sent, "" for other errors.
func alert(err error) string {
	_, text, _ := strings.Cut(err.Error(), "remote error: tls: ")
	return text
}

// explainClient explains why a connection to a host failed.
func (x *listener) explainClient(host string, err error) error {
	t := &x.settings.Load().TLS
	key, trust := setting(t.KeyStore, "keystore.location"), setting(t.TrustStore, "truststore.location")
	protocols, suites := setting(t.KeyStore, "enabled.protocols"), setting(t.KeyStore, "cipher.suites")
	reason, text := common(err, trust, protocols)
	if text == "" {
		switch a := alert(err); {
		case strings.Contains(a, "protocol version"):
			reason, text = reasonProtocol, fmt.Sprintf("the server accepts none of the TLS versions %s; compare %s on both sides", x.protocols(), protocols)
		case strings.Contains(a, "handshake failure"):
			reason, text = reasonProtocol, fmt.Sprintf("the server accepts none of the cipher suites, or needs a client certificate; compare %s on both sides, and set %s",
				suites, key)
		case strings.Contains(a, "certificate"), strings.Contains(a, "access denied"):
			reason, text = reasonCertificate, x.rejectedText(a, key)
		}
	}
	return handshakeError(host, reason, text, err)
}

// rejectedText explains an alert about Baton's own certificate.
func (x *listener) rejectedText(alert, key string) string {
	now := x.current.Load()
	switch {
	case now == nil || now.certificate == nil:
		return fmt.Sprintf("the server needs a client certificate (%s); set %s", alert, key)
	case strings.Contains(alert, "required"):
		return fmt.Sprintf("the server needs a client certificate, but the CA of %s is none of those that it accepts; import the CA into the server's trust store", key)
	}
	return fmt.Sprintf("the server rejected the client certificate %q (%s); import its CA into the server's trust store, and check that the certificate may be used by clients",
		now.certificate.Leaf.Subject, alert)
}

// explainServer explains why an accepted connection failed.
func (x *listener) explainServer(peer string, err error) error {
	t := &x.settings.Load().TLS
	protocols, suites := setting(t.KeyStore, "enabled.protocols"), setting(t.KeyStore, "cipher.suites")
	reason, text := common(err, setting(t.TrustStore, "truststore.location"), protocols)
	if text == "" {
		switch a, own := alert(err), err.Error(); {
		case strings.Contains(own, "no cipher suite supported"):
			reason, text = reasonProtocol, "the client and Baton have no common cipher suite; compare "+suites+" on both sides"
		case strings.Contains(own, "didn't provide a certificate"):
			reason, text = reasonCertificate, "the client sent no certificate, which "+setting(t.KeyStore, "client.auth")+"=required demands"
		case strings.Contains(a, "certificate"):
			reason, text = reasonCertificate, fmt.Sprintf("the client rejected the certificate of %s (%s): its trust store lacks the CA, or the certificate lacks the host name to which it connected",
				setting(t.KeyStore, "keystore.location"), a)
		case strings.Contains(a, "protocol version"):
			reason, text = reasonProtocol, fmt.Sprintf("the client accepts none of the TLS versions %s; compare %s on both sides", x.protocols(), protocols)
		}
	}
	return handshakeError(peer, reason, text, err)
}

func (x *listener) protocols() string {
	return cmp.Or(strings.Join(x.settings.Load().TLS.Protocols, ","), "TLSv1.2,TLSv1.3")
}

func handshakeError(peer, reason, text string, err error) error {
	if text == "" {
		reason, text = reasonOther, err.Error()
	}
	return &HandshakeError{peer, reason, text, err}
}

var offered = regexp.MustCompile(`unsupported (?:protocol )?versions?:? \[?([0-9a-f ]+)`)

// common explains errors that both sides can have.
func common(err error, trust, protocols string) (reason, text string) {
	if text := verifyText(err, trust); text != "" {
		return reasonCertificate, text
	}
	var plain tls.RecordHeaderError
	switch {
	case errors.As(err, &plain):
		return reasonProtocol, "the other side does not use TLS; compare listener.security.protocol.map and the ports"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return reasonClosed, "the other side has closed the connection; see its log, and check that this port uses TLS"
	}
	if m := offered.FindStringSubmatch(err.Error()); m != nil {
		return reasonProtocol, fmt.Sprintf("the other side supports only %s; compare %s on both sides", versionNames(m[1]), protocols)
	}
	return "", ""
}

// versionNames turns the versions of an error of crypto/tls, such as "302 301", into names.
func versionNames(text string) string {
	var names []string
	for _, f := range strings.Fields(text) {
		if v, err := strconv.ParseUint(f, 16, 16); err == nil {
			names = append(names, strings.Replace(tls.VersionName(uint16(v)), "TLS 1.", "TLSv1.", 1))
		}
	}
	return strings.Join(names, ", ")
}

// verifyText explains why a certificate of the other side was rejected. It is empty for other errors.
func verifyText(err error, trust string) (text string) {
	var (
		unknown  x509.UnknownAuthorityError
		invalid  x509.CertificateInvalidError
		host     *hostError
		insecure x509.InsecureAlgorithmError
		usage    *usageError
	)
	switch {
	case errors.As(err, &unknown):
		text = fmt.Sprintf("the certificate is from a CA that is not in the trust store; import it into the file of %s", trust)
		if c := unknown.Cert; c != nil {
			text = fmt.Sprintf("the certificate %q is from the CA %q, which is not in the trust store; import the CA's certificate into the file of %s", c.Subject, c.Issuer, trust)
		}
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		text = fmt.Sprintf("the certificate %q is valid from %s to %s only; renew it, or check the clocks",
			invalid.Cert.Subject, invalid.Cert.NotBefore.UTC().Format(time.RFC3339), invalid.Cert.NotAfter.UTC().Format(time.RFC3339))
	case errors.As(err, &host), errors.As(err, &usage):
		text = strings.TrimPrefix(err.Error(), "tls: ")
	case errors.As(err, &insecure):
		text = fmt.Sprintf("%v; issue the certificate again with SHA-256", err)
	case errors.As(err, &invalid):
		text = err.Error()
	}
	return text
}
