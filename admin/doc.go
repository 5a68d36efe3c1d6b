// Package admin has the HTTP endpoints of a Baton, on admin.listener and on the Unix socket admin.socket, and the Client for the
// `baton` commands.
//
// Routes lists all endpoints, and says who may use each of them. The socket can only be opened by its owner (mode 0600), so everything is
// allowed there. Over TLS, the principal of the client's certificate decides. Over PLAINTEXT, there is no authentication: everyone can read,
// and changes are accepted from loopback addresses only.
//
// A web page in a browser can reach loopback addresses, and can use the browser's certificates. So a POST over TCP needs the content type JSON
// and no Origin header, and over PLAINTEXT also a loopback name as Host: browsers do not let other sites send that.
//
// Only one command runs at a time. It streams its progress as lines of JSON (type Line); the last line is the result.
//
// Commands and queries about the cluster work on every Baton. A standby forwards a query to the admin.listener of the active Baton
// (forward.go). Commands go through ZooKeeper, and so do the queries of commanders if that listener cannot be used (relay.go).
//
// The package makes no decisions about the cluster: it calls a Node.
//
// Debugging: readers.go decides who may read. relay.go decides where a command runs, and node/internal/relay carries it through ZooKeeper.
package admin
