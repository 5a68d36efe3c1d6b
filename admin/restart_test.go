package admin

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"baton/cluster/restart"
)

func TestAReplacedRestartIsRecognised(t *testing.T) {
	text := restart.ErrReplaced.Error()
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusConflict)
		fmt.Fprintf(w, `{"error": %q}`, text)
	}))
	socket := filepath.Join(t.TempDir(), "s")
	_ = server.Listener.Close()
	var err error
	if server.Listener, err = net.Listen("unix", socket); err != nil {
		t.Fatal(err)
	}
	server.Start()
	t.Cleanup(server.Close)
	if err := NewClient(socket).SaveRestart(t.Context(), restart.Record{}); !errors.Is(err, restart.ErrReplaced) {
		t.Errorf("the response %q has become the error %v", text, err)
	}
}
