package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"baton/config"
)

// Access says which clients may send a request over TLS. Over the Unix socket, every request is allowed. Over PLAINTEXT, requests for
// commanders are allowed from this host only, for root and the user that runs Baton, and all others from everywhere.
type Access string

// The kinds of access.
const (
	ForEveryone Access = "everyone" // also without a certificate
	// ForReaders: the principals of admin.readers, or every client with a trusted certificate if it is empty; commanders; other Batons.
	ForReaders    Access = "readers"
	ForCommanders Access = "commanders" // the principals of admin.commanders
)

// Route is an HTTP request that a Baton answers.
type Route struct {
	Method string // empty: all methods
	Path   string // a pattern of http.ServeMux
	Access Access
	// Commands are the commands of `controller` that send the request.
	Commands []string
	serve    handler
}

// handler answers the requests of a route.
type handler func(*Server, http.ResponseWriter, *http.Request)

// Routes returns all routes.
func Routes() []Route { return slices.Clone(routes) }

var routes = []Route{
	{"GET", "/livez", ForEveryone, nil, (*Server).livez},
	{"GET", "/readyz", ForEveryone, nil, (*Server).readyz},
	{"GET", "/leader", ForEveryone, nil, func(s *Server, w http.ResponseWriter, r *http.Request) { s.roleIs(w, r, RoleActive) }},
	{"GET", "/standby", ForEveryone, nil, func(s *Server, w http.ResponseWriter, r *http.Request) { s.roleIs(w, r, RoleStandby) }},
	{"GET", "/version", ForEveryone, nil, func(_ *Server, w http.ResponseWriter, _ *http.Request) { writeJSON(w, http.StatusOK, VersionInfo()) }},

	{"GET", "/{$}", ForReaders, nil, (*Server).page},
	{"GET", pathMetrics, ForReaders, nil, (*Server).serveMetrics},
	{"GET", PathStatus, ForReaders, []string{"status", "takeover", "handback", "handover", "elect", "drain"}, (*Server).status},
	{"GET", PathSnapshot, ForReaders, []string{"snapshot", "explain", "whatif", "can-stop", "restart-order", "elect", "drain"}, byActive((*Server).snapshot)},
	{"GET", PathProblems, ForReaders, []string{"status", "partitions", "explain"}, query((*Server).problems)},
	{"GET", PathLosses, ForReaders, []string{"confirm-loss"}, query((*Server).losses)},
	{"GET", PathBrokers, ForReaders, nil, byActive(query((*Server).brokers))},
	{"GET", PathExplain + "/{topic}", ForReaders, nil, byActive(query((*Server).explainTopic))},
	{"GET", PathExplain + "/{topic}/{partition}", ForReaders, nil, byActive(query((*Server).explainPartition))},
	{"GET", PathCanStop + "/{broker}", ForReaders, nil, byActive(query((*Server).canStop))},
	{"GET", PathWhatIf, ForReaders, nil, byActive(query((*Server).whatIf))},
	{"GET", PathWhy + "/{topic}/{partition}", ForReaders, nil, reading(query((*Server).why))},
	{"GET", PathPartitions, ForReaders, []string{"partitions"}, byActive((*Server).partitions)},
	{"GET", PathHistory, ForReaders, []string{"history", "why"}, (*Server).history},
	{"GET", PathCompare, ForReaders, []string{"compare"}, reading(query((*Server).compare))},
	{"GET", PathEvents, ForReaders, []string{"history"}, (*Server).events},
	{"GET", PathJournals, ForReaders, nil, reading((*Server).journals)},
	{"GET", PathJournals + "/{origin}", ForReaders, nil, (*Server).streamJournal},
	{"GET", PathOpenAPI, ForReaders, nil, func(_ *Server, w http.ResponseWriter, _ *http.Request) {
		writeJSON(w, http.StatusOK, json.RawMessage(openAPI))
	}},

	{"POST", PathTakeover, ForCommanders, []string{"takeover"}, command("takeover", (*Server).takeover)},
	{"POST", PathHandback, ForCommanders, []string{"handback"}, command("handback", (*Server).handback)},
	{"POST", PathHandover, ForCommanders, []string{"handover"}, command("handover", (*Server).handover)},
	{"POST", PathReload, ForCommanders, []string{"config reload"}, command("reload", (*Server).reload)},
	{"POST", PathLogLevel, ForCommanders, []string{"config log-level"}, command("log-level", (*Server).logLevel)},
	{"POST", PathState, ForCommanders, nil, command("state", (*Server).dumpState)},
	{"POST", PathMeasure, ForCommanders, []string{"elect"}, command("measure", (*Server).measure)},
	{"POST", PathElect, ForCommanders, []string{"elect"}, command("elect", (*Server).elect)},
	{"POST", PathMeasureMany, ForCommanders, []string{"elect"}, bulk("measure", measureMany)},
	{"POST", PathElectMany, ForCommanders, []string{"elect"}, bulk("elect", electMany)},
	{"POST", PathElectPreferred, ForCommanders, []string{"elect"}, bulk("elect", electPreferred)},
	{"POST", PathConfirmLoss, ForCommanders, []string{"confirm-loss"}, command("confirm-loss", (*Server).confirmLoss)},
	{"POST", PathDrain, ForCommanders, []string{"drain", "undrain"}, command("drain", (*Server).drain)},
	{"", "/debug/pprof/", ForCommanders, nil, profile(pprof.Index)},
	{"", "/debug/pprof/cmdline", ForCommanders, nil, profile(pprof.Cmdline)},
	{"", "/debug/pprof/profile", ForCommanders, nil, profile(pprof.Profile)},
	{"", "/debug/pprof/symbol", ForCommanders, nil, profile(pprof.Symbol)},
	{"", "/debug/pprof/trace", ForCommanders, nil, profile(pprof.Trace)},
}

func profile(f http.HandlerFunc) handler {
	return func(_ *Server, w http.ResponseWriter, r *http.Request) { f(w, r) }
}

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
)

// authorized returns the handler of a route, which rejects clients without access.
func (s *Server) authorized(over transport, rt Route) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var denied error
		switch {
		case over == overTLS:
			denied = s.deniedOverTLS(r, rt.Access)
		case over == overPlaintext && rt.Access == ForCommanders:
			if why := cmp.Or(whyNotLocal(r), s.foreign(r)); why != "" {
				s.log.Warn("rejected admin command", zap.String("from", r.RemoteAddr), zap.String("path", r.URL.Path), zap.String("why", why))
				denied = Refused("%s is only for local clients of root or Baton's own user: %s. Use the Unix socket (admin.socket) on the host of this Baton", r.URL.Path, why)
			}
		}
		if denied != nil {
			writeError(w, http.StatusForbidden, denied)
			return
		}
		w.Header().Set("X-Content-Type-Options", "nosniff")
		if r.Method == http.MethodPost {
			r.Body = http.MaxBytesReader(w, r.Body, maxBody(rt.Path))
		}
		rt.serve(s, w, r.WithContext(context.WithValue(r.Context(), transportKey{}, over)))
	})
}

// maxList limits a command that names many partitions, and its result, in bytes.
const maxList = 8 << 20

func maxBody(path string) int64 {
	if slices.Contains([]string{PathMeasureMany, PathElectMany, PathElectPreferred, PathConfirmLoss}, path) {
		return maxList
	}
	return 64 << 10
}

type transportKey struct{}

// isRemotePlaintext reports whether a request came over PLAINTEXT and not from this host.
func isRemotePlaintext(r *http.Request) bool {
	return r.Context().Value(transportKey{}) == overPlaintext && whyNotLocal(r) != ""
}

// deniedOverTLS returns why a client may not send a request, nil if it may.
func (s *Server) deniedOverTLS(r *http.Request, needed Access) error {
	if needed == ForEveryone {
		return nil
	}
	var (
		who       = principalOf(r.Context())
		known     = s.opts.TLS.Principals()
		anonymous = who == config.Anonymous // no certificate, so never a commander or another Baton
		commander = !anonymous && slices.Contains(known.Commanders, who)
		reader    = commander || slices.Contains(known.Readers, who) || !anonymous && (len(known.Readers) == 0 || who == known.Own)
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

// sender is the requester as it is recorded: over TLS the principal, then the name that the client gave itself.
func sender(ctx context.Context, name string) string {
	switch p := principalOf(ctx); {
	case p == "":
		return name
	case name == "":
		return p
	default:
		return fmt.Sprintf("%s (%s)", p, name)
	}
}
