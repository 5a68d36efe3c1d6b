package admin

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"baton/config"
	"baton/internal/loopback"
)

// Access says which clients may send a request to admin.listener. Over the Unix socket, every request is allowed.
type Access string

// The kinds of access.
const (
	ForEveryone Access = "everyone" // also without a certificate, and without TLS
	// ForReaders: users with a password, the principals of admin.readers, commanders and other Batons; on an open cluster also strangers.
	ForReaders    Access = "readers"
	ForCommanders Access = "commanders" // the principals of admin.commanders, over TLS
	ForBatons     Access = "Batons"     // the handler verifies the signature
)

// Principals are the principals with access over TLS.
type Principals struct {
	Readers, Commanders []string // admin.readers, admin.commanders
	Own                 string   // of this Baton's certificate. Other Batons have the same principal
}

// transport is how a request was received.
type transport int

const (
	overSocket transport = iota
	overPlaintext
	overTLS
	overZooKeeper // a standby has passed it on
)

// authorized returns the handler of a route, which rejects clients without access.
func (s *Server) authorized(over transport, rt Route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(context.WithValue(r.Context(), transportKey{}, over))
		var denied error
		switch {
		case over == overZooKeeper:
			denied = s.deniedOverZooKeeper(r, rt)
		case over == overSocket, rt.Access == ForBatons && !lacksTLS(r), rt.Access == ForEveryone && rt.Path != pathVersion:
		case rt.Access != ForCommanders:
			admitted, done := s.admitReader(w, r, rt)
			if admitted == nil {
				return
			}
			defer done()
			r = admitted
		case lacksTLS(r):
			writeError(w, http.StatusBadRequest, errNeedsTLS)
			return
		case over == overTLS:
			denied = s.deniedOverTLS(r, rt.Access)
		default:
			s.log.Warn("rejected admin command", zap.String("from", r.RemoteAddr), zap.String("path", r.URL.Path))
			denied = Refused("%s needs the Unix socket (admin.socket) on the host of a Baton, or HTTPS with a certificate of admin.commanders",
				r.URL.Path)
		}
		if denied != nil {
			writeError(w, http.StatusForbidden, denied)
			return
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if err := checkURI(r.URL.RequestURI()); err != nil {
			writeError(w, http.StatusBadRequest, err)
			return
		}
		if r.Method == http.MethodPost {
			r.Body = http.MaxBytesReader(w, r.Body, rt.maxBody)
		} else if rt.Access == ForReaders {
			a := &answer{ResponseWriter: w, s: s, limited: over == overPlaintext || over == overTLS, begun: time.Now()}
			defer a.sendStatus()
			w = a
		}
		rt.serve(s, w, r)
	})
}

var errNeedsTLS = Usage("this port of Baton uses TLS (admin.security.protocol=SSL): connect with https")

type transportKey struct{}

func transportOf(r *http.Request) transport {
	over, _ := r.Context().Value(transportKey{}).(transport) // authorized has set it
	return over
}

// isRemotePlaintext reports whether a request came over PLAINTEXT, and may be from another host.
func isRemotePlaintext(r *http.Request) bool {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	host := (&url.URL{Host: r.Host}).Hostname() // a web page can have its own name resolved to a loopback address
	local := loopback.Is(from) && loopback.Is(host) && cmp.Or(throughProxy(r), fromWebPage(r)) == ""
	return transportOf(r) == overPlaintext && !local
}

// mayCommand reports whether the client of a request may send commands to this Baton.
func (s *Server) mayCommand(r *http.Request) bool {
	switch transportOf(r) {
	case overSocket:
		return true
	case overTLS:
		return s.opts.TLS.Principals().commands(principalOf(r.Context())) && cmp.Or(throughProxy(r), fromWebPage(r)) == ""
	}
	return false
}

// commands reports whether a principal is a commander. A client without a certificate never is.
func (p Principals) commands(who string) bool {
	return who != config.Anonymous && slices.Contains(p.Commanders, who)
}

// lists reports whether a principal is a commander, a reader or a Baton.
func (p Principals) lists(who string) bool {
	return p.commands(who) || slices.Contains(p.Readers, who) || who != config.Anonymous && who == p.Own
}

// readsIfOpen reports whether a principal may read without being listed, unless the brokers hide their topics.
func (p Principals) readsIfOpen(who string) bool {
	return who != config.Anonymous && len(p.Readers) == 0
}

// deniedOverZooKeeper returns why a request that a standby has passed on is not accepted, nil if it is. A client that has a certificate
// needs the same access as if it had connected to this Baton.
func (s *Server) deniedOverZooKeeper(r *http.Request, rt Route) error {
	switch who := principalOf(r.Context()); {
	case !rt.passable:
		return Refused("%s is only accepted on the host of this Baton, or on its admin.listener", r.URL.Path)
	case who == "":
		return nil
	case s.opts.TLS == nil:
		return Refused("the active Baton does not know %s: set admin.security.protocol=SSL and admin.commanders for it, too", who)
	}
	if err := s.deniedOverTLS(r, rt.Access); err != nil {
		return Refused("the active Baton says: %w", err)
	}
	return nil
}

// deniedOverTLS returns why a client may not send a request, nil if it may.
func (s *Server) deniedOverTLS(r *http.Request, needed Access) error {
	var (
		who       = principalOf(r.Context())
		known     = s.opts.TLS.Principals()
		anonymous = who == config.Anonymous // no certificate, so never a commander or another Baton
		commander = known.commands(who)
		reader    = known.lists(who) || known.readsIfOpen(who) && s.node.IsOpen()
		denied    error
	)
	switch {
	case needed == ForCommanders && commander:
		if why := cmp.Or(throughProxy(r), fromWebPage(r)); why != "" {
			denied = Refused("rejected %s: %s", r.URL.Path, why)
		}
	case needed == ForReaders && reader:
	case anonymous:
		denied = Refused("%s needs a client certificate that this Baton trusts: the client has none, or one from another CA", r.URL.Path)
	case reader:
		denied = Refused("%s may only read from this Baton. To allow it commands, add it to admin.commanders", who)
	default:
		denied = Refused("%s has no access to this Baton. To allow it to read, add it to admin.readers; to allow it commands, too, to admin.commanders", who)
	}
	if denied != nil {
		level := zapcore.WarnLevel
		if needed == ForReaders { // monitoring repeats its requests
			level = zapcore.DebugLevel
		}
		s.log.Log(level, "rejected admin request", zap.String("principal", who), zap.String("from", r.RemoteAddr), zap.String("path", r.URL.Path), zap.Error(denied))
	}
	return denied
}

// throughProxy returns why the sender of a request is not the client that connected, empty if it is.
func throughProxy(r *http.Request) string {
	for _, h := range []string{"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via"} {
		if r.Header.Get(h) != "" {
			return "the request came through a proxy (" + h + ")"
		}
	}
	return ""
}

// fromWebPage returns why a web page can have sent the request, empty if none can. Browsers have certificates, and can reach loopback addresses.
func fromWebPage(r *http.Request) string {
	// "none" is an address that a user has entered in a browser, for example /debug/pprof.
	if site := r.Header.Get("Sec-Fetch-Site"); r.Header.Get("Origin") != "" || site != "" && site != "none" && site != "same-origin" {
		return "a web page sent the request"
	}
	if r.Method == http.MethodPost && !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") {
		return "the Content-Type is not application/json"
	}
	return ""
}

type principalKey struct{}

// principalOf is the principal of a client that connected over TLS, empty for other clients.
func principalOf(ctx context.Context) string {
	p, _ := ctx.Value(principalKey{}).(string)
	return p
}

// sender is the requester as it is recorded: over TLS the principal, then the name that the client gave itself, then the standby that has
// passed the request on.
func sender(ctx context.Context, name string) string {
	if p := principalOf(ctx); p != "" && name != "" {
		name = fmt.Sprintf("%s (%s)", p, name)
	} else if p != "" {
		name = p
	}
	if via, passed := ctx.Value(viaKey{}).(string); passed {
		return cmp.Or(name, "an operator") + " via " + via
	}
	return name
}
