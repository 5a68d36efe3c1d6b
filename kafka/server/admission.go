package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/parallel"
)

const (
	// reservedPerBroker is how many connections each registered broker can open beyond max.connections. A broker has
	// up to three connections to its controller.
	reservedPerBroker = 10
	// maxBrokerChecks limits how many connections are checked at a time for whether a broker opened them.
	maxBrokerChecks = 64
	// brokerAddrsTTL is how long the brokers' IP addresses are cached.
	brokerAddrsTTL = 5 * time.Second
	// dnsTimeout limits a DNS lookup.
	dnsTimeout = 2 * time.Second
)

var errTooManyConnections = errors.New("too many connections")

// client is an admitted connection.
type client struct {
	nc          net.Conn
	opened      time.Time
	abort       context.CancelFunc // ends its waits for a broker
	busy        atomic.Bool        // a request is being handled
	lastRequest atomic.Int64       // Unix time of the last request, in ns
	isBroker    atomic.Bool        // it has sent a request that only brokers send
	leader      *int32             // the broker that has sent AlterPartition on it, nil if none has; guarded by Server.mu
}

// beginRequest marks the connection as busy until endRequest, and reports the first request that only brokers send.
func (c *client) beginRequest(key kmsg.Key, fromBroker func(opened time.Time)) {
	c.busy.Store(true)
	c.lastRequest.Store(time.Now().UnixNano())
	if slices.Contains(brokerAPIs, key) && !c.isBroker.Swap(true) && fromBroker != nil {
		fromBroker(c.opened)
	}
}

func (c *client) endRequest() { c.busy.Store(false) }

// HasLeader reports whether a broker has an open connection on which it has sent AlterPartition.
func (s *Server) HasLeader(broker int32) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.conns {
		if c != nil && c.leader != nil && *c.leader == broker {
			return true
		}
	}
	return false
}

// noteLeader records that a broker sends AlterPartition on a connection.
func (s *Server) noteLeader(nc net.Conn, broker int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.conns[nc]; c != nil {
		c.leader = &broker
	}
}

// brokerAPIs are the APIs that only brokers use.
var brokerAPIs = []kmsg.Key{kmsg.LeaderAndISR, kmsg.StopReplica, kmsg.UpdateMetadata, kmsg.ControlledShutdown, kmsg.AlterPartition, kmsg.AllocateProducerIDs}

// add admits a connection, unless the server is closed or the limits, raised by extra, are reached.
func (s *Server) add(nc net.Conn, extra, files int) (*client, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.addLocked(nc, extra, files)
}

// addLocked is add for a caller that holds s.mu.
func (s *Server) addLocked(nc net.Conn, extra, files int) (*client, error) {
	limit := s.cfg.ConnectionLimit()
	switch {
	case s.closed:
		return nil, net.ErrClosed
	case s.clients >= limit+extra:
		return nil, fmt.Errorf("%w: max.connections=%d", errTooManyConnections, limit)
	case len(s.conns) >= files:
		return nil, fmt.Errorf("%w: %d open, and the process can open %d files (ulimit -n)", errTooManyConnections, len(s.conns), s.fileLimits.all)
	}
	c := &client{nc: nc, opened: time.Now()}
	c.lastRequest.Store(time.Now().UnixNano())
	s.conns[nc] = c
	s.clients++
	return c, nil
}

// addBroker admits a connection beyond the limits if a broker opened it. If the connections reserved for brokers are
// used up as well, it closes the client connection that has been idle the longest. Without a connection to its
// controller, a broker cannot change an ISR.
func (s *Server) addBroker(ctx context.Context, nc net.Conn, listener string) (*client, error) {
	brokers, ok := s.isFromBroker(ctx, nc, listener)
	if !ok {
		return nil, errTooManyConnections
	}
	extra := reservedPerBroker * max(brokers, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := s.addLocked(nc, extra, s.fileLimits.brokers)
	if !errors.Is(err, errTooManyConnections) {
		return c, err
	}
	oldest := s.oldestIdle()
	if oldest == nil {
		return nil, err
	}
	_ = oldest.nc.Close() // its goroutine then ends and removes it
	delete(s.conns, oldest.nc)
	s.clients--
	s.cfg.Metrics.Dropped("connection limit")
	return s.addLocked(nc, extra, s.fileLimits.brokers)
}

// oldestIdle returns the client connection that has been idle the longest. The caller holds s.mu.
func (s *Server) oldestIdle() (oldest *client) {
	for _, c := range s.conns {
		if c != nil && !c.busy.Load() && !c.isBroker.Load() && (oldest == nil || c.lastRequest.Load() < oldest.lastRequest.Load()) {
			oldest = c
		}
	}
	return oldest
}

// isFromBroker reports whether a broker opened a connection: it comes from an address in /brokers/ids, or over a
// listener that only brokers use. It also returns the number of registered brokers.
func (s *Server) isFromBroker(ctx context.Context, nc net.Conn, listener string) (brokers int, ok bool) {
	ips, brokers := s.brokerAddrs.get(ctx, s)
	if len(s.cfg.Listeners) > 1 && slices.Contains(s.cfg.BrokerListeners, listener) {
		return brokers, true
	}
	from, err := netip.ParseAddrPort(nc.RemoteAddr().String())
	return brokers, err == nil && ips[from.Addr().Unmap().WithZone("")]
}

// brokerAddrs caches the IP addresses of registered brokers.
type brokerAddrs struct {
	mu      sync.Mutex // also held during a lookup, so concurrent callers get its result
	readAt  time.Time
	brokers int
	// byHost keeps the addresses of a host while DNS does not answer. ips has the addresses of all its hosts.
	byHost map[string][]netip.Addr
	ips    map[netip.Addr]bool
}

// get returns the addresses and the number of the brokers, and looks them up if they are outdated. The map must not be changed.
func (h *brokerAddrs) get(ctx context.Context, s *Server) (ips map[netip.Addr]bool, brokers int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.readAt) < brokerAddrsTTL {
		return h.ips, h.brokers
	}
	byHost, ids := map[string][]netip.Addr{}, map[int32]bool{}
	for _, l := range s.cfg.Listeners {
		for _, e := range s.brokers.Endpoints(l.Name) {
			if host, _, err := net.SplitHostPort(e.Addr); err == nil && e.ID != s.cfg.ID {
				byHost[host], ids[e.ID] = h.byHost[host], true
			}
		}
	}
	lookUpAgain(ctx, byHost)
	ips = map[netip.Addr]bool{}
	for _, addrs := range byHost {
		for _, ip := range addrs {
			ips[ip.Unmap().WithZone("")] = true
		}
	}
	h.readAt, h.brokers, h.byHost, h.ips = time.Now(), len(ids), byHost, ips
	return ips, len(ids)
}

// lookUpAgain replaces the addresses of each host for which DNS answers.
func lookUpAgain(ctx context.Context, byHost map[string][]netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, dnsTimeout)
	defer cancel()
	hosts := slices.Collect(maps.Keys(byHost))
	var mu sync.Mutex
	parallel.For(len(hosts), len(hosts), func(i int) {
		if ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", hosts[i]); err == nil && len(ips) > 0 {
			mu.Lock()
			defer mu.Unlock()
			byHost[hosts[i]] = ips
		}
	})
}
