// Package loopback recognizes addresses that only their own host can reach.
package loopback

import "net/netip"

// Is reports whether a host is localhost or a loopback address. It resolves no name.
func Is(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
