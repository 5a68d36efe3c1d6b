package simzk

import (
	"cmp"
	"crypto/x509"
	"log/slog"
	"time"
)

// Options configure a server. The zero value is usable.
type Options struct {
	// TickTime is the unit of session expiry, 2 s by default.
	TickTime time.Duration
	// MinSession and MaxSession are the limits of session timeouts, 2 and 20 ticks by default.
	MinSession, MaxSession time.Duration
	// MaxBuffer is jute.maxbuffer in bytes, 1 MiB - 1 by default. The server closes the connection after a longer request.
	MaxBuffer int
	// ContainerCheck is the interval at which empty containers are deleted, one minute by default.
	ContainerCheck time.Duration
	// Users can log in with SASL DIGEST-MD5. The map has their passwords by their names. Without it and GSSAPI, the server does not support SASL.
	Users map[string]string
	// GSSAPI begins a login with Kerberos. next answers each message of the client, and returns its id for ACLs after the last one. nil: no Kerberos.
	GSSAPI func() (next func(message []byte) (answer []byte, id string, err error))
	// RequireLogin rejects all other requests of clients that have not logged in.
	RequireLogin bool
	// CertificateID returns the id of a client certificate in ACLs, for the scheme x509. ZooKeeper has X500Principal.getName(), unless it is
	// configured otherwise. nil: certificates are no identities.
	CertificateID func(*x509.Certificate) string
	// Log receives new and expired sessions, and rejected connections and requests. nil: no log.
	Log *slog.Logger
	// SnapshotFile is read by New if it exists, and written by Snapshot and Close.
	SnapshotFile string
	// OnTxn is called for each transaction, in their order, by the goroutine that owns the state. It must not wait for anything that waits for
	// the server, and must not change the Txn.
	OnTxn func(*Txn)
}

func (o Options) withDefaults() Options {
	o.TickTime = cmp.Or(max(o.TickTime, 0), 2*time.Second)
	o.MinSession = cmp.Or(max(o.MinSession, 0), 2*o.TickTime)
	o.MaxSession = cmp.Or(max(o.MaxSession, 0), 20*o.TickTime)
	o.MaxBuffer = cmp.Or(max(o.MaxBuffer, 0), 1<<20-1)
	o.ContainerCheck = cmp.Or(max(o.ContainerCheck, 0), time.Minute)
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}
