package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// access is how clients connect to a listener of a cluster with Options.Protocol, as the listener's user. Java clients have the same in a
// properties file.
type access struct {
	tls       *tls.Config    // nil without TLS
	mechanism sasl.Mechanism // nil without SASL
	file      string
}

// accesses has the access to every address that needs one, so that Ask and ClientOptions work with any address.
var accesses sync.Map

// Reach tells Ask and ClientOptions that clients connect to an address as they do to the brokers' listener of that name. It is for other nodes of
// the cluster, until env ends.
func (c *Cluster) Reach(env Env, listener, addr string) {
	if a := c.access[listener]; a != nil {
		accesses.Store(addr, a)
		env.Cleanup(func() { accesses.Delete(addr) })
	}
}

// accessTo returns the access to an address, nil for a listener with PLAINTEXT.
func accessTo(addr string) *access {
	a, _ := accesses.Load(addr)
	found, _ := a.(*access)
	return found
}

// ClientOptions are those with which a client of franz-go connects to nodes: all of them have to be addresses of the same listener.
func ClientOptions(addrs ...string) []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(addrs...)}
	if len(addrs) == 0 {
		return opts
	}
	if a := accessTo(addrs[0]); a != nil {
		if a.tls != nil {
			opts = append(opts, kgo.DialTLSConfig(a.tls))
		}
		if a.mechanism != nil {
			opts = append(opts, kgo.SASL(a.mechanism))
		}
	}
	return opts
}

// ClientOptionsWith is ClientOptions with another login than that of the listener's user.
func ClientOptionsWith(login sasl.Mechanism, addrs ...string) []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(addrs...), kgo.SASL(login)}
	if a := accessTo(addrs[0]); a != nil && a.tls != nil {
		opts = append(opts, kgo.DialTLSConfig(a.tls))
	}
	return opts
}

// ClientFile is the properties file with which Kafka's clients and tools connect to a node, empty if they need none.
func ClientFile(addr string) string {
	addr, _, _ = strings.Cut(addr, ",")
	if a := accessTo(addr); a != nil {
		return a.file
	}
	return ""
}

// Dial connects to a node as the user of the listener that the address belongs to.
func Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	a := accessTo(addr)
	if a == nil {
		return conn, nil
	}
	secured, err := a.secure(ctx, conn, addr)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("connect to %s: %w", addr, err), conn.Close())
	}
	return secured, nil
}

func (a *access) secure(ctx context.Context, conn net.Conn, addr string) (net.Conn, error) {
	if a.tls != nil {
		config := a.tls.Clone()
		config.ServerName, _, _ = net.SplitHostPort(addr)
		secured := tls.Client(conn, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		conn = secured
	}
	if a.mechanism == nil {
		return conn, nil
	}
	return conn, logIn(ctx, conn, a.mechanism, addr)
}

// logIn authenticates a connection with SaslHandshake and SaslAuthenticate.
func logIn(ctx context.Context, conn net.Conn, mechanism sasl.Mechanism, addr string) error {
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Version, handshake.Mechanism = 1, mechanism.Name()
	resp, err := askOn(ctx, conn, handshake)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.(*kmsg.SASLHandshakeResponse).ErrorCode); err != nil {
		return err
	}
	session, message, err := mechanism.Authenticate(ctx, addr)
	for done := false; err == nil && !done; {
		authenticate := kmsg.NewPtrSASLAuthenticateRequest()
		authenticate.Version, authenticate.SASLAuthBytes = 1, message
		if resp, err = askOn(ctx, conn, authenticate); err != nil {
			return err
		}
		answer := resp.(*kmsg.SASLAuthenticateResponse)
		if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
			return err
		}
		done, message, err = session.Challenge(answer.SASLAuthBytes)
	}
	return err
}

// write writes the properties file for Java clients.
func (a *access) write(dir, listener string, p properties) error {
	a.file = filepath.Join(dir, strings.ToLower(listener)+"-client.properties")
	return p.write(a.file)
}
