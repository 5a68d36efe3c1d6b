package check

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/internal/phrase"
	"baton/kafka/probe"
	"baton/kafka/secure"
)

// Certificate is Baton's certificate for a listener, or for ZooKeeper.
type Certificate struct {
	Listener string // "ZooKeeper" for connections to it
	Err      string // why the key store or trust store cannot be used
	// HandshakeErr is why a broker with the same trust store could not connect to Baton.
	HandshakeErr string
	Subject      string
	ValidFor     time.Duration
	NoSAN        bool // it has the host only in its common name
}

// zooKeeperName stands for connections to ZooKeeper among the listeners.
const zooKeeperName = "ZooKeeper"

// secured returns a Prober that connects to brokers and ZooKeeper servers by the settings for TLS and SASL.
func (p Prober) secured(c *config.Config) Prober {
	if p.Dial != nil && !p.OnlyCluster {
		return p
	}
	if s := c.ListenerSecurity(c.ControllerListener()); s.Protocol != "" && s.Protocol != config.Plaintext {
		listeners, err := secure.New([]config.ListenerSecurity{s}, nil)
		if err == nil {
			p.tokens = listeners.OAuthClient(s.Listener)
		}
		p.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if err != nil {
				return nil, err
			}
			return secure.Dial(ctx, addr, probe.DialTCP, func(nc net.Conn, host string) (net.Conn, error) {
				return listeners.Client(ctx, nc, s.Listener, host)
			})
		}
	}
	p.DialZooKeeper = probe.DialTCP
	if t := c.ZooKeeperTLS(); t != nil {
		p.DialZooKeeper = func(ctx context.Context, addr string) (net.Conn, error) {
			return secure.Dial(ctx, addr, probe.DialTCP, func(nc net.Conn, host string) (net.Conn, error) {
				settings, err := secure.ClientConfig(*t, host)
				if err != nil {
					return nil, err
				}
				secured := tls.Client(nc, secure.ZooKeeperHosts(settings, host))
				return secured, secured.HandshakeContext(ctx)
			})
		}
	}
	return p
}

// readCertificates opens the key stores and trust stores of all listeners, and those for ZooKeeper.
func (f *Facts) readCertificates(ctx context.Context) {
	c := f.Config
	names := []string{config.AdminListenerName}
	for _, l := range c.Servable() {
		names = append(names, l.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		s := c.ListenerSecurity(name)
		if s.Protocol != config.SSL && s.Protocol != config.SASLSSL {
			continue
		}
		host := ""
		for _, l := range c.AdvertisedListeners {
			if l.Name == name {
				host = l.Host
			}
		}
		f.Certificates = append(f.Certificates, f.readCertificate(ctx, s, host))
	}
	if t := c.ZooKeeperTLS(); t != nil {
		s := config.ListenerSecurity{Listener: zooKeeperName, Protocol: config.SSL, TLS: *t}
		f.Certificates = append(f.Certificates, f.readCertificate(ctx, s, ""))
	}
}

func (f *Facts) readCertificate(ctx context.Context, s config.ListenerSecurity, host string) Certificate {
	out, protocol := Certificate{Listener: s.Listener}, s.Protocol
	s.Protocol = config.SSL // this is about certificates only
	l, err := secure.New([]config.ListenerSecurity{s}, nil)
	if err != nil {
		out.Err = secure.Why(err)
		return out
	}
	leaf := l.Certificate(s.Listener)
	if leaf == nil {
		return out
	}
	out.Subject, out.ValidFor = leaf.Subject.String(), time.Until(leaf.NotAfter)
	if s.Listener == f.Config.ControllerListener() && protocol == config.SSL {
		f.Principal, err = f.Config.CertificatePrincipal(s.Listener, leaf.RawSubject)
		if err != nil {
			out.Err = err.Error()
		}
	}
	if host != "" && s.TLS.VerifyHost && secure.JavaRefuses(host) {
		out.HandshakeErr = fmt.Sprintf("Java accepts no certificate for the host name %q, because of its characters; use another name or an IP address in advertised.listeners", host)
		return out
	}
	if host != "" {
		out.NoSAN, _ = secure.VerifyHost(leaf, host)
		if s.Listener != f.Config.ControllerListener() && s.Listener != f.Config.InterBrokerListener {
			// Only clients connect here, and they have trust stores of their own. Brokers need none for such a listener.
			chain := l.Chain(s.Listener)
			if time.Now().After(leaf.NotAfter) {
				out.HandshakeErr = "the certificate expired on " + leaf.NotAfter.UTC().Format(time.DateOnly)
				return out
			}
			for _, c := range chain[min(1, len(chain)-1):] {
				s.TLS.TrustStore.Certificates += string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c}))
			}
			s.TLS.TrustStore.Location = ""
			s.TLS.ClientAuth = "none" // clients have certificates of their own, too, so Baton's says nothing about them
			if l, err = secure.New([]config.ListenerSecurity{s}, nil); err != nil {
				out.Err = err.Error()
				return out
			}
		}
		if err := handshake(ctx, l, s.Listener, host); err != nil {
			out.HandshakeErr = secure.Why(err)
		}
	}
	return out
}

// handshake connects Baton to itself, without a network. Brokers have the same settings, so they can connect if this works.
func handshake(ctx context.Context, l *secure.Listeners, listener, host string) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second) // it takes that long only on an overloaded host
	defer cancel()
	a, b := net.Pipe()
	defer closeQuietly(a)
	defer closeQuietly(b)
	accepted := make(chan error, 1)
	go func() {
		server := queue(ctx, a)
		_, _, err := l.Server(ctx, server, listener)
		server.unsent.Wait() // with TLS 1.2, the server sends the last message
		closeQuietly(a)      // ends the client's Read
		accepted <- err
	}()
	client, err := l.Client(ctx, queue(ctx, b), listener, host)
	if err != nil {
		return err
	}
	_, _ = client.Read(make([]byte, 1)) // the server verifies the client's certificate after the client's side of the handshake has ended
	return <-accepted
}

// queued is one end of a pipe whose Write does not wait for the other end. Otherwise, both ends could wait for each other after a failure.
type queued struct {
	net.Conn
	writes chan []byte
	unsent *sync.WaitGroup
}

func queue(ctx context.Context, nc net.Conn) queued {
	q := queued{nc, make(chan []byte, 100), &sync.WaitGroup{}} // a handshake has fewer writes
	go func() {
		for {
			select {
			case b := <-q.writes:
				_, _ = nc.Write(b) // after an error, the handshake fails at its next Read
				q.unsent.Done()
			case <-ctx.Done():
				return
			}
		}
	}()
	return q
}

func (q queued) Write(b []byte) (int, error) {
	q.unsent.Add(1)
	q.writes <- slices.Clone(b)
	return len(b), nil
}

// peerPrincipal returns the principal of a broker that connects to Baton with the certificate that it also has as a server. It is empty if
// certificates do not determine principals.
func peerPrincipal(c *config.Config, nc net.Conn) string {
	listener := c.ControllerListener()
	t, ok := nc.(interface{ ConnectionState() tls.ConnectionState })
	if s := c.ListenerSecurity(listener); !ok || s.Protocol != config.SSL {
		return ""
	}
	chain := t.ConnectionState().PeerCertificates
	if len(chain) == 0 {
		return ""
	}
	principal, err := c.CertificatePrincipal(listener, chain[0].RawSubject)
	if err != nil {
		return ""
	}
	return principal
}

// explained reports whether an error is about TLS or a login. Such errors say what helps.
func explained(b *Broker, listener string, err error) bool {
	e, ok := b.Endpoint(listener)
	var dial *net.OpError
	return ok && e.Protocol != cluster.Plaintext && !(errors.As(err, &dial) && dial.Op == "dial")
}

// certificates checks that brokers and clients can connect to Baton with TLS.
func (e *evaluation) certificates() {
	const soon = 30 * 24 * time.Hour
	for _, c := range e.Certificates {
		item, level := "certificate "+c.Listener, Fail
		if e.Config.OptionalListener(c.Listener) {
			level = Warn // Baton runs without this listener
		}
		switch {
		case c.Err != "":
			e.add(level, item, "correct the setting or the file", "%s", c.Err)
		case c.HandshakeErr != "":
			e.add(level, item, "have the certificate in ssl.keystore.location issued again, by a CA in ssl.truststore.location, "+
				"for the host in advertised.listeners",
				"brokers and clients cannot connect to Baton: %s", c.HandshakeErr)
		case c.Subject == "":
			e.add(OK, item, "", "no client certificate")
		case c.ValidFor < soon:
			e.add(Warn, item, "renew it; Baton uses the new one without a restart", "%s expires in %s", c.Subject, phrase.Count(int(c.ValidFor/(24*time.Hour)), "day"))
		case c.NoSAN:
			e.add(Warn, item, "have it issued again with the host in its SAN", "%s has the host only in its common name, which newer clients do not accept", c.Subject)
		default:
			e.add(OK, item, "", "%s, valid for %s", c.Subject, phrase.Count(int(c.ValidFor/(24*time.Hour)), "day"))
		}
		if c.Listener == config.AdminListenerName {
			e.harms(never)
		}
	}
}

const mechanismsKey = "sasl.enabled.mechanisms"

// comparedSettings are those by which brokers and Baton must authenticate clients in the same way.
var comparedSettings = []string{"ssl.client.auth", "ssl.principal.mapping.rules", mechanismsKey}

// authentication compares how Baton and the brokers authenticate the clients of a listener.
func (e *evaluation) authentication() {
	for _, l := range e.Config.Servable() {
		if l.Protocol == config.Plaintext {
			continue
		}
		e.certificatesWithSASL(l)
		for _, key := range comparedSettings {
			if strings.HasPrefix(key, "ssl.") && l.Protocol != config.SSL || strings.HasPrefix(key, "sasl.") && l.Protocol == config.SSL {
				continue
			}
			own := listenerPrefix(l.Name) + key
			ours := e.Config.ListenerValue(l.Name, key)
			for theirs, ids := range e.brokersBy(func(b Broker) (string, bool) {
				theirs, known := b.Configs[own]
				if !known {
					theirs, known = b.Configs[key]
				}
				return theirs, known && !compatible(key, ours, theirs)
			}) {
				e.add(Fail, own, "set it for Baton as on the brokers", "Baton has %q, brokers %s have %q: they would authenticate clients differently", ours, ids, theirs)
			}
		}
	}
}

// certificatesWithSASL finds a listener on which the brokers require certificates that Baton does not ask for.
func (e *evaluation) certificatesWithSASL(l config.Listener) {
	if l.Protocol != config.SASLSSL || e.Config.ListenerSecurity(l.Name).TLS.ClientAuth != "none" {
		return
	}
	for theirs, ids := range e.brokersBy(func(b Broker) (string, bool) {
		return "required", config.NeedsCertificateWithSASL(l.Name, b.Configs, b.Since28())
	}) {
		e.add(Fail, listenerPrefix(l.Name)+"ssl.client.auth", "set it for Baton as on the brokers",
			`Baton has "none", brokers %s have %q: Baton would close the connections of clients`, ids, theirs)
	}
}

// compatible compares Baton's value of a setting with a broker's, without regard to white space. Baton may lack mechanisms: it relays their
// logins.
func compatible(key, ours, theirs string) bool {
	items := func(s string) []string {
		return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
	}
	if key == "ssl.client.auth" { // brokers accept it in any case
		return strings.EqualFold(ours, theirs)
	}
	if key == mechanismsKey {
		return !slices.ContainsFunc(items(ours), func(m string) bool { return !slices.Contains(items(theirs), m) })
	}
	return slices.Equal(items(ours), items(theirs))
}
