package check

import (
	"context"
	"errors"
	"net"
	"slices"

	"baton/kafka/sasl"
	"baton/zkstore/znode"
)

// Address is where brokers look for this Baton when it is the controller.
type Address struct {
	Addr string // empty: this Baton is not running
	Err  string // why a connection to it fails
}

// address connects to the running Baton as brokers do.
func (p Prober) address(ctx context.Context, members []znode.Member, id int32) (a Address) {
	m, _ := memberByID(members, id)
	if _, port, err := net.SplitHostPort(m.Endpoint); err != nil || port == "0" {
		return a
	}
	a.Addr = m.Endpoint
	var login *sasl.LoginError // it concerns this Baton's own login, which the checks of the brokers report
	if err := p.brokers().Ping(ctx, a.Addr); err != nil && !errors.As(err, &login) {
		a.Err = err.Error()
	}
	return a
}

// addresses checks whether brokers can work with this Baton and with the others, if they are running.
func (e *evaluation) addresses() {
	reached := false // by another Baton
	for _, m := range e.Role.Members {
		if m.Reach == nil || m.ID == int32(e.Config.NodeID) {
			continue
		}
		reached = reached || !slices.Contains(m.Reach.Batons, int32(e.Config.NodeID))
		if m.Reach.Unfit != "" {
			e.add(Warn, "other Batons", "run `baton check` on its host", "Baton %d (%s) could not be the controller: %s", m.ID, m.Name, m.Reach.Unfit)
		}
	}
	const item = "own address"
	switch {
	case e.Address.Addr == "":
		e.add(OK, item, "", "not tested, because this Baton does not run yet: check again when it does")
	case e.Address.Err == "" && !reached:
		e.add(OK, item, "", "Baton answers this host at %s. Not tested from other hosts: after the takeover, restart a broker. Its replicas must be in sync again within a minute", e.Address.Addr)
	case e.Address.Err == "":
		e.add(OK, item, "", "Baton answers at %s, to another Baton, too", e.Address.Addr)
	case reached:
		e.add(Warn, item, "", "another Baton can connect to %s, but this host cannot: %s", e.Address.Addr, e.Address.Err)
	default:
		e.add(Fail, item, "correct advertised.listeners, or open the port in the firewall; brokers must reach the controller at this address",
			"nobody can connect to Baton at %s: %s", e.Address.Addr, e.Address.Err)
	}
}
