package admin

import (
	"fmt"
	"net/http"
	"time"
)

// timed tells a page how long Baton has worked on its answer. The page asks less often if that is long, whatever the network adds.
type timed struct {
	http.ResponseWriter
	begun time.Time
}

func (t timed) WriteHeader(status int) {
	t.Header().Set("Server-Timing", fmt.Sprint("work;dur=", time.Since(t.begun).Milliseconds()))
	t.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (t timed) Unwrap() http.ResponseWriter { return t.ResponseWriter }
