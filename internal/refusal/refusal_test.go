package refusal

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"
)

// connected opens a TCP connection and returns its error.
func connected(t *testing.T, addr string) error {
	t.Helper()
	d := net.Dialer{Timeout: 200 * time.Millisecond}
	c, err := d.DialContext(t.Context(), "tcp", addr)
	if err == nil {
		_ = c.Close()
	}
	return err
}

// listening returns the port of a process that listens at an address.
func listening(t *testing.T, ip string) string {
	t.Helper()
	ln, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	return port
}

// busy returns the port of a process at an address whose host drops new connections, because its queue is full.
func busy(t *testing.T, ip string) string {
	t.Helper()
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Close(socket) })
	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: netip.MustParseAddr(ip).As4()}); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Listen(socket, 0); err != nil {
		t.Fatal(err)
	}
	bound, err := syscall.Getsockname(socket)
	if err != nil {
		t.Fatal(err)
	}
	addr := netip.AddrPortFrom(netip.MustParseAddr(ip), uint16(bound.(*syscall.SockaddrInet4).Port))
	d := net.Dialer{Timeout: 200 * time.Millisecond}
	for {
		c, err := d.DialContext(t.Context(), "tcp", addr.String())
		if err != nil {
			_, port, _ := net.SplitHostPort(addr.String())
			return port
		}
		t.Cleanup(func() { _ = c.Close() })
	}
}

// named makes a name have these IPv4 addresses, in this order.
func named(t *testing.T, name string, ips ...string) {
	t.Helper()
	pc, err := (&net.ListenConfig{}).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		for b := make([]byte, 1500); ; {
			n, from, err := pc.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = pc.WriteTo(answer(b[:n], name, ips), from)
		}
	}()
	before := net.DefaultResolver
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "udp", pc.LocalAddr().String())
	}}
	t.Cleanup(func() { net.DefaultResolver = before; _ = pc.Close() })
}

// answer is the answer of a name server to a question.
func answer(question []byte, name string, ips []string) []byte {
	end := 12 + len(name) + 1 + 4 // header, name, type and class
	out := append([]byte(nil), question[:min(end, len(question))]...)
	binary.BigEndian.PutUint16(out[2:], 0x8180)
	binary.BigEndian.PutUint16(out[10:], 0) // no additional records
	if binary.BigEndian.Uint16(out[end-4:]) != 1 {
		return out // it has only IPv4 addresses
	}
	binary.BigEndian.PutUint16(out[6:], uint16(len(ips)))
	for _, ip := range ips {
		out = append(out, 0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 1, 0, 4)
		out = append(out, netip.MustParseAddr(ip).AsSlice()...)
	}
	return out
}

func TestAllAddressesHaveToRefuse(t *testing.T) {
	const name = "kafka1.test."
	alive, full := listening(t, "127.0.0.3"), busy(t, "127.0.0.3")
	ended := listening(t, "127.0.0.9") // a port that is free at the other addresses
	for _, c := range []struct {
		what string
		ips  []string
		port string
		want bool
	}{
		{"one address, which refuses", []string{"127.0.0.2"}, ended, true},
		{"both refuse", []string{"127.0.0.2", "127.0.0.3"}, ended, true},
		{"the second one does not answer", []string{"127.0.0.2", "127.0.0.3"}, full, false},
		{"the second one accepts, as after a restart", []string{"127.0.0.2", "127.0.0.3"}, alive, false},
	} {
		t.Run(c.what, func(t *testing.T) {
			named(t, name, c.ips...)
			err := &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.ParseIP(c.ips[0])}, Err: syscall.ECONNREFUSED}
			if got := ByHost(t.Context(), net.JoinHostPort(strings.TrimSuffix(name, "."), c.port), err); got != c.want {
				t.Errorf("refused by its host: %v, want %v", got, c.want)
			}
		})
	}
}

func TestOtherErrorsAreNoRefusal(t *testing.T) {
	full, free := net.JoinHostPort("127.0.0.3", busy(t, "127.0.0.3")), net.JoinHostPort("127.0.0.2", listening(t, "127.0.0.3"))
	if err := connected(t, full); err == nil || ByHost(t.Context(), full, err) {
		t.Errorf("no answer is taken for a refusal: %v", err)
	}
	if err := connected(t, free); err == nil || !ByHost(t.Context(), free, err) {
		t.Errorf("a refusal is not recognised: %v", err)
	}
	if !ByHost(t.Context(), "broker1:9092", syscall.ECONNREFUSED) {
		t.Error("a refusal of a simulated network is not recognised")
	}
}
