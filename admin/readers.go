package admin

// This file decides who may read from admin.listener. Baton shows a stranger no more than the brokers do. So if they demand a login or have
// an authorizer, a stranger gets only the probes, and metrics without names.

import (
	"context"
	"net/http"
	"time"

	"baton/config"
	"baton/internal/sleep"
)

// guard is the part of a Node that knows its brokers and the other Batons.
type guard interface {
	// IsOpen reports whether the brokers are known to demand no login, and to have no authorizer.
	IsOpen() bool
	// PublicKey returns the key that this Baton has registered in ZooKeeper.
	PublicKey() string
	// IsBaton reports whether a running Baton has registered a key.
	IsBaton(ctx context.Context, publicKey string) bool
}

// closedPage is the refusal for a stranger.
var closedPage = Refused("this Baton needs a login, because the brokers demand one, have an authorizer, or have not answered yet. " +
	"Its operator can add a user to the file in admin.users.file (`htpasswd -nBC 10 NAME`; a new file needs a restart), or set " +
	"admin.security.protocol=SSL and list your certificate in admin.readers. On the host of a Baton, `baton status` needs neither")

// openEvery is how often a stranger's running request tests whether the cluster is still open. The stream of a journal has no end.
const openEvery = time.Second

// isListed reports whether the client may read from any cluster without a password.
func (s *Server) isListed(r *http.Request) bool {
	switch over, who := transportOf(r), principalOf(r.Context()); {
	case lacksTLS(r):
		return false
	case over == overSocket:
		return true
	case over == overTLS && s.opts.TLS.Principals().lists(who) && (who != config.Anonymous || s.opts.Login == nil):
		return true
	}
	return s.isFromBaton(r)
}

// readsIfOpen reports whether Baton's own settings let a stranger read.
func (s *Server) readsIfOpen(r *http.Request) bool {
	if transportOf(r) == overTLS {
		return !lacksTLS(r) && s.opts.TLS.Principals().readsIfOpen(principalOf(r.Context()))
	}
	return s.opts.Login == nil
}

// admitReader returns the request to serve, and a function for its end. It returns nil after it has responded with a refusal.
func (s *Server) admitReader(w http.ResponseWriter, r *http.Request, rt Route) (_ *http.Request, done func()) {
	if s.isListed(r) {
		return r, func() {}
	}
	_, _, hasPassword := r.BasicAuth()
	unrestricted := s.readsIfOpen(r) || rt.Access == ForEveryone && s.opts.Login == nil
	switch asksPassword := s.opts.Login != nil; {
	case unrestricted && rt.Path == pathMetrics && (!asksPassword || !hasPassword):
		return r.WithContext(context.WithValue(r.Context(), strangerKey{}, true)), func() {}
	case unrestricted && s.node.IsOpen():
		ctx, cancel := context.WithCancel(r.Context())
		go func() {
			defer cancel()
			for sleep.For(ctx, openEvery) && s.node.IsOpen() {
			}
		}()
		return r.WithContext(ctx), cancel
	case lacksTLS(r):
		writeError(w, http.StatusBadRequest, errNeedsTLS)
	case asksPassword:
		if s.logsIn(w, r) {
			return r, func() {}
		}
	case unrestricted:
		refuse(w, r, http.StatusForbidden, closedPage, closedPage.Error())
	default:
		if denied := s.deniedOverTLS(r, ForReaders); denied != nil {
			writeError(w, http.StatusForbidden, denied)
			break
		}
		return r, func() {}
	}
	return nil, nil
}

type strangerKey struct{}

// isStranger reports whether the client that scrapes the metrics has shown no login.
func isStranger(r *http.Request) bool { return r.Context().Value(strangerKey{}) != nil }

// reasonFor returns the reason for the answer of a probe if the client may read it. A reason can name a topic or a user.
func (s *Server) reasonFor(r *http.Request, why string) string {
	if s.isListed(r) || s.readsIfOpen(r) && s.node.IsOpen() {
		return why
	}
	return "`baton status` has the reason"
}
