package check

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"baton/zkstore/znode"
)

func TestAdminListenersOfRunningBatons(t *testing.T) {
	here, _ := os.Hostname()
	answering := func(status int, body string) *httptest.Server {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }))
		t.Cleanup(s.Close)
		return s
	}
	at := func(id int32, s *httptest.Server) znode.Member {
		return znode.Member{ID: id, Host: here, Admin: s.Listener.Addr().String()}
	}
	const own = 2000001
	fine, closed := answering(http.StatusOK, "[]"), answering(http.StatusOK, "")
	far := znode.Member{ID: 9, Host: here + "2", Admin: at(9, fine).Admin}
	cases := map[string]struct {
		members []znode.Member
		want    string
	}{
		"alone":           {[]znode.Member{{ID: own}}, ""},
		"both answer":     {[]znode.Member{at(own, fine), at(9, fine)}, "ok each running Baton answers"},
		"no journal":      {[]znode.Member{at(9, answering(http.StatusServiceUnavailable, `{"error":"off"}`))}, "ok each"},
		"closed port":     {[]znode.Member{at(9, closed)}, "warn requests to Baton 9 () fail: admin.listener " + at(9, closed).Admin},
		"no permission":   {[]znode.Member{at(9, answering(http.StatusForbidden, `{"error":"may not read"}`))}, "fail: may not read"},
		"another program": {[]znode.Member{at(9, answering(http.StatusNotFound, "what?"))}, "responded with 404"},
		"no listener":     {[]znode.Member{{ID: 9}}, "it has no admin.listener"},
		"only it has TLS": {[]znode.Member{{ID: 9, Host: here, Admin: far.Admin, AdminProtocol: "https"}}, "admin.security.protocol=SSL"},
		"its loopback":    {[]znode.Member{far}, "which only its own host"},
		"our loopback":    {[]znode.Member{at(own, fine), far}, "which Baton 9 on host " + far.Host + " cannot reach"},
	}
	closed.Close()
	for name, c := range cases {
		f := healthy(t)
		f.Peers = Prober{}.peers(t.Context(), f.Config, c.members)
		var got string
		for _, x := range Evaluate(f).Findings {
			if x.Item == "between Batons" {
				got += fmt.Sprintln(x.Level, x.Detail)
			}
		}
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "http://") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
