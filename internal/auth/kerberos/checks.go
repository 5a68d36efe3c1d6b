package kerberos

import (
	"runtime"
	"sync/atomic"
	"time"
)

// While clients wait, the check of a ticket is followed by a pause of pauseFactor times its duration, and of maxPause at most.
const (
	pauseFactor = 3
	maxPause    = 5 * time.Millisecond
)

// checks limits the processor time for the tickets of clients, so that an election does not queue behind many logins: neither in this process, nor
// in the kernel, which lets a process that mostly sleeps run first. Half of the processors check, for a quarter of the time.
type checks struct {
	slots   chan struct{} // an element for each check, and for each pause
	waiting atomic.Int32
}

func newChecks() *checks { return &checks{slots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))} }

// turn waits until a ticket may be checked. done must be called after that.
func (c *checks) turn() (done func()) {
	c.waiting.Add(1)
	c.slots <- struct{}{}
	c.waiting.Add(-1)
	begun := time.Now()
	return func() {
		if c.waiting.Load() == 0 {
			<-c.slots
			return
		}
		time.AfterFunc(min(pauseFactor*time.Since(begun), maxPause), func() { <-c.slots })
	}
}
