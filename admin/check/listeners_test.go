package check

import (
	"context"
	"net/netip"
	"testing"

	"baton/zkstore"
	"baton/zkstore/znode"
)

func TestConnectionsPerAddress(t *testing.T) {
	limit := func(from, perIP, overrides string, sets ...string) func(*Facts) {
		return func(f *Facts) {
			b := &f.Brokers[1]
			b.From, b.Configs[perIPKey], b.Configs[overridesKey] = netip.MustParseAddr(from), perIP, overrides
			f.Config, f.LimitedHosts = parse(t, sets...), map[string][]netip.Addr{"baton-1": {netip.MustParseAddr("::ffff:10.0.0.5")}}
		}
	}
	const own, none = "10.0.0.5", "2147483647"
	low := []string{"warn max.connections.per.ip: brokers 2 accept 50 connections from this host"}
	evaluateEach(t, map[string]spoiled{
		"no limit":               {limit(own, none, ""), nil},
		"a high limit":           {limit(own, "5000", ""), nil},
		"a low limit":            {limit(own, "50", "10.0.0.6:5000"), low},
		"few clients":            {limit(own, "50", "", "max.connections=40"), nil},
		"too low":                {limit(own, "2", ""), []string{"fail max.connections.per.ip: accept 2 connections"}},
		"raised for the address": {limit(own, "0", "10.0.0.6:1, 10.0.0.5 : 5000"), nil},
		"lowered for the name":   {limit(own, none, "baton-1:50"), low},
		"lowered for the address of a relayed listener": {func(f *Facts) {
			limit(own, none, "10.1.0.5:50")(f)
			f.Relays = []Relay{{Listener: "CLIENT", Broker: 2, From: netip.MustParseAddr("10.1.0.5")}}
		}, []string{low[0] + ", 10.1.0.5"}},
		"lowered for IPv6": {limit("fd00::5", none, "[fd00:0::5]:50"), low},
	})
}

// rateReader has the quotas of addresses, as Java writes them.
type rateReader struct {
	fakeReader
	rates map[string]int
}

func (r *rateReader) ConnectionRate(_ context.Context, addr string) (zkstore.ConnectionRate, error) {
	if rate, ok := r.rates[addr]; ok {
		return zkstore.ConnectionRate{Path: "/config/ips/" + addr, PerSecond: rate}, nil
	}
	return zkstore.ConnectionRate{}, r.err
}

func TestConnectionRates(t *testing.T) {
	quota := func(r *rateReader) func(*Facts) {
		return func(f *Facts) {
			f.Relays = []Relay{{Listener: "CLIENT", Broker: 1, From: netip.MustParseAddr("fd00::5")}}
			f.readConnectionRates(t.Context(), r)
		}
	}
	const own = "fd00:0:0:0:0:0:0:5"
	evaluateEach(t, map[string]spoiled{
		"of another host": {quota(&rateReader{rates: map[string]int{"10.0.0.6": 1}}), nil},
		"a high rate":     {quota(&rateReader{rates: map[string]int{own: 500}}), nil},
		"a low rate": {quota(&rateReader{rates: map[string]int{own: 5}}),
			[]string{"warn connection_creation_rate: brokers accept 5 new connections a second from this host, fd00::5"}},
		"unreadable": {quota(&rateReader{fakeReader: fakeReader{err: znode.ErrInvalid}}), []string{"warn connection_creation_rate: unknown"}},
	})
}
