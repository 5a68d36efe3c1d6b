package security

// With OAUTHBEARER, a delegation token or a callback handler, only a broker knows the principal of Baton's login. Strimzi's handler, for
// example, takes it from one of several claims and adds a prefix. So Baton asks each broker. They can differ during a rolling restart.

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/parallel"
	"baton/kafka/sasl"
	"baton/kafka/wire"
)

const (
	nameTimeout = 5 * time.Second
	namesAtOnce = 16
)

// namedPrincipal is the principal that one registration of a broker gives Baton.
type namedPrincipal struct {
	broker    epoch.Broker
	login     string // see loginName
	principal string
}

func (s *Security) names() []namedPrincipal {
	if named := s.named.Load(); named != nil {
		return *named
	}
	return nil
}

// NamedPrincipals returns the principals that brokers have named for Baton's login, that of the newest broker last.
func (s *Security) NamedPrincipals() (out []string) {
	for _, n := range s.names() {
		out = append(out, n.principal)
	}
	return slices.Compact(out)
}

// loginName changes if Baton logs in as another user.
func (s *Security) loginName() string {
	if tokens := s.tokens(); tokens != nil {
		return tokens.Subject()
	}
	c := s.env.Config()
	return c.ListenerSecurity(c.ControllerListener()).SASL.User
}

// AskPrincipals asks those of the registered brokers that have not named Baton's principal yet, and calls named after each answer. Only one
// goroutine may call it.
func (s *Security) AskPrincipals(ctx context.Context, registered []cluster.Broker, named func()) {
	listener, login := s.env.Config().ControllerListener(), s.loginName()
	unasked := slices.DeleteFunc(slices.Clone(registered), func(b cluster.Broker) bool {
		return slices.ContainsFunc(s.names(), func(n namedPrincipal) bool { return n.broker == b.Epoch && n.login == login })
	})
	var mu sync.Mutex
	parallel.For(len(unasked), namesAtOnce, func(i int) {
		principal, err := s.askPrincipal(ctx, unasked[i], listener)
		if err != nil {
			return // the tests of the connections report why
		}
		mu.Lock()
		defer mu.Unlock()
		var next []namedPrincipal
		for _, b := range registered {
			if b.Epoch == unasked[i].Epoch {
				next = append(next, namedPrincipal{b.Epoch, login, principal})
			} else if at := slices.IndexFunc(s.names(), func(n namedPrincipal) bool { return n.broker == b.Epoch }); at >= 0 {
				next = append(next, s.names()[at])
			}
		}
		s.named.Store(&next)
		named()
	})
}

func (s *Security) askPrincipal(ctx context.Context, b cluster.Broker, listener string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, nameTimeout)
	defer cancel()
	e, ok := b.Endpoint(listener)
	if !ok {
		return "", fmt.Errorf("broker %d has no listener %s", b.ID, listener)
	}
	nc, err := s.Dial(listener)(ctx, e.Address())
	if err != nil {
		return "", err
	}
	return sasl.AskPrincipal(ctx, oneRequest{nc})
}

// oneRequest is a connection that is closed after its first request.
type oneRequest struct{ nc net.Conn }

// Ask implements sasl.Asker.
func (c oneRequest) Ask(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return wire.AskOnce(ctx, c.nc, req)
}
