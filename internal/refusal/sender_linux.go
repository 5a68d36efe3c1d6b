package refusal

import (
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"
)

// SeesICMP reports whether ByHost can tell a firewall's ICMP message from the host's reset. Linux keeps those of TCP sockets since 5.8.
func SeesICMP() bool {
	var u unix.Utsname
	return unix.Uname(&u) == nil && keepsICMP(unix.ByteSliceToString(u.Release[:]))
}

// keepsICMP is SeesICMP for the release of a kernel, such as 4.18.0-553.el8.
func keepsICMP(release string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(release, "%d.%d", &major, &minor) // an unknown form counts as old
	return major > 5 || major == 5 && minor >= 8
}

// sender finds out who has answered a connection: the host with a TCP packet, or another one with an ICMP message. Linux translates both to the
// same error, but keeps the ICMP messages of a socket. Go closes the socket before its user can ask for them, so this keeps a duplicate.
type sender struct{ socket int }

// watch is net.Dialer.Control. If it fails, an ICMP message counts as an answer of the host, as on other systems.
func (s *sender) watch(_, _ string, c syscall.RawConn) error {
	_ = c.Control(func(fd uintptr) {
		// An IPv6 socket accepts both options, and needs its own for ICMPv6.
		v4, v6 := unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_RECVERR, 1), unix.SetsockoptInt(int(fd), unix.SOL_IPV6, unix.IPV6_RECVERR, 1)
		if v4 != nil && v6 != nil {
			return
		}
		if dup, err := unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0); err == nil {
			s.socket = dup
		}
	})
	return nil
}

// other reports whether an ICMP message has ended the connection.
func (s *sender) other() bool {
	if s.socket == 0 {
		return false
	}
	_, _, _, _, err := unix.Recvmsg(s.socket, make([]byte, 64), make([]byte, 512), unix.MSG_ERRQUEUE|unix.MSG_DONTWAIT)
	return err == nil
}

func (s *sender) close() {
	if s.socket != 0 {
		_ = unix.Close(s.socket)
	}
}
