package address

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/admin/check"
	"baton/admin/facts/logdirs"
	"baton/analysis/usage"
)

// restarts finds out whether the brokers of a rolling restart return with their logs, as a running Baton does for all brokers.
type restarts struct {
	expected map[int32]*expectedRestart

	mu      sync.Mutex
	emptied map[int32]time.Time
}

// expectedRestart is a broker as the last look has shown it before its stop.
type expectedRestart struct {
	ctx    context.Context // of the run, because the question outlasts a look
	broker *check.Broker
	logs   *usage.History
}

// ExpectRestart makes the next looks notice if some brokers return with an empty disk, until ctx ends.
func (c *Cluster) ExpectRestart(ctx context.Context, ids []int32) {
	if c.restarts.expected == nil {
		c.restarts.expected, c.restarts.emptied = map[int32]*expectedRestart{}, map[int32]time.Time{}
	}
	for _, id := range ids {
		c.restarts.expected[id] = &expectedRestart{ctx: ctx}
	}
}

// followRestarts begins to ask each broker whose registration has ended, because the next look may be too late.
func (c *Cluster) followRestarts(l *Look) {
	r := &c.restarts
	for id, x := range r.expected {
		i := slices.IndexFunc(l.brokers, func(b check.Broker) bool { return b.ID == id })
		if i >= 0 && (x.broker == nil || x.broker.Epoch == l.brokers[i].Epoch) {
			if l.Broker(id) != nil && l.Broker(id).LoadError == "" || x.broker == nil {
				x.broker, x.logs = &l.brokers[i], c.history
			}
			continue
		}
		if delete(r.expected, id); x.broker == nil || x.broker.Addr == "" {
			continue
		}
		go func() {
			if len(x.logs.Emptied(logdirs.AskAtStart(x.ctx, c.Client.dial, id, x.broker.Addr))) > 0 {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.emptied[id] = time.Now()
			}
		}()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	l.facts.Emptied = maps.Clone(r.emptied)
}
