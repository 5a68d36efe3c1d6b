package check

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/config"
	"baton/internal/phrase"
	"baton/internal/refusal"
	"baton/kafka/probe"
	"baton/kafka/wire"
)

// brokers returns the prober for connections to brokers.
func (p Prober) brokers() probe.Prober { return probe.Prober{Timeout: p.Timeout, Dial: p.Dial} }

// zooKeeper sends srvr to a server, the only four-letter command that ZooKeeper allows by default. A server that rejects
// the command is reachable, too.
func (p Prober) zooKeeper(ctx context.Context, addr string) Server {
	out, prober := Server{Addr: addr}, p.brokers()
	if p.DialZooKeeper != nil {
		prober.Dial = p.DialZooKeeper
	}
	c, err := prober.Open(ctx, addr)
	if err != nil {
		_, out.NoName = errors.AsType[*net.DNSError](err)
		out.Err, out.Silent = err.Error(), isSilence(err)
		return out
	}
	defer closeQuietly(c)
	if _, err := io.WriteString(c, "srvr"); err != nil {
		out.Err = err.Error()
		return out
	}
	lines := bufio.NewScanner(io.LimitReader(c, 64<<10))
	responded := false
	for lines.Scan() {
		out.parse(lines.Text())
		responded = true
	}
	switch err := lines.Err(); {
	case out.Mode != "" || out.Err != "":
	case err != nil:
		out.Err, out.Silent = err.Error(), isSilence(err)
	case !responded:
		out.Err = noResponse
	}
	return out
}

// isSilence reports whether an error says nothing about the process at the other end, because its host has not answered.
func isSilence(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return ok && timeout.Timeout() || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}

func closeQuietly(c io.Closer) { _ = c.Close() } // nothing to flush

// Broker requests the API versions and settings of a broker over the controller's listener.
func (p Prober) Broker(ctx context.Context, b cluster.Broker, listener string) Broker {
	out := Broker{Broker: b}
	p.broker(ctx, &out, listener, nil)
	return out
}

// supports reports whether Dial opens connections to an endpoint.
func (p Prober) supports(e cluster.Endpoint) bool {
	return p.Dial != nil || e.Protocol == cluster.Plaintext
}

// broker is Broker for an existing value. With a configuration, it also finds the broker's principal and its disks.
func (p Prober) broker(ctx context.Context, b *Broker, listener string, settings *config.Config) {
	e, ok := b.Endpoint(listener)
	if b.Baton || !ok {
		return
	}
	b.Addr = e.Address()
	if !p.supports(e) {
		b.Err = "the listener uses " + cluster.ProtocolName(e.Protocol)
		return
	}
	c, err := p.brokers().Connect(ctx, b.Addr)
	if err != nil {
		b.Err, b.Explained = err.Error(), explained(b, listener, err)
		b.noteTokenError(err)
		return
	}
	defer c.Close()
	b.From, b.MayBeProxy = localAddr(c), refusal.MayBeProxy(c.NetConn())
	if settings != nil {
		b.Principal = peerPrincipal(settings, c.NetConn())
	}
	if b.APIs, err = probe.APIVersions(c); err != nil {
		b.Err, b.Explained = err.Error(), explained(b, listener, err)
		return
	}
	if id := p.otherCluster(c, b.APIs); id != "" {
		b.answeredBy("a broker of the cluster " + phrase.Printable(id))
		return
	}
	switch err = b.describe(c); {
	case errors.Is(err, kerr.InvalidRequest): // a broker describes only itself
		b.answeredBy("another broker")
		return
	case err != nil:
		b.ConfErr, b.Denied = err.Error(), denied(err)
	}
	if settings != nil && settings.LoadInterval > 0 {
		b.logDirs = askDisks(c, b.APIs)
	}
}

// otherCluster returns the id of a broker's cluster if that is not the expected one.
func (p Prober) otherCluster(c *wire.Conn, apis map[int16]probe.Range) string {
	const withClusterID = 2 // the first version of Metadata that has it
	versions := apis[kmsg.Metadata.Int16()]
	if p.ClusterID == "" || versions.Max < withClusterID {
		return ""
	}
	req := &kmsg.MetadataRequest{Version: max(withClusterID, versions.Min), Topics: []kmsg.MetadataRequestTopic{}}
	if m, err := probe.Ask[*kmsg.MetadataResponse](c, req); err == nil && m.ClusterID != nil && *m.ClusterID != p.ClusterID {
		return *m.ClusterID
	}
	return "" // after an error, the next request fails, too
}

// answeredBy drops what was learned at the broker's address, because it is about another process.
func (b *Broker) answeredBy(other string) {
	b.APIs, b.Principal, b.Explained = nil, "", true
	b.Err = other + " answers at " + b.Addr + "; each address in advertised.listeners has to lead from this host to its own broker"
}

// localAddr returns the address of this host on a connection. It is invalid if that is no IP address.
func localAddr(c *wire.Conn) netip.Addr {
	from, _ := netip.ParseAddrPort(c.NetConn().LocalAddr().String())
	return from.Addr().Unmap()
}
