// Package access decides what the endpoint's clients may do, as the brokers would: by Kafka's ACLs, or by the fallback for another
// authorizer. It also knows when Baton cannot be sure of the brokers' answer.
package access

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/admin/check"
	"baton/config"
	"baton/internal/auth/acl"
	"baton/internal/waits"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/node/internal/session"
)

// Options are what Access needs.
type Options struct {
	Env      process.Env
	Role     session.Source
	Alarms   *record.Alarms
	Security *security.Security
	Brokers  *brokers.Registry
	// Replace puts a configuration in force, unless the old one is no longer in force.
	Replace func(old, next *config.Config) bool
}

// Access is safe for concurrent use.
type Access struct {
	Options
	changed process.Signal

	authorization atomic.Pointer[authorization] // replaced while mu is held
	newACLs       atomic.Pointer[unreadACLs]    // nil: all reported changes of ACLs are read
	badACLs       badACLs

	mu     sync.Mutex
	acls   knownACLs
	former formerUser
}

// New returns an Access that knows only Baton's own configuration yet.
func New(o Options) *Access {
	a := &Access{Options: o}
	a.Refresh()
	return a
}

// Changed returns a channel that is closed when the authorizer or the ACLs have changed.
func (a *Access) Changed() <-chan struct{} { return a.changed.Changed() }

// authorization is what the endpoint checks requests with.
type authorization struct {
	acls    *acl.ACLs // nil: there is no authorizer
	clients *acl.ACLs // acls for the listeners that brokers do not use
	err     error     // it cannot be decided yet what clients may do

	// The authorization was made from the following fields.
	kind     config.AuthorizerKind
	problem  string
	read     *acl.ACLs
	config   *config.Config
	own      []string // see ownPrincipals
	everyone bool     // the brokers may have allow.everyone.if.no.acl.found=true; the endpoint finds out for each client

	replaced chan struct{} // closed when there is a newer one
}

// authorizationWait is how long a request waits until it can be decided. After a start that takes milliseconds, and a client that loses its
// connection would take longer.
const authorizationWait = waits.AuthorizationMS * time.Millisecond

// newACLsWait is how long a request waits for a change of ACLs that ZooKeeper has reported but that is not read yet. So a client that has
// just received a permission from a broker can use it at once.
const newACLsWait = 100 * time.Millisecond

// ACLs implements server.Config.ACLs.
func (a *Access) ACLs() (*acl.ACLs, error) {
	now := a.await()
	return now.acls, now.err
}

// ClientACLs implements server.Config.ClientACLs.
func (a *Access) ClientACLs() (*acl.ACLs, error) {
	now := a.await()
	return now.clients, now.err
}

// await returns the authorization for a request that has just arrived.
func (a *Access) await() *authorization {
	now := a.authorization.Load()
	if now.kind == config.NoAuthorizer || now.kind == config.OtherAuthorizer {
		return now
	}
	if read := a.newACLs.Load(); read != nil && now.err == nil {
		select {
		case <-read.done:
		case <-time.After(newACLsWait):
		}
		now = a.authorization.Load()
	}
	if now.err == nil {
		return now
	}
	for timeout := time.After(authorizationWait); now.err != nil; now = a.authorization.Load() {
		select {
		case <-now.replaced:
		case <-timeout:
			return now
		case <-a.Env.Stopped:
			return now
		}
	}
	return now
}

// AsksBrokers implements server.Config.AsksBrokers.
func (a *Access) AsksBrokers() bool {
	now := a.authorization.Load()
	return now.kind == config.OtherAuthorizer && now.config.AsksBrokers()
}

// refreshEvery is how often the authorization is checked without an event. The settings of an offline broker stop counting without one.
const refreshEvery = 500 * time.Millisecond

// FollowBrokers keeps the authorization and the metric with the age of the ACLs up to date, until ctx ends.
func (a *Access) FollowBrokers(ctx context.Context, s session.Session) {
	again := time.NewTicker(refreshEvery)
	defer again.Stop()
	for ctx.Err() == nil {
		changed := a.Brokers.Changed()
		a.Refresh()
		a.publishAge(s)
		select {
		case <-changed:
		case <-again.C:
		case <-ctx.Done():
		}
	}
}

// Refresh updates what the endpoint checks requests with, after a change of the brokers' settings, of the ACLs or of the configuration.
func (a *Access) Refresh() {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := a.Env.Config()
	kind, problem := a.Brokers.Authorizer(c)
	before, own := a.authorization.Load(), a.ownPrincipals(c)
	everyone := a.Brokers.Logins().MayAllowEveryone
	if before != nil && slices.Equal(before.own, own) && before.kind == kind && before.problem == problem && before.read == a.acls.now &&
		before.config == c && before.everyone == everyone {
		return
	}
	next := &authorization{kind: kind, problem: problem, read: a.acls.now, config: c, own: own, everyone: everyone,
		replaced: make(chan struct{})}
	switch {
	case problem != "":
		next.err = errors.New(problem)
	case kind == config.NoAuthorizer:
	case kind == config.KafkaACLs && next.read == nil:
		next.err = errors.New("they are being read from ZooKeeper")
	case kind == config.KafkaACLs:
		settings := acl.Settings{SuperUsers: c.SuperUsers, AllowEveryoneIfNoACLFound: everyone}
		next.clients = next.read.With(settings)
		settings.Brokers = c.BrokerPrincipals
		next.acls = next.read.With(settings)
	case kind == config.OtherAuthorizer: // what these ACLs do not allow is not denied but unknown, see PermissionDoubt
		next.clients = acl.New(acl.Settings{SuperUsers: c.SuperUsers})
		next.acls = acl.New(acl.Settings{SuperUsers: c.SuperUsers, Brokers: slices.Concat(own, c.BrokerPrincipals)})
	default:
		next.err = fmt.Errorf("no broker has reported its settings, and %s is not set", check.AuthorizerKey)
	}
	if a.authorization.Store(next); before != nil {
		close(before.replaced)
	}
	if before == nil || before.kind != kind || before.problem != problem {
		a.logAuthorizer(next)
	}
	a.changed.Notify()
}

// OwnPrincipal returns the principal that brokers see when Baton connects to them, "" if it is unknown.
func (a *Access) OwnPrincipal() string { return a.Security.OwnPrincipal(a.Env.Config()) }

func (a *Access) logAuthorizer(now *authorization) {
	switch fallback := zap.String(check.FallbackKey, now.config.AuthorizerFallback); {
	case now.problem != "": // logged when this Baton refuses to claim
	case now.kind == config.KafkaACLs && now.config.AuthorizerFallback != "":
		a.Env.Log.Info("the brokers have Kafka's own authorizer: Baton evaluates its ACLs and ignores the fallback", fallback)
	case now.kind == config.KafkaACLs:
		a.Env.Log.Info("the brokers have Kafka's own authorizer: Baton evaluates its ACLs")
	case now.kind == config.OtherAuthorizer && now.config.AsksBrokers():
		a.Env.Log.Info("Baton cannot run the brokers' authorizer: it asks a broker what each client may do",
			zap.String("authorizer", now.config.Authorizer), fallback)
	case now.kind == config.OtherAuthorizer:
		a.Env.Log.Warn("Baton cannot run the brokers' authorizer: it serves only super users and brokers, and disconnects other clients",
			zap.String("authorizer", now.config.Authorizer), fallback)
	}
}
