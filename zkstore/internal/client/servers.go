package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
)

const (
	// lookupWait bounds how long one attempt to connect waits for DNS. A lookup that takes longer continues, and the
	// next attempt for the same name uses its result.
	lookupWait = time.Second
	// lookupLimit ends a lookup: a resolver tries its name servers in turn, by default for 5 s each.
	lookupLimit = 30 * time.Second
)

// hostProvider chooses which ZooKeeper server the client library connects to next. It hands out host names and leaves
// their resolution to the attempt: the library's own provider resolves all names once, so it fails as a whole if one
// of them is unknown, and never learns a new address.
type hostProvider struct {
	mu    sync.Mutex
	names []string // the servers as host:port, in random order
	next  int      // the index of the name that is tried next
	// tried counts attempts since the last session was established. The library pauses for a second after a round.
	tried int
	round func() int // it returns how many attempts it takes to try each address
}

func newHostProvider(names []string, addresses func(name string) int) *hostProvider {
	names = slices.Clone(names)
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return &hostProvider{names: names, round: func() int {
		addressesPerServer := 1
		for _, name := range names {
			addressesPerServer = max(addressesPerServer, addresses(name))
		}
		return addressesPerServer * len(names)
	}}
}

// Init implements zk.HostProvider.
func (h *hostProvider) Init([]string) error { return nil }

// Len implements zk.HostProvider.
func (h *hostProvider) Len() int { return len(h.names) }

// Next implements zk.HostProvider.
func (h *hostProvider) Next() (server string, pause bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if pause = h.tried >= h.round(); pause {
		h.tried = 0
	}
	h.tried++
	server = h.names[h.next]
	h.next = (h.next + 1) % len(h.names)
	return server, pause
}

// Connected implements zk.HostProvider.
func (h *hostProvider) Connected() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tried = 1 // the library pauses before it connects again to a server that drops its clients at once
}

// resolver dials host names. Each attempt looks the name up again and begins with the next of its addresses.
type resolver struct {
	lookup func(ctx context.Context, host string) ([]string, error)
	dial   Dialer

	mu    sync.Mutex
	hosts map[string]*host // entries are never removed; mu guards their fields, too
}

// host is a name with its addresses.
type host struct {
	addrs   []string      // the result of the newest successful lookup
	next    int           // the index of the address that is tried first, modulo their number
	err     error         // the error of the newest lookup
	pending chan struct{} // it is closed when the lookup in progress ends; nil if there is none
}

func newResolver() *resolver {
	return &resolver{lookup: net.DefaultResolver.LookupHost, dial: net.DialTimeout, hosts: map[string]*host{}}
}

// Dial implements Dialer. It tries one address after the other, each for as long as timeout.
func (r *resolver) Dial(network, address string, timeout time.Duration) (net.Conn, error) {
	name, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	addrs, err := r.addresses(name)
	for _, addr := range addrs {
		var c net.Conn
		if c, err = r.dial(network, net.JoinHostPort(addr, port), timeout); err == nil {
			return c, nil
		}
	}
	return nil, err
}

// count returns how many addresses the name in host:port has, as far as that is known.
func (r *resolver) count(address string) int {
	name, _, err := net.SplitHostPort(address)
	if err != nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if h := r.hosts[name]; h != nil {
		return len(h.addrs)
	}
	return 0
}

// addresses looks a name up and returns its addresses, each time beginning with another one. If DNS does not answer in
// time, the addresses from before are used: only an answer that the name does not exist removes them.
func (r *resolver) addresses(name string) ([]string, error) {
	if net.ParseIP(name) != nil || strings.Contains(name, ":") { // an IPv6 address may have a zone
		return []string{name}, nil
	}
	r.mu.Lock()
	h := r.hosts[name]
	if h == nil {
		h = &host{}
		r.hosts[name] = h
	}
	if h.pending == nil {
		h.pending = make(chan struct{})
		go r.refresh(name, h, h.pending)
	}
	pending := h.pending
	r.mu.Unlock()
	timer := time.NewTimer(lookupWait)
	defer timer.Stop()
	select {
	case <-pending:
	case <-timer.C:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case len(h.addrs) > 0:
		first := h.next % len(h.addrs)
		h.next++
		return slices.Concat(h.addrs[first:], h.addrs[:first]), nil
	case h.err != nil:
		return nil, h.err
	}
	return nil, fmt.Errorf("lookup %s: no answer from DNS within %s", name, lookupWait)
}

// refresh does the lookup that h.pending stands for, and closes done.
func (r *resolver) refresh(name string, h *host, done chan struct{}) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	addrs, err := r.lookup(ctx, name)
	r.mu.Lock()
	defer r.mu.Unlock()
	var dns *net.DNSError
	switch {
	case err == nil:
		// In a fixed order, so that next visits all of them: name servers rotate their answers.
		slices.Sort(addrs)
		if len(h.addrs) == 0 && len(addrs) > 1 {
			h.next = rand.IntN(len(addrs))
		}
		h.addrs = slices.Compact(addrs)
	case errors.As(err, &dns) && dns.IsNotFound:
		h.addrs = nil
	}
	h.err, h.pending = err, nil
	close(done)
}

// dialServer opens a connection to one server. With TLS, its handshake is still to come.
func (s *Session) dialServer(network, address string, timeout time.Duration) (net.Conn, error) {
	if err := pauses.check(address, s.cfg.Login); err != nil {
		s.noteAttempt(address, err)
		return nil, err
	}
	c, err := s.cfg.Dialer(network, address, timeout)
	if err != nil {
		s.noteAttempt(address, err)
		return nil, err
	}
	if s.cfg.TLS != nil {
		host, _, _ := net.SplitHostPort(address)
		return newTLSConn(c, host, s.cfg.TLS(host)), nil
	}
	return c, nil
}

// noteAttempt records how the last attempt to connect to a server ended. It logs each new error once.
func (s *Session) noteAttempt(server string, err error) {
	why := causeOf(err)
	known := pauses.note(server, s.cfg.Login, err)
	s.mu.Lock()
	before := s.unreachable[server]
	if s.unreachable[server] = why; why == "" {
		delete(s.unreachable, server)
	}
	s.mu.Unlock()
	if why != "" && why != before && !known && !s.Ended() {
		s.log.Warn("cannot connect to a ZooKeeper server", zap.String("server", server), zap.String("error", why))
	}
	s.mu.Lock() // after the log line, because a session that gives up has ended
	defer s.mu.Unlock()
	var secure *tlsError
	if s.rejecting[server] = true; !isRejectedLogin(err) && !(errors.As(err, &secure) && secure.final) {
		delete(s.rejecting, server)
	}
	s.giveUpIfRejected()
}

// giveUpIfRejected ends the wait for the first session if every server rejects the login, or TLS fails; s.mu is held.
func (s *Session) giveUpIfRejected() {
	if len(s.rejecting) == len(s.cfg.Servers) && s.ID() == 0 && s.giveUp != nil {
		s.giveUp()
	}
}

// causeOf returns an error's text without the client's own port, which differs each time.
func causeOf(err error) string {
	var dns *net.DNSError
	var op *net.OpError
	var secure *tlsError
	switch {
	case err == nil:
		return ""
	case errors.As(err, &secure):
		return secure.text
	case errors.As(err, &dns) && dns.IsNotFound:
		return "lookup " + dns.Name + ": no such host"
	case errors.As(err, &dns) && dns.IsTimeout:
		return "lookup " + dns.Name + ": no answer from DNS"
	case errors.Is(err, io.EOF):
		return "no answer to the connect request: the server closed the connection"
	case errors.As(err, &op) && op.Op == "read":
		return "no answer to the connect request: " + op.Err.Error()
	}
	return err.Error()
}

// whyUnreachable names the servers to which the last attempt to connect failed, with the causes.
func (s *Session) whyUnreachable() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var causes []string
	for _, server := range s.cfg.Servers {
		if why, ok := s.unreachable[server]; ok {
			causes = append(causes, server+": "+why)
		}
	}
	if len(causes) == 0 {
		return ""
	}
	return " (" + strings.Join(causes, "; ") + ")"
}

// reachableFirst returns the servers in random order, those to which the last attempt to connect failed at the end.
func (s *Session) reachableFirst() []string {
	names := slices.Clone(s.cfg.Servers)
	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	s.mu.Lock()
	defer s.mu.Unlock()
	slices.SortStableFunc(names, func(a, b string) int {
		_, badA := s.unreachable[a]
		_, badB := s.unreachable[b]
		switch {
		case badA == badB:
			return 0
		case badA:
			return 1
		}
		return -1
	})
	return names
}
