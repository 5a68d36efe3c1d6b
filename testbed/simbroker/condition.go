package simbroker

import "sync"

// Condition is what decides whether a broker answers. The zero value is a broker without a process.
type Condition struct {
	Runs      bool
	Joined    bool // its process has registered once
	Accepts   bool // connections
	OpensLogs bool // it is busy with its first LeaderAndIsr
	Stalled   bool // it has a Stall
	Paused    bool
	Stopping  bool // it is in a controlled shutdown
}

// conditions reports each change of a process's condition to Options.Changed, until the process has ended.
type conditions struct {
	mu    sync.Mutex
	is    Condition
	ended bool
}

// note may be called from any goroutine.
func (p *process) note(change func(*Condition)) {
	c := &p.conditions
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended || p.opts.Changed == nil {
		return
	}
	was := c.is
	if change(&c.is); c.is != was {
		p.opts.Changed(c.is)
	}
	c.ended = !c.is.Runs
}
