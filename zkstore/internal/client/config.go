package client

import (
	"crypto/tls"
	"net"
	"strings"
	"time"

	"baton/zkstore/jute"

	"go.uber.org/zap"
)

// Config has the settings of a session. zkstore.Config describes those of the same name. Only Login and the functions may be nil.
type Config struct {
	Servers        []string
	Chroot         Chroot
	SessionTimeout time.Duration
	ConnectTimeout time.Duration
	Reads          int // how many single reads a BulkReader has in progress at most
	Log            *zap.Logger
	Metrics        Metrics
	Dialer         Dialer
	Login          *Login
	TLS            func(host string) *tls.Config
	LeaderEpoch    func(epoch int64)
	// Saw is called with each znode that is read alone, and with the first one that a transaction has set. It must not block.
	Saw func(path string, stat jute.Stat)
	// Resume is called when the session has reconnected. It returns why the session has to end instead, "" if it may continue.
	Resume func(Probe) (string, error)
}

// Dialer opens the TCP connection to one server.
type Dialer = func(network, address string, timeout time.Duration) (net.Conn, error)

// Metrics receives what Kafka's ZooKeeperClient counts. Its methods must not block.
type Metrics interface {
	RequestLatency(d time.Duration)
	Disconnected()
	Expired()
	SyncConnected()
	AuthFailed()
	SaslAuthenticated()
}

// Chroot is the path below which a cluster has its znodes. It is empty, or has no trailing slash.
type Chroot string

// Abs adds the chroot to a path.
func (c Chroot) Abs(path string) string {
	if path == "/" && c != "" {
		return string(c)
	}
	return string(c) + path
}

// Relative removes the chroot from a path.
func (c Chroot) Relative(path string) string { return strings.TrimPrefix(path, string(c)) }

const (
	// sendBuffer limits a request in the client library.
	sendBuffer = 4 << 20
	// receiveLimit limits an answer. It allows the child list of very many topics. Kafka's clients stop at 4 MiB (KAFKA-13270); a server
	// may have a higher limit.
	receiveLimit = 64 << 20
)
