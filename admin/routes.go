package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"baton/internal/phrase"
)

// Paths of the commands.
const (
	PathStatus   = "/api/v1/status"
	PathSnapshot = "/api/v1/snapshot"
	PathTakeover = "/api/v1/takeover"
	PathHandback = "/api/v1/handback"
	PathHandover = "/api/v1/handover"
	PathReload   = "/api/v1/reload"
	PathLogLevel = "/api/v1/log-level"
	PathState    = "/api/v1/state"

	pathLive    = "/livez"
	pathMetrics = "/metrics"
	pathVersion = "/version"
)

func (s *Server) handler(over transport) http.Handler {
	mux := http.NewServeMux()
	for _, rt := range routes {
		if rt.Path != pathMetrics || s.metrics != nil {
			mux.Handle(strings.TrimSpace(rt.Method+" "+rt.Path), s.authorized(over, rt))
		}
	}
	return mux
}

func (s *Server) livez(w http.ResponseWriter, _ *http.Request) {
	if !s.node.Alive() {
		http.Error(w, "the event loop makes no progress", http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

func (s *Server) readyz(w http.ResponseWriter, r *http.Request) {
	if ok, why := s.node.Ready(); !ok {
		http.Error(w, "not ready: "+s.reasonFor(r, why), http.StatusServiceUnavailable)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// roleIs responds with status 200 only in the given role, for load balancers.
func (s *Server) roleIs(w http.ResponseWriter, r *http.Request, role string) {
	current, err := s.node.Role()
	switch {
	case err != nil:
		http.Error(w, s.reasonFor(r, err.Error()), http.StatusServiceUnavailable)
	case current != role:
		http.Error(w, "this instance is "+current, http.StatusServiceUnavailable)
	default:
		_, _ = fmt.Fprintln(w, current)
	}
}

// writeResult sends what the node has returned, or its error.
func writeResult(w http.ResponseWriter, v any, err error) {
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err)
		return
	}
	writeJSON(w, http.StatusOK, v)
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	if text, err := json.MarshalIndent(v, "", "  "); err == nil { // an Encoder would keep two copies while the client reads
		_, _ = w.Write(append(text, '\n')) // an error means that the client has disconnected
	}
}

// errorBody is the body of an error response.
type errorBody struct {
	Error string `json:"error"`
	Kind  Kind   `json:"kind"`
}

func bodyOf(err error) errorBody { return errorBody{phrase.Abridge(err.Error()), KindOf(err)} }

func writeError(w http.ResponseWriter, code int, err error) {
	if IsNotBegun(err) {
		if a, ok := w.(*attempt); ok {
			a.notBegun = err
			return
		}
		w.Header().Set(notBegunHeader, "1")
	}
	writeJSON(w, code, bodyOf(err))
}
