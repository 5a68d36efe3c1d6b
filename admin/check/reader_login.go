package check

import (
	"net"

	"baton/config"
	"baton/internal/auth/readers"
	"baton/internal/loopback"
)

// whyNoReaderLogin returns why admin.users.file cannot be used, "" if it can.
func whyNoReaderLogin(c *config.Config) string {
	if c.AdminUsersFile != "" {
		if _, err := readers.ReadUsers(c.AdminUsersFile); err != nil {
			return "admin.users.file: " + err.Error()
		}
	}
	return ""
}

func (e *evaluation) readerLogin() {
	const item = "admin.listener"
	c := e.Config
	if e.ReaderLoginErr != "" {
		e.add(Fail, item, "correct the file", "%s", e.ReaderLoginErr)
		e.harms(never)
	}
	host, _, err := net.SplitHostPort(c.AdminListener)
	if c.AdminUsersFile == "" || err != nil || c.AdminProtocol == config.SSL {
		return
	}
	exposed := "everybody who can watch the network can read them"
	if loopback.Is(host) {
		exposed = "a proxy or tunnel in front of it has to encrypt them"
	}
	e.add(Warn, item, "set admin.security.protocol=SSL; readers with a password need no certificate",
		"%s accepts passwords without TLS, so %s", c.AdminListener, exposed)
}
