package node

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"go.uber.org/zap"

	"baton/zkstore"
)

// keptSessions is how many of its own earlier sessions a process remembers.
const keptSessions = 100

// enroll registers this Baton with its id. While another process uses the id, it retries every second: this process cannot claim until the
// other one has ended. It returns an error if the session ends, or if a broker has the id.
func (n *Node) enroll(ctx context.Context, s session) error {
	defer func() {
		n.role.mu.Lock()
		defer n.role.mu.Unlock()
		n.role.sessions = append(n.role.sessions, s.ID())
		n.role.sessions = n.role.sessions[max(0, len(n.role.sessions)-keptSessions):]
	}()
	for {
		replaced, err := s.Enroll(ctx, zkstore.Enrollment{Member: n.member(), Former: n.wasOurs, Probe: n.probe})
		var inUse *zkstore.IDInUseError
		switch {
		case err == nil:
			n.role.mu.Lock()
			n.role.predecessor, n.role.enrolled = replaced, true
			n.role.mu.Unlock()
			return nil
		case !errors.As(err, &inUse):
			return err
		}
		if n.role.setReason(inUse.Error()) {
			n.log.Error("this Baton cannot claim the controller role: another process uses its id", zap.Error(inUse))
			n.alarms.raise(alarm{cause: causeRefused}, inUse.Error())
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.Done():
			return zkstore.ErrSession
		case <-time.After(time.Second):
		}
	}
}

// member is the registration that other Batons read.
func (n *Node) member() zkstore.Member {
	c := n.config()
	host, _ := os.Hostname()
	m := zkstore.Member{ID: n.id(), BatonInfo: n.info(), Mode: string(c.Mode), Host: host, PID: os.Getpid(), Admin: n.adminAt, AdminProtocol: n.adminProtocol()}
	self := n.self()
	if e, ok := self.Endpoint(c.ControllerListener()); ok {
		m.Endpoint = e.Address()
	}
	return m
}

// wasOurs reports whether a session is an earlier one of this process.
func (n *Node) wasOurs(session int64) bool {
	n.role.mu.Lock()
	defer n.role.mu.Unlock()
	return slices.Contains(n.role.sessions, session)
}

// probe checks whether another process that is registered with the id of this one still runs. It connects to its listeners: a suspended
// process, or one without a connection to ZooKeeper, still accepts connections. After a process has ended, its host refuses them.
func (n *Node) probe(ctx context.Context, m zkstore.Member) zkstore.Liveness {
	us, found := n.member(), zkstore.Unknown
	for _, at := range []struct{ theirs, ours string }{{m.Endpoint, us.Endpoint}, {m.Admin, us.Admin}} {
		host, _, err := net.SplitHostPort(at.theirs)
		if err != nil {
			continue
		}
		ip, err := netip.ParseAddr(host)
		local := err == nil && ip.IsLoopback()
		switch {
		case at.theirs == at.ours:
			// This process has the port now, so the other one has ended. It may still run on another host with the same name.
			if m.Host == us.Host && !processExists(m.PID) {
				found = zkstore.Ended
			}
			continue
		case local && m.Host != us.Host:
			continue // only its own host can reach it
		}
		switch n.knock(ctx, at.theirs) {
		case zkstore.Accepted:
			return zkstore.Alive
		case zkstore.Refused:
			found = zkstore.Ended
		case zkstore.Silent:
		}
	}
	return found
}

// processExists reports whether another process on this host has the pid. EPERM means that it exists.
func processExists(pid int) bool {
	if pid <= 0 || pid == os.Getpid() {
		return false
	}
	err := syscall.Kill(pid, 0)
	return err == nil || errors.Is(err, syscall.EPERM)
}

// displaced returns a text about the process that has registered with the id of this Baton while this one did not respond, "" if there is
// none.
func (n *Node) displaced(s session) string {
	n.role.mu.Lock()
	defer n.role.mu.Unlock()
	if n.role.term != nil || !n.role.viewSeen {
		return ""
	}
	if m := memberOf(n.role.view, n.id()); m != nil && m.Owner != 0 && m.Owner != s.ID() {
		return "another process now uses the id of this Baton: " + label(*m) + " on " + m.Host
	}
	return ""
}
