//go:build !linux

package refusal

import "syscall"

// SeesICMP reports whether ByHost can tell a firewall's ICMP message from the host's reset. Only Linux keeps such messages.
func SeesICMP() bool { return false }

// sender cannot tell ICMP messages from TCP packets here.
type sender struct{}

func (*sender) watch(string, string, syscall.RawConn) error { return nil }
func (*sender) other() bool                                 { return false }
func (*sender) close()                                      {}
