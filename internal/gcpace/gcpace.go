// Package gcpace adapts Go's garbage collection to the size of the live heap. With a small heap, memory is cheaper
// than processor time, so garbage is collected less often and many events at once are handled faster. With a large
// heap, garbage is collected more often to keep the process small. The same goes for a heap that a crowd of clients fills, see Hold.
// In a container, garbage also stays below the memory limit.
package gcpace

import (
	"io/fs"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxPercent is the GC percentage while the heap is within the budget. Go's default is 100.
	maxPercent = 400
	// minPercent limits the work for a live heap close to the budget or above it.
	minPercent = 40
	// heapBudget is the heap size, including garbage, from which on garbage is collected more often, in bytes.
	heapBudget = 240 << 20
	// heldPercent is the GC percentage if the whole live heap is held.
	heldPercent = 20
	// heldStep is the unit in which held memory counts, because each change of the percentage stops all goroutines for a moment.
	heldStep = 2 << 20
	// limitEvery is how often the limit of the container is read, because a running one can be resized.
	limitEvery = 30 * time.Second
)

var (
	running atomic.Pointer[pacer]
	held    atomic.Int64
)

// Hold declares about how many bytes a client occupies, until release is called. They do not raise the amount of garbage that may
// accumulate. Otherwise each client would cost five times its memory. release may be called several times.
func Hold(bytes int64) (release func()) {
	addHeld(bytes)
	return sync.OnceFunc(func() { addHeld(-bytes) })
}

func addHeld(bytes int64) {
	now := held.Add(bytes)
	if p := running.Load(); p != nil && now/heldStep != (now-bytes)/heldStep {
		p.adjust()
	}
}

// withoutHeld lowers a percentage, so that it applies only to the part of the live heap that is not held.
func withoutHeld(percent int, live uint64, held int64) int {
	if held -= held % heldStep; held == 0 {
		return percent
	}
	return max(heldPercent, int(float64(percent)*(1-float64(held)/float64(max(live, 1)))))
}

// Start adapts the garbage collection of this process until stop is called, which restores the original settings. lookup reads an
// environment variable, because Go's own take precedence: GOGC replaces the percentages, and GOMEMLIMIT the container's limit as well.
func Start(lookup func(variable string) (string, bool)) (stop func()) {
	isSet := func(variable string) bool {
		value, ok := lookup(variable)
		return ok && value != ""
	}
	if isSet("GOMEMLIMIT") {
		return func() {}
	}
	stopLimit := followLimit(os.DirFS("/"))
	if isSet("GOGC") {
		return stopLimit
	}
	p := &pacer{current: percent(live())}
	p.original = debug.SetGCPercent(p.current)
	p.adjustAfterNextGC()
	running.Store(p)
	return func() {
		p.stop()
		stopLimit()
	}
}

// followLimit keeps the memory of the Go runtime below the limit of the container, until stop is called.
func followLimit(root fs.FS) (stop func()) {
	current := memoryLimit(root)
	original, stopped := debug.SetMemoryLimit(current), make(chan struct{})
	var following sync.WaitGroup
	following.Go(func() {
		for tick := time.Tick(limitEvery); ; {
			select {
			case <-stopped:
				return
			case <-tick:
			}
			if limit := memoryLimit(root); limit != current {
				debug.SetMemoryLimit(limit)
				current = limit
			}
		}
	})
	return sync.OnceFunc(func() {
		close(stopped)
		following.Wait()
		debug.SetMemoryLimit(original)
	})
}

// percent returns the GC percentage for a live heap: how much garbage may accumulate before a collection.
func percent(live uint64) int {
	if live <= heapBudget/(1+maxPercent/100) {
		return maxPercent
	}
	if live >= heapBudget*100/(100+minPercent) {
		return minPercent
	}
	return int((heapBudget - live) * 100 / live)
}

// live returns the size of the heap that was in use at the last collection, in bytes.
func live() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

type pacer struct {
	mu                sync.Mutex
	current, original int
	stopped           bool
}

// adjustAfterNextGC calls adjust after the next collection, which finds the sentinel unused.
func (p *pacer) adjustAfterNextGC() {
	sentinel := new([16]byte)
	runtime.AddCleanup(sentinel, func(p *pacer) {
		if p.adjust() {
			p.adjustAfterNextGC()
		}
	}, p)
}

// adjust sets the percentage. It returns false after stop.
func (p *pacer) adjust() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return false
	}
	size := live()
	if want := withoutHeld(percent(size), size, held.Load()); want != p.current {
		debug.SetGCPercent(want)
		p.current = want
	}
	return true
}

func (p *pacer) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.stopped {
		p.stopped = true
		debug.SetGCPercent(p.original)
	}
}
