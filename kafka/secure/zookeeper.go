package secure

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"time"
)

// lookupTime limits the search for other names of a ZooKeeper server.
const lookupTime = 2 * time.Second

// resolver is what ZooKeeperHosts needs of a net.Resolver.
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
	LookupAddr(ctx context.Context, addr string) ([]string, error)
}

// ZooKeeperHosts returns a configuration that verifies the host of a ZooKeeper server by the rule of ZooKeeper's own client: the certificate may be for the name
// or for the IP address, whichever of them zookeeper.connect has.
func ZooKeeperHosts(c *tls.Config, host string) *tls.Config {
	return zooKeeperHosts(c, host, net.DefaultResolver)
}

func zooKeeperHosts(c *tls.Config, host string, r resolver) *tls.Config {
	verify, out := c.VerifyConnection, c.Clone()
	out.VerifyConnection = func(cs tls.ConnectionState) error {
		err := verify(cs)
		var wrong *hostError
		if !errors.As(err, &wrong) {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
		defer cancel()
		lookup := r.LookupHost
		if net.ParseIP(host) != nil {
			lookup = r.LookupAddr
		}
		names, _ := lookup(ctx, host)
		if slices.ContainsFunc(names, func(name string) bool { _, err := VerifyHost(wrong.certificate, name); return err == nil }) {
			return nil
		}
		return err
	}
	return out
}
