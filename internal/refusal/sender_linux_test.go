package refusal

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"syscall"
	"testing"
	"time"

	"baton/testbed/kit/tier"
)

// TestRejectedOnTheWay: a firewall answers a connection attempt with the ICMP message "port unreachable", as kube-proxy does for a Service without
// ready endpoints. The error is that of a refused connection, but the process runs.
func TestRejectedOnTheWay(t *testing.T) {
	if !SeesICMP() {
		tier.Unable(t, "needs Linux 5.8")
	}
	const ip = "127.0.0.3"
	port := busy(t, ip) // the host itself does not answer
	addr := net.JoinHostPort(ip, port)
	rejectConnections(t, ip, port)
	err := connected(t, addr)
	if !errors.Is(err, syscall.ECONNREFUSED) {
		t.Fatalf("the connection has not been rejected: %v", err)
	}
	if ByHost(t.Context(), addr, err) {
		t.Error("an ICMP message is taken for an answer of the host")
	}
}

func TestKernelsThatKeepICMP(t *testing.T) {
	for release, want := range map[string]bool{
		"3.10.0-1160.el7.x86_64": false, "4.18.0-553.el8_10.x86_64": false, "5.4.0-200-generic": false, "5.7.19": false, "": false,
		"5.8.0": true, "5.14.0-503.el9.x86_64": true, "6.1.0-28-amd64": true, "10.0-rc1": true,
	} {
		if keepsICMP(release) != want {
			t.Errorf("%q: want %v", release, want)
		}
	}
}

// rejectConnections answers TCP packets to a port with the ICMP message "port unreachable".
func rejectConnections(t *testing.T, ip, port string) {
	t.Helper()
	raw := func(protocol int) int {
		s, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC, protocol)
		if errors.Is(err, syscall.EPERM) {
			tier.Unable(t, "only root can send ICMP messages")
		}
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	seen, out := raw(syscall.IPPROTO_TCP), raw(syscall.IPPROTO_ICMP)
	wanted, err := strconv.Atoi(port)
	if err != nil {
		t.Fatal(err)
	}
	// The goroutine looks for the end of the test between two packets.
	if err := syscall.SetsockoptTimeval(seen, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &syscall.Timeval{Usec: 50_000}); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for b := make([]byte, 1500); t.Context().Err() == nil; {
			n, _, err := syscall.Recvfrom(seen, b, 0)
			if err != nil || n < 40 {
				continue
			}
			header := int(b[0]&15) * 4
			if int(binary.BigEndian.Uint16(b[header+2:])) != wanted || [4]byte(b[16:20]) != netip.MustParseAddr(ip).As4() {
				continue
			}
			message := append([]byte{3, 3, 0, 0, 0, 0, 0, 0}, b[:header+8]...)
			binary.BigEndian.PutUint16(message[2:], checksum(message))
			_ = syscall.Sendto(out, message, 0, &syscall.SockaddrInet4{Addr: [4]byte(b[12:16])})
		}
	}()
	t.Cleanup(func() {
		select {
		case <-done:
		case <-time.After(time.Second):
		}
		_, _ = syscall.Close(seen), syscall.Close(out)
	})
}

// checksum is that of ICMP.
func checksum(b []byte) uint16 {
	var sum uint32
	for i := 0; i+1 < len(b); i += 2 {
		sum += uint32(binary.BigEndian.Uint16(b[i:]))
	}
	for sum>>16 > 0 {
		sum = sum&0xffff + sum>>16
	}
	return ^uint16(sum)
}
