package access

// This file keeps Baton's users in step with the brokers', which change when brokers restart.

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/config"
	"baton/epoch"
)

// followEvery is the pause after files could not be read, or a broker has not named Baton's principal.
const followEvery = 2 * time.Second

// follow calls f at once, after each change of the brokers, and after each pause, until ctx ends.
func (a *Access) follow(ctx context.Context, f func()) {
	for ctx.Err() == nil {
		changed := a.Brokers.Changed()
		f()
		select {
		case <-changed:
		case <-time.After(followEvery):
		case <-ctx.Done():
		}
	}
}

// FollowFiles applies what only Baton's files can tell whenever a broker registers, which has then read its own.
func (a *Access) FollowFiles(ctx context.Context) {
	var applied epoch.Broker
	a.follow(ctx, func() {
		c, newest := a.Env.Config(), a.Brokers.Logins().Newest
		if newest != applied && (!c.HasUsers() && !c.SwitchesOffAny() || a.applyFiles(ctx)) {
			applied = newest
		}
	})
}

func (a *Access) applyFiles(ctx context.Context) (done bool) {
	old := a.Env.Config()
	a.Security.OutdateFiles()
	files, err := a.Security.Files(ctx)
	if err != nil {
		return false // Risks reports it
	}
	next, changed := old.WithUsers(files)
	if reread := next.WithClusterWide(files); reread != next {
		next, changed = reread, append(changed, "cluster-wide ones")
	}
	if len(changed) == 0 {
		return true
	}
	if !a.Replace(old, next) {
		return false
	}
	a.Env.Log.Info("configuration changed after the restart of a broker", zap.Strings("settings", changed))
	a.Refresh()
	return true
}

// FollowPrincipal asks the brokers for the principal of Baton's login, if its settings do not tell.
func (a *Access) FollowPrincipal(ctx context.Context) {
	a.follow(ctx, func() {
		known := a.Brokers.Logins()
		listener := known.Config.ControllerListener()
		login := known.Config.ListenerSecurity(listener).SASL
		if known.Config.Authorizer != "" && (login.Token || known.ByListener[listener].Unsupported[login.Mechanism] != "") {
			a.Security.AskPrincipals(ctx, known.Registered, a.Refresh)
		}
	})
}

// formerUser is the principal of Baton's login before its user name has changed. Brokers log in with it until they restart.
type formerUser struct {
	principal string
	newest    epoch.Broker // the highest broker epoch at the time of the change
}

// ownPrincipals returns the principals that brokers have if they log in like Baton. The caller holds mu.
func (a *Access) ownPrincipals(c *config.Config) []string {
	user := func(c *config.Config) string { return c.ListenerSecurity(c.ControllerListener()).SASL.User }
	known := a.Brokers.Logins()
	if before := a.authorization.Load(); before != nil && user(before.config) != user(c) {
		a.former = formerUser{before.own[0], known.Newest}
	}
	own := slices.Concat([]string{a.Security.OwnPrincipal(c)}, a.Security.NamedPrincipals())
	if len(known.Registered) > 0 && a.former.principal != "" && known.Registered[0].Epoch <= a.former.newest {
		own = append(own, a.former.principal)
	}
	return own
}
