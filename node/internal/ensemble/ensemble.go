// Package ensemble knows the servers of ZooKeeper: which ones serve, and when they have elected a new leader.
package ensemble

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/cluster/news"
	"baton/controller/journal/entry"
	"baton/internal/sleep"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/node/internal/session"
)

const (
	// serverTimeout is how long a ZooKeeper server may take to respond to srvr.
	serverTimeout = time.Second
	// serversValid is how long its response is used again. Several clients may request the status every second or two.
	serversValid = 5 * time.Second
	// leaderWait is how long the journal waits for the name of the ensemble's new leader.
	leaderWait = 3 * time.Second
)

// Ensemble is safe for concurrent use.
type Ensemble struct {
	env     process.Env
	journal record.Journal
	prober  check.Prober

	epochMu sync.Mutex
	epoch   int64 // the highest epoch of a ZooKeeper leader that a session has shown
	known   bool  // a session has shown an epoch

	// turn has one slot, which is taken while the servers are asked. Simulated time would stand still while a caller waits for a mutex.
	turn      chan struct{}
	servers   []admin.ZooKeeperServer
	asked     time.Time
	connected bool // the session was connected at that time
}

// New returns an ensemble of which nothing is known yet.
func New(env process.Env, j record.Journal, s *security.Security) *Ensemble {
	return &Ensemble{env: env, journal: j, prober: s.ZooKeeperProber(serverTimeout), turn: make(chan struct{}, 1)}
}

// SawEpoch records an election in the ensemble. ZooKeeper's replies show it, so it is noticed before anything that has happened in
// ZooKeeper since. It is called from the goroutine of the ZooKeeper connection.
func (e *Ensemble) SawEpoch(epoch int64) {
	e.epochMu.Lock()
	before, known := e.epoch, e.known
	e.epoch, e.known = max(epoch, before), true
	e.epochMu.Unlock()
	if known && epoch > before {
		go e.recordLeader(time.Now(), before, epoch)
	}
}

// recordLeader adds an election to the journal, with the time at which it was noticed, and with the new leader if that is soon known.
func (e *Ensemble) recordLeader(at time.Time, before, epoch int64) {
	ctx, cancel := context.WithTimeout(context.Background(), leaderWait)
	defer cancel()
	leader := ""
	for ctx.Err() == nil && leader == "" {
		select {
		case <-e.env.Stopped: // the journal is still written for a moment
			cancel()
		default:
		}
		for _, s := range e.prober.Ensemble(ctx, e.env.Config().ZooKeeperServers) {
			if s.Role == "leader" && s.Epoch >= epoch {
				leader = ", " + s.Address
			}
		}
		if leader == "" {
			sleep.For(ctx, leaderWait/10)
		}
	}
	text := fmt.Sprintf("ZooKeeper has elected a new leader%s: epoch %d -> %d", leader, before, epoch)
	e.env.Log.Info(text)
	note := entry.Note{Kind: entry.ZooKeeper, Text: text, About: &news.About{Epoch: epoch}}
	e.journal.AddAt(at, 0, entry.Entry{Kind: entry.Noted, Notes: []entry.Note{note}})
}

// Servers asks the members of the ensemble for their role, unless that was done a moment ago. s may be nil.
func (e *Ensemble) Servers(ctx context.Context, s session.Session) []admin.ZooKeeperServer {
	e.turn <- struct{}{}
	defer func() { <-e.turn }()
	// Servers that were offline before the session connected would look as if they refused only new connections.
	if connected := s != nil && s.Connected(); time.Since(e.asked) > serversValid || connected != e.connected {
		var members check.EnsembleReader
		if e.connected = connected; connected {
			members = s
		}
		addrs := check.Members(ctx, e.env.Config().ZooKeeperServers, members)
		e.servers = e.prober.Ensemble(ctx, addrs)
		if members != nil && !slices.ContainsFunc(e.servers, func(s admin.ZooKeeperServer) bool { return !s.Offline }) {
			e.servers = e.prober.Ensemble(ctx, addrs) // the session works, so this host may only have been busy
		}
		e.asked = time.Now()
	}
	return e.servers
}
