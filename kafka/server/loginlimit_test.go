package server

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Peers that connect and send nothing keep nobody from logging in.
func TestSlowLoginsAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := newLoginLimit(2)
		logIn := func(silent bool) (waited time.Duration) {
			start := time.Now()
			near, far := net.Pipe()
			defer func() { _ = far.Close() }()
			end, err := limit.begin(t.Context(), &client{nc: near})
			if err != nil {
				t.Error(err)
				return 0
			}
			defer end()
			waited = time.Since(start)
			if silent {
				_, _ = near.Read(make([]byte, 1)) // until closeSlow closes it
			}
			return waited
		}
		var silent sync.WaitGroup
		for range 4 {
			silent.Go(func() { logIn(true) })
			synctest.Wait()
		}
		time.Sleep(time.Second)
		start := time.Now()
		for range 10 {
			if waited := logIn(false); waited > 2*slowLogin {
				t.Errorf("a login waited for %v", waited)
			}
		}
		if took := time.Since(start); took > 3*slowLogin {
			t.Errorf("ten logins took %v", took)
		}
		limit.mu.Lock()
		for c := range limit.since {
			_ = c.nc.Close()
		}
		limit.mu.Unlock()
		silent.Wait()
	})
}

// The failures of one address wait for each other, those of others do not.
func TestFailedLoginsAreDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f failures
		var wg sync.WaitGroup
		start := time.Now()
		var mu sync.Mutex
		ended := map[string][]time.Duration{}
		for _, host := range []string{"a", "a", "b", "a"} {
			wg.Go(func() {
				f.wait(t.Context(), host, 100*time.Millisecond)
				mu.Lock()
				defer mu.Unlock()
				ended[host] = append(ended[host], time.Since(start))
			})
		}
		wg.Wait()
		if a, b := ended["a"], ended["b"]; a[0] != 100*time.Millisecond || a[2] != 300*time.Millisecond || b[0] != 100*time.Millisecond {
			t.Errorf("%v", ended)
		}
		time.Sleep(time.Second)
		f.wait(t.Context(), "c", time.Millisecond)
		if len(f.next) != 1 {
			t.Errorf("%d addresses are kept", len(f.next))
		}
	})
}
