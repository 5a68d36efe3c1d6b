package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"time"

	"baton/admin"
	"baton/check"
	"baton/internal/secure"
	"baton/internal/sleep"
	"baton/journal/entry"
)

const (
	// serverTimeout is how long a ZooKeeper server may take to respond to srvr.
	serverTimeout = time.Second
	// serversValid is how long its response is used again. Several clients may request the status every second or two.
	serversValid = 5 * time.Second
	// leaderWait is how long the journal waits for the name of the ensemble's new leader.
	leaderWait = 3 * time.Second
)

// ensemble is what is known about the ZooKeeper ensemble.
type ensemble struct {
	epochMu sync.Mutex
	epoch   int64 // of its leader, in the newest session that has shown it
	known   bool

	mu      sync.Mutex // held while the servers are asked, so that it happens once at a time
	servers []admin.ZooKeeperServer
	asked   time.Time
}

// sawEpoch records an election in the ensemble. ZooKeeper's replies show it, so it is noticed before anything that has happened in ZooKeeper
// since. It is called from the goroutine of the ZooKeeper connection.
func (n *Node) sawEpoch(epoch int64) {
	e := &n.ensemble
	e.epochMu.Lock()
	before, known := e.epoch, e.known
	e.epoch, e.known = max(epoch, before), true
	e.epochMu.Unlock()
	if known && epoch > before {
		go n.recordZooKeeperLeader(time.Now(), before, epoch)
	}
}

// recordZooKeeperLeader adds an election to the journal, with the time at which it was noticed, and with the new leader if that is soon known.
func (n *Node) recordZooKeeperLeader(at time.Time, before, epoch int64) {
	ctx, cancel := context.WithTimeout(context.Background(), leaderWait)
	defer cancel()
	leader := ""
	for ctx.Err() == nil && leader == "" {
		select {
		case <-n.stopped: // the journal is still written for a moment
			cancel()
		default:
		}
		for _, s := range n.zooKeeperProber().Ensemble(ctx, n.config().ZooKeeperServers) {
			if s.Role == "leader" && s.Epoch >= epoch {
				leader = ", " + s.Address
			}
		}
		if leader == "" {
			sleep.For(ctx, leaderWait/10)
		}
	}
	text := fmt.Sprintf("ZooKeeper has elected a new leader%s: epoch %d -> %d", leader, before, epoch)
	n.log.Info(text)
	n.journal.AddAt(at, 0, entry.Entry{Kind: entry.Noted, Notes: []entry.Note{{Kind: entry.ZooKeeper, Text: text}}})
}

// zooKeeperProber connects to ZooKeeper servers as the session does, but without a login, which srvr does not need.
func (n *Node) zooKeeperProber() check.Prober {
	return check.Prober{Timeout: serverTimeout, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		settings := n.zooKeeperTLS()
		if settings == nil {
			return n.network.Dial(ctx, addr)
		}
		return secure.Dial(ctx, addr, n.network.Dial, func(nc net.Conn, host string) (net.Conn, error) {
			secured := tls.Client(nc, settings(host))
			return secured, secured.HandshakeContext(ctx)
		})
	}}
}

// zooKeeperServers asks the members of the ensemble for their role, unless that was done a moment ago.
func (n *Node) zooKeeperServers(ctx context.Context, s session) []admin.ZooKeeperServer {
	members, isZooKeeper := s.(check.EnsembleReader)
	if s != nil && !isZooKeeper {
		return nil // a test has replaced it
	}
	e := &n.ensemble
	e.mu.Lock()
	defer e.mu.Unlock()
	if time.Since(e.asked) > serversValid {
		if s == nil || !s.Connected() {
			members = nil
		}
		e.servers = n.zooKeeperProber().Ensemble(ctx, check.Members(ctx, n.config().ZooKeeperServers, members))
		e.asked = time.Now()
	}
	return e.servers
}
