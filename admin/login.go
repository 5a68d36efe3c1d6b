package admin

import (
	"errors"
	"net"
	"net/http"
	"strings"

	"baton/internal/auth/readers"
)

// Login checks the passwords of readers. It grants no command.
type Login interface {
	// Check returns nil if a client on a host may read.
	Check(host, user, password string) error
}

// logsIn responds unless a request has the password of a reader.
func (s *Server) logsIn(w http.ResponseWriter, r *http.Request) bool {
	err := errors.New("this Baton needs a login (admin.users.file): its operator can add a user to that file, " +
		"and commands take it from --login-file")
	if user, password, given := r.BasicAuth(); given {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		err = s.opts.Login.Check(host, user, password)
	}
	if err == nil {
		return true
	}
	code, kind, advice := http.StatusUnauthorized, KindRefused,
		"Baton needs a user name and a password. Its operator can add one to admin.users.file. Reload this page to log in."
	if errors.Is(err, readers.ErrTooMany) {
		code, kind, advice = http.StatusTooManyRequests, KindBusy, "Baton is checking too many logins. Reload this page in a few seconds."
		w.Header().Set("Retry-After", "5")
	} else {
		w.Header().Set("WWW-Authenticate", `Basic realm="Baton", charset="UTF-8"`)
	}
	refuse(w, r, code, kindf(kind, "%w", err), advice)
	return false
}

// refuse sends an error, or advice as text to a browser. That shows it if the reader cancels the dialog for the password.
func refuse(w http.ResponseWriter, r *http.Request, code int, err error, advice string) {
	if strings.Contains(r.Header.Get("Accept"), "text/html") {
		http.Error(w, advice, code)
	} else {
		writeError(w, code, err)
	}
}

// isDenied reports whether another Baton has not let this one read.
func isDenied(resp *http.Response) bool {
	return resp.StatusCode == http.StatusUnauthorized || resp.StatusCode == http.StatusForbidden ||
		resp.StatusCode == http.StatusTooManyRequests
}

// errorOf returns the error in a peer's response. A reader must not take a refusal of this Baton for one of their own password.
func (p *Peer) errorOf(resp *http.Response) error {
	if resp.StatusCode == http.StatusUnauthorized {
		return Refused("%s does not recognise the Baton that asks: it has no ZooKeeper session, or an older release", p.addr)
	}
	return responseError(resp, p.addr)
}

// withLogin reads its file for each request, so that a new password needs no restart.
type withLogin struct {
	http.RoundTripper
	file string
}

// RoundTrip implements http.RoundTripper.
func (t withLogin) RoundTrip(r *http.Request) (*http.Response, error) {
	user, password, err := readers.ReadLogin(t.file)
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.SetBasicAuth(user, password)
	return t.RoundTripper.RoundTrip(r)
}

// LogIn sends the login in a file, USER:PASSWORD, with all later requests.
func (c *Client) LogIn(file string) error {
	c.http.Transport = withLogin{c.http.Transport, file}
	_, _, err := readers.ReadLogin(file)
	return err
}
