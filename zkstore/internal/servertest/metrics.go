package servertest

import (
	"sync"
	"time"
)

type Counts struct {
	Mu                                          sync.Mutex
	Latency, Down, Expiries, Up, denied, Logins int

	ImageRequests, ImageLosses, Warm, Cold int
}

func (c *Counts) Get(n *int) int { c.Mu.Lock(); defer c.Mu.Unlock(); return *n }

func (c *Counts) add(n *int) { c.Mu.Lock(); *n++; c.Mu.Unlock() }

func (c *Counts) RequestLatency(time.Duration) { c.add(&c.Latency) }

func (c *Counts) Disconnected() { c.add(&c.Down) }

func (c *Counts) Expired() { c.add(&c.Expiries) }

func (c *Counts) SyncConnected() { c.add(&c.Up) }

func (c *Counts) SaslAuthenticated() { c.add(&c.Logins) }

func (c *Counts) AuthFailed() { c.add(&c.denied) }

func (c *Counts) ImageRequest(int) { c.add(&c.ImageRequests) }

func (c *Counts) ImageReceived(int, bool) {}

func (c *Counts) ImageLost() { c.add(&c.ImageLosses) }

func (c *Counts) Loaded(warm bool) {
	if warm {
		c.add(&c.Warm)
	} else {
		c.add(&c.Cold)
	}
}
