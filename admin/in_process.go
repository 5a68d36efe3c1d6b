package admin

import (
	"bytes"
	"io"
	"net/http"
)

// Client returns a client that calls the server directly, with the rights of its socket. The simulation uses it, because fake time stands
// still while a socket is open. A response arrives only when it is complete.
func (s *Server) Client() *Client {
	return &Client{socket: "this process", base: "http://localhost", http: &http.Client{Transport: inProcess{s.handler(overSocket)}}}
}

type inProcess struct{ handler http.Handler }

// RoundTrip implements http.RoundTripper.
func (p inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	if r = r.Clone(r.Context()); r.Body == nil {
		r.Body = http.NoBody
	}
	defer r.Body.Close()
	w := &wholeResponse{header: http.Header{}, code: http.StatusOK}
	p.handler.ServeHTTP(w, r)
	return &http.Response{StatusCode: w.code, Status: http.StatusText(w.code), Header: w.header, Body: io.NopCloser(w), Request: r}, nil
}

// wholeResponse is an http.ResponseWriter in memory.
type wholeResponse struct {
	bytes.Buffer
	header http.Header
	code   int
}

func (w *wholeResponse) Header() http.Header  { return w.header }
func (w *wholeResponse) WriteHeader(code int) { w.code = code }
func (w *wholeResponse) Flush()               {}
