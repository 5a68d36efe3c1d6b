package liveness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"baton/config"
	"baton/internal/loopback"
	"baton/internal/refusal"
	"baton/zkstore/znode"
)

// testAddresses connects to the addresses at which brokers find this Baton and the others.
func (m *Monitor) testAddresses(ctx context.Context) {
	began, listener, us := time.Now(), m.Env.Config().ControllerListener(), m.Batons.Member()
	others := m.Role.Standing().Others(us.ID)
	unreached := make([]failedConnection, len(others))
	var wg sync.WaitGroup
	for i, other := range others {
		wg.Go(func() {
			host, port, err := net.SplitHostPort(other.Endpoint)
			switch {
			case err != nil || port == "0":
			case loopback.Is(host) && other.Host != us.Host:
				unreached[i].err = errors.New("a loopback address of another host")
			default:
				unreached[i] = m.tryAddress(ctx, other.Endpoint, listener)
			}
		})
	}
	var own failedConnection
	if _, port, err := net.SplitHostPort(us.Endpoint); err == nil && port != "0" {
		own = m.tryAddress(ctx, us.Endpoint, listener)
	}
	m.Security.TestKerberos(ctx)
	expired := m.Security.WhyBrokersCannotLogIn(listener)
	wg.Wait()
	if ctx.Err() != nil {
		return
	}
	if own.err != nil {
		expired = cmp.Or(m.Security.WhyCertificateInvalid(listener), expired)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	links := &m.links
	maps.DeleteFunc(links.silent, func(addr string, _ time.Time) bool {
		return addr != us.Endpoint && !slices.ContainsFunc(others, func(o znode.Member) bool { return o.Endpoint == addr })
	})
	doubt := ""
	if links.fails(us.Endpoint, own, began) {
		doubt = fmt.Sprintf("it cannot connect to its own address %s, where brokers look for the controller: %v", us.Endpoint, own.err)
	}
	var unreachable []int32
	for i, other := range others {
		if links.fails(other.Endpoint, unreached[i], began) {
			unreachable = append(unreachable, other.ID)
		}
	}
	slices.Sort(unreachable)
	if doubt != "" && links.doubt != "" {
		doubt = links.doubt // the text of an error has a port that changes
	}
	changed := links.addressed.IsZero() || links.doubt != doubt || links.expired != expired || !slices.Equal(links.batons, unreachable)
	links.doubt, links.expired, links.batons, links.addressed = doubt, expired, unreachable, began
	if changed {
		m.notify()
	}
}

// tryAddress does what a broker does before it logs in.
func (m *Monitor) tryAddress(ctx context.Context, addr, listener string) failedConnection {
	nc, err := m.Env.DialWithin(ctx, addr, connectLimit)
	if err != nil {
		var timeout net.Error
		if errors.As(err, &timeout) && timeout.Timeout() ||
			errors.Is(err, syscall.ECONNREFUSED) && (!refusal.SeesICMP() || !refusal.ByHost(ctx, addr, err)) {
			return failedConnection{Silent, err} // there was no answer, or not from the host itself
		}
		return failedConnection{Refused, err}
	}
	defer func() { _ = nc.Close() }()
	if p := m.Env.Config().ListenerSecurity(listener).Protocol; p != config.SSL && p != config.SASLSSL {
		return failedConnection{}
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return failedConnection{Rejected, err}
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if err = m.Security.HandshakeTLS(ctx, nc, listener, host); ctx.Err() != nil {
		return failedConnection{} // it is only slow
	}
	return failedConnection{Rejected, err}
}
