package simbroker

import (
	"io"
	"net"
	"os"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// arrivals returns the arrival times of some bytes in a network with delays.
func arrivals(t *testing.T, seed uint64) (at []time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m, start := NewMemory(), time.Now()
		m.Delay(seed, time.Millisecond)
		l, err := m.Host("b").Listen(":1")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			c, err := m.Host("a").Dial(t.Context(), "b:1")
			if err != nil {
				t.Error(err)
				return
			}
			for range 5 {
				_, _ = c.Write([]byte{0})
			}
			_ = c.Close()
		}()
		c, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		for {
			if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
				return
			}
			at = append(at, time.Since(start))
		}
	})
	return at
}

func TestDelaysDependOnTheSeed(t *testing.T) {
	a, repeated, other := arrivals(t, 1), arrivals(t, 1), arrivals(t, 2)
	if !slices.Equal(a, repeated) || slices.Equal(a, other) {
		t.Errorf("seed 1: %v and %v, seed 2: %v", a, repeated, other)
	}
	if len(a) != 5 || a[0] <= 0 || a[4] > 6*time.Millisecond || len(slices.Compact(slices.Clone(a))) != 5 {
		t.Errorf("arrivals at %v", a)
	}
}

// usedPort is a network on which another process has the port for a while.
type usedPort struct {
	Network
	until time.Time
}

func (n usedPort) Listen(addr string) (net.Listener, error) {
	if time.Now().Before(n.until) {
		return nil, &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	return n.Network.Listen(addr)
}

// While a broker is down, another process can get its port.
func TestBrokersWaitForTheirPort(t *testing.T) {
	for used, ok := range map[time.Duration]bool{10 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			p := newProcess(Options{Network: usedPort{NewMemory().Host("a"), time.Now().Add(used)}, Listeners: []Listener{{Name: "PLAINTEXT", Addr: "a:9092"}}})
			if _, err := p.listen(); (err == nil) != ok {
				t.Errorf("in use for %v: %v", used, err)
			}
			p.kill()
		})
	}
}
