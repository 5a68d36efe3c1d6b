package refusal

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"
)

func TestOnlyAFixedReceiveBufferShowsABroker(t *testing.T) {
	for buffer, mayBeProxy := range map[int]bool{102400: false, 1 << 20: false, -1: true} {
		fix := func(_, _ string, c syscall.RawConn) error {
			return c.Control(func(fd uintptr) {
				if buffer > 0 {
					_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, buffer)
				}
			})
		}
		l, err := (&net.ListenConfig{Control: fix}).Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		nc, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if MayBeProxy(nc) != mayBeProxy || MayBeProxy(tls.Client(nc, nil)) != mayBeProxy {
			t.Errorf("a buffer of %d may be that of a proxy: %v", buffer, !mayBeProxy)
		}
		if hidden := (struct{ net.Conn }{nc}); !MayBeProxy(hidden) || nc.Close() != nil || !MayBeProxy(nc) {
			t.Error("a socket that cannot be asked counts as that of a broker")
		}
	}
}
