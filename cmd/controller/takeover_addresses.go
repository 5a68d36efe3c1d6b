package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/admin"
	"baton/internal/ordered"
	"baton/internal/phrase"
)

// clientAddresses returns the lines of a takeover's plan that say where clients will connect, and how to test that. They name the standbys,
// too, because a failover asks no operator.
func clientAddresses(st admin.Status) (lines []string) {
	var ofBatons, ofBrokers []string
	for _, m := range st.Members {
		if m.Listeners == "" {
			lines = append(lines, fmt.Sprintf("Baton %d (%s) is too old to tell its addresses. All clients have to reach its listeners, too.",
				m.ID, m.Name))
		}
		ofBatons = append(ofBatons, strings.Split(m.Listeners, ",")...)
	}
	for _, b := range slices.SortedFunc(slices.Values(st.Brokers), func(a, b admin.Broker) int { return cmp.Compare(a.ID, b.ID) }) {
		ofBrokers = append(ofBrokers, b.Endpoints...)
	}
	batons, brokers := byListener(ofBatons), byListener(ofBrokers)
	for _, name := range ordered.Keys(batons) {
		broker := "HOST:PORT"
		if len(brokers[name]) > 0 {
			broker = brokers[name][0]
		} else if len(brokers) > 0 {
			continue // no client learns of a listener that the brokers lack
		}
		test := "baton check --reach " + phrase.Quote(strings.Join(batons[name], ",")) + " --bootstrap-server " + phrase.Quote(broker)
		if st.Secured {
			test += " --command-config FILE"
		}
		lines = append(lines, fmt.Sprintf("All clients of listener %s, also producers and consumers, will connect to %s.",
			name, strings.Join(batons[name], " or ")), "  Test that first, on their hosts: "+test)
	}
	return lines
}

// byListener groups endpoints of the form NAME://host:port.
func byListener(endpoints []string) map[string][]string {
	out := map[string][]string{}
	for _, e := range endpoints {
		if name, addr, ok := strings.Cut(e, "://"); ok && !slices.Contains(out[name], addr) {
			out[name] = append(out[name], addr)
		}
	}
	return out
}
