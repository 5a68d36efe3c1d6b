// Package refusal finds out whether a refused connection shows that a process has ended.
//
// A host refuses connections to a port at which no process listens. But a connection can also be refused while the process runs:
//
//   - A name can have several addresses, such as an IPv4 and an IPv6 address, and the process may listen at one of them only. If no address
//     works, Go's dialer returns the error of the first one, although another one may just not have answered.
//   - A firewall, or a Kubernetes Service without ready endpoints, can reject new connections while open ones continue. Usually it sends an
//     ICMP message. The host of a process that has ended sends a TCP reset. Not every system shows the difference, see SeesICMP.
package refusal

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"
)

// timeout limits the check. An address that does not answer by then has not refused.
const timeout = 300 * time.Millisecond

// result is that of a connection to one address.
type result int

const (
	silent      result = iota // no answer, or rejected on the way
	accepted                  // a process listens
	refused                   // the host has sent a TCP reset
	unreachable               // this host has no route to the address, for example no IPv6
)

// ByHost reports whether a failed connection to an address, HOST:PORT, shows that no process listens there: all addresses of the host refuse
// connections, and not a firewall in front of them. err is the error of the dialer. It may connect to each address once more.
func ByHost(ctx context.Context, addr string, err error) bool {
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return false
	}
	var op *net.OpError
	if !errors.As(err, &op) {
		return true
	}
	if _, tcp := op.Addr.(*net.TCPAddr); !tcp {
		return true // a simulated network, in which hosts have one address and no firewall
	}
	var connecting sync.WaitGroup
	defer connecting.Wait() // this runs after cancel, which ends the remaining attempts at once
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	addrs, ok := resolve(ctx, addr)
	if !ok {
		return false
	}
	results := make(chan result, len(addrs))
	for _, a := range addrs {
		connecting.Go(func() { results <- connect(ctx, a) })
	}
	count := map[result]int{}
	for range addrs {
		r := <-results
		if r == accepted || r == silent {
			return false
		}
		count[r]++
	}
	return count[refused] > 0
}

// resolve returns all addresses of a host with a port.
func resolve(ctx context.Context, addr string) (out []netip.AddrPort, ok bool) {
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, false
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, false
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range ips {
		out = append(out, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	return out, err == nil && len(out) > 0
}

// connect opens a connection to one address and closes it.
func connect(ctx context.Context, addr netip.AddrPort) result {
	var s sender
	defer s.close()
	d := net.Dialer{Control: s.watch}
	c, err := d.DialContext(ctx, "tcp", addr.String())
	switch {
	case err == nil:
		_ = c.Close()
		return accepted
	case s.other():
		return silent
	case errors.Is(err, syscall.ECONNREFUSED):
		return refused
	case errors.Is(err, syscall.ENETUNREACH), errors.Is(err, syscall.EADDRNOTAVAIL), errors.Is(err, syscall.EAFNOSUPPORT):
		return unreachable
	}
	return silent
}
