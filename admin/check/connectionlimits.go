package check

// This file checks the brokers' limits for the connections from one address. All connections of a Baton come from its host, also
// those for the logins that it relays.

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/internal/auth/acl"
	"baton/internal/ordered"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/zkstore"
)

const (
	perIPKey     = "max.connections.per.ip"
	overridesKey = "max.connections.per.ip.overrides"

	// ownConnections is how many connections a Baton has to a broker at most, without those for clients.
	ownConnections = 5
	// ampleConnections is a limit that the connections for clients are unlikely to reach.
	ampleConnections = 1000
	// ampleRate is the same for new connections in a second.
	ampleRate = 100
)

// overrides parses max.connections.per.ip.overrides: HOST:COUNT, comma-separated. A host can be an IPv6 address.
func overrides(b Broker) map[string]int {
	out := map[string]int{}
	for item := range strings.SplitSeq(b.Configs[overridesKey], ",") {
		at := strings.LastIndexByte(item, ':')
		if count, err := strconv.Atoi(strings.TrimSpace(item[at+1:])); at > 0 && err == nil {
			out[strings.Trim(item[:at], " \t[]")] = count
		}
	}
	return out
}

// resolveLimitedHosts finds the addresses of the names among the overrides.
func (f *Facts) resolveLimitedHosts(ctx context.Context) {
	f.LimitedHosts = map[string][]netip.Addr{}
	for _, b := range f.Brokers {
		for host := range overrides(b) {
			if _, err := netip.ParseAddr(host); err != nil {
				f.LimitedHosts[host] = nil
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	names := slices.Collect(maps.Keys(f.LimitedHosts))
	found := make([][]netip.Addr, len(names))
	parallel.For(len(names), maxParallel, func(i int) {
		found[i], _ = net.DefaultResolver.LookupNetIP(ctx, "ip", names[i]) // a name without an address is not this host's
	})
	for i, name := range names {
		f.LimitedHosts[name] = found[i]
	}
}

// ownAddresses returns the addresses from which this host connects to a broker. Listeners can be in different networks.
func (f *Facts) ownAddresses(b Broker) []netip.Addr {
	out := []netip.Addr{b.From}
	for _, r := range f.Relays {
		if r.Broker == b.ID && r.From.IsValid() && !slices.Contains(out, r.From) {
			out = append(out, r.From)
		}
	}
	return out
}

// connectionLimit returns how many connections a broker accepts from an address of this host.
func (f *Facts) connectionLimit(b Broker, from netip.Addr) int {
	counts := overrides(b)
	for _, host := range ordered.Keys(counts) {
		addrs := f.LimitedHosts[host]
		if a, err := netip.ParseAddr(host); err == nil {
			addrs = []netip.Addr{a}
		}
		if slices.ContainsFunc(addrs, func(a netip.Addr) bool { return a.Unmap() == from }) {
			return counts[host]
		}
	}
	if limit, err := strconv.Atoi(b.Configs[perIPKey]); err == nil {
		return limit
	}
	return math.MaxInt32
}

// connectionLimits checks that the brokers accept all connections of Baton. At the limit, they also refuse the one for the controller's
// requests.
func (e *evaluation) connectionLimits() {
	limited := func(b Broker) (string, bool) {
		from := slices.MinFunc(e.ownAddresses(b), func(x, y netip.Addr) int { return e.connectionLimit(b, x) - e.connectionLimit(b, y) })
		limit := e.connectionLimit(b, from)
		return strconv.Itoa(limit) + " " + from.String(), limit < math.MaxInt32
	}
	for found, ids := range e.brokersBy(limited) {
		count, from, _ := strings.Cut(found, " ")
		limit, _ := strconv.Atoi(count)
		level, fix := OK, ""
		if limit < ampleConnections && limit-ownConnections < e.Config.MaxConnections {
			level, fix = Warn, "add "+from+":"+strconv.Itoa(ampleConnections)+" to "+overridesKey+" on the brokers"
		}
		if limit < ownConnections {
			level = Fail
		}
		e.add(level, perIPKey, fix, "brokers %s accept %d connections from this host, %s; Baton needs up to %d, and one for each client "+
			"whose login it relays or whose requests it forwards", ids, limit, from, ownConnections)
	}
}

// ConnectionRate is the quota that brokers apply to new connections from an address.
type ConnectionRate struct {
	zkstore.ConnectionRate
	Err string // why it is unknown
}

// readConnectionRates reads the quotas of the addresses from which Baton relays logins. Its other connections are few and stay open.
func (f *Facts) readConnectionRates(ctx context.Context, r Reader) {
	f.ConnectionRates = map[netip.Addr]ConnectionRate{}
	for _, relay := range f.Relays {
		if _, known := f.ConnectionRates[relay.From]; !known && relay.From.IsValid() {
			rate, err := r.ConnectionRate(ctx, acl.HostText(relay.From))
			found := ConnectionRate{ConnectionRate: rate}
			if err != nil {
				found.Err = err.Error()
			}
			f.ConnectionRates[relay.From] = found
		}
	}
}

// connectionRates warns of a quota that the relayed logins of many clients exceed together. Brokers then close Baton's own
// connections, too.
func (e *evaluation) connectionRates() {
	const item = "connection_creation_rate"
	for _, from := range slices.SortedFunc(maps.Keys(e.ConnectionRates), netip.Addr.Compare) {
		switch rate := e.ConnectionRates[from]; {
		case rate.Err != "":
			e.add(Warn, item, "correct the znode, or allow Baton to read it", "it is unknown whether brokers throttle Baton: %s", rate.Err)
		case rate.Path != "" && rate.PerSecond < ampleRate:
			fix := fmt.Sprintf("kafka-configs --bootstrap-server %s --alter --entity-type ips --entity-name %s --add-config %s=%d",
				phrase.Quote(e.Relays[0].Addr), acl.HostText(from), item, ampleRate)
			e.add(Warn, item, fix, "brokers accept %d new connections a second from this host, %s (%s); Baton opens one for each login "+
				"that it relays, and its own new connections count against the same quota", rate.PerSecond, from, rate.Path)
		}
	}
}
