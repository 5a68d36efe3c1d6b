package balance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/internal/units"
)

// checkCopies checks that the copies can end, and that no throttle of the operator applies to them by accident.
func (m *model) checkCopies(order []*part) error {
	var busiest *part
	receives := make([]bool, len(m.brokers))
	for _, p := range order {
		for _, r := range p.now {
			if r.copied {
				receives[r.broker], p.topic.copied = true, true
				if busiest == nil || p.in > busiest.in {
					busiest = p
				}
			}
		}
	}
	if busiest == nil {
		return nil
	}
	if 2*busiest.in > m.options.Rate {
		return refuse("%s gets %s, which is more than half of the rate of %s, so its copy might never end: use --rate %dMB/s or more",
			busiest.name(), units.Rate(busiest.in), units.Rate(m.options.Rate), (2*busiest.in+units.MB-1)/units.MB)
	}
	commands := removeThrottles(nil, "brokers --entity-default", m.doc.Throttles)
	for _, b := range m.members {
		if receives[b.index] {
			commands = removeThrottles(commands, fmt.Sprintf("brokers --entity-name %d", b.id), b.info.Throttles)
		}
	}
	for i := range m.topics {
		if t := &m.topics[i]; t.copied {
			commands = removeThrottles(commands, "topics --entity-name "+t.Name, t.Throttles)
		}
	}
	if len(commands) > 0 && !m.options.KeepThrottles {
		return refuse("throttles that are set already would apply to the copies: keep them with --keep-throttles, or remove them:\n  %s",
			strings.Join(commands, "\n  "))
	}
	return nil
}

// removeThrottles appends the command that removes the throttles of a broker or a topic, if it has any.
func removeThrottles(commands []string, entity string, throttles map[string]string) []string {
	if len(throttles) == 0 {
		return commands
	}
	return append(commands, "kafka-configs --bootstrap-server BROKER --alter --entity-type "+entity+" --delete-config "+
		strings.Join(slices.Sorted(maps.Keys(throttles)), ","))
}
