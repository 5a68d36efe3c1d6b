package batons

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// peerTimeout is how long another Baton may take to start its reply.
const peerTimeout = 10 * time.Second

// https is the AdminProtocol of Batons whose admin endpoints use TLS.
const https = "https"

// ServedAt sets the address of the admin endpoints. It is called before the process runs. Other Batons copy our journal from this address.
func (bs *Batons) ServedAt(addr string) { bs.adminAt = published(addr, bs.env.Config().Hosts()) }

// ServedOverTLS says that the admin endpoints use TLS, and how to connect to those of other Batons. It is called before the process runs.
func (bs *Batons) ServedOverTLS(secure admin.Secure) { bs.peerTLS = secure }

// published returns the address that other hosts can connect to: the first of hosts if the listener is bound to all addresses.
func published(addr string, hosts []string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return ""
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		if len(hosts) == 0 {
			return ""
		}
		host = hosts[0]
	}
	return net.JoinHostPort(host, port)
}

// Peer returns a client for the admin endpoints of another Baton, or why it cannot be reached.
func (bs *Batons) Peer(m znode.Member) (*admin.Peer, error) {
	at := admin.PeerAddress{Addr: m.Admin, Protocol: m.AdminProtocol, Host: m.Host, PublicKey: m.PublicKey}
	return at.Peer(bs.env.Network.Dial, bs.peerTLS, bs.key, peerTimeout)
}

// PublicKey returns the key with which other Batons verify this one's requests.
func (bs *Batons) PublicKey() string { return bs.key.Public() }

// registrationWait is how long the request of a Baton that has just started waits until its registration is read here.
const registrationWait = time.Second

// IsBaton reports whether a running Baton has registered a key. Without a session, the last registrations count.
func (bs *Batons) IsBaton(ctx context.Context, publicKey string) bool {
	ctx, cancel := context.WithTimeout(ctx, registrationWait)
	defer cancel()
	return bs.env.Await(ctx, &bs.changed, func() bool {
		return slices.ContainsFunc(bs.All(time.Now()), func(b Seen) bool { return b.Offline.IsZero() && b.PublicKey == publicKey })
	}) == nil
}

// Location is the host of a Baton, with the option of the commands that connects to it from other hosts.
func Location(m znode.Member) string {
	host, _, err := net.SplitHostPort(m.Admin)
	if ip, _ := netip.ParseAddr(host); err != nil || m.AdminProtocol != https || ip.IsLoopback() {
		return m.Host
	}
	return m.Host + " (--address " + phrase.Quote("https://"+m.Admin) + ")"
}
