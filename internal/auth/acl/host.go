package acl

import (
	"net/netip"
	"strconv"
)

// HostText returns an address as Java's InetAddress.getHostAddress writes it, because ACLs compare hosts as text: an IPv6
// address has all eight groups (0:0:0:0:0:0:0:1), and an IPv4-mapped one is written as IPv4. It returns "" for the zero
// Addr; Decide denies that host.
//
// Java ends a link-local address with the number of its interface, Go with the interface's name. To match an ACL on such an
// address, the caller has to replace the zone by the number (net.InterfaceByName).
func HostText(a netip.Addr) string {
	a = a.Unmap()
	if !a.Is6() {
		if !a.IsValid() {
			return ""
		}
		return a.String()
	}
	b := make([]byte, 0, 40)
	bytes := a.As16()
	for i := 0; i < 16; i += 2 {
		if i > 0 {
			b = append(b, ':')
		}
		b = strconv.AppendUint(b, uint64(bytes[i])<<8|uint64(bytes[i+1]), 16)
	}
	if zone := a.Zone(); zone != "" {
		b = append(append(b, '%'), zone...)
	}
	return string(b)
}
