// Package bubble runs tests that use the ZooKeeper client library in the fake time of testing/synctest.
package bubble

import (
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// closeTime passes after a test and its cleanups. Fake time stops when the test returns, and the library needs up to a second to close
// the connection of a process that was killed, for which nobody waits.
const closeTime = 2 * time.Second

// Test is synctest.Test, but tolerates goroutines that go-zookeeper 1.0.4 leaks: it answers a request twice if its write failed. If the caller
// has returned when the connection is closed, no goroutine receives the second answer (Conn.flushRequests).
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	done := false
	defer func() {
		if p := recover(); p != nil && (!done || !onlyFlushing()) {
			panic(p)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(closeTime) })
		f(t)
		done = true
	})
}

// onlyFlushing reports whether all goroutines that remain in a bubble are leaked by Conn.flushRequests.
func onlyFlushing() bool {
	stacks := make([]byte, 1<<20)
	left := false
	for g := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		head, _, _ := strings.Cut(g, "\n")
		if !strings.Contains(head, "synctest bubble") {
			continue
		}
		left = true
		if !strings.Contains(g, "zk.(*Conn).flushRequests") {
			return false
		}
	}
	return left
}
