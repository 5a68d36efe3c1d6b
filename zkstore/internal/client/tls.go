package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"baton/internal/auth/principal"
)

// tlsConn is a TLS connection to a ZooKeeper server. The first Write makes the handshake.
type tlsConn struct {
	*tls.Conn
	host    string
	asked   bool   // the server asked for a certificate
	subject string // the subject of the certificate that the server has received; empty if there is none
}

// newTLSConn wraps a TCP connection. It records which client certificate the handshake sends, because that is an identity for ACLs.
func newTLSConn(c net.Conn, host string, settings *tls.Config) *tlsConn {
	t := &tlsConn{host: host}
	settings = settings.Clone()
	if settings.ServerName == "" {
		settings.ServerName = host
	}
	choose := settings.GetClientCertificate
	if choose == nil {
		certificates := settings.Certificates
		choose = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			for i := range certificates {
				if r.SupportsCertificate(&certificates[i]) == nil {
					return &certificates[i], nil
				}
			}
			return &tls.Certificate{}, nil
		}
	}
	settings.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		t.asked = true
		c, err := choose(r)
		if err == nil && c != nil && len(c.Certificate) > 0 {
			t.subject, err = subjectOf(c)
		}
		return c, err
	}
	settings.ClientSessionCache = nil // a resumed connection has the certificate's identity, but does not show which one it is
	t.Conn = tls.Client(c, settings)
	return t
}

func subjectOf(c *tls.Certificate) (string, error) {
	leaf := c.Leaf
	if leaf == nil {
		var err error
		if leaf, err = x509.ParseCertificate(c.Certificate[0]); err != nil {
			return "", err
		}
	}
	return principal.DistinguishedName(leaf.RawSubject)
}

// tlsError says why a server cannot be reached with TLS.
type tlsError struct {
	text  string
	cause error
	final bool // another attempt would fail, too, until an operator changes a certificate or a setting
}

func (e *tlsError) Error() string { return e.text }
func (e *tlsError) Unwrap() error { return e.cause }

// explain adds to an error of the handshake, or of the first answer, what an operator can do about it. With TLS 1.3, the server's verdict
// on the client's certificate comes after the handshake, and a reset of the connection can overtake it.
func (t *tlsConn) explain(err error) error {
	var (
		unknownCA x509.UnknownAuthorityError
		badHost   x509.HostnameError
		expired   x509.CertificateInvalidError
		noTLS     tls.RecordHeaderError
		op        *net.OpError
	)
	closed := isClosed(err)
	alert := ""
	if errors.As(err, &op) && op.Op == "remote error" {
		closed, alert = true, fmt.Sprintf(" (%v)", op.Err)
	}
	final := !closed || alert != ""
	var text string
	switch {
	case errors.As(err, &badHost):
		text = fmt.Sprintf("the server's certificate is not valid for the host %s (%s): zookeeper.connect needs a name of the certificate, "+
			"unless zookeeper.ssl.endpoint.identification.algorithm is empty", t.host, withoutPackage(badHost))
	case errors.As(err, &unknownCA):
		text = "the server's certificate is signed by an unknown authority: " +
			"add the certificate of that CA to zookeeper.ssl.truststore.location"
	case errors.As(err, &expired):
		text = fmt.Sprintf("the server's certificate is invalid: %s", withoutPackage(expired))
	case errors.As(err, &noTLS):
		text = "the server does not use TLS on this port: zookeeper.connect needs the port that is secureClientPort on the servers"
	case !closed && op != nil: // an error of the network, not of TLS
		return err
	case !closed:
		text = "the TLS handshake failed: " + strings.TrimPrefix(err.Error(), "tls: ")
	case t.asked && t.subject == "":
		text = "the server closed the connection" + alert + ", probably because it requires a certificate, " +
			"and zookeeper.ssl.keystore.location has none from a CA that it accepts"
	case t.asked:
		text = "the server closed the connection" + alert + ", probably because it does not accept the certificate of " +
			t.subject + " in zookeeper.ssl.keystore.location"
	case alert != "":
		text = "the server rejected the TLS handshake" + alert
	case !t.ConnectionState().HandshakeComplete:
		text = "the server closed the connection in the TLS handshake: " +
			"zookeeper.connect needs the port that is secureClientPort on the servers"
	default:
		return err
	}
	return &tlsError{text, err, final}
}

func isClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func withoutPackage(err error) string { return strings.TrimPrefix(err.Error(), "x509: ") }

// Certificate returns the subject of the client certificate, or "" if the server has received none. It is the id of the scheme x509
// in ACLs.
func (s *Session) Certificate() string {
	if subject := s.subject.Load(); subject != nil {
		return *subject
	}
	return ""
}
