package address

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/cluster"
	"baton/internal/auth/oauth"
	"baton/kafka/sasl"
)

// maxUnanswered is how many logins in a row may get no answer. A broker may have checked the password all the same.
const maxUnanswered = 2

// logins keeps a wrong password from reaching each broker, which would lock an account in a directory. Listeners can have different
// users, so each has its own gate.
type logins struct {
	mu        sync.Mutex
	listeners map[string]string // by address; that of the bootstrap servers is ""
	gates     map[string]*gate  // by listener
}

// SetListener records to which listener an address belongs, for a command that tries several listeners.
func (c Client) SetListener(addr, listener string) {
	c.logins.mu.Lock()
	defer c.logins.mu.Unlock()
	c.logins.listeners[addr] = listener
}

func (c Client) setListeners(registered []cluster.Broker) {
	for _, b := range registered {
		for _, e := range b.Endpoints {
			c.SetListener(e.Address(), e.Listener)
		}
	}
}

// doubt lets the next login go alone again, because the password may have changed since the last look.
func (l *logins) doubt() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range l.gates {
		g.mu.Lock()
		g.accepted = false
		g.mu.Unlock()
	}
}

func (l *logins) gate(addr string) *gate {
	l.mu.Lock()
	defer l.mu.Unlock()
	name := l.listeners[addr]
	if l.gates[name] == nil {
		l.gates[name] = &gate{alone: make(chan struct{}, 1)}
	}
	return l.gates[name]
}

// gate lets one login pass at a time until one is accepted, and none after a rejection.
type gate struct {
	alone chan struct{} // full while a login goes alone

	mu         sync.Mutex
	accepted   bool
	unanswered int
	closed     error
}

func (g *gate) state() (accepted bool, closed error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.accepted, g.closed
}

// pass runs a login, which calls turn just before it sends credentials. So a broker that is offline or frozen delays no other one.
func (g *gate) pass(ctx context.Context, login func(turn func() error) error) error {
	if _, closed := g.state(); closed != nil {
		return closed
	}
	alone := false
	err := login(func() error {
		select {
		case g.alone <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		accepted, closed := g.state()
		if alone = !accepted && closed == nil; !alone {
			<-g.alone
		}
		return closed
	})
	if err = g.record(err, alone); alone {
		<-g.alone
	}
	return err
}

// record notes the outcome of a login, and returns the error to report.
func (g *gate) record(err error, alone bool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case err == nil:
		g.accepted, g.unanswered = true, 0
	case g.closed != nil:
		return g.closed
	case isRejection(err):
		g.closed = err
	case alone:
		if g.unanswered++; g.unanswered == maxUnanswered {
			g.closed = err
		}
	}
	return err
}

// isRejection reports whether credentials were sent and refused. A listener that lacks the mechanism has not seen them.
func isRejection(err error) bool {
	if token, ok := errors.AsType[*oauth.Error](err); ok && token.Kind == oauth.Refused {
		return true
	}
	login, ok := errors.AsType[*sasl.LoginError](err)
	return ok && login.Rejected && !errors.Is(err, kerr.UnsupportedSaslMechanism) && !errors.Is(err, kerr.IllegalSaslState)
}
