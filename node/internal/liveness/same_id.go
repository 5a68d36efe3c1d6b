package liveness

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"

	"baton/zkstore"
	"baton/zkstore/znode"
)

// ProbeSameID checks whether another process that is registered with the id of this one still runs. It connects to its listeners.
func (m *Monitor) ProbeSameID(ctx context.Context, other znode.Member) zkstore.Liveness {
	us, e := m.Batons.Member(), &evidence{of: sameID}
	for _, at := range []struct{ theirs, ours string }{{other.Endpoint, us.Endpoint}, {other.Admin, us.Admin}} {
		host, _, err := net.SplitHostPort(at.theirs)
		ip, _ := netip.ParseAddr(host)
		switch {
		case err != nil, e.new == Answers:
		case at.theirs == at.ours: // this process has the port now, but the other one may run on another host with the same name
			e.gone = other.Host == us.Host && !processExists(other.PID)
		case ip.IsLoopback() && other.Host != us.Host: // only its own host can reach it
		default:
			if got := m.probePort(ctx, at.theirs); got != Silent {
				e.new = got
			}
		}
	}
	switch judge(e).outcome {
	case alive:
		return zkstore.Alive
	case ended:
		return zkstore.Ended
	default:
		return zkstore.Unknown
	}
}

// processExists reports whether another process on this host has the pid. EPERM means that it exists.
func processExists(pid int) bool {
	if pid <= 0 || pid == os.Getpid() {
		return false
	}
	err := syscall.Kill(pid, 0)
	return err == nil || errors.Is(err, syscall.EPERM)
}
